package io.github.serfhandler.app.commands.consul;

import static io.github.serfhandler.app.commands.consul.ConsulJson.text;

import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.text.ShellWord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Keeps other users, such as consul, from running their programs as the daemon's user. */
record ScriptPermissions(ConsulAgent consul, Findings findings) {
  /**
   * Throws an {@link IllegalArgumentException} unless only root can change a script check.
   *
   * @param file its definition; null if it was registered through the API
   */
  void requireTrusted(String id, @Nullable Path file, List<String> program) {
    if (file == null) {
      throw new IllegalArgumentException(
          "the API accepts no script checks such as %s; define the service and the check in a file"
              .formatted(id));
    }
    // The second argument is the script if the first is an interpreter.
    Stream<Path> code =
        program.stream()
            .limit(2)
            .map(Path::of)
            .filter(path -> path.isAbsolute() && Files.isRegularFile(path));
    List<Path> untrusted =
        Stream.concat(Stream.of(file.toAbsolutePath()), code)
            .flatMap(path -> Stream.iterate(path, Objects::nonNull, Path::getParent))
            .distinct()
            .filter(path -> FilePermissions.otherWriter(path).isPresent())
            .toList();
    if (!untrusted.isEmpty()) {
      findings.blocks(
          "script-owners",
          "other users than root can change the check " + id,
          command(untrusted)
              .map(command ->
                  "Review the check. Then give its files to root; Consul can still read them:\n$ "
                      + command)
              .orElse(
                  "Review the check. Then move its definition and its program to directories that only root can change, such as /etc/consul.d and /usr/local/bin."));
      throw new IllegalArgumentException(
          "the script check %s would run as the daemon's user, but %s"
              .formatted(id, FilePermissions.otherWriter(untrusted.get(0)).orElseThrow()));
    }
  }

  /**
   * Returns the command that protects these paths; empty if it could break Consul or another
   * program.
   */
  private Optional<String> command(List<Path> paths) {
    if (!paths.stream().allMatch(this::mayChange)) {
      return Optional.empty();
    }
    try {
      // Consul has created this file, so it has the group of Consul's process.
      Object group =
          Files.getAttribute(Path.of(text(consul.config(), "DataDir"), "node-id"), "unix:gid");
      String words =
          paths.stream()
              .map(path -> ShellWord.of(path.toString()))
              .collect(Collectors.joining(" "));
      return Optional.of("chown -h root:%s %2$s && chmod g+rX,go-w %2$s".formatted(group, words));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** A directory must be Consul's, and Consul must not write to it. */
  private boolean mayChange(Path path) {
    boolean isWritten =
        path.startsWith(text(consul.config(), "DataDir"))
            || Stream.of("PidFile", "LogFile", "Logging.LogFilePath")
                .anyMatch(name -> Path.of(ConsulJson.at(consul.config(), name)).startsWith(path));
    return !isWritten
        && (Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)
            || (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)
                && path.toString().contains("consul")));
  }
}
