package io.github.serfhandler.catalog;

import io.github.serfhandler.client.SafeText;

/**
 * An error in the tags or the address of a node. Immutable.
 *
 * @param node the node's name
 * @param tag the tag, or {@code addr} for the node's address
 * @param value the wrong part of its value; empty if the tag is missing
 * @param reason what is wrong, and how to fix it
 */
public record TagProblem(String node, String tag, String value, String reason) {

  /** Returns one line without control characters: node, tag, value and reason. */
  public String message() {
    return "node " + SafeText.quote(node) + ": " + finding();
  }

  /** Returns the {@link #message} without the node name. */
  public String finding() {
    return "tag "
        + SafeText.quote(tag)
        + (value.isEmpty() ? "" : " = " + SafeText.quote(value))
        + ": "
        + reason;
  }

  @Override
  public String toString() {
    return message();
  }
}
