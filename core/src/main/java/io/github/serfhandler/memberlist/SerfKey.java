package io.github.serfhandler.memberlist;

import io.github.serfhandler.client.KeyResponse;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfKeyException;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.DiskAccess;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The primary gossip encryption key of the local Serf agent. Thread-safe.
 *
 * <p>Serf's RPC lists the keys of the cluster, but does not say which one is primary, and reports
 * no change. However, an agent encrypts everything that it sends with its primary key. So before
 * the key is used, this class pings the local agent and checks which key decrypts the response.
 * After {@code serf keys -use NEW}, for example, the old key fails that check and is forgotten, and
 * the caller has to list the keys again, unless the new key is in the keyring file.
 *
 * <p>The key is held only in memory, because applications mount the configuration directory.
 */
public final class SerfKey {
  /** The file in which an earlier release stored the key. */
  private static final String LEGACY_FILE = "serf-key.json";

  /** A burst of messages shares one ping. */
  private static final long CONFIRMED_NANOS = Duration.ofMillis(20).toNanos();

  /**
   * The same while the agent's keyring file agrees. The agent may be unable to rewrite that file.
   */
  private static final long CONFIRMED_BY_FILE_NANOS = Duration.ofSeconds(10).toNanos();

  /**
   * Maximum number of keys to try. Any member can add keys to the list, so the work must be
   * bounded.
   */
  private static final int MAX_CANDIDATES = 1000;

  /** The lengths of AES keys, in bytes. */
  private static final List<Integer> KEY_LENGTHS = List.of(16, 24, 32);

  /** Pings an agent. */
  @FunctionalInterface
  interface Ping {
    /** Sends a ping that is encrypted with a key, and returns the response. */
    byte[] send(InetSocketAddress agent, byte[] key) throws IOException;
  }

  private final Ping ping;
  private final LongSupplier nanoTime;

  /** A key, and when a ping showed that it is primary. */
  private record Confirmation(Payload key, long time) {}

  /**
   * What is known about the keys.
   *
   * @param candidates the keys that may be primary, the most likely first
   * @param confirmation null if no key is confirmed
   */
  private record Keys(List<byte[]> candidates, @Nullable Confirmation confirmation) {}

  private final AtomicReference<Keys> known = new AtomicReference<>(new Keys(List.of(), null));

  /** The key file of an earlier release, if it could not be deleted; otherwise null. */
  private volatile @Nullable Path leftover;

  /** Creates an instance that knows no key yet. */
  public SerfKey(LongSupplier nanoTime) {
    this(MemberPorts::ping, nanoTime);
  }

  SerfKey(Ping ping, LongSupplier nanoTime) {
    this.ping = ping;
    this.nanoTime = nanoTime;
  }

  /** Moves the key that an earlier release stored in a configuration directory into memory. */
  public void migrate(FileStore store, Path confDir, Logger log) {
    Path path = confDir.resolve(StateFile.FOLDER).resolve(LEGACY_FILE);
    leftover = null;
    if (!exists(path)) {
      return;
    }
    StateFile file = new StateFile(store, confDir, LEGACY_FILE, log);
    List<byte[]> saved =
        file.read(List.of(), json -> List.of(decoded(json.required("key").asText())));
    known.updateAndGet(keys -> keys.candidates.isEmpty() ? new Keys(saved, null) : keys);
    file.remove();
    if (exists(path)) {
      leftover = path;
    } else {
      log.log(
          Level.INFO,
          "deleted the copy of Serf's key in %s; if untrusted containers could read it, rotate the key"
              .formatted(path));
    }
  }

  private static boolean exists(Path path) {
    DiskAccess.check(path);
    return Files.exists(path);
  }

  /** Returns a warning while the key file of an earlier release still exists. */
  public List<Problem> problems() {
    Path path = leftover;
    return path == null || !exists(path)
        ? List.of()
        : List.of(
            Problem.warning(
                    ProblemCode.SERF_KEY_EXPOSED, "cannot delete the copy of Serf's key in " + path)
                .because("containers that mount this directory may be able to read it")
                .fix("delete the file; serf-handler no longer needs it"));
  }

