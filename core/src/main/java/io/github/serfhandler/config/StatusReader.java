package io.github.serfhandler.config;

import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Replica.Rejection;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.util.Sha256;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * Derives the parts of a {@link ConfigStatus} from the state of a {@link LocalReplica}. Used for
 * one query.
 *
 * @param index supplies the keys of products; null to read them from the files
 * @param fetches the versions that are being fetched
 */
record StatusReader(
    LocalStore store,
    @Nullable ConfigIndex index,
    Rejections rejections,
    Collection<Announcement> fetches,
    Replica.Effects effects) {
  private static final int DIGEST_DIGITS = 16;

  private static final Optional<Drift> UNREADABLE = Optional.of(Drift.UNREADABLE);

  Optional<KeyStatus> ofKey(Key key) throws InterruptedException {
    Rejection rejection = rejections.of(key);
    Map.Entry<Key, Rejection> unsigned = rejections.distrusted();
    if (rejection == null && unsigned != null && unsigned.getKey().equals(key)) {
      rejection = unsigned.getValue();
    }
    List<Announcement> fetched = fetches.stream().filter(one -> one.key().equals(key)).toList();
    KeyState state = store.state(key);
    // The version in a value file without a history file is reported too, because the next update
    // must exceed it.
    boolean isKnown = state.newest().isPresent() || state.drift().equals(UNREADABLE);
    Optional<Version> version = isKnown ? state.version() : store.newest(key);
    for (Announcement one : fetched) {
      long number = one.version().number();
      if (rejection == null || !rejection.isFinal() || rejection.number() < number) {
        rejection = new Rejection(number, ConfigStatus.FETCHING, false);
      }
    }
    if (!isKnown && version.isEmpty() && rejection == null) {
      return Optional.empty();
    }
    if (rejection != null && !rejection.isNewerThan(version)) {
      rejection = null;
    }
    boolean isMissing = version.isEmpty() && rejection != null && !rejection.isFinal();
    Progress pending =
        rejection == null ? BulkEffects.progress(effects, List.of(key)) : Progress.DONE;
    return Optional.of(
        new KeyStatus(
            version,
            isMissing ? ConfigStatus.MISSING : ConfigStatus.word(state.drift(), state.staged()),
            rejection == null || !rejection.isFinal()
                ? Optional.empty()
                : Optional.of(rejection.number()),
            state.newest().flatMap(Entry::signature),
            state.newest().isPresent() && state.newest().get().isFromStore(),
            state.newest().isPresent() ? store.storedMillis(key) : 0,
            rejection == null ? reason(pending) : rejection.reason(),
            state.newest().map(Entry::order),
            store.recentlyRolledBack(key).map(StagedVersion::version).map(Version::number),
            store.previous(key).map(Version::number),
            pending.stage() == Progress.Stage.UNDER_WAY));
  }

  private static String reason(Progress pending) {
    return pending.isFinal() ? ResponseToken.FAILED.write(pending.reason()) : pending.reason();
  }

  /**
   * Returns the status of the key that stands for a change set. It has a version if all keys of the
   * set have theirs, and is empty if this process cannot store a set as a whole.
   */
  Optional<KeyStatus> ofSet(String product, ChangeSetId set) throws InterruptedException {
    if (index == null) {
      return Optional.empty();
    }
    List<Key> keys = new ArrayList<>();
    states(product)
        .forEach((name, state) -> {
          if (state.newest().filter(set::contains).isPresent()) {
            keys.add(new Key(product, name));
          }
        });
    Update whole = set.asUpdate(product);
    Rejection problem = rejections.of(set);
    boolean isStored = keys.size() == set.size();
    Progress pending = isStored ? BulkEffects.progress(effects, keys) : Progress.DONE;
    boolean isFetching = fetches.stream().anyMatch(one -> one.key().equals(whole.key()));
    String missing = problem != null ? problem.reason() : isFetching ? ConfigStatus.FETCHING : "";
    return Optional.of(
        new KeyStatus(
            Optional.of(whole.version()).filter(any -> isStored),
            isStored ? "" : ConfigStatus.MISSING,
            Optional.ofNullable(problem)
                .filter(one -> one.isFinal() && !isStored)
                .map(Rejection::number),
            Optional.empty(),
            false,
            0,
            isStored ? reason(pending) : missing,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            pending.stage() == Progress.Stage.UNDER_WAY));
  }

  ProductStatus ofProduct(String product) throws InterruptedException {
    int keys = 0;
    int drifted = 0;
    int unreadable = 0;
    long versions = 0;
    MessageDigest digest = Sha256.digest();
    SortedMap<String, KeyState> states = states(product);
    for (Map.Entry<String, KeyState> entry : states.entrySet()) {
      KeyState state = entry.getValue();
      boolean isUnreadable = state.drift().equals(UNREADABLE);
      if (state.newest().isEmpty() && !isUnreadable) {
        continue; // A file that was never published.
      }
      drifted += state.drift().isPresent() ? 1 : 0;
      unreadable += isUnreadable ? 1 : 0;
      if (state.newest().isPresent()) {
        Version version = state.newest().get().version();
        keys += version.deleted() || NodeMetadata.isKey(entry.getKey()) ? 0 : 1;
        versions = Math.min(Version.MAX_NUMBER, versions + version.number());
        String line = entry.getKey() + "\n" + version.number() + "\n" + version.sha256() + "\n";
        digest.update(line.getBytes(StandardCharsets.US_ASCII));
      }
    }
    String hash = HexFormat.of().formatHex(digest.digest()).substring(0, DIGEST_DIGITS);
    return new ProductStatus(
        product, keys, hash, drifted, unreadable, versions, reason(product, states));
  }

  /**
   * Returns the first key whose newest version is not in effect on this node, and why; empty if
   * there is none.
   */
  private String reason(String product, Map<String, KeyState> states) throws InterruptedException {
    for (Map.Entry<Key, Rejection> one : rejections.all().entrySet()) {
      KeyState state = states.get(one.getKey().name());
      if (one.getKey().product().equals(product)
          && one.getValue()
              .isNewerThan(state == null ? Optional.empty() : state.newest().map(Entry::version))) {
        return "%s version %d: %s"
            .formatted(one.getKey().name(), one.getValue().number(), one.getValue().reason());
      }
    }
    List<Key> keys = states.keySet().stream().map(name -> new Key(product, name)).toList();
    Progress pending = BulkEffects.progress(effects, keys);
    while (!pending.isDone() && keys.size() > 1) { // A binary search for the first such key.
      List<Key> half = keys.subList(0, keys.size() / 2);
      boolean isDone = BulkEffects.progress(effects, half).isDone();
      keys = isDone ? keys.subList(half.size(), keys.size()) : half;
    }
    pending = pending.isDone() ? pending : BulkEffects.progress(effects, keys);
    return pending.isDone() ? "" : keys.get(0).name() + ": " + pending.reason();
  }

  private SortedMap<String, KeyState> states(String product) throws InterruptedException {
    if (index == null) {
      return store.states(product);
    }
    String problem = index.problem(product);
    // Storing a large change set can lock the index out for longer than its timeout.
    if (!problem.isEmpty()
        && fetches.stream().noneMatch(one -> one.key().product().equals(product))) {
      throw new RejectedException(problem);
    }
    return index.keys(product);
  }
}
