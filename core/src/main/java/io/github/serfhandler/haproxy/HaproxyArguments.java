package io.github.serfhandler.haproxy;

import io.github.serfhandler.schedule.DiskAccess;
import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A command line of HAProxy (management guide, 3). Immutable.
 *
 * @param words the program and its arguments, with {@code -- a b} replaced by {@code -f a -f b}
 */
public record HaproxyArguments(List<String> words) {
  public HaproxyArguments {
    int end = words.lastIndexOf("--");
    List<String> rest = words.subList(end + 1, words.size());
    // If options follow, the "--" belongs to a wrapper such as sudo.
    if (end >= 0 && rest.stream().noneMatch(word -> word.startsWith("-"))) {
      List<String> expanded = new ArrayList<>(words.subList(0, end));
      rest.forEach(file -> expanded.addAll(List.of("-f", file)));
      words = expanded;
    }
    words = List.copyOf(words);
  }

  /** Returns the files and directories with the configuration, in the order of loading. */
  public List<Path> configuration() {
    return values("-f").map(this::resolve).toList();
  }

  /** Returns the files that HAProxy loads for an element of {@link #configuration}. */
  public static List<Path> filesAt(Path path) {
    DiskAccess.check(path);
    File[] entries =
        path.toFile().listFiles(file -> file.isFile() && file.getName().matches("[^.].*\\.cfg"));
    return entries == null ? List.of(path) : Stream.of(entries).sorted().map(File::toPath).toList();
  }

  /** Returns the master sockets that are Unix sockets with a known location. */
  List<Path> masterSockets() {
    return values("-S")
        .map(bind -> resolve(bind.replaceFirst("^unix@", "").split(",", 2)[0]))
        .filter(Path::isAbsolute)
        .toList();
  }

  /** Returns the IDs of the processes that this one has told to finish their connections. */
  List<String> predecessors() {
    return words.stream()
        .dropWhile(word -> !word.equals("-sf"))
        .skip(1)
        .takeWhile(word -> word.matches("\\d+"))
        .toList();
  }

  private Path resolve(String path) {
    return Path.of(values("-C").reduce("", (earlier, later) -> later)).resolve(path);
  }

  private Stream<String> values(String option) {
    return IntStream.range(1, words.size())
        .filter(i -> words.get(i - 1).equals(option))
        .mapToObj(words::get);
  }
}
