package io.github.serfhandler.source.directory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.source.Checkout;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The git checkout that a directory belongs to, as the files in {@code .git} show it. Thread-safe.
 * The program {@code git} is asked where they do not suffice: for commits in a reftable, and
 * whether one commit contains another.
 *
 * <p>git writes the files of a commit one after the other. If it is killed or the disk is full, it
 * leaves a part of a file, which may be valid YAML. So what has changed since git began to write
 * waits until it has finished. Two files show that:
 *
 * <ul>
 *   <li>{@code index.lock} exists while git writes, and after it was killed.
 *   <li>{@code unfinished} is made by {@code config-pull.service} before git writes, and removed
 *       when all files of the commit are there.
 * </ul>
 *
 * <p>{@code FETCH_HEAD} is empty after a fetch that failed. Otherwise it has the commit that a pull
 * puts in place. If what is checked out does not contain it, pulls fail, for example after a forced
 * push. A plain {@code git pull} leaves no other trace on a full disk, so files that may have been
 * cut off wait, too.
 */
final class GitCheckout {
  /** Later changes beside a forgotten {@code index.lock} are made by people. */
  private static final long MAX_WRITING = TimeUnit.MINUTES.toNanos(10);

  /** A full disk cuts a file off after a number of whole blocks. */
  private static final int BLOCK = 4096;

  private static final long FULL_DISK = 1024 * 1024;
  private static final int MAX_BYTES = 16 * 1024 * 1024;
  private static final int MAX_TEXTS = 16;
  private static final int MAX_REASON = 300;

  /** Users with lower numbers are services, but for root; see login.defs(5). */
  private static final int FIRST_PERSON = 1000;

  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /**
   * {@code git} refuses to look for a checkout that belongs to somebody else, since its settings
   * can name programs. The questions here need none but for missing objects, which are not fetched.
   */
  private static final Map<String, String> NO_PROGRAMS =
      Map.of("GIT_ALLOW_PROTOCOL", "", "GIT_NO_LAZY_FETCH", "1");

  /** The branch that git writes to HEAD if a reftable has the real one. */
  private static final String IN_REFTABLE = "refs/heads/.invalid";

  private static final Pattern COMMIT = Pattern.compile("[0-9a-f]{40,64}");
  private static final Pattern BRANCH = Pattern.compile("ref: (refs/heads/[^\\s:]+)\\s*");

  /** The commit in FETCH_HEAD that is to be merged. */
  private static final Pattern FETCHED = Pattern.compile("(?m)^([0-9a-f]{40,64})\t\t");

  /**
   * The checkout at one moment.
   *
   * @param shown its state for users, with the commit that is checked out now
   * @param from since when git has been writing, in nanoseconds since 1970
   * @param until when that has ended at the latest; before {@code from} if git does not write
   * @param isBehind whether a commit was fetched and is not in place
   */
  record State(Checkout shown, long from, long until, boolean isBehind) {
    /** Returns whether git may be writing files at this time, in nanoseconds since 1970. */
    boolean isWriting(long timeNanos) {
      return from <= timeNanos && timeNanos < until;
    }

    /** Returns whether git may have written only a part of a file that has changed. */
    boolean isIncomplete(FileFingerprint file) {
      return isWriting(file.timeNanos())
          || (isBehind && file.size() > 0 && file.size() % BLOCK == 0);
    }
  }

  /** There is no checkout. */
  static final State NONE = new State(new Checkout("", "", 0, "", ""), 0, 0, false);

  private record Text(FileFingerprint fingerprint, String text) {}

  /**
   * What is checked out.
   *
   * @param branch the full name; empty if there is only a commit
   * @param commit empty if it is unknown
   */
  private record Head(String branch, String commit) {}

  private final Path root;

  /** What was read, so that unchanged files are not read again. */
  @GuardedBy("this")
  private final Map<Path, Text> texts = new HashMap<>();

  /** What {@code git} has answered, by the question and the state that it was asked about. */
  @GuardedBy("this")
  private final Map<List<Object>, ProgramResult> answers = new HashMap<>();

  @GuardedBy("this")
  private long fetched;

  /** Creates it for a directory that may be in a checkout. */
  GitCheckout(Path root) {
    this.root = root;
  }

