package io.github.serfhandler.client;

import java.net.InetAddress;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A member of the cluster as the Serf agent sees it. Immutable.
 *
 * @param name the node's name, which is unique in the cluster and may contain any characters; a
 *     real Serf agent never reports an empty one
 * @param addr its address (v4-mapped v6 addresses are converted to v4); null if missing or invalid
 * @param port its gossip port, 0 to 65535; not the port of any service
 * @param tags its tags, in no particular order
 * @param status its state
 */
public record Member(
    String name,
    @Nullable InetAddress addr,
    int port,
    Map<String, String> tags,
    MemberStatus status) {

  public Member {
    tags = Map.copyOf(tags);
  }

  /**
   * Creates a member.
   *
   * @deprecated The versions are ignored; leave them out.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Member(
      String name,
      @Nullable InetAddress addr,
      int port,
      Map<String, String> tags,
      MemberStatus status,
      ProtocolVersions protocol) {
    this(name, addr, port, tags, status);
  }

  /**
   * Returns {@link ProtocolVersions#UNKNOWN}.
   *
   * @deprecated Use {@code serf members -detailed}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public ProtocolVersions protocol() {
    return ProtocolVersions.UNKNOWN;
  }

  /** Returns the value of a tag, or {@code ""} if it is missing, as Serf's filters do. */
  public String tag(String key) {
    return tags.getOrDefault(key, "");
  }

  // Written by hand, because a record's generated toString uses invokedynamic, which slows startup.
  @Override
  public String toString() {
    return name + " " + addr + " " + status.word() + " " + tags;
  }
}