  /**
   * Returns the primary key of an agent; empty if it is not among the known keys. Blocks while it
   * pings the agent.
   *
   * @param agent the Serf port of the local agent
   * @param keyring supplies the current keys of the agent's keyring file, the primary key first;
   *     none if they are unavailable. It is called only if it can save a ping or provide the key,
   *     and must not wait for a disk
   * @throws IOException if the agent does not respond in time; the known keys are kept
   */
  public Optional<byte[]> primary(InetSocketAddress agent, Supplier<List<byte[]>> keyring)
      throws IOException {
    long now = nanoTime.getAsLong();
    Optional<byte[]> confirmed = confirmed(keyring);
    if (confirmed.isPresent()) {
      return confirmed;
    }
    Keys before = Objects.requireNonNull(known.get());
    List<byte[]> keys = before.candidates.isEmpty() ? keyring.get() : before.candidates;
    if (keys.isEmpty()) {
      return Optional.empty();
    }
    byte[] response = ping.send(agent, keys.get(0));
    Optional<byte[]> key = keyOf(response, keys).or(() -> keyOf(response, keyring.get()));
    Confirmation confirmation = key.map(one -> new Confirmation(Payload.of(one), now)).orElse(null);
    // Keys that another thread has offered or confirmed during the ping take precedence.
    known.compareAndSet(before, new Keys(key.stream().toList(), confirmation));
    return key;
  }

  /** Like {@link #primary}, but returns empty if a ping is necessary, and never waits for one. */
  public Optional<byte[]> confirmed(Supplier<List<byte[]>> keyring) {
    Confirmation last = Objects.requireNonNull(known.get()).confirmation;
    long now = nanoTime.getAsLong();
    if (last == null || now - last.time > CONFIRMED_BY_FILE_NANOS) {
      return Optional.empty();
    }
    byte[] key = last.key.bytes();
    if (now - last.time <= CONFIRMED_NANOS) {
      return Optional.of(key);
    }
    List<byte[]> inFile = keyring.get();
    return !inFile.isEmpty() && MessageDigest.isEqual(key, inFile.get(0))
        ? Optional.of(key)
        : Optional.empty();
  }

  private static Optional<byte[]> keyOf(byte[] response, List<byte[]> keys) {
    return keys.stream().filter(key -> SerfMessage.decrypt(response, key).isPresent()).findFirst();
  }

  /** Replaces the known keys. None of them is used before {@link #primary} has confirmed it. */
  public void offer(List<byte[]> keys) {
    known.set(new Keys(keys, null));
  }

  /** Lists the keys of the cluster. This is a query to which all members respond. */
  public static List<byte[]> list(SerfClient client) {
    try {
      return keys(client.listKeys());
    } catch (SerfKeyException e) {
      return keys(e.response()); // Some members did not respond.
    }
  }

  /** Returns the valid keys of a response, starting with the one that most members have. */
  static List<byte[]> keys(KeyResponse response) {
    return response.keys().entrySet().stream()
        .filter(entry -> isKey(entry.getKey()))
        .sorted(Map.Entry.<String, Integer>comparingByValue().reversed())
        .limit(MAX_CANDIDATES)
        .map(entry -> decoded(entry.getKey()))
        .toList();
  }

  /** Returns whether a text is a gossip encryption key in Base64. */
  public static boolean isKey(String text) {
    try {
      return KEY_LENGTHS.contains(Base64.getDecoder().decode(text).length);
    } catch (IllegalArgumentException e) {
      // Discard the exception, because its message would contain part of the key.
      return false;
    }
  }

  private static byte[] decoded(String text) {
    if (!isKey(text)) {
      throw new IllegalArgumentException("it has no valid key");
    }
    return Base64.getDecoder().decode(text);
  }
}
