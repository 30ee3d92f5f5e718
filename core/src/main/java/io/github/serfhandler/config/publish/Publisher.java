package io.github.serfhandler.config.publish;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryOutcome;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Update;
import java.time.Duration;
import java.util.List;

/**
 * Sends updates to the cluster in the smallest kind of message that fits. Thread-safe. It does not
 * limit the rate.
 */
public final class Publisher {
  /** The kinds of messages for an update, the smallest first. */
  public enum Transport {
    /** A user event, never coalesced. */
    EVENT,
    /** A query that expects no responses and allows twice the size of an event. */
    QUERY,
    /** An {@link Announcement}; the nodes fetch the content over the peer port. */
    ANNOUNCED
  }

  /**
   * A message for an update. Immutable.
   *
   * @param name name of the event or query
   * @param room maximum size of the payload in bytes
   */
  public record Message(Transport way, String name, Payload payload, int room) {}

  /**
   * Limits for the length of messages. Serf counts its own encoding together with name and payload;
   * the methods return what is left for the payload in the worst case. Immutable.
   *
   * @param event {@code user_event_size_limit} of the agents in bytes
   * @param query {@code query_size_limit} of the agents in bytes
   */
  public record Limits(int event, int query) {
    /** Serf's defaults, 512 and 1024. */
    public static final Limits DEFAULT = new Limits(512, 1024);

    /**
     * Longer messages do not fit into a packet and must wait for the full state sync, which runs
     * every 30 s.
     */
    private static final int MAX_PACKET = 1350;

    /** Size of {@code messageUserEvent} without name and payload (Serf 0.9.4). */
    private static final int EVENT_OVERHEAD = 36;

    /** Size of {@code messageQuery} without names, filters and payload (Serf 0.9.4). */
    private static final int QUERY_OVERHEAD = 124;

    /** Checks that the limits leave room for a payload, and caps both at the packet size. */
    public Limits {
      if (event < 64 || query < 256) {
        throw new IllegalArgumentException(
            "the event and query limits must be at least 64 and 256 bytes, not "
                + event
                + " and "
                + query);
      }
      event = Math.min(event, MAX_PACKET);
      query = Math.min(query, MAX_PACKET);
    }

    /** Returns the maximum payload in bytes of a user event with this name. */
    public int roomInEvent(String name) {
      return event - EVENT_OVERHEAD - name.length();
    }

    /** Returns the maximum payload in bytes of a query without filters that this node sends. */
    public int roomInQuery(String name, String node) {
      return query - QUERY_OVERHEAD - name.length() - node.length();
    }
  }

  /** The tag of a node from which others can fetch its configuration. */
  public static final String PEER_TAG = "config_peer";

  /**
   * How long the Serf agent keeps a query open. Nodes that receive it later still apply the update.
   */
  private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(1);

  private final SerfClient client;
  private final Limits limits;
  private final boolean fromStore;

  /** Creates a publisher for updates that do not come from a configuration source. */
  public Publisher(SerfClient client, Limits limits) {
    this(client, limits, false);
  }

  /**
   * Creates a publisher.
   *
   * @param fromStore whether the updates come from a configuration source
   */
  public Publisher(SerfClient client, Limits limits, boolean fromStore) {
    this.client = client;
    this.limits = limits;
    this.fromStore = fromStore;
  }

  /**
   * Returns the smallest message that fits an update. The {@link Authorship} is shortened or
   * dropped if the content then fits into gossip.
   *
   * @param node the name of the local node
   * @param servesPeers whether other nodes can fetch the update from that node
   * @throws TooLongException if the update fits into no message
   */
  public Message messageOf(Update update, String node, boolean servesPeers) {
    String name = nameOf(update);
    int eventRoom = limits.roomInEvent(name);
    int queryRoom = limits.roomInQuery(name, node);
    Payload query = Payload.of(new byte[0]);
    for (Authorship author : update.authorship().shorterForms()) {
      Payload event = Payload.of(ConfigMessage.of(update.with(author), true, fromStore));
      if (event.size() <= eventRoom) {
        return new Message(Transport.EVENT, name, event, eventRoom);
      }
      query = Payload.of(ConfigMessage.of(update.with(author), false, fromStore));
      if (query.size() <= queryRoom) {
        return new Message(Transport.QUERY, name, query, queryRoom);
      }
    }
    if (servesPeers && update.content().isPresent()) {
      long size = update.content().get().canonical().length;
      String announced = ConfigEvent.ANNOUNCED.wireName();
      int room = limits.roomInQuery(announced, node);
      for (Authorship author : update.authorship().shorterForms()) {
        Payload payload =
            Payload.of(
                ConfigMessage.of(
                    new Announcement(
                        update.key(), update.version(), size, update.signature(), node, author)));
        if (payload.size() <= room || author.equals(Authorship.UNKNOWN)) {
          return new Message(Transport.ANNOUNCED, announced, payload, room);
        }
      }
    }
    throw new TooLongException(
        "cannot publish %s: its message is %d bytes, and the gossip limit is %d for an event and %d for a query; make the value smaller, or enable the peer port (peer.listen and peer.secret_file) on this node and the product's nodes, and make sure that the daemon runs here"
            .formatted(update, query.size(), eventRoom, queryRoom));
  }

  /** Sends an update and returns the message. Throws the same exceptions as {@link #messageOf}. */
  public Message send(Update update, String node, boolean servesPeers) {
    Message message = messageOf(update, node, servesPeers);
    send(message);
    return message;
  }

  /** Sends a message. Sending the same message again is harmless. */
  public void send(Message message) {
    if (message.payload().size() <= limits.roomInEvent(message.name())) {
      client.event(message.name(), message.payload());
      return;
    }
    QueryOutcome unused =
        client.query(
            QueryRequest.builder(message.name())
                .payload(message.payload())
                .timeout(QUERY_TIMEOUT)
                .expect(List.of())
                .build());
  }

  /** Returns the name of the event or query for an update. */
  public static String nameOf(Update update) {
    return (update.isDeletion() ? ConfigEvent.DELETED : ConfigEvent.UPDATED).wireName();
  }
}
