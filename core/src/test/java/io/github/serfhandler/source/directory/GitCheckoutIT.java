package io.github.serfhandler.source.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.Checkout;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests watching real git checkouts that are updated with the commands of {@code
 * config-pull.service}.
 */
class GitCheckoutIT {
  private static final Path UNIT = Path.of("..", "examples", "directory", "config-pull.service");

  /**
   * A shell prefix that makes writes beyond 8 KiB fail, which leaves the same partial files as a
   * full disk.
   */
  private static final String FULL_DISK = "trap '' XFSZ; ulimit -f 16; ";

  /** A shell prefix that kills git when it writes a file beyond 8 KiB. */
  private static final String KILLED = "ulimit -f 16; ";

  @TempDir Path temp;

  private final Feed feed = new Feed();
  private long seconds;
  private Path checkout = Path.of("");
  private DirectorySource source = new DirectorySource(checkout);

  private static final class Feed implements SourceFeed {
    /** The values as a watcher of the source would know them. */
    final Map<String, String> values = new TreeMap<>();

    /** The keys of each listing that reported at least one key. */
    final List<List<String>> reports = new ArrayList<>();

    Checkout checkout = new Checkout("", "", 0, "", "");

    @Override
    public void found(List<SourceEntry> entries) {
      entries.forEach(
          entry -> values.put(entry.key().toString(), entry.value().orElseThrow().text()));
      if (!entries.isEmpty()) {
        reports.add(entries.stream().map(entry -> entry.key().toString()).toList());
      }
    }

    @Override
    public void present(Key key) {}

    @Override
    public void checkout(Checkout now) {
      checkout = now;
    }
  }

  @BeforeEach
  void cloneRepository() throws Exception {
    run("git init -q --bare -b main r.git; git clone -q r.git work; git -C work switch -q -c main");
    write("shop/db.yml", "host: db1\n");
    write("shop/limits.yml", "rate: 1\n");
    push("first");
    run("git clone -q r.git srv");
    checkout = temp.resolve("srv");
    follow(checkout);
    listFor(5);
    assertThat(feed.values).containsEntry("shop/db", "host: db1\n").hasSize(2);
  }

  private void follow(Path directory) {
    source =
        new DirectorySource(
            directory,
            DirectorySource.SETTLE_TIME,
            100,
            () -> Duration.ofSeconds(seconds).toNanos());
  }

  private void listFor(int duration) throws Exception {
    for (int i = 0; i < duration; i++) {
      seconds++;
      SourceListing unused = source.list(feed);
    }
  }

  private void write(String file, String text) throws IOException {
    Path path = temp.resolve("work").resolve(file);
    Files.createDirectories(path.getParent());
    Files.writeString(path, text);
  }

  private void push(String message) throws Exception {
    run("cd work; git add -A; git commit -q -m '" + message + "'; git push -q -u origin HEAD");
  }

