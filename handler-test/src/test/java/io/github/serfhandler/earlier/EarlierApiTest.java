package io.github.serfhandler.earlier;

import static java.util.function.Predicate.not;
import static org.assertj.core.api.Assertions.assertThat;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.model.AccessModifier;
import japicmp.model.JApiBehavior;
import japicmp.model.JApiChangeStatus;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import japicmp.model.JApiCompatibilityChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javassist.bytecode.BadBytecode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the {@link PublicApi} is binary compatible with that of each release ({@code
 * api.jar}), and that it has only what the reviewed listing has ({@code api.txt}).
 */
@Tag("slow")
class EarlierApiTest {
  private static final Path BUILDS = Path.of("..", "compat", "java");

  @TempDir Path temp;

  /**
   * Returns the directories of the releases. With {@code -Dapi=NAME -Dapi.tree=TREE}, the API of a
   * compiled checkout is added first.
   */
  static List<Path> builds() throws IOException {
    String name = System.getProperty("api");
    if (name != null) {
      Path folder = Files.createDirectories(BUILDS.resolve(name));
      apiOf(System.getProperty("api.tree", "..")).write(folder.resolve("api.jar"));
      Files.writeString(folder.resolve("gone.txt"), "", StandardOpenOption.CREATE);
    }
    try (Stream<Path> folders = Files.list(BUILDS)) {
      return folders.filter(Files::isDirectory).sorted().toList();
    }
  }

  private static PublicApi apiOf(String tree) throws IOException {
    return new PublicApi(
        Stream.of("client", "core", "app", "handler-test")
            .map(module -> Path.of(tree, module, "target", "classes"))
            .toList());
  }

  @Test
  void exposesOnlyWhatHasBeenReviewed() throws IOException, BadBytecode {
    Path file = BUILDS.resolve("api.txt");
    Set<String> now = apiOf("..").listing();
    assertThat(now)
        .filteredOn(not(accepted(file)::contains))
        .as("The API is frozen outside client and handler. Add the member to an internal class.")
        .allMatch(line -> line.matches("(client|handler)\\..*|problem\\.ProblemCode#[A-Z_]+ .*"));
    if (System.getProperty("regenerate") != null) {
      Files.write(file, now);
    }
    Set<String> reviewed = accepted(file);
    List<String> changes = new ArrayList<>();
    now.stream().filter(not(reviewed::contains)).forEach(line -> changes.add("+ " + line));
    reviewed.stream().filter(not(now::contains)).forEach(line -> changes.add("- " + line));
    assertThat(changes)
        .withFailMessage(
            """
            The Java API differs from compat/java/api.txt:
            %s
            Whatever a release exposes must stay forever, so hide what users do not need.
            If the change is intended, run: ./test EarlierApiTest -Dregenerate
            """,
            String.join("\n", changes))
        .isEmpty();
  }

  @ParameterizedTest
  @MethodSource("builds")
  void hasAllPublicClassesAndMembers(Path build) throws IOException {
    Path now = temp.resolve("now.jar");
    PublicApi released = new PublicApi(List.of(build.resolve("api.jar")));
    PublicApi api = apiOf("..");
    // A type that is no longer reachable is not lost while programs can still name it.
    released.types().forEach(api::include);
    api.write(now);
    JarArchiveComparatorOptions options = new JarArchiveComparatorOptions();
    options.setAccessModifier(AccessModifier.PROTECTED);
    options.getIgnoreMissingClasses().setIgnoreAllMissingClasses(true);
    options.setClassPathMode(JarArchiveComparatorOptions.ClassPathMode.TWO_SEPARATE_CLASSPATHS);
    Set<String> gone = new TreeSet<>();
    released.withOtherTypeArgumentsIn(api).forEach(name -> gone.add(name + " GENERICS_CHANGED"));
    for (JApiClass type :
        new JarArchiveComparator(options)
            .compare(archive(build.resolve("api.jar")), archive(now))) {
      String name = type.getFullyQualifiedName().replace(PublicApi.PREFIX, "");
      add(gone, type, name);
      if (type.getChangeStatus() == JApiChangeStatus.REMOVED) {
        continue;
      }
      type.getMethods()
          .forEach(method -> add(gone, method, name + "#" + method.getName() + parameters(method)));
      type.getConstructors().forEach(one -> add(gone, one, name + "#new" + parameters(one)));
      add(gone, type.getSuperclass(), name);
      type.getInterfaces().forEach(one -> add(gone, one, name));
      type.getFields().forEach(field -> add(gone, field, name + "#" + field.getName()));
    }
    assertThat(gone)
        .as(
            "Programs of users call these. Keep the old name as a deprecated class or method that"
                + " calls the new one; see compat/java/README.md.")
        .containsExactlyInAnyOrderElementsOf(accepted(build.resolve("gone.txt")));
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

  private static String parameters(JApiBehavior member) {
    return member.getParameters().stream()
        .map(one -> one.getType().replaceFirst(".*\\.", ""))
        .collect(Collectors.joining(",", "(", ")"));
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
