package io.github.serfhandler.app.handlers;

import java.io.IOException;
import java.io.InputStream;
import java.net.URISyntaxException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.CodeSigner;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.zip.ZipFile;

/**
 * A class loader that reads from private copies of jars, so that overwriting the originals, as
 * {@code scp} or a build does, has no effect. Java loads each class on first use and would
 * otherwise read from the changed file. The copies are unlinked and disappear when the process
 * exits.
 */
class JarClasses extends URLClassLoader {
  private record Copy(URL url, JarFile jar) {}

  private final List<Copy> copies = new ArrayList<>();

  /**
   * Creates a class loader for the given jars.
   *
   * @param copies whether to copy the jars, which a short-lived process does not need
   */
  JarClasses(URL[] jars, ClassLoader parent, boolean copies) {
    super(jars, parent);
    for (URL url : copies ? jars : new URL[0]) {
      try {
        this.copies.add(new Copy(url, copy(Path.of(url.toURI()))));
      } catch (IOException | URISyntaxException e) {
        return; // The error surfaces later as a missing class.
      }
    }
  }

  private static JarFile copy(Path jar) throws IOException {
    try {
      Path copy = Files.createTempFile("serf-handler-", ".jar");
      Files.copy(jar, copy, StandardCopyOption.REPLACE_EXISTING);
      int mode = ZipFile.OPEN_READ | ZipFile.OPEN_DELETE;
      return new JarFile(copy.toFile(), true, mode, Runtime.version());
    } catch (IOException e) { // There is no space for a copy, so use the original jar.
      return new JarFile(jar.toFile(), true, ZipFile.OPEN_READ, Runtime.version());
    }
  }

  /** Transforms the bytes of a class before it is defined. By default they are unchanged. */
  byte[] adapt(byte[] found) throws IOException {
    return found;
  }

  @Override
  protected Class<?> findClass(String name) throws ClassNotFoundException {
    try {
      for (Copy copy : copies) {
        JarEntry entry = copy.jar.getJarEntry(name.replace('.', '/') + ".class");
        if (entry != null) {
          byte[] found;
          try (InputStream in = copy.jar.getInputStream(entry)) {
            found = adapt(in.readAllBytes());
          }
          definePackage(name, copy);
          CodeSource source = new CodeSource(copy.url, (CodeSigner[]) null);
          return defineClass(name, found, 0, found.length, source);
        }
      }
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
    // The class may be in a jar that another jar's manifest refers to.
    return super.findClass(name);
  }

  private void definePackage(String className, Copy copy) throws IOException {
    int end = className.lastIndexOf('.');
    if (end > 0 && getDefinedPackage(className.substring(0, end)) == null) {
      Manifest manifest = copy.jar.getManifest();
      try {
        Package unused =
            definePackage(
                className.substring(0, end),
                manifest == null ? new Manifest() : manifest,
                copy.url);
      } catch (IllegalArgumentException e) {
        return; // Another thread defined the package first.
      }
    }
  }
}
