package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Sends continuous traffic through a real HAProxy with {@code agent}, while members of a real
 * cluster join, leave and change. The programs wait for each other, never for a fixed time.
 */
@Timeout(600)
class HaproxyTrafficIT {
  private static final String WEB = "shop_web";
  private static final int SLOTS = 3;

  /**
   * The reload script. It counts the reload and waits for the old worker to exit, so that only the
   * new worker gets requests. It repeats the signal after about 10 s, because HAProxy can miss a
   * signal soon after its start.
   */
  private static final String RELOAD =
      """
      count() { grep -c "$1" haproxy.log || :; }
      started=$(count 'Reloading HAProxy')
      ended=$(count 'Former worker')
      pid=$(cat pid)
      echo reloaded >>reloads
      tries=0
      while [ "$(count 'Former worker')" -le "$ended" ]; do
        if [ $((tries % 200)) = 0 ] && [ "$(count 'Reloading HAProxy')" -le "$started" ]; then
          kill -USR2 "$pid"
        fi
        tries=$((tries + 1))
        sleep 0.05
      done
      """;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  private final int port = FreePort.find();
  private final List<AutoCloseable> open = new ArrayList<>();
  private ConfDir conf = new ConfDir(Path.of(""));
  private HaproxySocket socket = new HaproxySocket(Path.of(""));
  private List<SerfNode> nodes = List.of();

  @BeforeEach
  void startAgents() throws IOException {
    conf = new ConfDir(folder.resolve("conf"));
    socket = new HaproxySocket(folder.resolve("s"));
    Files.writeString(folder.resolve("reload.sh"), RELOAD);
    Files.writeString(
        folder.resolve("settings.yml"),
        """
        files:
          defaults: off
          render:
            - format: haproxy
              product: shop
              path: FOLDER/haproxy.cfg
              protocol: http
              bind: web=127.0.0.1:PORT
              socket: FOLDER/s
              slots: SLOTS
              drain: 1h
              wait: 100ms:1s
              check: [haproxy, -c, -f, "{}"]
              reload: [/bin/sh, -e, -c, "cd \\"$0\\" && . ./reload.sh", FOLDER]
        """
            .replace("FOLDER", folder.toString())
            .replace("PORT", String.valueOf(port))
            .replace("SLOTS", String.valueOf(SLOTS)));
    nodes = serf.startAll(List.of(node("lb"), node("n1"), node("n2"), node("n3"), node("n4")));
  }

