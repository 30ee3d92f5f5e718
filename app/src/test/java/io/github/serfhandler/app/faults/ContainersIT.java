package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.ContainerCluster.ADDRESS;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks under which names and addresses another machine finds the containers of a real Docker
 * daemon. {@link ContainerFaultsIT} covers their stops, crashes and restarts.
 */
@Timeout(300)
class ContainersIT {
  @RegisterExtension static final Programs programs = new Programs();
  @RegisterExtension static final ContainerCluster cluster = new ContainerCluster();
  @TempDir static Path temp;

  @BeforeAll
  static void start() throws IOException {
    cluster.start(temp, programs, "");
  }

  @Test
  void registersTheAddressOfTheNodeWithThePublishedPort() {
    cluster.run("unlabelled", "-p 80");
    cluster.run("ignored", "-p 80 -l SERVICE_NAME=ignored -l SERVICE_IGNORE=1");
    cluster.run("web1", "-p 80 -l SERVICE_NAME=web -e SERVICE_TAGS=blue,v2");

    JsonValue instance = awaitReachable("web", cluster.endpoint("web1"), "web1");

    assertThat(instance.required("ID").asText()).isEqualTo("docker1:web1:80");
    assertThat(tags(instance)).containsExactly("blue", "v2");
    assertThat(cluster.services()).containsExactly("web");
  }

  @Test
  void registersTheContainersOwnPortInTheHostsNetwork() {
    cluster.run("web1", "--network host --expose 8081 -l SERVICE_NAME=web", "serve", "8081");

    awaitReachable("web", ADDRESS + ":8081", "web1");
  }

  @Test
  void registersAContainerInSeveralCustomNetworksOnce() {
    cluster.docker().run("network", "create", "front");
    cluster.docker().run("network", "create", "back");
    cluster.run("web1", "--network front -p 80 -l SERVICE_NAME=web");
    awaitReachable("web", cluster.endpoint("web1"), "web1");

    // The first network by name becomes the gateway, so Docker publishes the port again.
    cluster.docker().run("network", "connect", "back", "web1");

    awaitReachable("web", cluster.endpoint("web1"), "web1");
    cluster.awaitRegistered("web", cluster.endpoint("web1"));
  }

  @Test
  void usesThePortsOfTheContainerWhoseNetworkItShares() {
    cluster.run("vpn", "-p 80", "serve", "9000");
    cluster.run("web1", "--network container:vpn -l SERVICE_80_NAME=web");

    awaitReachable("web", cluster.endpoint("vpn"), "web1");
  }

  @Test
  void registersTheIpv6AddressToWhichAPortIsBound() {
    cluster.host().run("ip addr add fd99::1/64 dev eth0 nodad");
    cluster.balancer().run("ip addr add fd99::2/64 dev eth0 nodad");
    cluster.run("web1", "-p [fd99::1]:8083:80 -l SERVICE_NAME=web -l SERVICE_CHECK_HTTP=/");

    cluster.awaitInRotation("web", "fd99::1:8083");
    assertThat(cluster.get("[fd99::1]:8083")).isEqualTo("web1");
  }

  @Test
  void registersTcpAndUdpOnOneNumberAsTwoInstances() {
    cluster.run("dns1", "-p 5353:53 -p 5353:53/udp -l SERVICE_NAME=dns", "serve", "53");

    List<JsonValue> instances =
        cluster.awaitInRotation("dns", ADDRESS + ":5353", ADDRESS + ":5353");

    assertThat(instances)
        .map(instance -> instance.required("ID").asText() + " " + tags(instance))
        .containsExactlyInAnyOrder("docker1:dns1:53 []", "docker1:dns1:53:udp [udp]");
  }

  @Test
  void registersAContainerWithoutPorts() {
    cluster.run("worker1", "-l SERVICE_NAME=worker");

    cluster.awaitInRotation("worker", ADDRESS + ":0");
  }

  @Test
  void appendsThePortOnlyToANameThatAppliesToSeveralPublishedPorts() {
    cluster.run("one", "-p 80 --expose 81 -l SERVICE_NAME=one");
    cluster.run("two", "-p 80 -p 81 -l SERVICE_NAME=two", "serve", "80", "81");
    cluster.run(
        "named", "-p 80 -p 81 -l SERVICE_NAME=named -l SERVICE_81_NAME=admin", "serve", "80", "81");

    awaitReachable("admin", ADDRESS + ":" + cluster.publishedPort("named", "81"), "named");
    Waiting.until(
        "the names",
        () ->
            assertThat(cluster.services())
                .containsOnly("one", "two-80", "two-81", "named", "admin"));
  }

  @Test
  void reportsACrashButNotAStopUntilTheContainerIsRemoved() {
    cluster.run("stopped", "-p 80 -l SERVICE_NAME=web");
    cluster.awaitInRotation("web", cluster.endpoint("stopped"));
    cluster.docker().run("stop", "--time=0", "stopped");
    cluster.run("broken", "-p 80 -l SERVICE_NAME=web --entrypoint sh", "-c", "exit 3");

    cluster.awaitProblem("container_crashing", "broken has crashed", "status 3");
    assertThat(cluster.problems("container_crashing")).hasSize(1);

    cluster.docker().run("rm", "broken");
    Waiting.until("its end", () -> assertThat(cluster.problems("container_crashing")).isEmpty());
  }

