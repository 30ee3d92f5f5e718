package io.github.serfhandler.config.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.EventFilter;
import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests which kind of message carries an update, using a real Serf agent. */
@Timeout(600)
class PublisherIT {
  private static final String NODE = "a-node-of-a-quite-usual-name";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  private final Publisher.Limits limits = Publisher.Limits.DEFAULT;

  /** The number of bytes by which a query payload is longer than the event payload. */
  private static final int QUIET = ",\"q\":true".length();

  /** Creates an update whose event payload has the given length. */
  private static Update ofSize(int bytes) {
    Update update = Update.of(new Key("p", "k"), 1, JsonObject.builder().put("a", "").build());
    int more = bytes - ConfigMessage.of(update, true, false).length;
    JsonObject content = JsonObject.builder().put("a", "x".repeat(more)).build();
    return Update.of(new Key("p", "k"), 1, content);
  }

  @Test
  void sendsEventsAndQueriesUpToTheExactSizeLimit() throws Exception {
    SerfNode node = serf.start(SerfOptions.named(NODE));
    SerfClientOptions options = SerfClientOptions.builder().address(node.rpc()).build();
    int inEvent = limits.roomInEvent("config_updated");
    int inQuery = limits.roomInQuery("config_updated", NODE);
    try (SerfClient client = SerfClient.open(options);
        EventStream stream = client.stream(EventFilter.all())) {
      Publisher publisher = new Publisher(client, limits);
      assertThat(publisher.send(ofSize(inEvent), NODE, false).way())
          .isEqualTo(Publisher.Transport.EVENT);
      assertThat(next(stream)).isInstanceOf(UserEvent.class);
      assertThat(publisher.send(ofSize(inEvent + 1), NODE, false).way())
          .isEqualTo(Publisher.Transport.QUERY);
      assertThat(next(stream)).isInstanceOf(QueryEvent.class);
      assertThat(publisher.send(ofSize(inQuery - QUIET), NODE, false).way())
          .isEqualTo(Publisher.Transport.QUERY);
      QueryEvent longest = (QueryEvent) next(stream);
      ConfigMessage message = ConfigMessage.parse(longest.payload().bytes());
      assertThat(message.wantsAnswer()).isFalse();
      assertThat(message.update()).isEqualTo(ofSize(inQuery - QUIET));
      assertThatThrownBy(() -> publisher.send(ofSize(inQuery - QUIET + 1), NODE, false))
          .isInstanceOf(TooLongException.class)
          .hasMessageContaining("its message is " + (inQuery + 1) + " bytes")
          .hasMessageContaining(inEvent + " for an event and " + inQuery + " for a query")
          .hasMessageContaining("peer.listen");
    }
  }

  @Test
  void announcesLongUpdatesIfPeersCanFetchThem() throws Exception {
    SerfNode node = serf.start(SerfOptions.named(NODE));
    SerfClientOptions options = SerfClientOptions.builder().address(node.rpc()).build();
    Update update = ofSize(5000);
    try (SerfClient client = SerfClient.open(options);
        EventStream stream = client.stream(EventFilter.all())) {
      Publisher publisher = new Publisher(client, limits);
      assertThat(publisher.send(update, NODE, true).way()).isEqualTo(Publisher.Transport.ANNOUNCED);
      UserEvent event = (UserEvent) next(stream);
      assertThat(event.name()).isEqualTo("config_announced");
      var announcement = ConfigMessage.parse(event.payload().bytes()).announcement();
      assertThat(announcement.holder()).isEqualTo(NODE);
      assertThat(announcement.version()).isEqualTo(Version.of(1, update.content().orElseThrow()));
    }
  }

  private static SerfEvent next(EventStream stream) throws InterruptedException {
    SerfEvent event = stream.take();
    while (!(event instanceof UserEvent) && !(event instanceof QueryEvent)) {
      event = stream.take();
    }
    return event;
  }
}
