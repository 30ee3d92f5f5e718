package io.github.serfhandler.source.directory;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyLimit;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.source.directory.DirectoryScan.Item;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.Names;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A configuration source that reads a directory tree of {@code PRODUCT/KEY.json}, {@code .yml} or
 * {@code .yaml} files: a git checkout, a Kubernetes ConfigMap, or manually edited files.
 * Thread-safe; only one thread may list.
 *
 * <p>The files are compared every second by size, inode and change time. A file is read once it has
 * been unchanged for 2 s, so that partially written files are not published. Missing files are
 * treated as deleted once no further file has disappeared for 8 s, because a directory may be in
 * the middle of being replaced or removed.
 *
 * <p>Changes that overlap in time are reported in one listing, and so become one change set: each
 * waits for the others, and for the deletions, but at most for another 20 s.
 *
 * <p>In a git checkout, the files of a new commit are reported together, after git has written all
 * of them; see {@link GitCheckout}.
 */
public final class DirectorySource implements ConfigSource {
  /**
   * How long a file must be unchanged by default before it is read. Some file systems store change
   * times with a precision of 2 s.
   */
  public static final Duration SETTLE_TIME = Duration.ofSeconds(2);

  private static final long MISSING = TimeUnit.SECONDS.toNanos(8);

  private static final long MAX_HOLD = TimeUnit.SECONDS.toNanos(20);
  private static final Duration INTERVAL = Duration.ofSeconds(1);
  private static final int MAX_BATCH = 64;

  /**
   * Above this number of files, only some of the files in unchanged directories are checked each
   * second.
   */
  private static final int LARGE = 1000;

  private static final int FILES_PER_ROUND = 200;

  private final Path root;
  private final long settleNanos;
  private final int maxKeys;
  private final LongSupplier nanoTime;
  private final FolderNames folders;
  private final FolderWatch watch = new FolderWatch();
  private final UnreadFiles unread = new UnreadFiles();
  private final GitCheckout git;
  private final Map<Key, FileState> files = new ConcurrentHashMap<>();

  /** The commit that was checked out at the last listing. */
  private String commit = "";

  /** A value of {@link #commitTime}, and the checkout from which it was derived. */
  private record Timed(GitCheckout.State checkout, long time) {}

  private final AtomicReference<Timed> timed =
      new AtomicReference<>(new Timed(GitCheckout.NONE, 0));

  /** The last commit whose files were all reported. */
  private String reportedCommit = "";

  /** When files were last found missing; initially the time of the first listing. */
  private volatile long lastLoss;

  private volatile boolean listed;

  /**
   * The files that {@link #watch} polls: all files of a large tree once everything is reported, and
   * otherwise none.
   */
  private List<FileState> unchanged = List.of();

  /** Index of the next file in {@link #unchanged} to check. */
  private int next;

  /** Files that were modified since the last listing. */
  private final Set<Path> written = new HashSet<>();

  private final CountDownLatch closing = new CountDownLatch(1);

  private final AtomicInteger round = new AtomicInteger();

  /** The keys whose deletion has yet to be reported; null if no change waits for deletions. */
  private @Nullable Set<Key> lost;

  /** Since when settled changes have been waiting for others; null if none are. */
  private @Nullable Long heldSince;

  /** The time until all changed files will have settled, if that is soon. */
  private volatile Duration untilSettled = INTERVAL;

  private volatile Authorship authorship = Authorship.UNKNOWN;

  /** The tracked state of a key's file. Only the thread that lists changes it. */
  private static final class FileState {
    volatile Item item;

    /** Whether a listing has tried to report this state of the file. */
    volatile boolean isRead;

    /** The first listing that did so. Its changes are published by the time the next one begins. */
    volatile int readInRound;

    /** Since when the file has been unchanged. */
    long since;

    boolean reported;

    FileState(Item item, long since) {
      this.item = item;
      this.since = since;
    }

    void update(Item now, long time) {
      if (!now.equals(item)) {
        since = time;
        isRead = false;
        item = now;
        reported = false;
      }
    }
  }

  /** Returns a source for the tree below this directory. */
  public DirectorySource(Path root) {
    this(root, SETTLE_TIME);
  }

  /** Returns a source that reads a file once it has been unchanged for this time. */
  public DirectorySource(Path root, Duration settleTime) {
    this(root, settleTime, KeyLimit.inMemory(), System::nanoTime);
  }