  @Test
  void registersOnePortUnderSeveralNames() {
    cluster.run("shop1", "-p 80 -l SERVICE_NAME=orders,billing");

    awaitReachable("orders", cluster.endpoint("shop1"), "shop1");
    awaitReachable("billing", cluster.endpoint("shop1"), "shop1");
  }

  @Test
  void reportsPortsThatOtherMachinesCannotReach() {
    cluster.run("unpublished", "--expose 80 -l SERVICE_NAME=web");
    cluster.run("loopback", "-p 127.0.0.1::80 -l SERVICE_NAME=web");

    cluster.awaitProblem("container_unreachable", "unpublished");
    cluster.awaitProblem("container_unreachable", "loopback");
    assertThat(cluster.services()).isEmpty();
  }

  @Test
  void registersUnpublishedPortsAtTheContainersAddressesOnRequest() {
    cluster.run("web1", "--expose 80 -l SERVICE_NAME=web");
    cluster.run("silent", "--expose 80 -l SERVICE_NAME=web", "serve", "9000");
    cluster.awaitProblem("container_unreachable", "web1", "docker.container_addresses");

    reloadWith("docker.container_addresses: on\n");
    try {
      cluster.awaitRegistered("web", ownEndpoint("web1"), ownEndpoint("silent"));
      cluster.awaitInRotation("web", ownEndpoint("web1"));
      String get = "exec curl -sSf --noproxy '*' -m 60 \"http://$1\"";
      assertThat(cluster.host().run(get, ownEndpoint("web1")).strip()).isEqualTo("web1");
    } finally {
      reloadWith("");
    }
    cluster.awaitRegistered("web");
  }

  private static void reloadWith(String settings) {
    cluster.writeHostSettings(settings);
    cluster.host().agent().signal("HUP");
  }

  private static String ownEndpoint(String container) {
    String format = "--format={{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
    return cluster.docker().run("inspect", format, container) + ":80";
  }

  @Test
  void keepsAContainerOutOfRotationUntilItListens() {
    cluster.run("web1", "-p 80 -l SERVICE_NAME=web", "serve", "9000");
    cluster.awaitRegistered("web", cluster.endpoint("web1"));
    assertThat(cluster.instances("web?passing")).isEmpty();

    cluster.docker().run("exec", "web1", "httpd", "-p", "80", "-h", "/www");

    awaitReachable("web", cluster.endpoint("web1"), "web1");
  }

  @Test
  void followsDockersHealthCheck() {
    cluster.run("web1", "-p 80 -l SERVICE_NAME=web");
    cluster.run(
        "web2",
        List.of(
            "--publish=80",
            "--label=SERVICE_NAME=web",
            "--health-cmd=test -e /healthy",
            "--health-interval=500ms",
            "--health-retries=1"));
    cluster.awaitRegistered("web", cluster.endpoint("web1"), cluster.endpoint("web2"));
    cluster.awaitInRotation("web", cluster.endpoint("web1"));

    cluster.docker().run("exec", "web2", "touch", "/healthy");
    cluster.awaitInRotation("web", cluster.endpoint("web1"), cluster.endpoint("web2"));

    cluster.docker().run("exec", "web2", "rm", "/healthy");
    cluster.awaitInRotation("web", cluster.endpoint("web1"));
  }

  @Test
  void sendsTheHttpCheckToThePublishedPort() {
    cluster.run("web1", "-p 80 -l SERVICE_NAME=web -l SERVICE_CHECK_HTTP=/health");
    cluster.awaitRegistered("web", cluster.endpoint("web1"));
    assertThat(cluster.instances("web?passing")).isEmpty();

    cluster.docker().run("exec", "web1", "touch", "/www/health");

    cluster.awaitInRotation("web", cluster.endpoint("web1"));
  }

  @Test
  void translatesTheTraefikLabelsOfTheManual() throws IOException {
    List<String> labels =
        Files.readAllLines(Path.of("../docs/how-to/discover-containers.md")).stream()
            .filter(line -> line.startsWith("      - traefik."))
            .map(line -> line.substring(line.indexOf("traefik.")).replace("$$", "$"))
            .toList();
    cluster.run(
        "blog-web-1",
        "-p 80 -l com.docker.compose.project=blog -l com.docker.compose.service=web -l "
            + String.join(" -l ", labels));

    JsonValue instance = awaitReachable("web-blog", cluster.endpoint("blog-web-1"), "blog-web-1");

    assertThat(tags(instance))
        .hasSameSizeAs(labels)
        .containsAll(labels.stream().filter(label -> !label.matches(".*(@docker|=80)")).toList())
        .contains(
            "traefik.http.routers.blog.middlewares=auth@consulcatalog",
            "traefik.http.services.blog.loadbalancer.server.port="
                + cluster.publishedPort("blog-web-1", "80"));
  }

