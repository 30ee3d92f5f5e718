package io.github.serfhandler.earlier;

import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handlertest.TestNode;
import io.github.serfhandler.json.JsonValue;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URISyntaxException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import javassist.bytecode.AccessFlag;
import javassist.bytecode.ClassFile;
import javassist.bytecode.FieldInfo;
import javassist.bytecode.MethodInfo;

/**
 * Writes the public Java API to a small jar, without method bodies. The jar contains the classes of
 * {@code client}, {@code handler} and {@code handlertest} from the class path, and the JSON classes
 * that handlers use.
 */
final class ApiJar {
  private ApiJar() {}

  static void write(Path jar) throws IOException {
    Map<String, ClassFile> classes = new TreeMap<>();
    for (Class<?> one : List.of(SerfClient.class, Handler.class, TestNode.class, JsonValue.class)) {
      read(one, classes);
    }
    try (OutputStream file = Files.newOutputStream(jar);
        ZipOutputStream out = new ZipOutputStream(file)) {
      for (Map.Entry<String, ClassFile> each : classes.entrySet()) {
        ZipEntry entry = new ZipEntry(each.getKey());
        entry.setTime(0);
        out.putNextEntry(entry);
        each.getValue().write(new DataOutputStream(out));
      }
    }
  }

  /** Reads the package of a class, from a folder or a jar. */
  private static void read(Class<?> of, Map<String, ClassFile> classes) throws IOException {
    String folder = of.getPackageName().replace('.', '/');
    Path location;
    try {
      location = Path.of(of.getProtectionDomain().getCodeSource().getLocation().toURI());
    } catch (URISyntaxException e) {
      throw new IOException(e);
    }
    if (Files.isDirectory(location)) {
      read(location.resolve(folder), folder, classes);
    } else {
      try (FileSystem jar = FileSystems.newFileSystem(location)) {
        read(jar.getPath(folder), folder, classes);
      }
    }
  }

  private static void read(Path location, String folder, Map<String, ClassFile> classes)
      throws IOException {
    try (Stream<Path> files = Files.list(location)) {
      for (Path file : files.filter(each -> each.toString().endsWith(".class")).toList()) {
        try (InputStream in = Files.newInputStream(file)) {
          ClassFile type = new ClassFile(new DataInputStream(in));
          if (AccessFlag.isPublic(type.getAccessFlags())) {
            classes.put(folder + "/" + file.getFileName(), withoutCode(type));
          }
        }
      }
    }
  }

  private static ClassFile withoutCode(ClassFile type) {
    type.getMethods().removeIf(method -> !isApi(method.getAccessFlags()));
    type.getFields().removeIf(field -> !isApi(field.getAccessFlags()));
    for (MethodInfo method : type.getMethods()) {
      method.removeCodeAttribute();
    }
    for (FieldInfo field : type.getFields()) {
      field.getAttributes().removeIf(attribute -> !attribute.getName().equals("Signature"));
    }
    type.getAttributes()
        .removeIf(attribute -> !List.of("Signature", "InnerClasses").contains(attribute.getName()));
    type.compact(); // Drops the constants of the code.
    return type;
  }

  private static boolean isApi(int flags) {
    return AccessFlag.isPublic(flags) || AccessFlag.isProtected(flags);
  }
}
