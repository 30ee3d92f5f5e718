package io.github.serfhandler.config;

import io.github.serfhandler.json.JsonObject;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies a {@link ChangeSet} of several keys. Immutable.
 *
 * <p>Each version of the set names it at the end of {@link Authorship#by}, because 0.2.0 stores and
 * forwards that text but drops unknown fields. In {@code alice@web1 [set 3fa9c2d1 200 7]}, the set
 * has 200 keys, and this version has replaced version 7 on the publishing node.
 *
 * @param name 8 hexadecimal digits
 * @param size the number of keys
 */
public record ChangeSetId(String name, int size) {
  private static final String NAME = "([0-9a-f]{8})";
  private static final Pattern SUFFIX =
      Pattern.compile(" ?\\[(source )?set " + NAME + " ([0-9]{1,6}) (-1|[0-9]{1,16})]$");
  private static final Pattern KEY = Pattern.compile("change\\.set\\." + NAME + "\\.([0-9]{1,6})");

  /** Leaves room for the longest suffix. */
  private static final int MAX_AUTHOR = Authorship.MAX_LENGTH - 50;

  /**
   * The place of a version in its set. Immutable.
   *
   * @param replaced the number of the value that the key had before; -1 if it had none
   */
  public record Membership(ChangeSetId set, long replaced, boolean isFromSource) {
    Authorship addTo(Authorship plain) {
      String author = author(plain);
      String by =
          author.substring(0, Math.min(author.length(), MAX_AUTHOR))
              + (isFromSource ? " [source set " : " [set ")
              + (set.name + " " + set.size + " " + replaced + "]");
      return new Authorship(by.strip(), plain.message(), plain.sourceTime());
    }
  }

  /** Returns a new ID. */
  public static ChangeSetId random(int size) {
    return new ChangeSetId(HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextInt()), size);
  }

  /** Returns the set of a version; empty if it was published on its own. */
  public static Optional<ChangeSetId> of(Authorship authorship) {
    return membership(authorship).map(Membership::set);
  }

  /** Returns the place of a version in its set; empty if it was published on its own. */
  public static Optional<Membership> membership(Authorship authorship) {
    if (!authorship.by().endsWith("]")) {
      return Optional.empty();
    }
    Matcher found = SUFFIX.matcher(authorship.by());
    return found.find()
        ? Optional.of(
            new Membership(
                new ChangeSetId(found.group(2), Integer.parseInt(found.group(3))),
                Long.parseLong(found.group(4)),
                found.group(1) != null))
        : Optional.empty();
  }

  /** Returns who published a version, without its set. */
  public static String author(Authorship authorship) {
    String by = authorship.by();
    return by.endsWith("]") ? SUFFIX.matcher(by).replaceFirst("") : by;
  }

  /** Returns whether a version belongs to this set. */
  public boolean contains(Entry entry) {
    return entry.authorship().by().contains("set " + name + " " + size + " ");
  }

  /**
   * Returns the key that stands for this set in messages. No node stores it, so earlier releases
   * respond to a status query that they do not have it.
   */
  public Key key(String product) {
    return new Key(product, "change.set." + name + "." + size);
  }

  /** Returns the update that stands for this set in messages. */
  public Update asUpdate(String product) {
    return Update.of(key(product), 1, JsonObject.EMPTY);
  }

  /** Returns the set that the name of a {@link #key} stands for; empty for other names. */
  public static Optional<ChangeSetId> ofKey(String name) {
    Matcher found = KEY.matcher(name);
    return found.matches()
        ? Optional.of(new ChangeSetId(found.group(1), Integer.parseInt(found.group(2))))
        : Optional.empty();
  }

  @Override
  public String toString() {
    return "change set " + name;
  }
}
