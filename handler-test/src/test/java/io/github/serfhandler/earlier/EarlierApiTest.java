package io.github.serfhandler.earlier;

import static org.assertj.core.api.Assertions.assertThat;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.model.AccessModifier;
import japicmp.model.JApiChangeStatus;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import japicmp.model.JApiCompatibilityChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the public classes are binary compatible with those of earlier builds ({@code
 * api.jar}).
 */
class EarlierApiTest {
  private static final Path BUILDS = Path.of("..", "compat", "java");

  @TempDir Path temp;

  /**
   * Returns the directories of the earlier builds. With {@code -Dapi=NAME}, a directory for the
   * current classes is added first.
   */
  static List<Path> builds() throws IOException {
    String name = System.getProperty("api");
    if (name != null) {
      Path folder = Files.createDirectories(BUILDS.resolve(name));
      ApiJar.write(folder.resolve("api.jar"));
      Files.writeString(folder.resolve("gone.txt"), "");
    }
    try (Stream<Path> folders = Files.list(BUILDS)) {
      return folders.filter(Files::isDirectory).sorted().toList();
    }
  }

  @ParameterizedTest
  @MethodSource("builds")
  @Tag("slow")
  void hasAllPublicClassesAndMembers(Path build) throws IOException {
    Path now = temp.resolve("now.jar");
    ApiJar.write(now);
    JarArchiveComparatorOptions options = new JarArchiveComparatorOptions();
    options.setAccessModifier(AccessModifier.PROTECTED);
    options.getIgnoreMissingClasses().setIgnoreAllMissingClasses(true);
    options.setClassPathMode(JarArchiveComparatorOptions.ClassPathMode.TWO_SEPARATE_CLASSPATHS);
    Set<String> gone = new TreeSet<>();
    for (JApiClass type :
        new JarArchiveComparator(options)
            .compare(archive(build.resolve("api.jar")), archive(now))) {
      String name = type.getFullyQualifiedName().replace("io.github.serfhandler.", "");
      add(gone, type, name);
      if (type.getChangeStatus() == JApiChangeStatus.REMOVED) {
        continue;
      }
      type.getMethods().forEach(method -> add(gone, method, name + "#" + method.getName()));
      type.getConstructors().forEach(one -> add(gone, one, name + "#new"));
      type.getFields().forEach(field -> add(gone, field, name + "#" + field.getName()));
    }
    assertThat(gone)
        .as(
            "Programs of users call these. Keep the old name as a deprecated class or method that"
                + " calls the new one; see compat/java/README.md.")
        .containsExactlyElementsOf(accepted(build.resolve("gone.txt")));
  }

  /**
   * Returns the accepted incompatibilities in the file, without the comment lines that give the
   * reasons.
   */
  private static Set<String> accepted(Path file) throws IOException {
    Set<String> lines = new TreeSet<>(Files.readAllLines(file));
    lines.removeIf(line -> line.startsWith("#"));
    return lines;
  }

  private static void add(Set<String> gone, JApiCompatibility element, String name) {
    for (JApiCompatibilityChange change : element.getCompatibilityChanges()) {
      if (!change.isBinaryCompatible()) {
        gone.add(name + " " + change.getType());
      }
    }
  }

  private static JApiCmpArchive archive(Path jar) {
    return new JApiCmpArchive(jar.toFile(), jar.getFileName().toString());
  }
}
