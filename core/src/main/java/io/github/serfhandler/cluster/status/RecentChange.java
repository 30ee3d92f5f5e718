package io.github.serfhandler.cluster.status;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;

/**
 * A configuration change on this node, and the way to undo it. Immutable.
 *
 * @param time when this node began to use the version, in epoch milliseconds
 * @param previous the number of the version that it replaced; {@link #NONE} if none is kept
 * @param by the publisher; may be empty
 */
record RecentChange(Key key, long version, long time, long previous, Type type, String by) {
  static final long NONE = -1;

  /** What determines the remedy. The names are stored. */
  enum Type {
    PUBLISHED,
    STAGED,
    FROM_SOURCE,
    /** The change restored older content, so the version that it replaced may be a bad one. */
    ROLLBACK
  }

  RecentChange withoutPrevious() {
    return new RecentChange(key, version, time, NONE, type, by);
  }

  /** The command names its target, so that running it twice does not restore the bad value. */
  String remedy() {
    String name = key.product() + " " + key.name();
    String command = "run on a node of " + key.product() + ": serf-handler config rollback " + name;
    return switch (type) {
      case STAGED -> "to abort its rolling update, if that is still running, " + command;
      case FROM_SOURCE ->
          "revert the change in its configuration source, such as git or etcd, which would overwrite a rollback";
      case ROLLBACK ->
          "compare the versions in the key's history, because this change was itself a rollback";
      case PUBLISHED ->
          previous == NONE
              ? "correct or delete the key, because there is no earlier version to roll back to"
              : "to roll it back at once (or in batches, with --rolling), "
                  + command
                  + " --to="
                  + previous;
    };
  }

  JsonObject json() {
    return JsonObject.builder()
        .put("key", key.toString())
        .put("version", version)
        .put("time", time)
        .put("previous", previous)
        .put("type", type.name())
        .put("by", by)
        .build();
  }

  static RecentChange parse(JsonValue json) {
    return new RecentChange(
        Key.parse(json.required("key").asText()),
        json.required("version").asLong(),
        json.required("time").asLong(),
        json.required("previous").asLong(),
        Type.valueOf(json.required("type").asText()),
        json.required("by").asText());
  }
}
