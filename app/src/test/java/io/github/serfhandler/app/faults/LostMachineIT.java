package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.faults.BalancedCluster.Client;
import io.github.serfhandler.app.faults.BalancedCluster.Frontend;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Drops all packets of a machine behind HAProxy and nginx. Of three other servers, one is healthy,
 * one is drained, and one has only its gossip blocked. All four have the same kinds of connection.
 * The faults are caused once, and each test examines one part of the outcome.
 */
class LostMachineIT {
  /** Several times the receive window of the servers. */
  private static final int UPLOAD_BYTES = 500_000;

  @RegisterExtension static final Programs PROGRAMS = new Programs();
  @TempDir static Path temp;

  private static final Map<Frontend, Map<Host, Client>> gets = new EnumMap<>(Frontend.class);
  private static final Map<Frontend, Map<Host, Client>> posts = new EnumMap<>(Frontend.class);
  private static final Map<Frontend, Map<Host, Client>> uploads = new EnumMap<>(Frontend.class);
  private static final List<Client> later = new ArrayList<>();
  private static final List<Client> doomed = new ArrayList<>();
  private static Map<Host, Client> idle;
  private static BalancedCluster cluster;
  private static Host lost;
  private static long lostAt;
  private static long declaredAt;

  @BeforeAll
  @Timeout(600)
  static void causeTheFaults() throws IOException {
    cluster = new BalancedCluster(temp, PROGRAMS);
    cluster.start();
    lost = cluster.web(4);
    for (Frontend frontend : Frontend.values()) {
      gets.put(frontend, cluster.sendToEach(frontend, "GET /hold", 0));
      posts.put(frontend, cluster.sendToEach(frontend, "POST /hold", 1));
      uploads.put(frontend, cluster.sendToEach(frontend, "POST /hold", UPLOAD_BYTES));
    }
    idle = cluster.sendToEach(Frontend.TCP, "GET /", 0);
    Client writing = cluster.sendToEach(Frontend.TCP, "GET /", 0).get(lost);

    // These faults come first, so that they have lasted longer when HAProxy gives up on web4.
    cluster.web(3).drop("dport 7946");
    String unused = cluster.web(3).run("ip rule add pref 10 dport 7946 blackhole");
    cluster.web(2).command("drain").assertDone();
    awaitDisabled(cluster.web(2));
    awaitDisabled(cluster.web(3));

    // HAProxy would reuse a server connection only for a client's second request.
    for (int i = 0; i < 8; i++) {
      later.add(cluster.connect(Frontend.HTTP).send("GET /", 0));
    }
    assertSucceed(later);
    lost.drop("ipproto tcp");
    lost.drop("ipproto udp");
    lost.serf().close();
    lostAt = System.nanoTime();
    for (int i = 0; i < 16; i++) {
      later.add(cluster.connect(i < 8 ? Frontend.TCP : Frontend.NGINX));
    }
    for (int i = 0; i < later.size(); i++) {
      later.get(i).send(i % 8 < 4 ? "GET /" : "POST /", 0);
    }
    doomed.add(idle.get(lost).listen());
    doomed.add(writing.send("GET /", 0));
    doomed.add(uploads.get(Frontend.HTTP).get(lost));
    doomed.add(uploads.get(Frontend.TCP).get(lost));
    posts.values().forEach(clients -> doomed.add(clients.get(lost)));
    awaitDisabled(lost);
    declaredAt = System.nanoTime();
    doomed.forEach(Client::status);
    lost.powerOff();
    cluster.release();
  }

  private static void awaitDisabled(Host host) {
    cluster.balancer().agent().awaitLog("shop_web/" + host.name() + ":8080 state maint");
  }

  @AfterAll
  static void stop() throws IOException {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Fault("a machine behind HAProxy and nginx is lost: new requests")
  void sendsNewRequestsToAnotherServer(Trial trial) {
    assertSucceed(later);
    assertThat(later).allSatisfy(client -> assertThat(client.receivers()).hasSize(1));
    trial.report(
        "%d requests, none failed, the slowest took %.1f s", later.size(), last(later, lostAt));
  }

  @Fault("a machine behind HAProxy and nginx is lost: requests that it has received")
  void repeatsAGetButNoPost(Trial trial) {
    for (Frontend frontend : List.of(Frontend.HTTP, Frontend.NGINX)) {
      assertSucceed(List.of(gets.get(frontend).get(lost)));
      assertThat(posts.get(frontend).get(lost).receivers()).containsExactly(lost);
    }
    trial.report("each GET succeeded on another server, no POST ran twice");
  }

  @Fault("a machine behind HAProxy and nginx is lost: uploads and TCP connections")
  void endsTheConnectionsToTheLostMachine(Trial trial) {
    assertThat(doomed).extracting(Client::status).doesNotContain("200");
    trial.report(
        "%d connections, the last ended %.1f s after the node was declared failed",
        doomed.size(), last(doomed, declaredAt));
  }

  @Fault("a server behind HAProxy and nginx stops reading for a while")
  void keepsTheConnectionsOfASlowServer(Trial trial) {
    assertKeepsConnections(cluster.web(1), trial);
  }

  @Fault("a server behind HAProxy and nginx is drained while it has connections")
  void keepsTheConnectionsOfADrainedServer(Trial trial) {
    assertKeepsConnections(cluster.web(2), trial);
  }

  @Fault("a server behind HAProxy and nginx is declared failed, but only its gossip is blocked")
  void keepsTheConnectionsOfAWronglyFailedNode(Trial trial) {
    assertKeepsConnections(cluster.web(3), trial);
  }

  private static void assertKeepsConnections(Host host, Trial trial) {
    List<Client> clients = new ArrayList<>(List.of(idle.get(host).send("GET /", 0)));
    for (Frontend frontend : Frontend.values()) {
      List.of(gets, posts, uploads).forEach(kind -> clients.add(kind.get(frontend).get(host)));
    }
    assertSucceed(clients);
    assertThat(clients).allSatisfy(client -> assertThat(client.receivers()).containsExactly(host));
    trial.report("%d idle, waiting or uploading connections, none lost", clients.size());
  }

  private static void assertSucceed(List<Client> clients) {
    assertThat(clients).allSatisfy(client -> assertThat(client.status()).isEqualTo("200"));
  }

  private static double last(List<Client> clients, long start) {
    return clients.stream().mapToDouble(client -> client.secondsAfter(start)).max().orElseThrow();
  }
}
