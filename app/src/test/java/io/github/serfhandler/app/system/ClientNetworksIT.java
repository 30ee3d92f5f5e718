package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.faults.Namespaces;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests the HTTP API and DNS with clients at several addresses of a private network. */
class ClientNetworksIT {
  private static final String LOOPBACK = "127.0.0.1";
  private static final String SERVER = "10.99.0.1";
  private static final String LISTED = "10.99.0.127";
  private static final String UNLISTED = "10.99.0.128";
  private static final String NETWORKS = "api.client_networks: [10.99.0.64/26]\n";
  private static final String TOKEN = " -H 'X-Consul-Token: secret'";
  private static final String NODES = "v1/catalog/nodes";
  private static final String REGISTER = "v1/agent/service/register -X PUT -d ";
  private static final String REGISTER_WEB =
      REGISTER + "'{\"Name\": \"web\", \"Port\": 80, \"Check\": {\"TTL\": \"1h\"}}'";
  private static final String HEARTBEAT = "v1/agent/check/pass/service:web -X PUT";
  private static final String DEREGISTER = "v1/agent/service/deregister/web -X PUT";
  private static final List<String> CATALOG =
      List.of(
          NODES,
          "v1/health/service/web",
          "v1/health/state/any",
          "v1/agent/self",
          "v1/sd/prometheus");
  private static final List<String> PRIVATE =
      List.of(
          "v1/kv/?recurse",
          "v1/kv/shop/db -X DELETE",
          "v1/event/list",
          "v1/agent/checks",
          "v1/agent/members",
          "v1/agent/health/service/id/web",
          "v1/agent/maintenance?enable=true -X PUT",
          "metrics",
          "ui/data/state",
          REGISTER_WEB,
          HEARTBEAT,
          DEREGISTER);

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private Namespaces network;

  @BeforeEach
  void createNetwork() {
    network =
        Namespaces.ofNetwork()
            .where(
                "for address; do ip addr add $address dev lo; done",
                "cannot add addresses here",
                SERVER,
                LISTED,
                UNLISTED);
    programs.shell(network.inside(), "exec serf agent -node=n1 -tag products=shop -bind=" + SERVER);
  }

  @AfterEach
  void closeNetwork() {
    if (network != null) {
      network.close();
    }
  }

  @Test
  void withoutATokenListedClientsOnlyReadTheCatalog() throws IOException {
    start(NETWORKS);
    for (String local : List.of(LOOPBACK, SERVER)) {
      assertStatus(200, local, List.of(REGISTER_WEB, HEARTBEAT, "v1/agent/checks"));
      assertStatus(403, local, List.of(NODES + " -H 'Host: consul.lan'", "v1/event/list"));
    }
    assertOnlyListedClientsRead();
    assertStatus(403, UNLISTED, List.of("v1/status/leader", "ui/"));
    assertThat(send(LISTED, HEARTBEAT + TOKEN)).contains(LISTED, "api.token_file").endsWith("403");
  }

  @Test
  void withTheTokenListedClientsRegisterUntilAReloadRemovesThem() throws IOException {
    PackagedProgram daemon = start(NETWORKS + "api.token: secret\n");
    assertStatus(200, LOOPBACK, List.of(REGISTER_WEB + TOKEN));
    List<String> changes = List.of(HEARTBEAT + TOKEN, DEREGISTER + TOKEN, REGISTER_WEB + TOKEN);
    assertStatus(200, LISTED, changes);
    String script =
        "'{\"Name\": \"a\", \"Port\": 1, \"Check\": {\"Args\": [\"true\"], \"Interval\": \"1s\"}}'";
    assertThat(send(LISTED, REGISTER + script + TOKEN)).contains("settings").endsWith("400");
    assertStatus(403, UNLISTED, changes);
    assertStatus(200, UNLISTED, List.of(NODES + TOKEN, "v1/status/leader"));
    assertStatus(403, LOOPBACK, CATALOG);
    assertOnlyListedClientsRead();
    Waiting.until(
        "the problem",
        () ->
            assertThat(programs.run(network.inside(), "status", configOption()).out())
                .contains("rejected a service change from " + UNLISTED));

    writeSettings("api.client_networks: [127.0.0.1]\napi.token: secret\n");
    daemon.signal("HUP");
    awaitCatalog(LOOPBACK);
    assertStatus(403, LOOPBACK, PRIVATE);
    assertStatus(403, LISTED, CATALOG);
    assertStatus(403, LISTED, changes);
  }