  DirectorySource(Path root, Duration settleTime, int maxKeys, LongSupplier nanoTime) {
    this.root = root;
    this.settleNanos = settleTime.toNanos();
    this.maxKeys = maxKeys;
    this.nanoTime = nanoTime;
    this.folders = new FolderNames(nanoTime);
    this.git = new GitCheckout(root);
  }

  @Override
  public String name() {
    return "directory " + root.toAbsolutePath().normalize();
  }

  @Override
  public Duration interval() {
    return untilSettled;
  }

  /**
   * Makes changes wait until the deletions that accompany them are certain. Call it before a
   * listing.
   *
   * @param known supplies the keys that the directory had before the first listing
   */
  public void awaitDeletions(Supplier<Set<Key>> known) {
    lost = lost == null ? new HashSet<>(known.get()) : lost;
  }

  private boolean isChanging(Item item) {
    FileState file = files.get(item.key());
    return file == null
        || !file.item.fingerprint().equals(item.fingerprint())
        || !file.isRead
        || file.readInRound == round.get();
  }

  /** Returns the author and subject of the commit that the last listing has reported, if any. */
  public Authorship authorship() {
    return authorship;
  }

  @Override
  public SourceListing list(SourceFeed feed) throws SourceException, InterruptedException {
    round.incrementAndGet();
    written.addAll(watch.written());
    GitCheckout.State checkout = inspect();
    DirectoryScan scan = DirectoryScan.of(root, maxKeys, new LastScan(), folders);
    written.clear();
    long now = nanoTime.getAsLong();
    boolean isNewCommit = listed && !commit.equals(checkout.shown().commit());
    commit = checkout.shown().commit();
    Predicate<Key> exists =
        key -> scan.items.containsKey(key) || scan.unreadable.containsKey(key.product());
    List<Key> gone = files.keySet().stream().filter(exists.negate()).toList();
    gone.forEach(files::remove);
    if (lost != null) {
      lost.addAll(gone);
      lost.removeIf(exists);
    }
    if (!gone.isEmpty() || !listed || checkout.isWriting(currentNanos())) {
      lastLoss = now;
    }
    scan.skipped.forEach(feed::skipped);
    if (!scan.otherFormats.isEmpty()) {
      feed.hint(
          "not read: "
              + Names.of(scan.otherFormats)
              + "; configuration must be JSON or YAML, so convert the content, or put it in a field of such a file");
    }
    if (!scan.tooDeep.isEmpty()) {
      feed.hint(
          "not read: %s; files must be named PRODUCT/KEY.json, with no further subdirectory"
              .formatted(Names.of(scan.tooDeep)));
    }
    scan.unreadable.forEach(feed::unreadable);
    explainMissingKeys(scan, now, feed);
    List<FileState> quiet = new ArrayList<>();
    long settling = 0;
    for (Item item : scan.items.values()) {
      FileState file =
          files.computeIfAbsent(item.key(), key -> new FileState(item, now - age(item)));
      file.update(item, now);
      if (!file.reported && (isNewCommit || checkout.isIncomplete(item.fingerprint()))) {
        file.since = now;
      }
      if (!file.reported && now - file.since >= settleNanos) {
        quiet.add(file);
      } else {
        settling = Math.max(settling, file.reported ? 0 : file.since + settleNanos - now);
        feed.present(item.key());
      }
    }
    boolean isComplete = now - lastLoss >= MISSING;
    boolean hasLoss = lost != null && !lost.isEmpty();
    boolean isWaiting = settling > 0 || (hasLoss && !isComplete);
    if (holds(
        isWaiting && ((hasLoss && isComplete) || quiet.stream().anyMatch(file -> !file.isRead)),
        now)) {
      quiet.stream().filter(file -> !file.isRead).forEach(file -> feed.present(file.item.key()));
      quiet.removeIf(file -> !file.isRead);
      isComplete = false;
    } else if (isComplete && lost != null) {
      lost.clear();
    }
    untilSettled =
        settling > 0 && settling < INTERVAL.toNanos() ? Duration.ofNanos(settling) : INTERVAL;
    authorship =
        listed && commit.equals(reportedCommit) ? Authorship.UNKNOWN : git.authorship(commit);
    report(quiet, feed);
    if (!isWaiting || !listed) {
      reportedCommit = commit;
    }
    if (!checkout.equals(GitCheckout.NONE)) {
      feed.checkout(checkout.shown().withCommit(reportedCommit));
    }
    listed = true;
    boolean isQuiet =
        isComplete
            && files.size() > LARGE
            && scan.unreadable.isEmpty()
            && commit.equals(reportedCommit)
            && files.values().stream()
                .allMatch(file -> file.reported && folders.hasDirectoryOf(file.item.file()));
    unchanged = isQuiet ? List.copyOf(files.values()) : List.of();
    if (isQuiet) {
      watch.add(folders.cached());
    }
    return isComplete ? SourceListing.COMPLETE : SourceListing.INCOMPLETE;
  }

