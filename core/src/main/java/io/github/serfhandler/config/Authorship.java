package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonNumber;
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
 * @param sourceTime the time of the source's state that the version comes from, such as that of a
 *     commit, in seconds since 1970; 0 if there is none. For a {@link PurgeMarker}, the time of the
 *     purge
 */
public record Authorship(String by, String message, long sourceTime) {
  /** The authorship of a version that came from a source, the API or an earlier release. */
  public static final Authorship UNKNOWN = new Authorship("", "");

  /** Maximum length of each text in characters. Longer texts are truncated. */
  public static final int MAX_LENGTH = 200;

  /** Shortens both texts and makes them printable, since any member can send them. */
  public Authorship {
    by = SafeText.shorten(SafeText.replace(by, ' '), MAX_LENGTH);
    message = SafeText.shorten(SafeText.replace(message, ' '), MAX_LENGTH);
  }

  /** Creates the authorship of a version without a source time. */
  public Authorship(String by, String message) {
    this(by, message, 0);
  }

  /** Returns a copy with a source time. */
  public Authorship at(long time) {
    return new Authorship(by, message, time);
  }

  /** Reads the JSON fields that {@link #addTo} writes. Invalid values are ignored. */
  public static Authorship of(JsonValue object) {
    String by = text("by", object);
    String message = text("why", object);
    long time =
        object.member("at").orElse(null) instanceof JsonNumber number
            ? Math.max(0, Version.parseNumber(number.text()))
            : 0;
    return by.isEmpty() && message.isEmpty() && time == 0
        ? UNKNOWN
        : new Authorship(by, message, time);
  }

  private static String text(String name, JsonValue object) {
    return object.member(name).orElse(null) instanceof JsonText text ? text.asText() : "";
  }

  /** Adds the non-empty values to a message or history file entry, and returns the builder. */
  public JsonObject.Builder addTo(JsonObject.Builder object) {
    if (!by.isEmpty()) {
      object.put("by", by);
    }
    if (sourceTime > 0) {
      object.put("at", sourceTime);
    }
    return message.isEmpty() ? object : object.put("why", message);
  }

  /**
   * Returns this authorship followed by successively shorter forms, for a message with limited
   * space.
   */
  public List<Authorship> shorterForms() {
    return by.isEmpty() && message.isEmpty() && sourceTime == 0
        ? List.of(this)
        : List.of(this, new Authorship(by, "", sourceTime), UNKNOWN);
  }

  /** Returns the end of a sentence about a change, such as {@code " by alice@web1: new limits"}. */
  public String describe() {
    String author = ChangeSetId.author(this);
    return (author.isEmpty() ? "" : " by " + author) + (message.isEmpty() ? "" : ": " + message);
  }
}
