package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.exec.FailureCause;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.Sha256;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The replicated verdict on values from a configuration source that have failed their rolling
 * update. It keeps a restarted watcher, or one on another node, from trying them again. Immutable.
 *
 * <p>It is stored under an internal key, like a {@link RollbackMarker}, and applies while the
 * published values of its keys are those of the time of the failure.
 *
 * @param number the version number with which the values failed
 */
public record FailureMarker(long number, String reason) {
  /** Keeps a signed marker within the size of a query. */
  private static final int MAX_REASON = 300;

  /** Returns the verdict on exactly these values; empty if they have not failed. */
  static Optional<FailureMarker> find(LocalReplica replica, CombinedUpdate set)
      throws InterruptedException {
    Optional<JsonObject> content = replica.newest(key(set)).flatMap(Update::content);
    try {
      return content.isPresent()
              && content.get().required("failed").asText().equals(subject(replica, set))
          ? Optional.of(
              new FailureMarker(
                  Update.number("v", content.get()),
                  SafeText.replace(content.get().required("why").asText(), ' ')))
          : Optional.empty();
    } catch (JsonException | RejectedException e) {
      return Optional
          .empty(); // Any member can publish under this key. The next verdict replaces it.
    }
  }

  /** Returns the deletions of a product's verdicts, whose hashes would confirm a guessed value. */
  public static List<Update> deletions(LocalStore store, String product)
      throws InterruptedException {
    List<Update> deletions = new ArrayList<>();
    for (String name : store.names(product)) {
      Key key = new Key(product, name);
      if (NodeMetadata.isKey(name)
          && store
              .file(key)
              .update()
              .flatMap(Update::content)
              .flatMap(content -> content.member("failed"))
              .isPresent()) {
        deletions.add(Update.ofDeletion(key, NextVersion.of(store, key).number()));
      }
    }
    return deletions;
  }

  /** Returns the update that replaces the previous verdict on these keys. */
  Update asUpdate(LocalReplica replica, CombinedUpdate set) throws InterruptedException {
    return Update.of(
        key(set),
        NextVersion.of(replica.store(), key(set)).number(),
        JsonObject.builder()
            .put("failed", subject(replica, set))
            .put("v", number)
            .put("why", FailureCause.shorten(reason, MAX_REASON))
            .build());
  }

  /** The halves of a set have keys of their own, but the number of keys stays bounded. */
  private static Key key(CombinedUpdate set) {
    Key first = sorted(set).get(0).key();
    return NodeMetadata.key(first.product(), "", first.name() + "\nfailed " + set.updates().size());
  }

  /** Returns a hash of the values, and of the published values that they would replace. */
  private static String subject(LocalReplica replica, CombinedUpdate set)
      throws InterruptedException {
    StringBuilder text = new StringBuilder();
    for (Update update : sorted(set)) {
      String published = replica.store().newest(update.key()).map(Version::sha256).orElse("");
      text.append(
              String.join(
                  " ", update.key().name(), update.version().sha256(), update.order(), published))
          .append('\n');
    }
    return Base64.getUrlEncoder().encodeToString(Sha256.of(text.toString().getBytes(UTF_8)));
  }

  private static List<Update> sorted(CombinedUpdate set) {
    return set.updates().stream()
        .sorted(Comparator.comparing(update -> update.key().name()))
        .toList();
  }
}
