package io.github.serfhandler.app.handlers;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The sources of handlers, and what the compiler has made of them. {@link HandlerCompiler} reads
 * and writes this format, and {@link HandlerSources} stores it. Not thread-safe.
 */
final class Compilation {
  /** The content of each source file, by its path. */
  final Map<String, byte[]> sources = new TreeMap<>();

  /** The class files, by class name. */
  final Map<String, byte[]> classes = new TreeMap<>();

  /** The role of each class that is to be created, by class name; empty for a provider. */
  final Map<String, String> roles = new TreeMap<>();

  final List<String> errors = new ArrayList<>();
  final List<String> warnings = new ArrayList<>();

  /** Identifies the versions of serf-handler and Java. */
  String compiler = "";

  static Compilation read(InputStream stream) throws IOException {
    DataInputStream in = new DataInputStream(stream);
    Compilation result = new Compilation();
    result.compiler = in.readUTF();
    for (Map<String, byte[]> part : List.of(result.sources, result.classes)) {
      for (int count = in.readInt(); count > 0; count--) {
        part.put(in.readUTF(), in.readNBytes(Math.max(0, in.readInt())));
      }
    }
    for (int count = in.readInt(); count > 0; count--) {
      result.roles.put(in.readUTF(), in.readUTF());
    }
    for (List<String> lines : List.of(result.errors, result.warnings)) {
      for (int count = in.readInt(); count > 0; count--) {
        lines.add(in.readUTF());
      }
    }
    return result;
  }

  void write(OutputStream stream) throws IOException {
    DataOutputStream out = new DataOutputStream(stream);
    out.writeUTF(compiler);
    for (Map<String, byte[]> part : List.of(sources, classes)) {
      out.writeInt(part.size());
      for (Map.Entry<String, byte[]> entry : part.entrySet()) {
        out.writeUTF(entry.getKey());
        out.writeInt(entry.getValue().length);
        out.write(entry.getValue());
      }
    }
    out.writeInt(roles.size());
    for (Map.Entry<String, String> role : roles.entrySet()) {
      out.writeUTF(role.getKey());
      out.writeUTF(role.getValue());
    }
    for (List<String> lines : List.of(errors, warnings)) {
      out.writeInt(lines.size());
      for (String line : lines) {
        out.writeUTF(line);
      }
    }
    out.flush();
  }

  boolean hasInputOf(Compilation other) {
    boolean isSame = compiler.equals(other.compiler) && sources.size() == other.sources.size();
    for (Map.Entry<String, byte[]> source : sources.entrySet()) {
      isSame &= Arrays.equals(source.getValue(), other.sources.get(source.getKey()));
    }
    return isSame;
  }

  /** Replaces what the compiler has produced by the result of an earlier compilation. */
  void keepClassesOf(Compilation earlier) {
    classes.clear();
    classes.putAll(earlier.classes);
    roles.clear();
    roles.putAll(earlier.roles);
  }

  /** Returns a new class loader for the classes. */
  ClassLoader loader() {
    return new ClassLoader(Compilation.class.getClassLoader()) {
      @Override
      protected Class<?> findClass(String name) throws ClassNotFoundException {
        byte[] bytes = classes.get(name);
        return bytes == null ? super.findClass(name) : defineClass(name, bytes, 0, bytes.length);
      }
    };
  }
}
