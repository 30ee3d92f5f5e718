package io.github.serfhandler.app.faults;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * An application that records what it loads from a template with all keys of the product {@code s}.
 * The keys of one change set share a value, which includes their number. Thread-safe.
 */
final class SetWitness {
  static final String PRODUCT = "s";

  private final Path template;
  private final Path rendered;
  private final Path loads;

  /** Uses a folder that no fault affects. */
  SetWitness(Path folder, String node) throws IOException {
    this.template =
        Files.writeString(
            folder.resolve(node + ".peb"),
            "{% for k in keys('s') %}{{ config('s', k).v | default('') }}\n{% endfor %}");
    this.rendered = folder.resolve(node + ".rendered");
    this.loads = Files.writeString(folder.resolve(node + ".loads"), "");
  }

  /** Returns the JSON content of each key of a set, by the key's name. */
  static Map<String, String> contents(int generation, int size) {
    Map<String, String> contents = new TreeMap<>();
    for (int i = 0; i < size; i++) {
      contents.put("member" + i, "{\"v\": \"%s\"}".formatted(value(generation, size)));
    }
    return contents;
  }

  /** Returns a set in the format of {@code config export}. */
  static String backup(int generation, int size) {
    String entry = "{\"product\": \"s\", \"key\": \"%s\", \"version\": 1, \"content\": %s}";
    return contents(generation, size).entrySet().stream()
        .map(key -> entry.formatted(key.getKey(), key.getValue()))
        .collect(Collectors.joining(",\n", "[", "]"));
  }

  private static String value(int generation, int size) {
    return "of-%d-in-set-%d".formatted(size, generation);
  }

  String settings() {
    return """
    files.render:
      - format: template
        template: %1$s
        path: %2$s
        reload: [/bin/sh, -c, 'grep . %2$s | sort | uniq -c | xargs >>%3$s']
    """
        .formatted(template, rendered, loads);
  }

  /** Returns whether the application has last loaded this set. */
  boolean hasLoaded(int generation, int size) {
    List<String> all = loads();
    return !all.isEmpty() && all.get(all.size() - 1).equals(size + " " + value(generation, size));
  }

  /** Returns the loads that saw a part of a set, or a mix of sets. */
  List<String> partialLoads() {
    return loads().stream().filter(load -> !load.matches("|(\\d+) of-\\1-in-set-\\d+")).toList();
  }

  private List<String> loads() {
    try {
      return Files.readAllLines(loads);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