  /** Runs shell commands and returns their exit status and output. */
  private String run(String commands) throws Exception {
    ProcessBuilder builder = new ProcessBuilder("sh", "-c", commands);
    builder.directory(temp.toFile()).redirectErrorStream(true);
    Map<String, String> environment = builder.environment();
    environment.put("HOME", temp.toString());
    for (String person : List.of("AUTHOR", "COMMITTER")) {
      environment.put("GIT_" + person + "_NAME", "a");
      environment.put("GIT_" + person + "_EMAIL", "a@example.org");
    }
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes());
    return process.waitFor() + " " + output;
  }

  /** Runs the unit's commands as systemd would, stopping at the first failure. */
  private String pull(String before) throws Exception {
    for (String line : Files.readAllLines(UNIT)) {
      if (line.matches("ExecStart(Pre)?=.*")) {
        String command =
            line.substring(line.indexOf('=') + 1).replace("/srv/config", "" + checkout);
        String result = run(before + command);
        if (!result.startsWith("0 ")) {
          return result;
        }
      }
    }
    return "";
  }

  /**
   * Returns a value that does not fit on the simulated full disk and is still valid when truncated.
   */
  private static String large(String first) {
    return IntStream.range(1000, 1999)
        .mapToObj(i -> "o" + i + ": a value\n")
        .collect(Collectors.joining("", first, "readonly: true\n"));
  }

  @Test
  void tracksTheBranchWhateverHappensToIt() throws Exception {
    write("shop/db.yml", "host: db2\n");
    write("shop/limits.yml", "rate: 2\n");
    run("cd work; git commit -q -a --amend -m amended; git push -q --force");
    feed.reports.clear();
    assertThat(pull("")).isEmpty();
    listFor(5);
    assertThat(feed.reports).containsExactly(List.of("shop/db", "shop/limits"));
    assertThat(feed.values).containsEntry("shop/db", "host: db2\n");
    String commit = run("git -C srv log -1 --format=%h --abbrev=7").substring(2).strip();
    assertThat(feed.checkout).hasToString("commit " + commit + " of main");
    assertThat(feed.checkout.problem()).isEmpty();
    assertThat(Instant.ofEpochMilli(feed.checkout.fetched()))
        .isBetween(Instant.now().minusSeconds(60), Instant.now().plusSeconds(1));

    // Local changes are published until the next pull.
    Files.writeString(checkout.resolve("shop/db.yml"), "host: by-hand\n");
    Files.writeString(checkout.resolve("shop/new.yml"), "n: 1\n");
    listFor(5);
    assertThat(feed.values).containsEntry("shop/db", "host: by-hand\n").containsKey("shop/new");
    write("shop/new.yml", "n: 2\n");
    push("new");
    assertThat(pull("")).isEmpty();
    listFor(5);
    assertThat(feed.values)
        .containsEntry("shop/db", "host: db2\n")
        .containsEntry("shop/new", "n: 2\n");

    run("cd work; git revert --no-edit HEAD; git reset -q --hard HEAD~2; git push -q --force");
    assertThat(pull("")).isEmpty();
    assertThat(checkout.resolve("shop/new.yml")).doesNotExist();
  }

  @Test
  void waitsForAllFilesWhileTheDiskIsFull() throws Exception {
    write("shop/db.yml", large("host: db2\n"));
    write("shop/limits.yml", "rate: 2\n");
    push("large");
    assertThat(pull(FULL_DISK)).contains("unable to write file shop/db.yml");
    assertThat(Files.size(checkout.resolve("shop/db.yml"))).isEqualTo(8192);
    feed.reports.clear();
    listFor(15);
    assertThat(feed.reports).isEmpty();
    assertThat(feed.checkout.problem()).contains("git has not written all files of a commit");
    follow(checkout); // The process is restarted.
    listFor(15);
    assertThat(feed.reports).isEmpty();

    assertThat(pull("")).isEmpty();
    listFor(5);
    assertThat(feed.reports).containsExactly(List.of("shop/db", "shop/limits"));
    assertThat(feed.values.get("shop/db")).endsWith("readonly: true\n");
    assertThat(feed.checkout.problem()).isEmpty();
  }

  @Test
  void waitsForTheRestOfAFileAfterAPlainPull() throws Exception {
    write("shop/db.yml", large("host: db2\n"));
    push("large");
    for (int i = 0; i < 2; i++) {
      assertThat(run(FULL_DISK + "git -C srv pull --ff-only --quiet")).doesNotStartWith("0 ");
      listFor(5);
      assertThat(feed.values).containsEntry("shop/db", "host: db1\n");
    }
    assertThat(feed.checkout.problem()).matches("git has fetched commit .{7}, and .{7} is .*");
  }

  @Test
  void continuesAfterGitWasKilled() throws Exception {
    write("shop/db.yml", large("host: db2\n"));
    push("large");
    assertThat(pull(KILLED)).doesNotStartWith("0 ");
    Path lock = checkout.resolve(".git/index.lock");
    assertThat(lock).exists();
    listFor(5);
    assertThat(feed.values).containsEntry("shop/db", "host: db1\n");
    assertThat(feed.checkout.remedy()).contains("delete " + lock);

    Files.setLastModifiedTime(lock, FileTime.from(Instant.now().minusSeconds(130)));
    Files.write(checkout.resolve(".git/refs/remotes/origin/main"), new byte[0]);
    assertThat(pull("")).isEmpty();
    listFor(5);
    assertThat(feed.values.get("shop/db")).endsWith("readonly: true\n");
  }

  @Test
  void saysWhyItIsOutOfDate() throws Exception {
    run("mv r.git away.git");
    assertThat(pull("")).contains("does not appear to be a git repository");
    listFor(1);
    assertThat(feed.checkout.problem())
        .startsWith("git fetch fails: fatal: '")
        .endsWith("/r.git' does not appear to be a git repository");
    run("mv away.git r.git; git -C r.git branch -m main trunk");
    assertThat(pull("")).isNotEmpty();
    listFor(1);
    assertThat(feed.checkout.problem())
        .isEqualTo("the remote repository has no branch main any more");
    run("git -C r.git branch -m trunk main");
    assertThat(pull("")).isEmpty();
    listFor(1);
    assertThat(feed.checkout.problem()).isEmpty();

    run("cd srv; echo 'n: 1' >shop/own.yml; git add .; git commit -qm own; git pull --ff-only");
    listFor(1);
    assertThat(feed.checkout.problem()).as("commits that were not pushed").isEmpty();
    run("cd work; git commit -q --amend -m amended; git push -q --force");
    assertThat(run("git -C srv pull --ff-only")).doesNotStartWith("0 ");
    listFor(1);
    assertThat(feed.checkout.problem()).startsWith("git has fetched commit ");
  }

  /** Returns a value of 4,096 bytes, the size to which a full disk can truncate a larger file. */
  private static String block(String value) {
    return "host: " + value + "\n" + "#".repeat(4096 - 8 - value.length()) + "\n";
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "git revert --no-edit HEAD; git pull -q; git gc -q --prune=now",
        "git revert --no-edit HEAD; $PUSH; git pull -q --no-rebase --no-edit",
        "git revert --no-edit HEAD; git fetch -q origin side"
      })
  void publishesWhatWasCommittedHere(String commands) throws Exception {
    run("git -C work push -q origin HEAD:side");
    write("shop/db.yml", block("good"));
    push("good");
    write("shop/db.yml", block("bad"));
    push("bad");
    run("git -C srv pull -q");
    listFor(5);
    assertThat(feed.values).containsEntry("shop/db", block("bad"));

    String push = "(cd ../work; echo 'n: 1' >shop/n.yml; git add .; git commit -qm n; git push -q)";
    run("cd srv; " + commands.replace("$PUSH", push));
    listFor(5);
    assertThat(feed.values).containsEntry("shop/db", block("good"));
    assertThat(feed.checkout.problem()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "git push -q",
        "git reset -q --hard HEAD~2; git commit -q --allow-empty -m other; git push -q --force"
      })
  void itsRemedyKeepsWhatIsLocal(String push) throws Exception {
    write("shop/limits.yml", "rate: 2\n");
    push("second");
    run("git -C srv pull -q");
    run(
        "cd srv; echo 'n: 1' >shop/own.yml; git add .; git commit -qm own; echo 'n: 2' >shop/own.yml");
    run("cd work; echo 'host: db2' >shop/db.yml; git commit -qam db2; " + push);
    assertThat(run("git -C srv pull --ff-only")).doesNotStartWith("0 ");
    listFor(1);
    assertThat(feed.checkout.problem()).startsWith("git has fetched commit ");
    String remedy = feed.checkout.remedy();
    assertThat(run(remedy.substring(remedy.lastIndexOf(": ") + 2))).startsWith("0 ");
    listFor(5);
    assertThat(feed.checkout.problem()).isEmpty();
    assertThat(feed.values).containsEntry("shop/own", "n: 2\n");
    assertThat(run("git -C srv log --format=%s")).contains("own");
  }

  @Test
  void readsCommitsInAReftable() throws Exception {
    assumeTrue(
        run("git clone -q --ref-format=reftable r.git new").startsWith("0 "),
        "needs git 2.45 or newer, which can store references in a reftable");
    follow(temp.resolve("new"));
    listFor(1);
    String commit = run("git -C new log -1 --format=%h --abbrev=7").substring(2).strip();
    assertThat(feed.checkout).hasToString("commit " + commit + " of main");
  }

  @Test
  void findsCheckoutsOfAllKinds() throws Exception {
    run("git -C srv pack-refs --all; git -C srv worktree add -q -b side ../tree");
    for (String directory : List.of("srv/shop", "tree")) {
      follow(temp.resolve(directory));
      listFor(1);
      assertThat(feed.checkout.commit()).as(directory).hasSize(7);
      assertThat(feed.checkout.problem()).isEmpty();
    }
    assertThat(feed.checkout.branch()).isEqualTo("side");
    run("git -C tree checkout -q --detach");
    listFor(1);
    assertThat(feed.checkout.toString()).matches("commit .{7}");
    feed.checkout = new Checkout("", "", 0, "", "");
    follow(Files.createDirectory(temp.resolve("plain")));
    listFor(1);
    assertThat(feed.checkout).hasToString("");
  }
}