  /** Returns whether settled changes must go on waiting for other changes. */
  private boolean holds(boolean areOthersPending, long now) {
    long since = heldSince == null ? now : heldSince;
    boolean holds = areOthersPending && now - since < MAX_HOLD;
    heldSince = holds ? (Long) since : null;
    if (areOthersPending && !holds) {
      System.getLogger(DirectorySource.class.getPackageName())
          .log(
              System.Logger.Level.WARNING,
              ChangeSet.split("a change in the " + name(), "some files keep changing"));
    }
    return holds;
  }

  private GitCheckout.State inspect() throws InterruptedException {
    Timed last = timed();
    GitCheckout.State now = git.inspect();
    if (now.time() == last.checkout.time()
        && now.shown().commit().equals(last.checkout.shown().commit())) {
      return now;
    }
    long time = now.time() == 0 ? 0 : Math.max(last.time + 1, now.time());
    // Another thread may have seen a later commit meanwhile.
    return timed.compareAndSet(last, new Timed(now, time)) ? now : inspect();
  }

  private Timed timed() {
    return Objects.requireNonNull(timed.get());
  }

  /**
   * Returns the time of the commit that is checked out, in seconds since 1970; 0 outside a
   * checkout. A switch to an older commit is deliberate, and advances the time too.
   */
  public long commitTime() {
    return timed().time;
  }

  /** A file has the time of its pull, which says nothing if the pulled commit is old. */
  private SourceEntry entry(Item item, byte[] value) {
    long nanos =
        Math.min(FileFingerprint.of(item.file()).timeNanos(), item.fingerprint().timeNanos());
    long modified = Math.max(1, TimeUnit.NANOSECONDS.toSeconds(nanos));
    long committed = commitTime();
    return new SourceEntry(
        item.key(),
        0,
        Optional.of(Payload.of(value)),
        item.format(),
        committed == 0 ? modified : Math.min(modified, committed));
  }

  /** Reports the files that look like configuration but yield no key. */
  private void explainMissingKeys(DirectoryScan scan, long now, SourceFeed feed) {
    Set<String> withValues = new HashSet<>();
    for (Item item : scan.items.values()) {
      if (item.fingerprint().size() != 0 || !item.problem().isEmpty()) {
        withValues.add(item.key().product());
      }
    }
    scan.skipped.forEach((path, reason) -> {
      if (!withValues.contains(path.split("/", 2)[0])) {
        feed.ignored(path, reason);
      }
    });
    for (Item item : scan.items.values()) {
      if (!withValues.contains(item.key().product())) {
        feed.ignored(item.key().toString(), "the file is empty; write a JSON object or YAML");
      }
    }
    unread.in(scan.withoutKeys, now).forEach(feed::ignored);
  }

  /**
   * Blocks while a large tree is unchanged. This avoids repeated listings, which take about 50 ms
   * for 10,000 files.
   */
  @Override
  public void watch(SourceListing from, SourceFeed feed) throws InterruptedException {
    while (isUnchanged()) {
      if (closing.await(interval().toMillis(), TimeUnit.MILLISECONDS)) {
        return;
      }
    }
  }

  /**
   * Checks the directories, the files reported as modified, and the next batch of files in
   * round-robin order. Returns whether all are unchanged.
   */
  boolean isUnchanged() throws InterruptedException {
    if (unchanged.isEmpty()
        || !git.inspect().shown().commit().equals(commit)
        || !folders.areAllUnchanged()) {
      return false;
    }
    int from = next < unchanged.size() ? next : 0;
    next = from + FILES_PER_ROUND;
    Stream<FileState> looked = unchanged.subList(from, Math.min(next, unchanged.size())).stream();
    Set<Path> hints = watch.written();
    if (!hints.isEmpty()) {
      Stream<FileState> hinted =
          unchanged.stream().filter(file -> hints.contains(file.item.file()));
      looked = Stream.concat(looked, hinted);
    }
    looked.filter(file -> !file.item.isUnchanged()).forEach(file -> written.add(file.item.file()));
    return written.isEmpty();
  }

  @Override
  public void close() {
    closing.countDown();
    watch.close();
  }

