package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.Preview;

/** The user events and queries about configuration, with their names in Serf. */
public enum ConfigEvent {
  /** A version of a key, see {@link ConfigMessage}. */
  UPDATED("config_updated"),
  /** The deletion of a key. */
  DELETED("config_deleted"),
  /** A version that is too long for gossip, see {@link Announcement}. */
  ANNOUNCED("config_announced"),
  /** What a node has, to find differences. */
  DIGEST("config_digest"),
  /** Asks what a node has, see {@link ConfigStatus}; only a query. */
  STATUS("config_status"),
  /** Lends a version to some nodes before it is published; only a query. */
  TURN("config_turn"),
  /** Asks what an update would do, see {@link Preview}; only a query. */
  PREVIEW("config_preview");

  private final String wireName;

  ConfigEvent(String wireName) {
    this.wireName = wireName;
  }

  /** Returns the name in Serf. */
  public String wireName() {
    return wireName;
  }
}
