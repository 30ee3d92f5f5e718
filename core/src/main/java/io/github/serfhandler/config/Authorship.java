package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.util.List;

/**
 * Who has published a version, and why. Immutable. It is what the publisher says: no signature
 * covers it, and earlier versions of this program neither keep it nor pass it on.
 *
 * @param by user and node, as {@code alice@web1}; empty if unknown
 * @param message one line for people; may be empty
 */
public record Authorship(String by, String message) {
  /** Of a version from a store, the API, or an earlier version of this program. */
  public static final Authorship UNKNOWN = new Authorship("", "");

  /** Maximum length of each text in characters; longer ones are cut. */
  public static final int MAX_LENGTH = 200;

  /** Makes both texts short and printable: any member can send them. */
  public Authorship {
    by = SafeText.shorten(SafeText.replace(by, ' '), MAX_LENGTH);
    message = SafeText.shorten(SafeText.replace(message, ' '), MAX_LENGTH);
  }

  /** Reads the members that {@link #addTo} writes. What is no text is ignored. */
  public static Authorship of(JsonValue object) {
    String by = text("by", object);
    String message = text("why", object);
    return by.isEmpty() && message.isEmpty() ? UNKNOWN : new Authorship(by, message);
  }

  private static String text(String name, JsonValue object) {
    return object.member(name).orElse(null) instanceof JsonText text ? text.asText() : "";
  }

  /** Adds what is known to a message or a record, and returns that. */
  public JsonObject.Builder addTo(JsonObject.Builder object) {
    if (!by.isEmpty()) {
      object.put("by", by);
    }
    return message.isEmpty() ? object : object.put("why", message);
  }

  /** Returns this, and then less and less of it, for a message that is short of room. */
  public List<Authorship> shorterForms() {
    return by.isEmpty() && message.isEmpty()
        ? List.of(this)
        : List.of(this, new Authorship(by, ""), UNKNOWN);
  }
}