  /**
   * The files of the last listing. Replacing a file changes its directory, which is checked every
   * second, and in-place writes are reported by the operating system. If no such event arrives and
   * there are more than {@link #LARGE} files, the change is found by the round-robin check.
   */
  private final class LastScan implements DirectoryScan.Known {
    /** Once one file has changed, all are checked, so that no part of a change is found late. */
    private final boolean isQuiet =
        written.isEmpty() && files.values().stream().allMatch(file -> file.isRead);

    private final int rounds =
        isQuiet && files.size() > LARGE ? 1 + files.size() / FILES_PER_ROUND : 1;

    @Override
    public boolean contains(Key key) {
      return files.containsKey(key);
    }

    @Override
    public Optional<Item> unchanged(Key key) {
      FileState file = files.get(key);
      boolean isDue = Math.floorMod(key.hashCode(), rounds) == round.get() % rounds;
      return file == null || !file.reported || isDue || written.contains(file.item.file())
          ? Optional.empty()
          : Optional.of(file.item);
    }
  }

  /**
   * Returns how long a file has been unchanged, for the first listing, in which most files are old.
   * Returns 0 for later listings.
   */
  private long age(Item item) {
    return listed
        ? 0
        : Math.min(settleNanos, Math.max(0, currentNanos() - item.fingerprint().timeNanos()));
  }

  /** Returns the wall-clock time in nanoseconds, for comparison with file timestamps. */
  private static long currentNanos() {
    return TimeUnit.MILLISECONDS.toNanos(System.currentTimeMillis());
  }

  /** Reads and reports files in batches to limit memory use. */
  private void report(List<FileState> quiet, SourceFeed feed) throws InterruptedException {
    for (int i = 0; i < quiet.size(); ) {
      List<FileState> batch = new ArrayList<>();
      List<SourceEntry> entries = new ArrayList<>();
      for (long bytes = 0;
          i < quiet.size() && batch.size() < MAX_BATCH && bytes < Update.MAX_FILE_BYTES;
          i++) {
        FileState file = quiet.get(i);
        file.readInRound = file.isRead ? file.readInRound : round.get();
        file.isRead = true;
        Optional<SourceEntry> entry = read(file.item, feed);
        if (entry.isPresent()) {
          batch.add(file);
          entries.add(entry.get());
          bytes += file.item.fingerprint().size();
        }
      }
      feed.found(entries);
      batch.forEach(file -> file.reported = true);
    }
  }

  private Optional<SourceEntry> read(Item item, SourceFeed feed) throws InterruptedException {
    String problem = item.problem();
    if (problem.isEmpty()) {
      try {
        Optional<byte[]> bytes = item.read();
        if (bytes.isEmpty()) {
          feed.present(item.key());
        }
        return bytes.map(value -> entry(item, value));
      } catch (IOException e) {
        problem = DirectoryScan.problem(e);
      }
    }
    // The file is not marked as reported, because access rights can change without changing its
    // fingerprint.
    feed.unusable(item.key(), problem);
    return Optional.empty();
  }

  @Override
  public Optional<SourceEntry> read(Key key) throws SourceException, InterruptedException {
    return read(key, item -> false);
  }

  /** Like {@link #read(Key)}, but fails for a change that a listing has yet to publish. */
  public Optional<SourceEntry> readListed(Key key) throws SourceException, InterruptedException {
    return read(key, this::isChanging);
  }

  private Optional<SourceEntry> read(Key key, Predicate<Item> isTooNew)
      throws SourceException, InterruptedException {
    Optional<Item> found = DirectoryScan.find(root, key);
    if (found.isEmpty()) {
      boolean isRecent = !listed || nanoTime.getAsLong() - lastLoss < MISSING;
      if (isRecent || files.containsKey(key)) {
        throw failed(key, "is missing; it may be in the middle of being replaced");
      }
      return Optional.empty();
    }
    Item item = found.get();
    if (!item.problem().isEmpty()) {
      throw failed(key, item.problem());
    }
    if (inspect().isIncomplete(item.fingerprint())) {
      throw failed(key, "is not read until git has written all files of the commit");
    }
    if (isTooNew.test(item)) {
      throw failed(key, "has just changed, and is published by a listing");
    }
    try {
      byte[] bytes = item.read().orElseThrow(() -> failed(key, "is being written; retrying"));
      return Optional.of(entry(item, bytes));
    } catch (IOException e) {
      throw failed(key, DirectoryScan.problem(e));
    }
  }

  private SourceException failed(Key key, String problem) {
    return new SourceException(key + " in the directory " + root + " " + problem);
  }
}
