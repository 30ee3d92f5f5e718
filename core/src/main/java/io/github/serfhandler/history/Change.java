package io.github.serfhandler.history;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import java.util.Locale;
import java.util.function.IntFunction;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * One entry of the history. Immutable. Times are epoch milliseconds on this node's clock.
 *
 * @param since when the period that the entry describes began; otherwise equal to {@code time}
 * @param node the node that has changed; may be empty
 * @param subject the service, configuration key, file or problem; may be empty
 * @param instance the container's name or the service ID, or else the endpoint; for a problem of a
 *     service, its code; may be empty
 * @param text a sentence that stands on its own, with the reason
 */
public record Change(
    long time, long since, Kind kind, String node, String subject, String instance, String text) {
  private static final int MAX_TEXT = 600;

  /** The kinds of change. Their names are stored. */
  public enum Kind {
    JOINED,
    FAILED,
    LEFT,
    /** An instance is in any state other than the next two. */
    HEALTH,
    HEALTHY,
    GONE,
    TAGS,
    CONFIG,
    FILE,
    AGENT,
    PROBLEM,
    SOLVED,
    ROLLOUT,
    GUARD,
    ZONE;

    public boolean isOfInstance() {
      return this == HEALTH || this == HEALTHY || this == GONE;
    }

    public String word() {
      return (isOfInstance() ? HEALTH : this).name().toLowerCase(Locale.ROOT);
    }
  }

  /** Creates a change that concerns no single node. */
  public static Change of(long time, Kind kind, String subject, String text) {
    return new Change(time, time, kind, "", subject, "", text);
  }

  /** Identifies the node, instance, key or file that has changed. */
  String key() {
    return node + "\t" + subject + "\t" + instance;
  }

  /** Returns a copy that describes a period. */
  Change during(long begin, String description) {
    return new Change(time, begin, kind, node, subject, instance, description);
  }

  /** Returns a copy with bounded texts that have no control characters. */
  Change printable() {
    return new Change(
        time,
        since,
        kind,
        printable(node),
        printable(subject),
        printable(instance),
        printable(text));
  }

  private static String printable(String text) {
    return SafeText.shorten(SafeText.replace(text, ' '), MAX_TEXT);
  }

  /** Returns the stored form: a CRC-32 of the rest, and the fields, separated by tabs. */
  String line() {
    String fields =
        String.join("\t", "" + time, "" + since, kind.name(), node, subject, instance, text);
    CRC32 crc = new CRC32();
    crc.update(fields.getBytes(UTF_8));
    return crc.getValue() + "\t" + fields + "\n";
  }

  /** Parses a line without its line break; null if it is damaged. */
  static @Nullable Change parse(byte[] bytes, int from, int to) {
    int[] starts = new int[8];
    starts[0] = from;
    int count = 1;
    for (int i = from; i < to && count < starts.length; i++) {
      if (bytes[i] == '\t') {
        starts[count++] = i + 1;
      }
    }
    if (count < starts.length) {
      return null;
    }
    CRC32 crc = new CRC32();
    crc.update(bytes, starts[1], to - starts[1]);
    IntFunction<String> field =
        i -> new String(bytes, starts[i], (i < 7 ? starts[i + 1] - 1 : to) - starts[i], UTF_8);
    try {
      return number(bytes, from) != crc.getValue()
          ? null
          : new Change(
              number(bytes, starts[1]),
              number(bytes, starts[2]),
              Kind.valueOf(field.apply(3)),
              field.apply(4),
              field.apply(5),
              field.apply(6),
              field.apply(7));
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  private static long number(byte[] bytes, int from) {
    long number = 0;
    for (int i = from; bytes[i] != '\t'; i++) {
      number = number * 10 + bytes[i] - '0';
    }
    return number;
  }
}
