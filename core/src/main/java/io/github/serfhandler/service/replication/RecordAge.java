package io.github.serfhandler.service.replication;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.StateTag;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.schedule.Reactions;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decides which is newer: the copy of a node's service record, or that node's Serf tags. The same
 * rule applies to a copy in memory and to one from a file. Not thread-safe. All times are those of
 * {@link System#nanoTime}.
 *
 * <p>The tags name a record by its hash, and each change of a record names its predecessor. That
 * gives an order without clocks, and time alone never reverses it:
 *
 * <table>
 *   <caption>What applies</caption>
 *   <tr><th>The tags name <th>Result
 *   <tr><td>this record <td>The tags decide about the services that they list, because they may have
 *     been edited since.
 *   <tr><td>a predecessor <td>The record decides, for however long the tags lag behind. Only later
 *     edits of the tags override it.
 *   <tr><td>an unknown record <td>The same, for the few seconds that a request for that record needs,
 *     because it may be a predecessor too. Afterwards the tags decide.
 *   <tr><td>no record <td>The Serf agent has restarted or reloaded. The record decides for {@link
 *     #GRACE_NANOS}, in which serf-handler restores the tags.
 * </table>
 *
 * <p>A node that was down, or has announced its shutdown, may have rebooted. Its copy then does not
 * apply at all, unless the tags name it or a predecessor.
 */
final class RecordAge {
  /** How long tags may be missing, or lag behind before the owner is asked for its record. */
  static final long GRACE_NANOS = Duration.ofSeconds(20).toNanos();

  private static final long UNKNOWN_NANOS = Duration.ofSeconds(5).toNanos();
  private static final int MAX_PREDECESSORS = 64;

  /** What describes the services of a node. */
  enum Source {
    /** The tags alone. */
    TAGS,
    /** The tags, and the record for the services that do not fit into them. */
    TAGS_FIRST,
    /** The record, and the edits of the tags since {@link #base}. */
    RECORD_FIRST
  }

  /**
   * A decision.
   *
   * @param until when time alone changes it; null if never
   */
  record Verdict(Source source, @Nullable Long until) {}

  private String hash;

  /**
   * The hashes of earlier records, oldest first, each with when it was last known to be earlier.
   */
  private final Map<String, Long> predecessors = new LinkedHashMap<>();

  /** The tags of the last {@link #judge} that named a record; null before that. */
  private @Nullable Map<String, String> tags;

  /** The last tags that are known to be no newer than the record. */
  private @Nullable Map<String, String> base;

  /** Whether the node has had a record tag, and has been alive ever since. */
  private boolean isConfirmed;

  /** Whether the node has been down since the record was last known to be current. */
  private boolean isDoubtful;

  /**
   * Since when the tags have named no record or an unknown one; null while they name a known one.
   */
  private @Nullable Long unclearSince;

  private boolean isTagMissing;

  RecordAge(String hash) {
    this.hash = hash;
  }

  /** Restores the age of a saved record. */
  RecordAge(String hash, List<String> earlier, long now) {
    this(hash);
    earlier.stream().limit(MAX_PREDECESSORS).forEach(one -> predecessors.put(one, now));
  }

  /**
   * Notes a record that has arrived, and returns false if it is older than the current one.
   *
   * @param earlier the hash of a record that it is known to follow, or its own hash
   * @param isFromOwner whether its owner has sent it. An owner that could not save its last changes
   *     returns to an earlier record when it restarts, but a late response looks the same at first
   */
  boolean advance(String next, String earlier, boolean isFromOwner, long now) {
    Long since = predecessors.get(next);
    if (since != null && (!isFromOwner || now - since <= GRACE_NANOS)) {
      return false;
    }
    String tag = tags == null ? null : tags.get(Node.RECORD);
    predecessors
        .entrySet()
        .removeIf(one -> now - one.getValue() > GRACE_NANOS && !one.getKey().equals(tag));
    predecessors.put(hash, now);
    predecessors.put(earlier, now);
    predecessors.remove(next);
    while (predecessors.size() > MAX_PREDECESSORS) {
      predecessors.remove(
          predecessors.keySet().stream().filter(one -> !one.equals(tag)).findFirst().orElseThrow());
    }
    base = next.equals(hash) && base != null && !earlier.equals(tag) ? base : tags;
    hash = next;
    isDoubtful = false;
    return true;
  }

  /** Returns the hashes of earlier records that the tags may still name. */
  List<String> predecessors() {
    return List.copyOf(predecessors.keySet());
  }

  /** Returns whether the record that a tag names should be requested. */
  boolean needsRequest(String tag, long now) {
    Long since = predecessors.get(tag);
    return !tag.equals(hash) && (since == null || Reactions.isDue(since + GRACE_NANOS + 1 - now));
  }

  boolean isConfirmed() {
    return isConfirmed;
  }

  /** Notes that the node was alive with its record tag a moment ago, according to a saved state. */
  void confirm() {
    isConfirmed = true;
  }

  /** Notes that the node may have rebooted since the record was saved. */
  void doubt() {
    isDoubtful = true;
  }

  /** Returns the tags whose later edits override the record; null if none do. */
  @Nullable Map<String, String> base() {
    return isTagMissing ? null : base;
  }

  /** Compares the record with the current state of its node. */
  Verdict judge(Node node, long now) {
    String tag = node.tags().get(Node.RECORD);
    boolean isAlive = node.status() == MemberStatus.ALIVE;
    boolean isKnown = tag != null && (tag.equals(hash) || predecessors.containsKey(tag));
    isConfirmed = isAlive && (isConfirmed || tag != null);
    if (isKnown || isTagMissing != (tag == null)) {
      unclearSince = null;
    }
    isTagMissing = tag == null;
    if (tag != null) {
      boolean isNewTag = base == null || !tag.equals(base.get(Node.RECORD));
      base = isKnown && (isNewTag || tag.equals(hash)) ? node.tags() : base;
      tags = node.tags();
    }
    // A reboot can be too quick for Serf to notice.
    boolean hasRebooted =
        tag == null && tags != null && StateTag.SHUTDOWN.equals(tags.get(StateTag.NAME));
    isDoubtful = !isAlive || hasRebooted || (isDoubtful && !isKnown);
    if (!isAlive && node.status() != MemberStatus.FAILED) {
      return new Verdict(Source.TAGS, null);
    } else if (isKnown) {
      return new Verdict(hash.equals(tag) ? Source.TAGS_FIRST : Source.RECORD_FIRST, null);
    } else if (!isAlive) {
      return new Verdict(tag == null ? Source.TAGS : Source.TAGS_FIRST, null);
    } else if (isDoubtful || !isConfirmed) {
      return new Verdict(Source.TAGS, null);
    }
    unclearSince = unclearSince == null ? now : unclearSince;
    long until = unclearSince + (tag == null ? GRACE_NANOS : UNKNOWN_NANOS) + 1;
    return now - until < 0 && (tag == null || base != null)
        ? new Verdict(Source.RECORD_FIRST, until)
        : new Verdict(tag == null ? Source.TAGS : Source.TAGS_FIRST, null);
  }
}