  @Test
  void localClientsCanKeepTheirPermissionsWhenATokenIsSet() throws IOException {
    start(NETWORKS + "api.token: secret\napi.local_without_token: on\n");
    String write = "v1/kv/shop/a -X PUT -d 1";
    for (String local : List.of(LOOPBACK, SERVER)) {
      assertStatus(200, local, List.of(NODES, REGISTER_WEB, HEARTBEAT, "v1/agent/checks"));
      assertStatus(403, local, List.of(NODES + " -H 'Host: consul.lan'", "v1/event/list", write));
      assertStatus(200, local, List.of("v1/event/list" + TOKEN));
    }
    assertStatus(403, LISTED, List.of(HEARTBEAT));
    assertStatus(200, LISTED, List.of(HEARTBEAT + TOKEN));
    assertOnlyListedClientsRead();
  }

  @Test
  void statusNamesAFeatureThatAClientLacks() throws IOException {
    PackagedProgram daemon = start(NETWORKS);
    assertStatus(501, LOOPBACK, List.of("v1/session/create -X PUT", "v1/session/create -X PUT"));
    Waiting.until(
        "the note",
        () ->
            assertThat(programs.run(network.inside(), "status", "--json", configOption()).out())
                .contains("api_unsupported", "there are no sessions or locks"));
    assertThat(daemon.err()).containsOnlyOnce("a client has requested /v1/session/");
  }

  @Test
  void dnsAtAllAddressesRespondsFromTheAddressThatWasQueried() throws IOException {
    start(NETWORKS + "dns.listen: 0.0.0.0:8600\n");
    assertThat(network.run("ip addr add 10.99.1.1 dev lo")).isEmpty();
    for (String address : List.of(SERVER, "10.99.1.1")) {
      String query =
          "dig +short +time=1 +tries=1 -b %s @%s -p 8600 n1.node.serf || true"
              .formatted(LISTED, address);
      Waiting.until(
          "a response from " + address,
          () -> assertThat(network.run(query).strip()).isEqualTo(SERVER));
    }
  }

  private void assertOnlyListedClientsRead() {
    String byName = NODES + " -H 'Host: consul.example.com:8500'";
    assertStatus(200, LISTED, CATALOG);
    assertStatus(
        200,
        LISTED,
        List.of(
            byName,
            byName + " -H 'X-Consul-Token: old'",
            "v1/status/leader -H 'Host: consul.lan'",
            NODES + " -H 'Host: host.docker.internal' -H 'Accept-Language: *'"));
    assertStatus(
        403,
        LISTED,
        List.of(
            byName + " -A Mozilla/5.0",
            byName + " -H 'Accept-Language;'",
            NODES + " -H 'Origin: http://other.example'"));
    assertStatus(403, LISTED, PRIVATE);
    assertStatus(403, UNLISTED, PRIVATE);
    assertStatus(403, UNLISTED, CATALOG);
    assertThat(
            send(
                UNLISTED,
                NODES + " -H 'X-Forwarded-For: %s' -H 'Host: %s'".formatted(LISTED, UNLISTED)))
        .contains(UNLISTED, "api.client_networks")
        .endsWith("403");
  }

  private PackagedProgram start(String settings) throws IOException {
    writeSettings(settings);
    PackagedProgram daemon = programs.start(network.inside(), "agent", configOption());
    awaitCatalog(LISTED);
    return daemon;
  }

  private void awaitCatalog(String client) {
    Waiting.until(
        "the catalog", () -> assertThat(send(client, NODES)).contains("n1").endsWith("200"));
  }

  private String configOption() {
    return "--config=" + temp.resolve("settings.yml");
  }

  private void writeSettings(String more) throws IOException {
    String common = "conf_dir: %s/conf\napi.listen: 0.0.0.0:8500\napi.kv: on\n".formatted(temp);
    Files.writeString(temp.resolve("settings.yml"), common + more);
  }

  private void assertStatus(int status, String client, List<String> requests) {
    for (String request : requests) {
      assertThat(send(client, request)).as("%s from %s", request, client).endsWith(" " + status);
    }
  }

  /** Returns the body and the status of the response to a path, which curl's options may follow. */
  private String send(String client, String request) {
    String command =
        "curl -s -m 60 --noproxy '*' -w ' %%{http_code}' --interface %s http://%s:8500/%s || true";
    return network.run(command.formatted(client, SERVER, request));
  }
}
