package io.github.serfhandler.source.directory;

import io.github.serfhandler.files.Directories;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Detects a directory that is empty because git has not checked out its files. Its keys are then
 * treated as unknown rather than deleted. Each result is a sentence fragment with a remedy: "is a
 * ...; run ...". Stateless.
 */
final class MissingCheckout {
  private static final int MAX_BYTES = 1024 * 1024;

  private static final Pattern SUBMODULE_PATH =
      Pattern.compile("(?m)^[ \\t]*path[ \\t]*=[ \\t]*\"?([^\"\\r\\n]+)");

  private MissingCheckout() {}

  /** Explains why the watched directory has no keys, or does not exist. */
  static Optional<String> ofRoot(Path root) {
    Path existing = root.toAbsolutePath();
    for (Path parent = existing.getParent();
        parent != null && Files.notExists(existing);
        parent = parent.getParent()) {
      existing = parent;
    }
    if (Files.isRegularFile(root.resolve("HEAD"))
        && Files.isDirectory(root.resolve("objects"))
        && Files.isDirectory(root.resolve("refs"))) {
      return Optional.of(
          "is a bare git repository, which has no working tree; clone it, and watch the clone");
    }
    return of(existing);
  }

  /** Explains a directory that is an empty submodule, or a clone that was never checked out. */
  static Optional<String> of(Path directory) {
    try {
      Path real = Directories.real(directory);
      if (!isEmptyButForGit(real)) {
        return Optional.empty();
      }
      Path git = real.resolve(".git");
      if (Files.exists(git)) {
        // Only a clone has packed-refs this early. After "git rm" of all files, there is an index.
        return Files.exists(git.resolve("packed-refs")) && Files.notExists(git.resolve("index"))
            ? Optional.of(
                "is a git clone in which no branch is checked out; run: %sswitch BRANCH"
                    .formatted(GitCheckout.git(real)))
            : Optional.empty();
      }
      for (Path top = real.getParent(); top != null; top = top.getParent()) {
        if (listsSubmodule(top, top.relativize(real).toString())) {
          return Optional.of(
              "is a git submodule that is not checked out; run: %ssubmodule update --init --recursive"
                  .formatted(GitCheckout.git(top)));
        } else if (Files.exists(top.resolve(".git"))) {
          break;
        }
      }
      return Optional.empty();
    } catch (IOException | DirectoryIteratorException e) {
      return Optional.empty(); // The scan reports what cannot be read.
    }
  }

  private static boolean isEmptyButForGit(Path directory) throws IOException {
    // Appending "." avoids blocking if the path is a named pipe.
    try (DirectoryStream<Path> entries =
        Files.newDirectoryStream(directory.resolve("."), entry -> !entry.endsWith(".git"))) {
      return !entries.iterator().hasNext();
    }
  }

  private static boolean listsSubmodule(Path top, String path) throws IOException {
    Path file = top.resolve(".gitmodules");
    if (!Files.isRegularFile(file)) {
      return false;
    }
    try (InputStream in = Channels.newInputStream(Directories.openToRead(file))) {
      Matcher listed =
          SUBMODULE_PATH.matcher(new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8));
      return listed.results().anyMatch(result -> result.group(1).strip().equals(path));
    }
  }
}