  /** Looks at the checkout; the state {@link #NONE} if there is none. */
  synchronized State look() throws InterruptedException {
    try {
      for (Path top = Directories.real(root); top != null; top = top.getParent()) {
        Path git = top.resolve(".git");
        if (Files.isRegularFile(git)) { // Of a submodule, or of git worktree.
          git = top.resolve(read(git).replaceFirst("^gitdir:", "").strip()).normalize();
        }
        if (Files.exists(git.resolve("HEAD"))) {
          return look(top, git);
        }
      }
    } catch (IOException e) {
      return NONE; // The listing reports it.
    }
    return NONE;
  }

  @GuardedBy("this")
  private State look(Path top, Path git) throws InterruptedException {
    Head head = head(git);
    String branch = head.branch().replaceFirst("^refs/heads/", "");
    String commit = head.commit();
    FileFingerprint lastFetch = FileFingerprint.of(git.resolve("FETCH_HEAD"));
    boolean isFailing = lastFetch.size() == 0 || Files.exists(git.resolve("fetch.log"));
    if (lastFetch.size() > 0 && !isFailing) {
      fetched = TimeUnit.NANOSECONDS.toMillis(lastFetch.timeNanos());
    }
    FileFingerprint lock = FileFingerprint.of(git.resolve("index.lock"));
    FileFingerprint unfinished = FileFingerprint.of(git.resolve("unfinished"));
    String problem = "";
    String remedy = "";
    boolean isBehind = false;
    if (unfinished.exists() || lock.exists()) {
      boolean isFull = git.toFile().getUsableSpace() < FULL_DISK;
      problem = "git has not written all files of a commit" + (isFull ? ": the disk is full" : "");
      remedy =
          isFull
              ? "free some space; the next pull continues"
              : lock.exists()
                  ? "if no git runs there, delete " + git.resolve("index.lock") + " and pull again"
                  : "start config-pull.service again; its log has the reason";
    } else if (isFailing) {
      String reason = reason(read(git.resolve("fetch.log")));
      problem = "git fetch fails" + (reason.isEmpty() ? "" : ": " + reason);
      remedy = "run: " + git(top) + "fetch";
    } else if (lastFetch.exists()) {
      String fetchHead = read(git.resolve("FETCH_HEAD"));
      Matcher next = FETCHED.matcher(fetchHead);
      if (!next.find()) {
        if (read(git.resolve("config")).contains("[branch \"" + branch + "\"]")
            && !fetchHead.contains("branch '" + branch + "' of ")) { // Of another repository.
          problem = "the remote repository has no branch " + branch + " any more";
          remedy = "run: " + git(top) + "switch BRANCH";
        }
      } else if (!commit.isEmpty() && !contains(git, commit, next.group(1), lastFetch)) {
        isBehind = true;
        problem =
            "git has fetched commit %s, and %s is still in place"
                .formatted(shorten(next.group(1)), shorten(commit));
        remedy =
            "run: %1$sstatus; to continue with all that is local: %1$spull --rebase --autostash"
                .formatted(git(top));
      }
    }
    long from = Math.min(start(lock), start(unfinished));
    long until =
        unfinished.exists() ? Long.MAX_VALUE : lock.exists() ? lock.timeNanos() + MAX_WRITING : 0;
    Checkout shown = new Checkout(shorten(commit), branch, fetched, problem, remedy);
    return new State(shown, from, until, isBehind);
  }

