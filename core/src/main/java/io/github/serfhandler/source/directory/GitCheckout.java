package io.github.serfhandler.source.directory;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Authorship;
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
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads the state of the git checkout that contains a directory from the files in {@code .git}.
 * Thread-safe. The program {@code git} is run only where those files are not enough: for commits in
 * a reftable, for the time of a commit, and to test whether one commit contains another.
 *
 * <p>git writes the files of a commit one at a time. If it is killed or the disk is full, it leaves
 * a truncated file, which may still be valid YAML. Files that have changed since git began writing
 * are therefore held back until it has finished. Two files indicate a write in progress:
 *
 * <ul>
 *   <li>{@code index.lock} exists while git writes, and after it was killed.
 *   <li>{@code unfinished} is created by {@code config-pull.service} before git writes, and removed
 *       when all files of the commit are in place.
 * </ul>
 *
 * <p>{@code FETCH_HEAD} is empty after a failed fetch. Otherwise it names the commit that a pull
 * would check out. If the current commit does not contain that commit, pulls are failing, for
 * example after a forced push. A plain {@code git pull} leaves no other trace on a full disk, so
 * files that may have been truncated are then held back too.
 */
final class GitCheckout {
  /**
   * How long after the creation of {@code index.lock} changes are attributed to git. Later changes
   * are assumed to be manual edits next to a stale lock.
   */
  private static final long MAX_WRITING = TimeUnit.MINUTES.toNanos(10);

  /** The file system block size. A full disk truncates a file at a multiple of it. */
  private static final int BLOCK = 4096;

  private static final long FULL_DISK = 1024 * 1024;
  private static final int MAX_BYTES = 16 * 1024 * 1024;
  private static final int MAX_TEXTS = 16;
  private static final int MAX_REASON = 300;

  /**
   * The lowest UID of a regular user. Lower UIDs other than root are system accounts; see
   * login.defs(5).
   */
  private static final int MIN_REGULAR_UID = 1000;

  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /**
   * Environment that keeps {@code git} from starting other programs. git normally refuses another
   * user's checkout because its configuration can name programs. The commands used here would need
   * one only to fetch missing objects, which this environment disables.
   */
  private static final Map<String, String> NO_PROGRAMS =
      Map.of("GIT_ALLOW_PROTOCOL", "", "GIT_NO_LAZY_FETCH", "1");

  /** The placeholder branch that git writes to HEAD if the real one is in a reftable. */
  private static final String IN_REFTABLE = "refs/heads/.invalid";

  private static final Pattern COMMIT = Pattern.compile("[0-9a-f]{40,64}");
  private static final Pattern TIMESTAMP = Pattern.compile("(?m)^([0-9]{1,12}) [0-9a-f]+$");
  private static final Pattern BRANCH = Pattern.compile("ref: (refs/heads/[^\\s:]+)\\s*");

  /** The commit in FETCH_HEAD that is to be merged. */
  private static final Pattern FETCHED = Pattern.compile("(?m)^([0-9a-f]{40,64})\t\t");

  /**
   * A snapshot of the checkout.
   *
   * @param shown the state shown to users, with the commit that is currently checked out
   * @param from when git began writing, in nanoseconds since 1970
   * @param until the latest time at which that write ends; before {@code from} if git is not
   *     writing
   * @param isBehind whether a commit was fetched but is not checked out
   * @param time the time of the commit that is checked out, in seconds since 1970; 0 if unknown
   */
  record State(Checkout shown, long from, long until, boolean isBehind, long time) {
    /** Returns whether git may be writing files at this time, in nanoseconds since 1970. */
    boolean isWriting(long timeNanos) {
      return from <= timeNanos && timeNanos < until;
    }

    /** Returns whether a changed file may have been only partially written by git. */
    boolean isIncomplete(FileFingerprint file) {
      return isWriting(file.timeNanos())
          || (isBehind && file.size() > 0 && file.size() % BLOCK == 0);
    }
  }

  /** The state of a directory that is not in a checkout. */
  static final State NONE = new State(new Checkout("", "", 0, "", ""), 0, 0, false, 0);

  private record Text(FileFingerprint fingerprint, String text) {}

  /**
   * The branch and commit that are checked out.
   *
   * @param branch the full ref name; empty for a detached HEAD
   * @param commit empty if it is unknown
   */
  private record Head(String branch, String commit) {}

  private final Path root;

  /** Cache of file contents, so that unchanged files are not read again. */
  private final Map<Path, Text> texts = new ConcurrentHashMap<>();

  /** The git directory of the last inspection. */
  private volatile @Nullable Path lastGit;

  /** Cache of {@code git} results, keyed by the command and the repository state. */
  private final Map<List<Object>, ProgramResult> resultCache = new ConcurrentHashMap<>();

  private volatile long fetched;

  /** Creates a reader for a directory that may be inside a checkout. */
  GitCheckout(Path root) {
    this.root = root;
  }

  /** Returns the current state of the checkout, or {@link #NONE} if there is no checkout. */
  State inspect() throws InterruptedException {
    try {
      for (Path top = Directories.real(root); top != null; top = top.getParent()) {
        Path git = top.resolve(".git");
        // In a submodule or a git worktree, .git is a file that points to the real directory.
        if (Files.isRegularFile(git)) {
          git = top.resolve(read(git).replaceFirst("^gitdir:", "").strip()).normalize();
        }
        if (Files.exists(git.resolve("HEAD"))) {
          return inspect(top, git);
        }
      }
    } catch (IOException e) {
      return NONE; // The listing reports the error.
    }
    return NONE;
  }