  private static SerfOptions node(String name) {
    return SerfOptions.named(name).withProfile("lan").withTag("products", "shop");
  }

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable each : open) {
      each.close();
    }
  }

  private SerfNode lb() {
    return nodes.get(0);
  }

  private WebApp app(SerfNode node) {
    WebApp app = WebApp.start(node.host());
    open.add(app);
    return app;
  }

  private static void offer(SerfNode node, WebApp... apps) {
    node.setTag("svc", services(apps));
  }

  private static String services(WebApp... apps) {
    return Arrays.stream(apps).map(a -> "shop/web:" + a.port()).collect(Collectors.joining(","));
  }

  /**
   * Starts the daemon, then HAProxy with the generated file, and waits until no change is pending.
   */
  private HaproxyProcess startBoth() throws IOException {
    PackagedProgram agent =
        programs.start(
            child -> child.environment().merge("PATH", ":/usr/sbin", String::concat),
            "agent",
            "--rpc-addr=" + lb().rpcAddr(),
            conf.option(),
            "--config=" + folder.resolve("settings.yml"));
    Path file = folder.resolve("haproxy.cfg");
    Waiting.until(
        "HAProxy's file",
        () -> assertThat(file).as(agent.err()).content().contains("server n1:", "server n2:"));
    HaproxyProcess haproxy = HaproxyProcess.start(file, folder);
    open.add(haproxy);
    tellPid(haproxy);
    awaitRest();
    return haproxy;
  }

  private void tellPid(HaproxyProcess haproxy) throws IOException {
    Path next = Files.writeString(folder.resolve("next"), String.valueOf(haproxy.pid()));
    Path unused = Files.move(next, folder.resolve("pid"), StandardCopyOption.ATOMIC_MOVE);
  }

  /** Waits until the daemon reports that the file is current and nothing is pending. */
  private void awaitRest() {
    Waiting.until(
        "nothing left to do",
        () -> {
          // The report can be one second old.
          assertThat(Files.getLastModifiedTime(folder.resolve("conf/.serf-handler/files.json")))
              .isGreaterThanOrEqualTo(Files.getLastModifiedTime(folder.resolve("haproxy.cfg")));
          assertThat(conf.text(".serf-handler/files.json"))
              .contains("\"state\": \"current\"", "\"reloadPending\": false", "\"problem\": \"\"");
        });
  }

  /**
   * Waits until the daemon reports no pending change after this number of reloads, and checks that
   * there were no more. The report can be one second old, while the last reload is still running.
   */
  private void awaitReloads(long count) throws IOException {
    Waiting.until(
        count + " reloads",
        () ->
            assertThat(conf.text(".serf-handler/files.json"))
                .contains("\"reloads\": " + count + ",", "\"state\": \"current\"")
                .contains("\"reloadPending\": false", "\"problem\": \"\""));
    assertThat(reloads()).isEqualTo(count);
  }

  private long reloads() throws IOException {
    Path counter = folder.resolve("reloads");
    return Files.exists(counter) ? Files.readAllLines(counter).size() : 0;
  }

  private static void awaitAsked(WebApp app) {
    long before = app.served();
    Waiting.until(
        app.endpoint() + " to be asked", () -> assertThat(app.served()).isGreaterThan(before));
  }

  @Test
  @Tag("smoke")
  void losesNoRequestWhileMembersJoinLeaveAndChange() throws Exception {
    WebApp first = app(nodes.get(1));
    WebApp second = app(nodes.get(2));
    offer(nodes.get(1), first);
    offer(nodes.get(2), second);
    nodes.get(1).join(lb());
    nodes.get(2).join(lb());
    HaproxyProcess haproxy = startBoth();
    socket.awaitInUse(WEB, first, second);
    long before = reloads();
    int loads = haproxy.loads();
    try (Traffic traffic = Traffic.start(port)) {
      awaitAsked(first);
      awaitAsked(second);

      // A node joins.
      WebApp third = app(nodes.get(3));
      offer(nodes.get(3), third);
      nodes.get(3).join(lb());
      awaitAsked(third);

      // A service goes down and comes up again.
      nodes.get(3).setTag("down", "shop/web:" + third.port());
      socket.await(WEB, third, "maint");
      Waiting.until(
          "the end of its requests",
          () -> {
            long served = third.served();
            traffic.awaitMore(100);
            assertThat(third.served()).isEqualTo(served);
          });
      nodes.get(3).deleteTag("down");
      awaitAsked(third);

      // One node leaves while it is serving a request. With four nodes, gossip reaches all of them
      // at once.
      Runnable held = first.holdOne();
      nodes.get(1).leave();
      socket.await(WEB, first, "drain");
      traffic.awaitMore(100);
      assertThat(socket.servers(WEB)).containsEntry(first.endpoint(), "drain");
      held.run();
      socket.await(WEB, first, "maint");
      first.close();

      // Another node joins.
      WebApp fourth = app(nodes.get(4));
      offer(nodes.get(4), fourth);
      nodes.get(4).join(lb());
      awaitAsked(fourth);

      // One node changes its port.
      WebApp moved = app(nodes.get(2));
      offer(nodes.get(2), moved);
      awaitAsked(moved);
      socket.await(WEB, second, "maint");
      second.close();

      // One node changes its weight.
      nodes.get(3).setTag("shop.web.weight", "7");
      socket.await(WEB, third, "weight 7");
      socket.awaitInUse(WEB, moved, third, fourth);
      traffic.awaitMore(100);
      awaitReloads(before);
      assertThat(haproxy.loads()).isEqualTo(loads);
      // Clients of HAProxy do not see its retries.
      assertThat(List.of("econ", "eresp", "wretr", "wredis"))
          .allSatisfy(name -> assertThat(socket.counter(WEB, name)).as(name).isEqualTo("0"));

      // More nodes join than there are free slots.
      WebApp[] many = new WebApp[SLOTS + 3];
      for (int i = 0; i < many.length; i++) {
        many[i] = i == 0 ? fourth : app(nodes.get(4));
      }
      offer(nodes.get(4), many);
      for (WebApp app : many) {
        awaitAsked(app);
      }
      awaitReloads(before + 1);

      // A new service appears.
      WebApp api = app(nodes.get(3));
      nodes.get(3).setTag("svc", services(third) + ",shop/api:" + api.port());
      socket.awaitInUse("shop_api", api);
      traffic.awaitMore(100);
      awaitReloads(before + 2);
      assertThat(haproxy.loads()).isEqualTo(loads + 2);
      traffic.stop();
      assertThat(traffic.failures()).isEmpty();
    }
  }

  @Test
  void restoresTheStateAfterHaproxyWasKilled() throws Exception {
    WebApp first = app(nodes.get(1));
    WebApp second = app(nodes.get(2));
    offer(nodes.get(1), first);
    offer(nodes.get(2), second);
    nodes.get(1).join(lb());
    nodes.get(2).join(lb());
    HaproxyProcess haproxy = startBoth();
    Path file = folder.resolve("haproxy.cfg");
    byte[] older = Files.readAllBytes(file);
    WebApp third = app(nodes.get(3));
    offer(nodes.get(3), third);
    nodes.get(3).join(lb());
    nodes.get(1).setTag("shop.web.weight", "9");
    nodes.get(2).leave();
    socket.await(WEB, first, "weight 9");
    socket.await(WEB, third, "weight 100");
    socket.await(WEB, second, "maint");
    // The file follows the socket. If HAProxy is down when the file changes, the daemon reloads it.
    Waiting.until(
        "the changes in the file",
        () ->
            assertThat(file)
                .content()
                .contains("weight 9", "server n3:")
                .doesNotContain("server n2:"));
    awaitRest();
    long before = reloads();

    // HAProxy is restarted with an outdated file by mistake.
    byte[] newer = Files.readAllBytes(file);
    haproxy.kill();
    Path outdated = Files.write(folder.resolve("older.cfg"), older);
    try (HaproxyProcess again = HaproxyProcess.start(outdated, folder)) {
      tellPid(again);
      socket.await(WEB, first, "weight 9");
      socket.await(WEB, third, "weight 100");
      socket.await(WEB, second, "maint");
      assertThat(Traffic.ask(port, "/")).isIn(first.endpoint(), third.endpoint());
      assertThat(reloads()).isEqualTo(before);
    }
    assertThat(Files.readAllBytes(file)).isEqualTo(newer);

    // HAProxy is then restarted with the current file, which includes the changes made in the
    // meantime.
    nodes.get(1).setTag("shop.web.weight", "11");
    Waiting.until("the new file", () -> assertThat(file).content().contains("weight 11"));
    haproxy.restart();
    tellPid(haproxy);
    socket.await(WEB, first, "weight 11");
    socket.awaitInUse(WEB, first, third);
    awaitRest();
    assertThat(Traffic.ask(port, "/")).isIn(first.endpoint(), third.endpoint());
  }
}
