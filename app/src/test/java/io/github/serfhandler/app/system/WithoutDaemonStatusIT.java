package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code status} with real Serf agents that start {@code event}.
 *
 * <p>The manual promises that a node reports its own problems, so these nodes have Serf's default
 * profile. Other nodes see the problems only if {@code event} responds within their query timeout.
 * Each call of {@code status} starts {@code event}, and the manual asks for pauses between the
 * calls, so the tests call it only when the earlier runs have ended.
 */
@Timeout(600)
class WithoutDaemonStatusIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final List<SerfNode> eventNodes = new ArrayList<>();
  private int markers;

  /** Starts a node whose event handler does nothing while the node's settings file is missing. */
  private SerfNode start(String name, String filter) throws IOException {
    return start(name, filter, "lan");
  }

  private SerfNode start(String name, String filter, String profile) throws IOException {
    String handler =
        "%1$s=[ \"$SERF_USER_EVENT\" = marker ] || [ ! -f %2$s/%3$s.yml ] || env -u JAVA_TOOL_OPTIONS -u JDK_JAVA_OPTIONS %2$s/serf-handler event --config=%2$s/%3$s.yml"
            .formatted(filter, temp, name);
    SerfNode node =
        serf.start(
            SerfOptions.named(name)
                .withTag("products", "p")
                .withProfile(profile)
                .withEventHandler(handler)
                .withEventHandler("user:marker=cat >" + temp.resolve(name + ".marker")));
    eventNodes.add(node);
    String settings =
        "{rpc.addr: '%s', conf_dir: %s, handlers.scripts: ['user:deploy=grep good']}"
            .formatted(node.rpcAddr(), temp.resolve(name));
    Files.move(Files.writeString(temp.resolve("next"), settings), temp.resolve(name + ".yml"));
    node.setTag("svc", "p/web");
    Waiting.until(
        "the files",
        () -> assertThat(temp.resolve(name + "/services.json")).content().contains("web"));
    return node;
  }

  @BeforeEach
  void install() throws IOException {
    Programs.writeLauncher(temp);
  }

  private String[] command(String name, SerfNode node, String option) {
    return new String[] {
      name, "--rpc-addr=" + node.rpcAddr(), "--conf-dir=" + temp.resolve(node.name()), option
    };
  }

  /** Runs {@code status} once Serf, which handles events in order, has no earlier ones left. */
  private Run status(SerfNode node, String option) {
    for (SerfNode eventNode : eventNodes) {
      String marker = String.valueOf(++markers);
      eventNode.event("marker", marker);
      Waiting.until(
          "the earlier runs of event",
          () -> assertThat(temp.resolve(eventNode.name() + ".marker")).hasContent(marker));
    }
    return Run.of(command("status", node, option));
  }

  /** Waits until a node reports exactly these problems, apart from notes. */
  private void awaitProblems(SerfNode node, String... expected) {
    Waiting.until(
        "the status on " + node.name(),
        () -> {
          Run run = status(node, "--json");
          assertThat(
                  JsonValue.parse(run.out()).asArray().elements().stream()
                      .map(Problem::parse)
                      .filter(one -> !one.isNote())
                      .map(one -> one.code().word() + " " + one.nodes()))
              .as(run.toString())
              .containsExactlyInAnyOrder(expected);
          assertThat(run.status()).isEqualTo(expected.length == 0 ? 0 : 1);
        });
  }

  private static String get(URI address) throws IOException {
    try (InputStream in = address.toURL().openStream()) {
      return new String(in.readAllBytes(), UTF_8);
    }
  }

  @Test
  @Tag("long")
  void bothKindsOfNodeSeeTheProblemsOfEvent() throws IOException {
    // The manual recommends a filter, because each internal message of b would start event.
    SerfNode a = start("a", "user:deploy,user:other,query,member-join,member-update");
    // This profile has the longest query timeout, because a busy machine starts Java slowly.
    SerfNode b = serf.start(SerfOptions.named("b").withProfile("wan").withTag("products", "p"));
    b.join(a);
    int port = FreePort.find();
    PackagedProgram unused =
        programs
            .start(command("agent", b, "--api-listen=127.0.0.1:" + port))
            .awaitErr("updated services.json");
    URI dashboard = URI.create("http://127.0.0.1:" + port + "/ui/data/overview");

    a.event("deploy", "bad");
    a.event("other", "");
    awaitProblems(a, "run_failed [a]");
    awaitProblems(b, "run_failed [a]");
    Waiting.until("the problem", () -> assertThat(get(dashboard)).contains("deploy failed"));

    a.event("deploy", "good");
    awaitProblems(a);
    awaitProblems(b);
    Waiting.until("no problem", () -> assertThat(get(dashboard)).doesNotContain("deploy failed"));

    // Otherwise b could not tell a silent event from a plain Serf agent.
    Waiting.until(
        "b to find out that a responds",
        () ->
            assertThat(temp.resolve("b/.serf-handler/nodes.json"))
                .content()
                .contains("without_records"));
    Files.delete(temp.resolve("a.yml"));
    awaitProblems(a, "run_missing [a]");
    Waiting.until(
        "the note",
        () ->
            assertThat(status(b, "--format=table").out())
                .contains("a: not checked")
                .doesNotContain("critical"));
  }

  @Test
  void eventDoesNotHideADaemon() throws IOException {
    // Serf can pass a query to the daemon only after event has ended, so the response is late, as
    // events_handled_twice says. This profile has the longest query timeout.
    SerfNode a = start("a", "*", "wan");
    PackagedProgram daemon =
        programs.start(command("agent", a, "--products=p")).awaitErr("handled twice");
    awaitProblems(a, "events_handled_twice [a]");

    a.kill(); // Otherwise Serf may or may not crash when its client is killed during a script.
    assertThat(daemon.signal("KILL").status()).isNotZero();
    a.restart();
    a.setTag("svc", "p/web");
    assertThat(Run.of(command("members", a, "--products=p")).status()).isZero();
    awaitProblems(a, "daemon_unavailable [a]");

    Files.delete(temp.resolve("a/.serf-handler/nodes.json"));
    awaitProblems(a);
  }

  @Test
  void remembersAnEventThatInvalidSettingsHaveLost() throws IOException {
    SerfNode a = start("a", "*");
    awaitProblems(a);
    Path file = temp.resolve("a.yml");
    String valid = Files.readString(file);
    Files.writeString(file, valid.replace("{", "{files.rendr: x, "));
    a.event("deploy", "good");
    Waiting.until(
        "the failure",
        () -> assertThat(temp.resolve("a/.serf-handler/event.runs")).content().contains("deploy"));
    assertThat(Run.of("status", "--config=" + file).out())
        .contains("they apply at the next run")
        .doesNotContain("systemctl");

    Files.writeString(file, valid);
    a.setTag("svc", "p/db"); // A member event may have been lost too.
    awaitProblems(a, "run_failed [a]");
  }

  @Test
  void noticesThatSerfHasRestartedWithoutTheEventHandler() {
    SerfOptions plain = SerfOptions.named("a").withTag("products", "p");
    SerfNode a = serf.start(plain.withEventHandler("user:never=serf-handler event"));
    PackagedProgram daemon =
        programs.start(command("agent", a, "--products=p")).awaitErr("handled twice");
    awaitProblems(a, "events_handled_twice [a]");

    PackagedProgram unused = daemon.signal("STOP"); // No poll sees the restart.
    a.restart(plain);
    unused = daemon.signal("CONT");
    awaitProblems(a);
  }

  @Test
  void aHandlerThatReceivesNoQueriesIsJudgedByItsFiles() throws IOException {
    SerfNode a = start("a", "member-join,member-update");
    awaitProblems(a);

    Files.delete(temp.resolve("a.yml"));
    a.setTag("svc", "p/db");
    awaitProblems(a, "file_outdated [a]");
  }
}