  private State inspect(Path top, Path git) throws InterruptedException {
    lastGit = git;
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
                  ? "if no git process is running there, delete "
                      + git.resolve("index.lock")
                      + " and pull again"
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
            // The second condition rules out a fetch of this branch from another repository.
            && !fetchHead.contains("branch '" + branch + "' of ")) {
          problem = "the remote repository has no branch " + branch + " any more";
          remedy = "run: " + git(top) + "switch BRANCH";
        }
      } else if (!commit.isEmpty() && !contains(git, commit, next.group(1), lastFetch)) {
        isBehind = true;
        problem =
            "git has fetched commit %s, and %s is still checked out"
                .formatted(shorten(next.group(1)), shorten(commit));
        remedy =
            "run: %1$sstatus; to continue and keep all local changes: %1$spull --rebase --autostash"
                .formatted(git(top));
      }
    }
    long from = Math.min(start(lock), start(unfinished));
    long until =
        unfinished.exists() ? Long.MAX_VALUE : lock.exists() ? lock.timeNanos() + MAX_WRITING : 0;
    Checkout shown = new Checkout(shorten(commit), branch, fetched, problem, remedy);
    return new State(shown, from, until, isBehind, time(git, commit));
  }

  private long time(Path git, String commit) throws InterruptedException {
    if (!COMMIT.matcher(commit).matches()) {
      return 0;
    }
    ProgramResult answer = runGit(git, List.of(), "rev-list", "--timestamp", "-1", commit);
    Matcher time = TIMESTAMP.matcher(String.join("\n", answer.output()));
    return time.find() ? Long.parseLong(time.group(1)) : 0;
  }

  /** Returns the author and the subject of the commit that is checked out, if git can tell. */
  Authorship authorship(String commit) throws InterruptedException {
    Path git = lastGit;
    if (commit.isEmpty() || git == null) {
      return Authorship.UNKNOWN;
    }
    ProgramResult answer = runGit(git, List.of(), "rev-list", "--format=%an%n%s", "-1", commit);
    List<String> lines = answer.output();
    return answer.succeeded() && lines.size() == 3
        ? new Authorship(lines.get(1), lines.get(2))
        : Authorship.UNKNOWN;
  }

  /** Returns the prefix of a git command line that a remedy can suggest for this checkout. */
  static String git(Path top) {
    String git = "git -C " + top + " ";
    try {
      int owner = (int) Files.getAttribute(top, "unix:uid");
      int self = (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid");
      return sudoPrefix(Files.getOwner(top).getName(), owner, self) + git;
    } catch (IOException | UnsupportedOperationException e) {
      return git;
    }
  }

  /**
   * Returns the {@code sudo} prefix needed to run {@code git} as the owner of the checkout, because
   * git refuses other users' checkouts even to root. A system account always needs the prefix,
   * because the operator who reads its messages is a different user.
   */
  static String sudoPrefix(String name, int owner, int self) {
    boolean isReader = owner == self && (owner == 0 || owner >= MIN_REGULAR_UID);
    String user = name.equals(String.valueOf(owner)) ? "'#" + name + "'" : name;
    return isReader ? "" : "sudo -u " + user + " ";
  }

  private static long start(FileFingerprint file) {
    return file.exists() ? file.timeNanos() : Long.MAX_VALUE;
  }

  /**
   * Returns whether a commit contains the fetched one, which is also true after local commits or a
   * merge. In case another branch was fetched, containing the upstream branch is sufficient too.
   */
  private boolean contains(Path git, String commit, String next, FileFingerprint fetch)
      throws InterruptedException {
    if (commit.equals(next)) {
      return true;
    }
    for (String wanted : List.of(next, "@{upstream}")) {
      if (runGit(git, List.of(fetch), "merge-base", "--is-ancestor", wanted, commit).succeeded()) {
        return true;
      }
    }
    return false;
  }

  /** Runs a {@code git} command, or returns its cached result for the same repository state. */
  private ProgramResult runGit(Path git, List<FileFingerprint> state, String... arguments)
      throws InterruptedException {
    List<String> argv = new ArrayList<>(List.of("git", "--git-dir=" + git));
    argv.addAll(List.of(arguments));
    List<Object> asked = List.of(argv, state);
    ProgramResult answer = resultCache.get(asked);
    if (answer == null) {
      Program program = Program.of(argv, TIMEOUT).with(NO_PROGRAMS);
      answer = new ProgramRunner().run(program, ProgramRunner.NO_INPUT);
      if (resultCache.size() >= MAX_TEXTS) {
        resultCache.clear();
      }
      resultCache.put(asked, answer);
    }
    return answer;
  }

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
    ProgramResult answer = runGit(git, state, "rev-parse", "HEAD", "--symbolic-full-name", "HEAD");
    return answer.succeeded() && answer.output().size() == 2
        ? new Head(answer.output().get(1).replaceFirst("^HEAD$", ""), answer.output().get(0))
        : new Head("", "");
  }

  /** Returns the git directory that all worktrees of a repository share. */
  private Path common(Path git) {
    return git.resolve(read(git.resolve("commondir")).strip()).normalize();
  }

  /** Returns the commit of a branch; empty if it is not found. */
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

  /**
   * Returns git's error output up to the line that begins with "fatal", with credentials removed
   * from URLs.
   */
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
        text = ""; // The file is being replaced, or this user cannot read it.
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
