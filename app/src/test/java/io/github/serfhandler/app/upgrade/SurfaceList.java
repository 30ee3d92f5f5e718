package io.github.serfhandler.app.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The list {@code compat/surface.txt}: every name that users may have typed, or that their programs
 * may read, since the first format. Each line has a kind and a name. A name that had to be removed
 * keeps its line, followed by {@code #} and the reason. Stateless.
 */
final class SurfaceList {
  private static final Path FILE = Path.of("..", "compat", "surface.txt");
  private static final String COMMAND =
      "./test SurfaceTest -Dregenerate && ./test SurfaceIT -Dregenerate";

  private SurfaceList() {}

  /** Compares the listed lines of these kinds with those that the current program offers. */
  static void assertKept(Set<String> kinds, Set<String> today) throws IOException {
    assertThat(today).allMatch(line -> kinds.contains(kind(line)));
    Set<String> all = new TreeSet<>(Files.readAllLines(FILE));
    Set<String> gone =
        all.stream()
            .filter(line -> line.contains(" # "))
            .map(line -> line.substring(0, line.indexOf(" # ")))
            .collect(Collectors.toSet());
    Set<String> listed = new TreeSet<>(all);
    listed.removeIf(line -> !kinds.contains(kind(line)) || line.contains(" # "));
    Set<String> missing = new TreeSet<>(listed);
    missing.removeAll(today);
    assertThat(missing)
        .as(
            """
            These names were removed, but users may depend on them. Keep the old name beside the new \
            one: see "Backward compatibility" in CONTRIBUTING.md\
            """)
        .isEmpty();
    Set<String> added = new TreeSet<>(today);
    added.removeAll(listed);
    added.removeAll(gone);
    if (System.getProperty("regenerate") != null) {
      all.addAll(added);
      Files.write(FILE, all);
    } else {
      assertThat(added)
          .as(
              "These names are new and must be supported permanently. Add them to the list: %s",
              COMMAND)
          .isEmpty();
    }
  }

  private static String kind(String line) {
    return line.substring(0, line.indexOf(' '));
  }
}
