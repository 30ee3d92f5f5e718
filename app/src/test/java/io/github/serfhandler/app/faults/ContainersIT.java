package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.ContainerFleet.ADDRESS;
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
  @RegisterExtension static final ContainerFleet fleet = new ContainerFleet();
  @TempDir static Path temp;

  @BeforeAll
  static void start() throws IOException {
    fleet.start(temp, programs, "");
  }

  @Test
  void registersTheAddressOfTheNodeWithThePublishedPort() {
    fleet.run("unlabelled", "-p 80");
    fleet.run("ignored", "-p 80 -l SERVICE_NAME=ignored -l SERVICE_IGNORE=1");
    fleet.run("web1", "-p 80 -l SERVICE_NAME=web -e SERVICE_TAGS=blue,v2");

    JsonValue instance = awaitReachable("web", fleet.endpoint("web1"), "web1");

    assertThat(instance.required("ID").asText()).isEqualTo("docker1:web1:80");
    assertThat(tags(instance)).containsExactly("blue", "v2");
    assertThat(fleet.services()).containsExactly("web");
  }

  @Test
  void registersTheContainersOwnPortInTheHostsNetwork() {
    fleet.run("web1", "--network host --expose 8081 -l SERVICE_NAME=web", "serve", "8081");

    awaitReachable("web", ADDRESS + ":8081", "web1");
  }

  @Test
  void registersAContainerInSeveralCustomNetworksOnce() {
    fleet.docker().run("network", "create", "front");
    fleet.docker().run("network", "create", "back");
    fleet.run("web1", "--network front -p 80 -l SERVICE_NAME=web");
    awaitReachable("web", fleet.endpoint("web1"), "web1");

    // The first network by name becomes the gateway, so Docker publishes the port again.
    fleet.docker().run("network", "connect", "back", "web1");

    awaitReachable("web", fleet.endpoint("web1"), "web1");
    fleet.awaitRegistered("web", fleet.endpoint("web1"));
  }

  @Test
  void usesThePortsOfTheContainerWhoseNetworkItShares() {
    fleet.run("vpn", "-p 80", "serve", "9000");
    fleet.run("web1", "--network container:vpn -l SERVICE_80_NAME=web");

    awaitReachable("web", fleet.endpoint("vpn"), "web1");
  }

  @Test
  void registersTheIpv6AddressToWhichAPortIsBound() {
    fleet.host().run("ip addr add fd99::1/64 dev eth0 nodad");
    fleet.balancer().run("ip addr add fd99::2/64 dev eth0 nodad");
    fleet.run("web1", "-p [fd99::1]:8083:80 -l SERVICE_NAME=web -l SERVICE_CHECK_HTTP=/");

    fleet.awaitInRotation("web", "fd99::1:8083");
    assertThat(fleet.get("[fd99::1]:8083")).isEqualTo("web1");
  }

  @Test
  void registersTcpAndUdpOnOneNumberAsTwoInstances() {
    fleet.run("dns1", "-p 5353:53 -p 5353:53/udp -l SERVICE_NAME=dns", "serve", "53");

    List<JsonValue> instances = fleet.awaitInRotation("dns", ADDRESS + ":5353", ADDRESS + ":5353");

    assertThat(instances)
        .map(instance -> instance.required("ID").asText() + " " + tags(instance))
        .containsExactlyInAnyOrder("docker1:dns1:53 []", "docker1:dns1:53:udp [udp]");
  }

  @Test
  void registersAContainerWithoutPorts() {
    fleet.run("worker1", "-l SERVICE_NAME=worker");

    fleet.awaitInRotation("worker", ADDRESS + ":0");
  }

  @Test
  void appendsThePortOnlyToANameThatAppliesToSeveralPublishedPorts() {
    fleet.run("one", "-p 80 --expose 81 -l SERVICE_NAME=one");
    fleet.run("two", "-p 80 -p 81 -l SERVICE_NAME=two", "serve", "80", "81");
    fleet.run(
        "named", "-p 80 -p 81 -l SERVICE_NAME=named -l SERVICE_81_NAME=admin", "serve", "80", "81");

    awaitReachable("admin", ADDRESS + ":" + fleet.publishedPort("named", "81"), "named");
    Waiting.until(
        "the names",
        () ->
            assertThat(fleet.services()).containsOnly("one", "two-80", "two-81", "named", "admin"));
  }

  @Test
  void reportsPortsThatOtherMachinesCannotReach() {
    fleet.run("unpublished", "--expose 80 -l SERVICE_NAME=web");
    fleet.run("loopback", "-p 127.0.0.1::80 -l SERVICE_NAME=web");

    fleet.awaitProblem("container_unreachable", "unpublished");
    fleet.awaitProblem("container_unreachable", "loopback");
    assertThat(fleet.services()).isEmpty();
  }

  @Test
  void keepsAContainerOutOfRotationUntilItListens() {
    fleet.run("web1", "-p 80 -l SERVICE_NAME=web", "serve", "9000");
    fleet.awaitRegistered("web", fleet.endpoint("web1"));
    assertThat(fleet.instances("web?passing")).isEmpty();

    fleet.docker().run("exec", "web1", "httpd", "-p", "80", "-h", "/www");

    awaitReachable("web", fleet.endpoint("web1"), "web1");
  }

  @Test
  void followsDockersHealthCheck() {
    fleet.run("web1", "-p 80 -l SERVICE_NAME=web");
    fleet.run(
        "web2",
        List.of(
            "--publish=80",
            "--label=SERVICE_NAME=web",
            "--health-cmd=test -e /healthy",
            "--health-interval=500ms",
            "--health-retries=1"));
    fleet.awaitRegistered("web", fleet.endpoint("web1"), fleet.endpoint("web2"));
    fleet.awaitInRotation("web", fleet.endpoint("web1"));

    fleet.docker().run("exec", "web2", "touch", "/healthy");
    fleet.awaitInRotation("web", fleet.endpoint("web1"), fleet.endpoint("web2"));

    fleet.docker().run("exec", "web2", "rm", "/healthy");
    fleet.awaitInRotation("web", fleet.endpoint("web1"));
  }

  @Test
  void sendsTheHttpCheckToThePublishedPort() {
    fleet.run("web1", "-p 80 -l SERVICE_NAME=web -l SERVICE_CHECK_HTTP=/health");
    fleet.awaitRegistered("web", fleet.endpoint("web1"));
    assertThat(fleet.instances("web?passing")).isEmpty();

    fleet.docker().run("exec", "web1", "touch", "/www/health");

    fleet.awaitInRotation("web", fleet.endpoint("web1"));
  }

  @Test
  void translatesTheTraefikLabelsOfTheManual() throws IOException {
    List<String> labels =
        Files.readAllLines(Path.of("../docs/how-to/discover-containers.md")).stream()
            .filter(line -> line.startsWith("      - traefik."))
            .map(line -> line.substring(line.indexOf("traefik.")).replace("$$", "$"))
            .toList();
    fleet.run(
        "blog-web-1",
        "-p 80 -l com.docker.compose.project=blog -l com.docker.compose.service=web -l "
            + String.join(" -l ", labels));

    JsonValue instance = awaitReachable("web-blog", fleet.endpoint("blog-web-1"), "blog-web-1");

    assertThat(tags(instance))
        .hasSameSizeAs(labels)
        .containsAll(labels.stream().filter(label -> !label.matches(".*(@docker|=80)")).toList())
        .contains(
            "traefik.http.routers.blog.middlewares=auth@consulcatalog",
            "traefik.http.services.blog.loadbalancer.server.port="
                + fleet.publishedPort("blog-web-1", "80"));
  }

  @Test
  void keepsApplicationsApartThatShareAVariable() {
    String options =
        "-p 80 -e SERVICE_NAME=api -l traefik.enable=true -l traefik.http.routers.web.rule=Host(`%s`)";
    fleet.run("blog", options.formatted("blog"));
    fleet.run("payroll", options.formatted("payroll"));

    assertThat(fleet.awaitInRotation("api", fleet.endpoint("blog"), fleet.endpoint("payroll")))
        .flatMap(ContainersIT::tags)
        .filteredOn(tag -> tag.matches("traefik.http.routers.web-(\\w+).service=api-\\1"))
        .hasSize(2)
        .doesNotHaveDuplicates();
    fleet.awaitProblem("route_conflict", "the container blog", "payroll on docker1");
    Host.Output why = fleet.host().command("why blog", Waiting.PATIENT);
    assertThat(why.out()).contains("on docker1 (blog)").doesNotContain("(payroll)");

    fleet.docker().run("rm", "--force", "payroll");
    assertThat(tags(fleet.awaitInRotation("api", fleet.endpoint("blog")).get(0)))
        .containsOnly("traefik.enable=true", "traefik.http.routers.web.rule=Host(`blog`)");
    Waiting.until(
        "the end of the conflict", () -> assertThat(fleet.problems("route_conflict")).isEmpty());
  }

  @Test
  void neverRunsACommandFromALabel() {
    Path trace = temp.resolve("trace");
    for (String check : List.of("SCRIPT", "CMD")) {
      String label = "--label=SERVICE_CHECK_" + check + "=touch " + trace;
      fleet.run("with" + check, List.of("--publish=80", "--label=SERVICE_NAME=web", label));
    }

    fleet.awaitProblem("container_label_invalid", "withSCRIPT", "SERVICE_CHECK_SCRIPT");
    fleet.awaitProblem("container_label_invalid", "withCMD", "SERVICE_CHECK_CMD");
    fleet.awaitInRotation("web", fleet.endpoint("withSCRIPT"), fleet.endpoint("withCMD"));
    assertThat(trace).doesNotExist();
  }

  @Test
  void publishesNoOtherVariables() {
    fleet.run("web1", "-p 80 -e SERVICE_NAME=web -e SERVICE_PASSWORD_DB=hunter2 -e KEY=hunter2");

    assertThat(fleet.awaitInRotation("web", fleet.endpoint("web1")).toString())
        .doesNotContain("hunter2");
    assertThat(fleet.host().run("grep -rl hunter2 \"$1\" || :", fleet.host().folder().toString()))
        .isEmpty();
  }

  @Test
  void namesInvalidLabelsAndRegistersTheOtherContainers() {
    fleet.run("product", "-p 80 -l SERVICE_NAME=bank/web");
    fleet.run("name", "-p 80 -l SERVICE_NAME=web\n\033[2J../x");
    fleet.run("check", "-p 80 -l SERVICE_NAME=web -l SERVICE_CHECK_HTTP=@10.99.0.2:8500/");
    fleet.run("size", "-p 80 -l SERVICE_NAME=web -l SERVICE_TAGS=" + "x".repeat(100_000));
    fleet.run(
        "url",
        "-p 80 -l traefik.enable=true"
            + " -l traefik.http.services.web.loadbalancer.server.url=http://10.99.0.2:8500");
    fleet.run(
        "web1", "-p 80 -l SERVICE_NAME=web -l SERVICE_ADDRESS=10.99.0.2 -l SERVICE_IP=10.99.0.2");

    fleet.awaitProblem("container_label_invalid", "bank");
    fleet.awaitProblem("container_label_invalid", "SERVICE_NAME", "[2J");
    fleet.awaitProblem("container_label_invalid", "SERVICE_CHECK_HTTP");
    fleet.awaitProblem("container_label_invalid", "size");
    fleet.awaitProblem("container_label_invalid", "server.url");
    fleet.awaitInRotation("web", fleet.endpoint("web1"));
    fleet.awaitRegistered("web", fleet.endpoint("web1"));
    assertThat(fleet.services()).containsExactly("web");
    assertThat(fleet.get("127.0.0.1:8500/v1/catalog/datacenters")).doesNotContain("bank");
    Host.Output status = fleet.host().command("status", Waiting.PATIENT);
    assertThat(status.out()).contains("server.url").doesNotContain("\033").hasSizeLessThan(10_000);
  }

  /** Waits for the only instance of a service, and checks which container responds there. */
  private static JsonValue awaitReachable(String service, String endpoint, String container) {
    JsonValue instance = fleet.awaitInRotation(service, endpoint).get(0);
    assertThat(fleet.get(endpoint)).isEqualTo(container);
    return instance;
  }

  private static List<String> tags(JsonValue instance) {
    return instance.required("Tags").asArray().elements().stream().map(JsonValue::asText).toList();
  }
}
