package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Finds the next version of a key from what the nodes have. Immutable.
 *
 * @param newest the newest version in this node's files or in an answer; empty if there is none
 * @param rejected highest number that a node has rejected or tries; -1 if there is none
 * @param isUnknown whether this node does not have the key and no other node has answered
 */
record NextVersion(Key key, Optional<Version> newest, long rejected, boolean isUnknown) {
  /** Counters, and dates such as 20261217, do not jump further than this. */
  static final long MAX_STEP = 1_000_000_000;

  /**
   * Evaluates answers. Any member can claim any version: with trusted keys a version needs a
   * signature, or most nodes have it since before there were keys; without, it must not be far
   * above that of this node, unless most nodes agree.
   *
   * @param local the version on this node
   * @param warnings receives a line for each answer that is ignored
   */
  static NextVersion of(
      Key key,
      Optional<Version> local,
      ProductNodes.Answers answers,
      Trust trust,
      Consumer<String> warnings) {
    Optional<Version> newest = local;
    long rejected = -1;
    long plausible = local.map(Version::number).orElse(0L) + MAX_STEP;
    for (Map.Entry<String, ConfigStatus> answer : answers.statuses().entrySet()) {
      KeyStatus status = answer.getValue().key().orElse(null);
      if (status == null) {
        continue;
      }
      // A lower number than that on its way would lose against it.
      long number = Math.max(status.rejected().orElse(-1L), status.trying());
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
            "ignoring the answer of %s that it has %s of %s: %s; if it is right, use --version"
                .formatted(
                    answer.getKey(),
                    version,
                    key,
                    trust.requiresSignature()
                        ? "it has no signature of a trusted key"
                        : "that is far above what other nodes have"));
      }
    }
    boolean asked = !answers.silent().isEmpty() || !answers.errors().isEmpty();
    boolean isUnknown = newest.isEmpty() && answers.statuses().isEmpty() && asked;
    return new NextVersion(key, newest, rejected, isUnknown);
  }

  /** Nodes that do not answer count, too: a single answer must not decide. */
  private static boolean isOnMostNodes(Version version, ProductNodes.Answers answers) {
    long agreeing =
        answers.statuses().values().stream()
            .filter(status -> status.key().flatMap(KeyStatus::version).equals(Optional.of(version)))
            .count();
    int all = answers.statuses().size() + answers.errors().size() + answers.silent().size();
    return 2 * agreeing > all;
  }

  private static boolean isPlausible(long number, long plausible, ProductNodes.Answers answers) {
    int agreeing = 0;
    for (ConfigStatus status : answers.statuses().values()) {
      long claimed = status.key().flatMap(KeyStatus::version).map(Version::number).orElse(-1L);
      long rejected = status.key().flatMap(KeyStatus::rejected).orElse(-1L);
      long trying = status.key().map(KeyStatus::trying).orElse(-1L);
      agreeing += Math.max(Math.max(claimed, rejected), trying) >= number ? 1 : 0;
    }
    return number <= plausible || 2 * agreeing > answers.statuses().size();
  }

  /** Returns the number after the newest one; fails if it cannot be known. */
  long number() {
    if (isUnknown) {
      throw new FailedException(
          "cannot find the next version of %s: no node of %s answers, and this node does not have the key; start serf-handler agent on a node of the product, or give --version"
              .formatted(key, key.product()));
    }
    return Math.max(rejected, newest.map(Version::number).orElse(0L)) + 1;
  }

  /**
   * Fails if the nodes would ignore an update, or have another content under its number. The same
   * version can be sent again.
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
            ? ", the highest possible one, which nothing can replace; use another key, or set"
                + " config.trusted on the nodes and restart them: then they drop unsigned versions"
                + " as high as this"
            : (known.number() == update.version().number() ? " with another content" : "")
                + "; give a higher --version or leave it out";
    throw new FailedException("cannot publish " + update + ": " + known + " is known" + remedy);
  }

  /** Fails if there is a newer version than the one that an update is made from. */
  void checkBase(Version base) {
    if (newest.isPresent() && newest.get().isNewerThan(base)) {
      throw new OutdatedException(
          "cannot publish %s: this is based on version %d, but %s is known: somebody has published it meanwhile. Get it again and repeat your change, or use: %s. To replace it anyway, or with a copy from another key or cluster, remove _version from the content"
              .formatted(
                  key,
                  base.number(),
                  (newest.get().number() == base.number() ? "another content of " : "")
                      + newest.get(),
                  LocalCopy.command("edit", key)),
          newest.get());
    }
  }
}
