package io.github.serfhandler.handler.dispatch;

import static java.lang.System.Logger.Level.WARNING;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests handlers with real Serf agents. */
@Timeout(600)
class RealClusterIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @TempDir Path conf;

  private final RecordingHandler web = new RecordingHandler("web");
  private @Nullable DaemonFixture fixture;

  private DaemonFixture follow(SerfNode node) {
    return follow(node, new SerfHandlerProxy().register("web", web));
  }

  private DaemonFixture follow(SerfNode node, SerfHandlerProxy handlers) {
    DaemonFixture started = new DaemonFixture(node.rpc(), conf, DaemonFixture.settings(), handlers);
    fixture = started;
    return started;
  }

  @AfterEach
  void close() {
    web.release.countDown();
    if (fixture != null) {
      fixture.close();
    }
  }

  private static SerfOptions web(String name) {
    return SerfOptions.named(name).withTag("role", "web").withProfile("local");
  }

  private static void awaitLog(DaemonFixture of, String text) {
    Awaitility.await(text).until(() -> of.log.lines().stream().anyMatch(l -> l.contains(text)));
  }

  @Test
  void deliversEventsAndQueriesOfAClusterToAHandler() throws InterruptedException {
    List<SerfNode> nodes =
        serf.startJoined(List.of(web("a"), SerfOptions.named("b").withProfile("local")));
    DaemonFixture followed = follow(nodes.get(0));
    assertThat(web.next()).isEqualTo("join a,b");
    awaitLog(followed, "listening to user events");
    nodes.get(1).event("note", "from b");
    assertThat(web.next()).isEqualTo("note from b");
    nodes.get(0).event("note", "from a");
    assertThat(web.next()).isEqualTo("note from a");
    assertThat(echo(nodes.get(1), "a")).isEqualTo(Map.of("a", Payload.ofText("hello")));
    assertThat(followed.log.lines(WARNING)).isEmpty();
  }

  /** Sends a query to another node and waits for its response. */
  private static Map<String, Payload> echo(SerfNode asker, String asked) {
    QueryRequest query =
        QueryRequest.builder("echo")
            .payload(Payload.ofText("hello"))
            .filterNodes(List.of(asked))
            .timeout(Duration.ofSeconds(60))
            .build();
    try (SerfClient client =
        SerfClient.open(SerfClientOptions.builder().address(asker.rpc()).build())) {
      return client.query(query).answers();
    }
  }

  /**
   * For example, a replica is promoted and the first event for its new role follows immediately.
   */
  @Test
  void deliversAnEventToTheHandlersOfTheRoleThatTheNodeHasThen() throws InterruptedException {
    SerfNode node = serf.start(SerfOptions.named("a").withTag("role", "db").withProfile("local"));
    DaemonFixture followed = follow(node);
    awaitLog(followed, "listening to user events");
    for (int i = 0; i < 5; i++) {
      node.setTag("role", "web");
      node.event("note", "for web " + i);
      web.await("note for web " + i);
      node.setTag("role", "db");
      node.event("note", "for db");
    }
  }

  /** Serf itself runs the next script only after the previous one has ended. */
  @Test
  void deliversAnEventToTheRoleThatAScriptIsSetting() throws InterruptedException {
    SerfNode node = serf.start(SerfOptions.named("a").withTag("role", "db").withProfile("local"));
    String script =
        "user:promote=sleep 0.3; serf tags -rpc-addr=%s -set role=web".formatted(node.rpcAddr());
    RecordingHandler db = new RecordingHandler("db");
    DaemonFixture followed =
        follow(
            node,
            new SerfHandlerProxy()
                .register("web", web)
                .register("db", db)
                .register(SerfHandlerProxy.DEFAULT, new ScriptHandler(ScriptSpec.parse(script))));
    awaitLog(followed, "listening to user events");
    node.event("promote", "");
    node.event("note", "for web");
    web.await("note for web");
    assertThat(db.rest()).doesNotContain("note for web");
  }

  @Test
  void reportsMembersThatJoinFailAndLeave() throws InterruptedException {
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                web("a"),
                SerfOptions.named("b").withProfile("local"),
                SerfOptions.named("c").withProfile("local")));
    follow(nodes.get(0));
    assertThat(web.next()).isEqualTo("join a,b,c");
    nodes.get(1).setTag("svc", "p/web:80");
    assertThat(web.next()).isEqualTo("update b");
    // The fourth node starts later, because with this profile it could miss the leave message.
    nodes.get(1).leave();
    assertThat(web.next()).isEqualTo("leave b");
    SerfNode late = serf.start(SerfOptions.named("d").withProfile("local"));
    late.join(nodes.get(0));
    assertThat(web.next()).isEqualTo("join d");
    nodes.get(2).kill();
    assertThat(web.next()).isEqualTo("failed c");
    nodes.get(2).restart();
    nodes.get(2).join(nodes.get(0));
    assertThat(web.next()).isEqualTo("join c");
  }

  @Test
  void continuesAfterARestartOfTheAgent() throws InterruptedException {
    SerfNode node = serf.start(web("a"));
    DaemonFixture followed = follow(node);
    assertThat(web.next()).isEqualTo("join a");
    awaitLog(followed, "listening to user events");
    node.event("note", "1");
    assertThat(web.next()).isEqualTo("note 1");
    node.kill();
    node.restart();
    awaitLog(followed, "the event stream was interrupted");
    // The Serf agent has lost its Lamport clock, so an identical event with the same Lamport time
    // is a new event.
    node.event("note", "1");
    assertThat(web.next()).isEqualTo("note 1");
    assertThat(web.rest()).isEmpty();
  }

  @Test
  void detectsEventsThatARestartedAgentRepeats() throws InterruptedException {
    // With profile local, a join fails if it takes longer than 1 s.
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(web("a").withProfile("lan"), SerfOptions.named("b").withProfile("lan")));
    DaemonFixture followed = follow(nodes.get(0));
    assertThat(web.next()).isEqualTo("join a,b");
    awaitLog(followed, "listening to user events");
    nodes.get(1).event("note", "1");
    nodes.get(1).event("note", "2");
    assertThat(List.of(web.next(), web.next())).containsExactlyInAnyOrder("note 1", "note 2");
    // Otherwise all events could arrive before the stream is open again.
    nodes.get(1).pause();
    nodes.get(0).kill();
    nodes.get(0).restart();
    awaitLog(followed, "the event stream was interrupted");
    nodes.get(1).resume();
    nodes.get(0).cli(List.of("join", "-replay", nodes.get(1).gossipAddr()));
    awaitLog(followed, "user event note is a duplicate");
    nodes.get(1).event("note", "3");
    String note = web.next();
    // Skip the member events from the moment in which the restarted Serf agent was alone.
    while (!note.startsWith("note")) {
      note = web.next();
    }
    assertThat(note).isEqualTo("note 3");
  }
}
