package io.github.serfhandler.config;

import io.github.serfhandler.config.TombstoneArchive.Deletion;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Lists and replaces the signatures of the newest versions on this node, including tombstones,
 * archived tombstones and internal keys. Thread-safe.
 *
 * <p>A replacement applies only to exactly the version that it signs, and writes no value file. It
 * therefore cannot overwrite a concurrent change, end a staged version or restart an application.
 */
public final class StoredSignatures {
  /** The number of buckets into which keys are hashed for {@link #list}. */
  public static final int BUCKETS = TombstoneArchive.FILES;

  private static final int PAGE_KEYS = 250;

  /** A version of a key and its signature, if it has one. Immutable. */
  public record Signed(Key key, Version version, Optional<String> signature) {
    public Signed {
      signature = signature.map(SignatureFormat::require);
    }
  }

  /**
   * The versions in some buckets. Immutable.
   *
   * @param next the first bucket of the next page; {@link #BUCKETS} after the last page
   */
  public record Page(List<Signed> versions, int next) {}

  private final LocalReplica replica;
  private final ConfigFiles files;
  private final ConfigLock lock;

  public StoredSignatures(LocalReplica replica) {
    this.replica = replica;
    this.files = replica.store().files();
    this.lock = new ConfigLock(files.confDir(), files.store(), ConfigLock.TIMEOUT);
  }

  /** Returns the page that starts at a bucket, for the products that this node shares. */
  public Page list(int first) throws InterruptedException {
    Set<String> products = replica.shared();
    Map<Integer, List<Key>> keys =
        products.stream()
            .flatMap(product ->
                files.namesOfRecords(product).stream().map(name -> new Key(product, name)))
            .collect(Collectors.groupingBy(TombstoneArchive::bucket));
    Map<Key, Entry> found = new LinkedHashMap<>();
    int bucket = Math.max(0, first);
    for (; bucket < BUCKETS && found.size() < PAGE_KEYS; bucket++) {
      for (Deletion archived : files.archive().list(bucket)) {
        if (products.contains(archived.key().product())) {
          found.put(archived.key(), archived.entry());
        }
      }
      for (Key key : keys.getOrDefault(bucket, List.of())) {
        replica.store().history(key).stream().findFirst().ifPresent(entry -> found.put(key, entry));
      }
    }
    List<Signed> versions = new ArrayList<>();
    found.forEach(
        (key, entry) -> versions.add(new Signed(key, entry.version(), entry.signature())));
    return new Page(List.copyOf(versions), bucket);
  }

  /** Returns the keys whose signature is trusted now, but would not be with other public keys. */
  public List<Key> losingTrust(Trust next) throws InterruptedException {
    List<Key> keys = new ArrayList<>();
    for (int bucket = 0; bucket < BUCKETS; ) {
      Page page = list(bucket);
      for (Signed one : page.versions) {
        if (!next.hasSigned(one.key, one.version, one.signature)
            && replica.trust().hasSigned(one.key, one.version, one.signature)) {
          keys.add(one.key);
        }
      }
      bucket = page.next;
    }
    return keys.stream().sorted().toList();
  }

  /** Returns the keys for which a rolling update has staged a version on this node. */
  public List<Key> staged() {
    return files.stagedKeys().stream()
        .filter(key -> replica.store().staged(key).filter(one -> !one.isReturned()).isPresent())
        .toList();
  }

  /**
   * Stores signatures for those of the versions that are this node's newest.
   *
   * <p>A tombstone also replaces an older version. Anti-entropy sends an archived tombstone only in
   * response to a trusted value, so it would never reach a node whose value has a retired
   * signature.
   *
   * @throws RejectedException if this node does not trust one of the signatures
   */
  @SuppressWarnings("try") // The body does not reference the lock.
  public void replace(List<Signed> versions) throws InterruptedException {
    Map<Signed, Optional<String>> signers = new LinkedHashMap<>();
    for (Signed one : versions) {
      if (replica.keeps(one.key.product()) && one.signature.isPresent()) {
        files.checkProduct(one.key.product());
        signers.put(one, replica.trust().check(one.key, one.version, one.signature));
        if (one.version.deleted() && replica.isNewer(one.key, one.version)) {
          UpdateResult unused =
              replica.apply(
                  new Update(one.key, one.version, Optional.empty(), one.signature),
                  "config resign");
        }
      }
    }
    try (ConfigLock held = lock.acquire()) {
      List<Deletion> archived = new ArrayList<>();
      signers.forEach((one, signer) -> write(one, signer, archived));
      files.sync();
      files.archive().add(archived);
    }
  }

  private void write(Signed one, Optional<String> signer, List<Deletion> archived) {
    Optional<KeyHistoryFile> record = replica.store().recovery().read(one.key).record();
    Entry old =
        record.map(KeyHistoryFile::newest).or(() -> files.archive().find(one.key)).orElse(null);
    if (old == null
        || !old.version().equals(one.version)
        || old.signature().equals(one.signature)) {
      return;
    }
    String origin =
        old.origin().replaceFirst(", signed again by \\S*$", "")
            + signer.map(name -> ", signed again by " + name).orElse("");
    Entry entry =
        new Entry(
            old.version(),
            old.time(),
            KeyHistoryFile.origin(origin),
            one.signature,
            old.size(),
            old.order(),
            old.authorship());
    if (record.isPresent()) {
      files.writeRecord(
          one.key,
          record.get().with(entry, record.get().contents().get(0), ConfigStore.MAX_HISTORY));
    } else {
      archived.add(new Deletion(one.key, entry));
    }
  }
}
