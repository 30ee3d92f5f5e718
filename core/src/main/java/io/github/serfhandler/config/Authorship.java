package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.util.List;

/**
 * Who published a version, and why. Immutable. This is the publisher's own claim and is not covered
 * by the signature. Earlier releases neither store nor forward it.
 *
 * @param by the user and node, such as {@code alice@web1}; empty if unknown
 * @param message a one-line description; may be empty
 */
public record Authorship(String by, String message) {
  /** The authorship of a version that came from a source, the API or an earlier release. */
  public static final Authorship UNKNOWN = new Authorship("", "");

  /** Maximum length of each text in characters. Longer texts are truncated. */
  public static final int MAX_LENGTH = 200;

  /** Shortens both texts and makes them printable, since any member can send them. */
  public Authorship {
    by = SafeText.shorten(SafeText.replace(by, ' '), MAX_LENGTH);
    message = SafeText.shorten(SafeText.replace(message, ' '), MAX_LENGTH);
  }

  /** Reads the JSON fields that {@link #addTo} writes. Values that are not strings are ignored. */
  public static Authorship of(JsonValue object) {
    String by = text("by", object);
    String message = text("why", object);
    return by.isEmpty() && message.isEmpty() ? UNKNOWN : new Authorship(by, message);
  }

  private static String text(String name, JsonValue object) {
    return object.member(name).orElse(null) instanceof JsonText text ? text.asText() : "";
  }

  /** Adds the non-empty values to a message or history file entry, and returns the builder. */
  public JsonObject.Builder addTo(JsonObject.Builder object) {
    if (!by.isEmpty()) {
      object.put("by", by);
    }
    return message.isEmpty() ? object : object.put("why", message);
  }

  /**
   * Returns this authorship followed by successively shorter forms, for a message with limited
   * space.
   */
  public List<Authorship> shorterForms() {
    return by.isEmpty() && message.isEmpty()
        ? List.of(this)
        : List.of(this, new Authorship(by, ""), UNKNOWN);
  }

  /** Returns the end of a sentence about a change, such as {@code " by alice@web1: new limits"}. */
  public String describe() {
    return (by.isEmpty() ? "" : " by " + by) + (message.isEmpty() ? "" : ": " + message);
  }
}
