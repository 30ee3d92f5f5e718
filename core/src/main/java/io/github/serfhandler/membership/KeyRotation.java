package io.github.serfhandler.membership;

import io.github.serfhandler.client.KeyResponse;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfKeyException;
import io.github.serfhandler.cluster.ProgressWait;
import java.time.Duration;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Replaces the gossip key on all members without interrupting their communication. Confined to one
 * thread.
 *
 * <p>Every member first installs the new key, then encrypts with it, and finally removes all other
 * keys. A step starts only after all members have confirmed the previous one, so they can decrypt
 * each other's messages wherever the rotation stops. Another rotation then removes what is left.
 *
 * <p>Before that, every member removes a key that it does not have. This changes no keys, but makes
 * Serf write its keyring file and report any error, which the unprivileged daemon could not
 * predict.
 */
public final class KeyRotation {
  /**
   * How long a step, which is a gossip query, is repeated if no more members respond than before.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** How often a step is tried if a member reports an error. */
  private static final int ATTEMPTS = 3;

  private static final int MAX_MESSAGES = 3;

  /** A rotation has stopped. The message is one line with the reason and the remedy. */
  public static final class IncompleteException extends Exception {
    IncompleteException(String message) {
      super(message);
    }
  }

  /** What all members have done so far. */
  public enum Stage {
    NOTHING,
    REWRITTEN,
    INSTALLED,
    SWITCHED,
    REMOVED
  }

  private final SerfClient client;
  private final BiConsumer<Stage, String> check;
  private final Duration overlap;
  private final ProgressWait wait;
  private final Consumer<String> progress;

  /**
   * Creates a rotation.
   *
   * @param check receives each stage and the fingerprint of the new key, and throws if a node could
   *     be locked out. Serf itself ignores failed nodes, and those without a keyring file
   * @param overlap how long the old key stays valid for messages that are already in transit
   * @param progress receives one line for each completed step
   */
  public KeyRotation(
      SerfClient client,
      BiConsumer<Stage, String> check,
      Duration overlap,
      ProgressWait wait,
      Consumer<String> progress) {
    this.wait = wait;
    this.client = client;
    this.check = check;
    this.overlap = overlap;
    this.progress = progress;
  }

  public void run() throws IncompleteException, InterruptedException {
    String key = Keyring.generate().keys().get(0);
    String fingerprint = KeyringState.fingerprint(key);
    check.accept(Stage.NOTHING, fingerprint);
    Set<String> old = keys();
    String unknown = Keyring.generate().keys().get(0);
    KeyResponse unused = onAllMembers("write the keyring file", () -> client.removeKey(unknown));
    check.accept(Stage.REWRITTEN, fingerprint);
    KeyResponse installed = onAllMembers("install the new key", () -> client.installKey(key));
    progress.accept("installed the new key on " + nodes(installed));
    check.accept(Stage.INSTALLED, fingerprint);
    KeyResponse used = onAllMembers("switch to the new key", () -> client.useKey(key));
    progress.accept("switched to the new key on " + nodes(used));
    Thread.sleep(overlap.toMillis());
    for (String found : keys()) {
      if (!found.equals(key) && !old.contains(found)) {
        // Each rotation would remove a key that the other has just put into use.
        throw new IncompleteException(
            "another key rotation ran at the same time, so this one is incomplete; when the other has ended, run on one node only: serf-handler rotate-keys");
      }
    }
    // A rotation that started just before this one may have switched some members to its key.
    KeyResponse confirmed = onAllMembers("switch to the new key", () -> client.useKey(key));
    check.accept(Stage.SWITCHED, fingerprint);
    for (String previous : old) {
      confirmed = onAllMembers("remove the old key", () -> client.removeKey(previous));
    }
    if (!keys().equals(Set.of(key))) {
      throw new IncompleteException(
          "a node still has another key than the new one; run again: serf-handler rotate-keys");
    }
    progress.accept("removed the old key from " + nodes(confirmed));
    check.accept(Stage.REMOVED, fingerprint);
  }

  private Set<String> keys() throws IncompleteException, InterruptedException {
    return onAllMembers("list the keys", client::listKeys).keys().keySet();
  }

  private static String nodes(KeyResponse response) {
    return response.nodes() + (response.nodes() == 1 ? " node" : " nodes");
  }

  private KeyResponse onAllMembers(String operation, Supplier<KeyResponse> step)
      throws IncompleteException, InterruptedException {
    wait.restart();
    for (int attempt = 1; ; attempt++) {
      KeyResponse response = attempt(step);
      // Serf does not count a slow member that it considered failed during the step.
      long alive =
          client.members().stream().filter(one -> one.status() == MemberStatus.ALIVE).count();
      int nodes = Math.max(response.nodes(), (int) alive);
      if (response.complete() && response.nodes() == nodes) {
        return response;
      }
      wait.queried(nodes, /* isComplete= */ false);
      wait.done(response.responses());
      if (attempt >= ATTEMPTS && (response.errors() > 0 || wait.isOver(TIMEOUT))) {
        throw new IncompleteException(
            "cannot %s on all nodes: %s; correct %s, then run: serf-handler rotate-keys"
                .formatted(
                    operation,
                    failures(response, nodes),
                    response.errors() > 0
                        ? "each error"
                        : "the problems that serf-handler status shows"));
      }
      wait.show("trying again to %s: %s".formatted(operation, failures(response, nodes)));
      wait.pause(Duration.ZERO);
    }
  }

  private static KeyResponse attempt(Supplier<KeyResponse> step) {
    try {
      return step.get();
    } catch (SerfKeyException e) {
      return e.response();
    }
  }

  private static String failures(KeyResponse response, int nodes) {
    if (response.errors() == 0) {
      return "%d of %d responded".formatted(response.responses(), nodes);
    }
    return new TreeMap<>(response.messages())
        .entrySet().stream()
            .limit(MAX_MESSAGES)
            .map(message -> message.getKey() + " (" + message.getValue() + ")")
            .collect(Collectors.joining(", "));
  }
}
