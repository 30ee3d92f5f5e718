package io.github.serfhandler.handler;

import io.github.serfhandler.catalog.NameRules;
import java.util.List;
import java.util.Map;

/**
 * The name, roles and tags of the local node. Immutable.
 *
 * @param name the node name
 * @param roles the roles in the tag "role", in order and without duplicates
 * @param tags the node's tags. In a process that Serf started, tag names are in upper case, with
 *     {@code _} for every character other than a letter or digit; see {@link #tag}
 */
public record Self(String name, List<String> roles, Map<String, String> tags) {
  public Self {
    roles = List.copyOf(roles);
    tags = Map.copyOf(tags);
  }

  /** Creates a node with the roles of its tag {@code role}. */
  public static Self of(String name, Map<String, String> tags) {
    String role = new Self(name, List.of(), tags).tag("role");
    return new Self(name, NameRules.parts(role), tags);
  }

  /**
   * Returns the value of a tag, even if Serf has converted its name for the environment; {@code ""}
   * if the tag is missing.
   */
  public String tag(String key) {
    String value = tags.get(key);
    return value == null ? tags.getOrDefault(environmentName(key), "") : value;
  }

  /** Returns the names in the tag {@code products}, without validating them. */
  public List<String> products() {
    return NameRules.names(tag("products"));
  }

  /**
   * Converts a tag name to the suffix of its {@code SERF_TAG_...} variable, as Serf does ({@code
   * sanitizeTagRegexp} in {@code invoke.go}). Each character maps to exactly one character, as with
   * Go's {@code strings.ToUpper}.
   */
  public static String environmentName(String key) {
    StringBuilder name = new StringBuilder(key.length());
    for (int i = 0; i < key.length(); i += Character.charCount(key.codePointAt(i))) {
      int c = Character.toUpperCase(key.codePointAt(i));
      boolean kept = (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
      name.append(kept ? (char) c : '_');
    }
    return name.toString();
  }

  @Override
  public String toString() {
    return name + " " + roles;
  }
}
