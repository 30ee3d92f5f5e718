package io.github.serfhandler.membership;

import io.github.serfhandler.client.KeyResponse;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfKeyException;
import io.github.serfhandler.cluster.ProgressWait;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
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
    private static final long serialVersionUID = 1L;

    IncompleteException(String message) {
      super(message);
    }
  }

  private final SerfClient client;
  private final Runnable requireAllNodes;
  private final Duration overlap;
  private final ProgressWait wait;
  private final Consumer<String> progress;

  /**
   * Creates a rotation.
   *
   * @param requireAllNodes throws if a node is unavailable. It is called before each change,
   *     because Serf no longer waits for the confirmation of a node once that has failed
   * @param overlap how long the old key stays valid for messages that are already in transit
   * @param progress receives one line for each completed step
   */
  public KeyRotation(
      SerfClient client,
      Runnable requireAllNodes,
      Duration overlap,
      ProgressWait wait,
      Consumer<String> progress) {
    this.wait = wait;
    this.client = client;
    this.requireAllNodes = requireAllNodes;
    this.overlap = overlap;
    this.progress = progress;
  }

  public void run() throws IncompleteException, InterruptedException {
    requireAllNodes.run();
    Set<String> old = onAllMembers("list the keys", client::listKeys).keys().keySet();
    requireAllNodes.run();
    String key = Keyring.generate().keys().get(0);
    KeyResponse installed = onAllMembers("install the new key", () -> client.installKey(key));
    progress.accept("installed the new key on " + nodes(installed));
    requireAllNodes.run();
    KeyResponse used = onAllMembers("switch to the new key", () -> client.useKey(key));
    progress.accept("switched to the new key on " + nodes(used));
    Thread.sleep(overlap.toMillis());
    for (String found : onAllMembers("list the keys", client::listKeys).keys().keySet()) {
      if (!found.equals(key) && !old.contains(found)) {
        // Each rotation would remove a key that the other has just put into use.
        throw new IncompleteException(
            "another key rotation ran at the same time, so this one is incomplete; when the other has ended, run on one node only: serf-handler rotate-keys");
      }
    }
    // A rotation that started just before this one may have switched some members to its key.
    KeyResponse confirmed = onAllMembers("switch to the new key", () -> client.useKey(key));
    requireAllNodes.run();
    for (String previous : old) {
      confirmed = onAllMembers("remove the old key", () -> client.removeKey(previous));
    }
    progress.accept("removed the old key from " + nodes(confirmed));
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
            "cannot %s on all nodes: %s; correct the problems that serf-handler status shows, then run: serf-handler rotate-keys"
                .formatted(operation, failures(response, nodes)));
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
            .map(KeyRotation::failure)
            .collect(Collectors.joining(", "));
  }

  private static String failure(Map.Entry<String, String> message) {
    return message.getKey() + " (" + message.getValue() + ")";
  }
}
