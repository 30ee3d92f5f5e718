package io.github.serfhandler.client;

import java.util.Map;

/**
 * The result of a keyring command. Immutable. Keys are secret, so {@link #toString()} omits them.
 *
 * @param messages errors and remarks by node name
 * @param keys installed keys (base64) with the number of nodes that have each; set only by {@code
 *     list-keys}
 * @param nodes number of nodes that the Serf agent knows
 * @param responses number of nodes that responded
 * @param errors number of nodes that responded with an error
 */
public record KeyResponse(
    Map<String, String> messages, Map<String, Integer> keys, int nodes, int responses, int errors) {

  public KeyResponse {
    messages = Map.copyOf(messages);
    keys = Map.copyOf(keys);
  }

  /** Returns whether all nodes responded without an error. */
  public boolean complete() {
    return errors == 0 && responses == nodes;
  }

  @Override
  public String toString() {
    return "KeyResponse["
        + nodes
        + " nodes, "
        + responses
        + " responses, "
        + errors
        + " errors, "
        + keys.size()
        + " keys, messages "
        + messages
        + "]";
  }
}