  @Test
  void keepsApplicationsApartThatShareAVariable() {
    String options =
        "-p 80 -e SERVICE_NAME=api -l traefik.enable=true -l traefik.http.routers.web.rule=Host(`%s`)";
    cluster.run("blog", options.formatted("blog"));
    cluster.run("payroll", options.formatted("payroll"));

    assertThat(
            cluster.awaitInRotation("api", cluster.endpoint("blog"), cluster.endpoint("payroll")))
        .flatMap(ContainersIT::tags)
        .filteredOn(tag -> tag.matches("traefik.http.routers.web-(\\w+).service=api-\\1"))
        .hasSize(2)
        .doesNotHaveDuplicates();
    cluster.awaitProblem("route_conflict", "the container blog", "payroll on docker1");
    Host.Output why = cluster.host().command("why", "blog");
    assertThat(why.out()).contains("on docker1 (blog)").doesNotContain("(payroll)");

    cluster.docker().run("rm", "--force", "payroll");
    assertThat(tags(cluster.awaitInRotation("api", cluster.endpoint("blog")).get(0)))
        .containsOnly("traefik.enable=true", "traefik.http.routers.web.rule=Host(`blog`)");
    Waiting.until(
        "the end of the conflict", () -> assertThat(cluster.problems("route_conflict")).isEmpty());
  }

  @Test
  void neverRunsACommandFromALabel() {
    Path trace = temp.resolve("trace");
    for (String check : List.of("SCRIPT", "CMD")) {
      String label = "--label=SERVICE_CHECK_" + check + "=touch " + trace;
      cluster.run("with" + check, List.of("--publish=80", "--label=SERVICE_NAME=web", label));
    }

    cluster.awaitProblem("container_label_invalid", "withSCRIPT", "SERVICE_CHECK_SCRIPT");
    cluster.awaitProblem("container_label_invalid", "withCMD", "SERVICE_CHECK_CMD");
    cluster.awaitInRotation("web", cluster.endpoint("withSCRIPT"), cluster.endpoint("withCMD"));
    assertThat(trace).doesNotExist();
  }

  @Test
  void publishesNoOtherVariables() {
    cluster.run("web1", "-p 80 -e SERVICE_NAME=web -e SERVICE_PASSWORD_DB=hunter2 -e KEY=hunter2");

    assertThat(cluster.awaitInRotation("web", cluster.endpoint("web1")).toString())
        .doesNotContain("hunter2");
    assertThat(
            cluster.host().run("grep -rl hunter2 \"$1\" || :", cluster.host().folder().toString()))
        .isEmpty();
  }

  @Test
  void namesInvalidLabelsAndRegistersTheOtherContainers() {
    cluster.run("product", "-p 80 -l SERVICE_NAME=bank/web");
    cluster.run("name", "-p 80 -l SERVICE_NAME=web\n\033[2J../x");
    cluster.run("check", "-p 80 -l SERVICE_NAME=web -l SERVICE_CHECK_HTTP=@10.99.0.2:8500/");
    cluster.run("size", "-p 80 -l SERVICE_NAME=web -l SERVICE_TAGS=" + "x".repeat(100_000));
    cluster.run(
        "url",
        "-p 80 -l traefik.enable=true"
            + " -l traefik.http.services.web.loadbalancer.server.url=http://10.99.0.2:8500");
    cluster.run(
        "web1", "-p 80 -l SERVICE_NAME=web -l SERVICE_ADDRESS=10.99.0.2 -l SERVICE_IP=10.99.0.2");

    cluster.awaitProblem("container_label_invalid", "bank");
    cluster.awaitProblem("container_label_invalid", "SERVICE_NAME", "[2J");
    cluster.awaitProblem("container_label_invalid", "SERVICE_CHECK_HTTP");
    cluster.awaitProblem("container_label_invalid", "size");
    cluster.awaitProblem("container_label_invalid", "server.url");
    cluster.awaitInRotation("web", cluster.endpoint("web1"));
    cluster.awaitRegistered("web", cluster.endpoint("web1"));
    assertThat(cluster.services()).containsExactly("web");
    assertThat(cluster.get("127.0.0.1:8500/v1/catalog/datacenters")).doesNotContain("bank");
    Host.Output status = cluster.host().command("status", Waiting.PATIENT);
    assertThat(status.out()).contains("server.url").doesNotContain("\033").hasSizeLessThan(10_000);
  }

  /** Waits for the only instance of a service, and checks which container responds there. */
  private static JsonValue awaitReachable(String service, String endpoint, String container) {
    JsonValue instance = cluster.awaitInRotation(service, endpoint).get(0);
    assertThat(cluster.get(endpoint)).isEqualTo(container);
    return instance;
  }

  private static List<String> tags(JsonValue instance) {
    return instance.required("Tags").asArray().elements().stream().map(JsonValue::asText).toList();
  }
}
