package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The versions of a key that a command finds on the nodes. Immutable.
 *
 * @param newest the newest version in this node's files or in a response; empty if there is none
 * @param next chooses the next version number
 * @param isUnknown whether this node lacks the key and no other node responded
 */
record KnownVersions(Key key, Optional<Version> newest, NextVersion next, boolean isUnknown) {
  /** Returns the versions in this node's files. */
  static KnownVersions of(LocalStore store, Key key) throws InterruptedException {
    return new KnownVersions(
        key, store.newest(key), NextVersion.of(store, key), /* isUnknown= */ false);
  }

  /**
   * Adds the nodes' responses, which are not trusted because any member can claim any version. With
   * trusted keys, a version must be signed, or be on most nodes because it predates the keys.
   * Without them, it must not be far above this node's version, unless most nodes agree.
   *
   * @param warnings receives a line for each ignored response
   */
  KnownVersions with(ProductNodes.Answers answers, Trust trust, Consumer<String> warnings) {
    Optional<Version> newest = this.newest;
    long rejected = -1;
    long plausible = newest.map(Version::number).orElse(0L) + NextVersion.MAX_STEP;
    for (Map.Entry<String, ConfigStatus> answer : answers.statuses().entrySet()) {
      KeyStatus status = answer.getValue().key().orElse(null);
      if (status == null) {
        continue;
      }
      long number = status.rejected().orElse(-1L);
      if (number < Version.MAX_NUMBER
          && !trust.requiresSignature()
          && isPlausible(number, plausible, answers)) {
        rejected = Math.max(rejected, number);
      }
      Version version = status.version().orElse(null);
      if (version == null || (newest.isPresent() && !version.isNewerThan(newest.get()))) {
        continue;
      }
      if (trust.requiresSignature()
          ? trust.hasSigned(key, version, status.signature())
              || (version.number() <= plausible && isOnMostNodes(version, answers))
          : isPlausible(version.number(), plausible, answers)) {
        newest = Optional.of(version);
      } else {
        warnings.accept(
            "ignoring the response of %s, which reports %s of %s: %s; if that version is genuine, use --version"
                .formatted(
                    answer.getKey(),
                    version,
                    key,
                    trust.requiresSignature()
                        ? "it is not signed by a trusted key"
                        : "the number is far higher than on other nodes"));
      }
    }
    boolean asked = !answers.silent().isEmpty() || !answers.errors().isEmpty();
    boolean isUnknown = newest.isEmpty() && answers.statuses().isEmpty() && asked;
    NextVersion all = next.above(newest.map(Version::number).orElse(-1L)).above(rejected);
    return new KnownVersions(key, newest, answers.withStaged(all), isUnknown);
  }

  /**
   * Returns whether a majority of nodes has this version. Silent nodes are included in the total,
   * so that a single response cannot decide.
   */
  private static boolean isOnMostNodes(Version version, ProductNodes.Answers answers) {
    long agreeing =
        answers.keys().filter(one -> one.version().equals(Optional.of(version))).count();
    int all = answers.statuses().size() + answers.errors().size() + answers.silent().size();
    return 2 * agreeing > all;
  }

  private static boolean isPlausible(long number, long plausible, ProductNodes.Answers answers) {
    int agreeing = 0;
    for (ConfigStatus status : answers.statuses().values()) {
      long claimed = status.key().flatMap(KeyStatus::version).map(Version::number).orElse(-1L);
      long rejected = status.key().flatMap(KeyStatus::rejected).orElse(-1L);
      agreeing += Math.max(claimed, rejected) >= number ? 1 : 0;
    }
    return number <= plausible || 2 * agreeing > answers.statuses().size();
  }

  /** Returns {@link #next}, but fails if the newest version is unknown. */
  NextVersion requireNext() {
    if (isUnknown) {
      throw new FailedException(
          "cannot determine the next version of %s: no node of %s responds, and this node does not have the key; start serf-handler on a node of the product, or specify --version"
              .formatted(key, key.product()));
    }
    return next;
  }

  /**
   * Fails if the nodes would ignore the update as outdated, or have different content under its
   * number. Resending an identical version is allowed.
   */
  void checkNewer(Update update) {
    Version known = newest.orElse(null);
    if (known == null
        || known.number() < update.version().number()
        || known.equals(update.version())) {
      return;
    }
    String remedy =
        known.number() == Version.MAX_NUMBER
            ? ", and no version can replace the highest possible number; use another key, or set config.trusted on the nodes and restart them, so that they discard unsigned versions this high"
            : (known.number() == update.version().number() ? " with different content" : "")
                + "; specify a higher --version or omit the option";
    throw new FailedException(
        "cannot publish " + update + ": " + known + " already exists" + remedy);
  }

  /** Fails if a version exists that is newer than the one an update was derived from. */
  void checkBase(Version base) {
    if (newest.isPresent() && newest.get().isNewerThan(base)) {
      throw new OutdatedException(
          "cannot publish %s: the content is based on version %d, but %s has been published since. Get the key again and repeat your change, or use: %s. To overwrite it anyway, or to publish a copy from another key or cluster, remove _version from the content"
              .formatted(
                  key,
                  base.number(),
                  (newest.get().number() == base.number() ? "a different " : "") + newest.get(),
                  LocalCopy.command("edit", key)),
          newest.get());
    }
  }
}
