package io.github.serfhandler.earlier;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import javassist.Modifier;
import javassist.bytecode.AccessFlag;
import javassist.bytecode.AttributeInfo;
import javassist.bytecode.BadBytecode;
import javassist.bytecode.ClassFile;
import javassist.bytecode.Descriptor;
import javassist.bytecode.FieldInfo;
import javassist.bytecode.MethodInfo;
import javassist.bytecode.SignatureAttribute;

/**
 * The Java API of one build: the entry points, and every type that a program can reach from them. A
 * type is reachable if it is a supertype or a public nested type of a reachable type, or occurs in
 * the declaration of one of its public or protected members, also as a type argument, a bound or an
 * exception. Not thread-safe.
 */
final class PublicApi {
  static final String PREFIX = "io.github.serfhandler.";

  /** The packages for users, and the classes that the manual tells them to implement or call. */
  private static final Pattern ENTRY_POINTS =
      Pattern.compile(
          Pattern.quote(PREFIX)
              + "((client|handler|handlertest|json)\\.\\w+"
              + "|haproxy\\.Haproxy(Renderer|Live)|config\\.RejectedException"
              + "|source\\.(ConfigSourceProvider|SourceException)|app\\.SerfHandlerProgram)");

  private static final Pattern TYPE = Pattern.compile("io/github/serfhandler/[\\w/$]+");

  private final Map<String, ClassFile> classes = new HashMap<>();
  private final Map<String, ClassFile> reachable = new TreeMap<>();

  /** Reads the classes in these directories and jars. */
  PublicApi(List<Path> classPath) throws IOException {
    for (Path location : classPath) {
      if (Files.isDirectory(location)) {
        read(location);
      } else {
        try (FileSystem jar = FileSystems.newFileSystem(location)) {
          read(jar.getPath("/"));
        }
      }
    }
    for (ClassFile type : classes.values()) {
      if (ENTRY_POINTS.matcher(type.getName()).matches() && isVisible(flags(type))) {
        include(type.getName());
      }
    }
  }

  private void read(Path root) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(each -> each.toString().endsWith(".class")).toList()) {
        byte[] bytes = Files.readAllBytes(file);
        ClassFile type = new ClassFile(new DataInputStream(new ByteArrayInputStream(bytes)));
        classes.put(type.getName(), type);
      }
    }
  }

  /** Adds a type, if this build has it, and the types that are reachable from it. */
  void include(String name) {
    ClassFile type = classes.get(name);
    if (type == null || reachable.putIfAbsent(name, type) != null) {
      return;
    }
    removeImplementation(type);
    supertypes(type).forEach(this::include);
    includeTypesIn(signature("", type.getAttribute(SignatureAttribute.tag)));
    members(type).values().forEach(this::includeTypesIn);
    for (MethodInfo method : type.getMethods()) {
      if (method.getExceptionsAttribute() != null) {
        List.of(method.getExceptionsAttribute().getExceptions()).forEach(this::include);
      }
    }
    for (ClassFile other : classes.values()) {
      boolean isNested =
          other.getName().startsWith(name) && other.getName().lastIndexOf('$') == name.length();
      if (isNested && isVisible(flags(other))) {
        include(other.getName());
      }
    }
  }

  private void includeTypesIn(String signature) {
    TYPE.matcher(signature)
        .results()
        .forEach(found -> include(Descriptor.toJavaName(found.group())));
  }

  private static String signature(String descriptor, AttributeInfo generic) {
    return generic instanceof SignatureAttribute attribute ? attribute.getSignature() : descriptor;
  }

  private static List<String> supertypes(ClassFile type) {
    return Stream.concat(Stream.of(type.getSuperclass()), Stream.of(type.getInterfaces())).toList();
  }

  /** Returns the names of the reachable types. */
  Set<String> types() {
    return reachable.keySet();
  }

  /** Returns the members that still link in a later build, but after which a cast may fail. */
  List<String> withOtherTypeArgumentsIn(PublicApi later) {
    Map<Member, String> now = later.members();
    return members().entrySet().stream()
        .filter(old -> !now.getOrDefault(old.getKey(), old.getValue()).equals(old.getValue()))
        .map(old -> old.getKey().name())
        .toList();
  }

  private record Member(String name, String descriptor) {}

  /** Returns the generic signature of each field, method and constructor. */
  private Map<Member, String> members() {
    Map<Member, String> members = new HashMap<>();
    reachable.values().forEach(type -> members.putAll(members(type)));
    return members;
  }

  private static Map<Member, String> members(ClassFile type) {
    String owner = type.getName().substring(PREFIX.length()) + "#";
    Map<Member, String> members = new HashMap<>();
    for (FieldInfo field : type.getFields()) {
      members.put(
          new Member(owner + field.getName(), field.getDescriptor()),
          signature(field.getDescriptor(), field.getAttribute(SignatureAttribute.tag)));
    }
    for (MethodInfo method : type.getMethods()) {
      members.put(
          new Member(owner + method.getName(), method.getDescriptor()),
          signature(method.getDescriptor(), method.getAttribute(SignatureAttribute.tag)));
    }
    return members;
  }

  /** Writes the reachable types to a jar, without method bodies. */
  void write(Path jar) throws IOException {
    try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar))) {
      for (ClassFile type : reachable.values()) {
        ZipEntry entry = new ZipEntry(Descriptor.toJvmName(type.getName()) + ".class");
        entry.setTime(0);
        out.putNextEntry(entry);
        type.write(new DataOutputStream(out));
      }
    }
  }

  /** Returns one line for each reachable type and for each of its members. */
  Set<String> listing() throws BadBytecode {
    Set<String> lines = new TreeSet<>();
    for (ClassFile type : reachable.values()) {
      String name = type.getName().substring(PREFIX.length());
      String modifiers = Modifier.toString(AccessFlag.clear(flags(type), AccessFlag.SUPER));
      lines.add(line(name + " ", modifiers + " extends " + String.join(", ", supertypes(type))));
    }
    for (Map.Entry<Member, String> member : members().entrySet()) {
      String name = member.getKey().name();
      String text = member.getValue();
      lines.add(
          text.contains("(")
              ? line(name, SignatureAttribute.toMethodSignature(text).toString())
              : line(name + " ", SignatureAttribute.toTypeSignature(text).toString()));
    }
    return lines;
  }

  /** Omits package names and empty lists of type parameters from a declaration. */
  private static String line(String owner, String declaration) {
    return owner + declaration.replaceAll("\\b[a-z]\\w*\\.|<> ", "").strip();
  }

  private static void removeImplementation(ClassFile type) {
    type.getMethods().removeIf(method -> !isVisible(method.getAccessFlags()));
    type.getFields().removeIf(field -> !isVisible(field.getAccessFlags()));
    type.getMethods().forEach(method -> keepDeclarations(method.getAttributes()));
    type.getFields().forEach(field -> keepDeclarations(field.getAttributes()));
    keepDeclarations(type.getAttributes());
    type.compact(); // Drops the constants of the code.
  }

  private static void keepDeclarations(List<AttributeInfo> attributes) {
    attributes.removeIf(
        one -> !List.of("Signature", "Exceptions", "InnerClasses").contains(one.getName()));
  }

  private static int flags(ClassFile type) {
    return type.getInnerAccessFlags() < 0 ? type.getAccessFlags() : type.getInnerAccessFlags();
  }

  private static boolean isVisible(int flags) {
    return AccessFlag.isPublic(flags) || AccessFlag.isProtected(flags);
  }
}
