package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;

/**
 * What an update would do on a node: its answer to the query {@code config_preview}. Immutable.
 *
 * @param rejection why the node would reject it; empty if it would not
 * @param effects the files, reloads, commands and programs that would follow it; one line without
 *     configuration
 */
public record Preview(String rejection, String effects) {
  /** What is signed beside the version, see {@link Trust#checkTurn}. */
  public static final String SIGNED_TEXT = "preview";

  private static final int MAX_TEXT = 280;

  /** Limits the texts, so that an answer fits. */
  public Preview {
    rejection = SafeText.shorten(SafeText.replace(rejection, ' '), MAX_TEXT);
    effects = SafeText.shorten(SafeText.replace(effects, ' '), MAX_TEXT);
  }

  /** Returns the payload of the answer. */
  public byte[] payload() {
    return JsonObject.builder().put("why", rejection).put("then", effects).build().line();
  }

  /**
   * Parses an answer.
   *
   * @throws JsonException if it is none
   */
  public static Preview parse(byte[] payload) {
    JsonValue answer = JsonValue.parseMessage(payload);
    return new Preview(answer.required("why").asText(), answer.required("then").asText());
  }
}
