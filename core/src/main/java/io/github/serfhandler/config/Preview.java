package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;

/**
 * A node's response to the query {@code config_preview}: what an update would do on that node.
 * Immutable.
 *
 * @param rejection why the node would reject the update; empty if it would accept it
 * @param effects one line, without configuration values, that lists the affected files, reloads,
 *     commands and programs
 */
public record Preview(String rejection, String effects) {
  /** The text that is signed together with the version; see {@link Trust#checkBatch}. */
  public static final String SIGNED_TEXT = "preview";

  private static final int MAX_TEXT = 280;
  private static final int MAX_BYTES = 880;

  /** Shortens the texts so that the response fits Serf's size limit. */
  public Preview {
    rejection = SafeText.shorten(SafeText.replace(rejection, ' '), MAX_TEXT);
    effects = SafeText.shorten(SafeText.replace(effects, ' '), MAX_TEXT);
  }

  /** Returns the payload of the response. */
  public byte[] payload() {
    for (int max = MAX_TEXT; ; max /= 2) { // A character can take several bytes.
      byte[] payload =
          JsonObject.builder()
              .put("why", SafeText.shorten(rejection, max))
              .put("then", SafeText.shorten(effects, max))
              .build()
              .line();
      if (payload.length <= MAX_BYTES) {
        return payload;
      }
    }
  }

  /**
   * Parses a response.
   *
   * @throws io.github.serfhandler.json.JsonException if it is invalid
   */
  public static Preview parse(byte[] payload) {
    JsonValue answer = JsonValue.parseMessage(payload);
    return new Preview(answer.required("why").asText(), answer.required("then").asText());
  }
}