  /** Returns the start of a command that people can run. */
  static String git(Path top) {
    String git = "git -C " + top + " ";
    try {
      int owner = (int) Files.getAttribute(top, "unix:uid");
      int self = (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
      return asOwner(Files.getOwner(top).getName(), owner, self) + git;
    } catch (IOException | UnsupportedOperationException e) {
      return git;
    }
  }

  /**
   * Returns what is to be written before {@code git}, which refuses checkouts of other users even
   * to root. Who reads a message of a service is not the user of that service.
   */
  static String asOwner(String name, int owner, int self) {
    boolean isReader = owner == self && (owner == 0 || owner >= FIRST_PERSON);
    String user = name.equals(String.valueOf(owner)) ? "'#" + name + "'" : name;
    return isReader ? "" : "sudo -u " + user + " ";
  }

  private static long start(FileFingerprint file) {
    return file.exists() ? file.timeNanos() : Long.MAX_VALUE;
  }

  /**
   * Returns whether a commit contains the one that was fetched: somebody may have committed here
   * since, or merged. Another branch may have been fetched; then that of the remote one counts.
   */
  @GuardedBy("this")
  private boolean contains(Path git, String commit, String next, FileFingerprint fetch)
      throws InterruptedException {
    if (commit.equals(next)) {
      return true;
    }
    for (String wanted : List.of(next, "@{upstream}")) {
      if (ask(git, List.of(fetch), "merge-base", "--is-ancestor", wanted, commit).succeeded()) {
        return true;
      }
    }
    return false;
  }

  /** Asks {@code git}, once for each state. */
  @GuardedBy("this")
  private ProgramResult ask(Path git, List<FileFingerprint> state, String... question)
      throws InterruptedException {
    List<String> argv = new ArrayList<>(List.of("git", "--git-dir=" + git));
    argv.addAll(List.of(question));
    List<Object> asked = List.of(argv, state);
    ProgramResult answer = answers.get(asked);
    if (answer == null) {
      Program program = Program.of(argv, TIMEOUT).with(NO_PROGRAMS);
      answer = new ProgramRunner().run(program, ProgramRunner.NOTHING);
      if (answers.size() >= MAX_TEXTS) {
        answers.clear();
      }
      answers.put(asked, answer);
    }
    return answer;
  }

  @GuardedBy("this")
  private Head head(Path git) throws InterruptedException {
    String text = read(git.resolve("HEAD"));
    Matcher branch = BRANCH.matcher(text);
    if (!branch.matches()) {
      return new Head("", text.strip());
    }
    if (!branch.group(1).equals(IN_REFTABLE)) {
      return new Head(branch.group(1), commit(git, branch.group(1)));
    }
    String table = "reftable/tables.list";
    List<FileFingerprint> state =
        List.of(
            FileFingerprint.withStatusTime(git.resolve(table)),
            FileFingerprint.withStatusTime(common(git).resolve(table)));
    ProgramResult answer = ask(git, state, "rev-parse", "HEAD", "--symbolic-full-name", "HEAD");
    return answer.succeeded() && answer.output().size() == 2
        ? new Head(answer.output().get(1).replaceFirst("^HEAD$", ""), answer.output().get(0))
        : new Head("", "");
  }

  /** Returns the directory that all checkouts of a repository share. */
  @GuardedBy("this")
  private Path common(Path git) {
    return git.resolve(read(git.resolve("commondir")).strip()).normalize();
  }

  /** Returns the commit of a branch; empty if it is not found. */
  @GuardedBy("this")
  private String commit(Path git, String branch) {
    Path common = common(git);
    Path file = common.resolve(branch).normalize();
    String commit = file.startsWith(common) ? read(file).strip() : "";
    if (COMMIT.matcher(commit).matches()) {
      return commit;
    }
    return read(common.resolve("packed-refs"))
        .lines()
        .filter(line -> line.endsWith(" " + branch))
        .map(line -> line.substring(0, line.indexOf(' ')))
        .findFirst()
        .orElse("");
  }

  private static String shorten(String commit) {
    return COMMIT.matcher(commit).matches() ? commit.substring(0, 7) : "";
  }

  /** Returns what git said, up to the line that begins with "fatal", without passwords. */
  private static String reason(String log) {
    List<String> lines = new ArrayList<>();
    for (String line : log.lines().filter(text -> !text.isBlank()).toList()) {
      lines.add(line.strip());
      if (line.startsWith("fatal: ")) {
        break;
      }
    }
    String reason = String.join("; ", lines).replaceAll("://[^/\\s@]*@", "://");
    return SafeText.replace(SafeText.shorten(reason, MAX_REASON), '?');
  }

  /** Returns the text of a file; empty if it is missing or cannot be read. */
  @GuardedBy("this")
  private String read(Path file) {
    long millis = System.currentTimeMillis();
    FileFingerprint now = FileFingerprint.withStatusTime(file);
    Text known = texts.get(file);
    if (known != null && known.fingerprint().equals(now)) {
      return known.text();
    }
    String text = "";
    if (now.size() > 0) {
      try (InputStream in = Channels.newInputStream(Directories.openToRead(file))) {
        text = new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8);
      } catch (IOException e) {
        text = ""; // Replaced now, or only for others.
      }
    }
    if (texts.size() >= MAX_TEXTS) {
      texts.clear();
    }
    if (now.isSettled(millis)) {
      texts.put(file, new Text(now, text));
    } else {
      texts.remove(file);
    }
    return text;
  }
}
