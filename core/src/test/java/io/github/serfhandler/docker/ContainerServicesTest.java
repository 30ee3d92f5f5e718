package io.github.serfhandler.docker;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.docker.ContainerServices.Host;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ContainerServicesTest {
  private static final String TRAEFIK = "traefik.enable=true";
  private static final String SERVER_PORT = "traefik.http.services.a.loadbalancer.server.port=";
  private static final String RULE = "traefik.http.routers.a.rule=Host(`a`)";
  private static final String MIDDLEWARE = "traefik.http.middlewares.m.compress=true";
  private static final String UNUSED =
      "traefik.http.services.serf-handler-unused-%d.loadbalancer.server.port=0";

  private String nodeAddress = "192.0.2.1";

  private static Container parse(TestContainer container) {
    return Container.parse(JsonValue.parse(container.json()));
  }

  private ContainerServices of(TestContainer description) {
    Container container = parse(description);
    assertThat(container.asksForRegistration()).isTrue();
    Host host =
        new Host(
            "web1",
            requireNonNull(Addresses.parse(nodeAddress)),
            Set.of("shop"),
            /* hasPeers= */ true);
    return ContainerServices.of(container, container.network(), host);
  }

  private List<String> endpoints(TestContainer container) {
    ContainerServices found = of(container);
    assertThat(found.problems).isEmpty();
    return found.services.stream().map(LocalService::toString).toList();
  }

  private LocalService only(TestContainer container) {
    assertThat(endpoints(container)).hasSize(1);
    return of(container).services.get(0);
  }

  private Problem refusal(TestContainer container) {
    ContainerServices found = of(container);
    assertThat(found.services).isEmpty();
    assertThat(found.problems).hasSize(1);
    return found.problems.get(0);
  }

  private static TestContainer web(String... labels) {
    return new TestContainer("app", labels).port("80/tcp", "0.0.0.0:32768", ":::32769");
  }

  @Test
  void reportsACheckOfAPortThatIsNoService() {
    ContainerServices found =
        of(web("SERVICE_80_NAME=web", "SERVICE_81_CHECK_HTTP=/health").port("81/tcp", ":1"));
    assertThat(found.services).hasSize(1);
    assertThat(found.problems)
        .singleElement()
        .asString()
        .contains("SERVICE_81_CHECK_HTTP", "HEALTHCHECK");
  }

  @Test
  void registersOnePortUnderSeveralNames() {
    TestContainer container =
        web("SERVICE_NAME=orders, shop/billing,orders", "SERVICE_TAGS=v2", "traefik.enable=true");
    assertThat(endpoints(container)).containsExactly("orders:32768", "shop/billing:32768");

    List<LocalService> services = of(container).services;
    assertThat(services).map(LocalService::id).containsExactly("web1:app:80", "web1:app:80-2");
    assertThat(services).map(one -> Listing.nameOf(one.id())).containsOnly("app");
    assertThat(services.get(0).tags()).contains("v2", "traefik.enable=true");
    assertThat(services.get(1).tags()).containsExactly("v2");
  }

  @Test
  void registersThePublishedPortWithATcpCheck() {
    LocalService service = only(web("SERVICE_NAME=shop/web").port("443/tcp"));
    assertThat(service).hasToString("shop/web:32768");
    assertThat(service.id()).isEqualTo("web1:app:80");
    assertThat(service.checks()).map(CheckSpec::target).containsExactly(List.of("192.0.2.1:32768"));
  }

  @Test
  void registersOnlyContainersThatAskForIt() {
    assertThat(
            List.of(
                web(),
                web("SERVICE_TAGS=a", "SERVICE_NAME="),
                web("traefik.enable=false", SERVER_PORT + 80),
                web(TRAEFIK).variables("SERVICE_IGNORE=false"),
                web("Traefik.Enable=true"),
                web(TRAEFIK, "com.docker.compose.oneoff=True")))
        .noneMatch(container -> parse(container).asksForRegistration());
  }

  @Test
  void prefersLabelsToVariablesAndOnePortToAll() {
    TestContainer container =
        web("SERVICE_NAME=web", "SERVICE_TAGS=a, b\\,c", "SERVICE_TEAM=x", "SERVICE_80_TEAM=y")
            .variables("SERVICE_NAME=other", "SERVICE_PASSWORD_DB=hunter2", "TOKEN=hunter2");
    LocalService service = only(container);
    assertThat(service.name()).isEqualTo("web");
    assertThat(service.tags()).containsExactly("a", "b,c");
    assertThat(service.meta()).isEqualTo(Map.of("team", "y"));
  }

  @Test
  void appendsThePortOnlyIfANameAppliesToSeveral() {
    assertThat(endpoints(web("SERVICE_NAME=web").port("81/tcp", ":81")))
        .containsExactly("web-80:32768", "web-81:81");
    assertThat(endpoints(web("SERVICE_NAME=web", "SERVICE_81_IGNORE=1").port("81/tcp", ":81")))
        .containsExactly("web:32768");
    assertThat(endpoints(web("SERVICE_NAME=web", "SERVICE_81_NAME=admin").port("81/tcp", ":81")))
        .containsExactly("web:32768", "admin:81");
    assertThat(endpoints(web("SERVICE_81_NAME=admin").port("81/tcp", ":81")))
        .containsExactly("admin:81");
  }

  @Test
  void tagsAUdpPortAndDoesNotCheckIt() {
    TestContainer dns =
        new TestContainer("dns", "SERVICE_NAME=dns").port("53/tcp", ":53").port("53/udp", ":53");
    assertThat(endpoints(dns)).containsExactly("dns:53", "dns:53");
    LocalService udp = of(dns).services.get(1);
    assertThat(udp.id()).isEqualTo("web1:dns:53:udp");
    assertThat(udp.tags()).containsExactly("udp");
    assertThat(udp.checks()).isEmpty();
  }

  @Test
  void choosesTheBindingThatOtherMachinesReach() {
    TestContainer bound = web("SERVICE_NAME=web").port("80/tcp", "127.0.0.1:1", "192.0.2.9:2");
    assertThat(only(bound).addr()).isEqualTo(Addresses.parse("192.0.2.9"));
    assertThat(only(bound).port()).isEqualTo(2);
    nodeAddress = "2001:db8::1";
    assertThat(only(web("SERVICE_NAME=web")).checks().get(0).target())
        .containsExactly("[2001:db8::1]:32769");
  }

  @Test
  void usesTheContainersPortsOnTheHostNetwork() {
    assertThat(endpoints(new TestContainer("a", "SERVICE_NAME=web").mode("host").port("80/tcp")))
        .containsExactly("web:80");
    assertThat(
            endpoints(new TestContainer("a", "SERVICE_8080_NAME=web").mode("host").port("80/tcp")))
        .containsExactly("web:8080");
  }

  @Test
  void reportsAPortThatOtherMachinesCannotReach() {
    Problem unpublished = refusal(web("SERVICE_NAME=web").port("80/tcp"));
    assertThat(unpublished.code()).isEqualTo(ProblemCode.CONTAINER_UNREACHABLE);
    assertThat(unpublished.remedy()).contains("-p 80");
    assertThat(refusal(web("SERVICE_NAME=web").port("80/tcp", "127.0.0.1:80")).reason())
        .contains("only at 127.0.0.1");
    assertThat(refusal(web("SERVICE_22_NAME=ssh")).reason()).contains("22 is not published");
    assertThat(refusal(web(TRAEFIK, SERVER_PORT + 32768)).remedy()).endsWith("instead: 80");
    assertThat(refusal(web(TRAEFIK, SERVER_PORT + 8500)).reason()).contains("8500");
    assertThat(refusal(new TestContainer("a", TRAEFIK)).reason()).contains("no port");
  }

  @Test
  void registersAWorkerWithoutAPortWithANote() {
    ContainerServices worker = of(new TestContainer("a", "SERVICE_NAME=worker"));
    assertThat(worker.services).map(LocalService::toString).containsExactly("worker");
    assertThat(worker.problems).singleElement().matches(Problem::isNote);
  }

  @ParameterizedTest
  @CsvSource({
    "SERVICE_CHECK_HTTP=/@other.test/, HTTP, http://192.0.2.1:32768/@other.test/",
    "SERVICE_80_CHECK_HTTPS=/health, HTTP, https://192.0.2.1:32768/health",
    "SERVICE_CHECK_TCP=other.test:22, TCP, 192.0.2.1:32768",
    "SERVICE_CHECK_GRPC=true, GRPC, 192.0.2.1:32768"
  })
  void checksOnlyTheContainersOwnPort(String label, CheckKind kind, String target) {
    CheckSpec check =
        only(web("SERVICE_NAME=web", label).variables("SERVICE_CHECK_INTERVAL=3s")).checks().get(0);
    assertThat(check.kind()).isEqualTo(kind);
    assertThat(check.target()).containsExactly(target);
    assertThat(check.interval()).isEqualTo(Duration.ofSeconds(3));
    assertThat(check.options().request().followsRedirects()).isEqualTo(kind != CheckKind.HTTP);
  }

  @Test
  void reportsAScriptCheckInsteadOfRunningIt() {
    ContainerServices found = of(web("SERVICE_NAME=web", "SERVICE_CHECK_SCRIPT=touch /x"));
    assertThat(found.services.get(0).checks()).map(CheckSpec::kind).containsExactly(CheckKind.TCP);
    assertThat(found.problems.get(0).reason()).contains("SERVICE_CHECK_SCRIPT");
  }

  @ParameterizedTest
  @CsvSource({
    "SERVICE_NAME=bank/web, SERVICE_NAME",
    "SERVICE_NAME=shop/, SERVICE_NAME",
    "'SERVICE_NAME=orders,', SERVICE_NAME",
    "SERVICE_80_NAME=shop/a/b, SERVICE_80_NAME",
    "SERVICE_99999_NAME=a, SERVICE_99999_NAME",
    "SERVICE_CHECK_HTTP=@other.test/, SERVICE_CHECK_HTTP",
    "SERVICE_CHECK_INTERVAL=soon, SERVICE_CHECK_INTERVAL",
    "SERVICE_CHECK_TIMEOUT=-1s, SERVICE_CHECK_TIMEOUT",
    SERVER_PORT + "http, server.port",
    "traefik.http.services.a.loadBalancer.server.URL=http://other.test, server.url",
    "traefik.http.services.a.loadbalancer.ſerver.url=http://other.test, server.url",
    "traefik.http.services.a.loadbalancer.server[0].url=http://other.test, server.url",
    "traefik.http.services.a.weighted.services[0].name=b, weighted",
    "SERVICE_TAGS=traefik.tcp.services.a.loadbalancer.server.address=other.test:1, server.address"
  })
  void namesAnInvalidLabel(String label, String named) {
    Problem problem = refusal(web(TRAEFIK, label));
    assertThat(problem.code()).isEqualTo(ProblemCode.CONTAINER_LABEL_INVALID);
    assertThat(problem.about()).isEqualTo("app");
    assertThat(problem.reason()).contains(named);
  }

  @Test
  void namesTheLabelOfAnInvalidHttpCheck() {
    assertThat(refusal(web(TRAEFIK, "SERVICE_CHECK_HTTP=/" + "a".repeat(3000))).reason())
        .contains("SERVICE_CHECK_HTTP");
    assertThat(
            refusal(web(TRAEFIK, "SERVICE_CHECK_HTTP=/", "SERVICE_CHECK_HTTP_METHOD=A B")).reason())
        .contains("SERVICE_CHECK_HTTP_METHOD");
  }

  @Test
  void doesNotQuoteTheValueOfALabelThatIsTooLong() {
    String users = "traefik.http.middlewares.a.basicauth.users=";
    assertThat(refusal(web(TRAEFIK, users + "hunter2".repeat(1000))).reason())
        .contains("basicauth.users")
        .doesNotContain("hunter2");
  }

  @Test
  void refusesAnExcessiveRangeOfPorts() {
    TestContainer range = web("SERVICE_NAME=rtp");
    for (int port = 5000; port < 5000 + ContainerServices.MAX_SERVICES; port++) {
      range.port(port + "/udp", ":" + port);
    }
    assertThat(refusal(range).reason()).contains("SERVICE_<port>_NAME");
  }

  @Test
  void translatesTraefiksLabelsForOneService() {
    TestContainer container =
        web(
                TRAEFIK,
                SERVER_PORT + 8080,
                "traefik.http.services.a.loadbalancer.healthcheck.port=8080",
                "traefik.http.routers.a.middlewares=auth@docker, gzip@file,b@docker",
                "traefik.http.routers.a.rule=Host(`a.test`,`b.test`)",
                "traefik.docker.network=proxy",
                "com.docker.compose.service=who_ami",
                "com.docker.compose.project=demo")
            .port("8080/tcp", ":40000")
            .port("53/udp", ":40001");
    LocalService service = only(container);
    assertThat(service).hasToString("who-ami-demo:40000");
    assertThat(service.tags())
        .containsExactlyInAnyOrder(
            TRAEFIK,
            SERVER_PORT + 40000,
            "traefik.http.routers.a.middlewares=auth@consulcatalog, gzip@file,b@consulcatalog",
            "traefik.http.routers.a.rule=Host(`a.test`,`b.test`)");
  }

  @Test
  void givesTraefikTheLowestPortOrNone() {
    assertThat(endpoints(web(TRAEFIK, "SERVICE_NAME=web").port("81/tcp", ":81")))
        .containsExactly("web:32768", "web-81:81");
    assertThat(refusal(web(TRAEFIK).port("22/tcp")).reason())
        .contains("22 is not published", "loadbalancer.server.port");
    assertThat(endpoints(web(TRAEFIK, "SERVICE_22_IGNORE=1").port("22/tcp")))
        .containsExactly("app:32768");
  }

  @Test
  void givesEachPortOnlyItsOwnRouters() {
    String ssh = "traefik.tcp.routers.ssh.rule=HostSNI(`*`)";
    TestContainer git =
        web(
            TRAEFIK,
            RULE,
            "SERVICE_CHECK_HTTP=/",
            ssh,
            "traefik.tcp.services.ssh.loadbalancer.server.port=2222");
    assertThat(endpoints(git.port("2222/tcp", ":22"))).containsExactly("app:32768", "app-2222:22");
    List<LocalService> both = of(git).services;
    assertThat(both.get(0).tags())
        .containsOnly(
            TRAEFIK,
            RULE,
            "traefik.http.routers.a.service=app",
            "traefik.http.services.app.loadbalancer.server.port=32768");
    assertThat(both.get(1).tags())
        .containsOnly(
            TRAEFIK,
            ssh,
            "traefik.tcp.routers.ssh.service=ssh",
            "traefik.tcp.services.ssh.loadbalancer.server.port=22");
    assertThat(both)
        .map(one -> one.checks().get(0).kind())
        .containsExactly(CheckKind.HTTP, CheckKind.TCP);

    ContainerServices unpublished = of(git.port("2222/tcp"));
    assertThat(unpublished.services).containsExactly(both.get(0));
    assertThat(unpublished.problems)
        .singleElement()
        .asString()
        .contains("traefik.tcp.services.ssh");
  }

  @Test
  void keepsTheRequestsForAMissingPortAwayFromTheOthers() {
    String admin = "traefik.http.routers.admin.rule=Host(`a`) && PathPrefix(`/admin`)";
    String link = "traefik.http.routers.admin.service=";
    TestContainer site =
        web(
            TRAEFIK,
            RULE,
            "traefik.http.routers.a.service=a",
            SERVER_PORT + 80,
            admin,
            link + "admin",
            "traefik.http.services.admin.loadbalancer.server.port=81");
    assertThat(of(site).services.get(0).tags())
        .contains(RULE, admin, link + "serf-handler-unused-1", UNUSED.formatted(1));

    List<LocalService> both = of(site.port("81/tcp", ":8081")).services;
    assertThat(both.get(0).tags()).contains(RULE).containsAll(both.get(1).tags());
    assertThat(both.get(1).tags()).contains(admin).doesNotContain(RULE);
  }

  @Test
  void keepsTraefikFromGuessingARouterOrAService() {
    ContainerServices found =
        of(
            web(
                    TRAEFIK,
                    RULE,
                    SERVER_PORT + 80,
                    "traefik.http.services.metrics.loadbalancer.server.port=9100")
                .port("9100/tcp", ":9100"));
    assertThat(found.services)
        .hasSize(2)
        .allSatisfy(
            one -> assertThat(one.tags()).contains(UNUSED.formatted(1)).doesNotContain(RULE));
    assertThat(found.problems)
        .singleElement()
        .asString()
        .contains("traefik.http.routers.a.service");
  }

  @Test
  void needsNoPortForAMiddlewareOrAnInternalService() {
    String api = "traefik.http.routers.a.service=api@internal";
    LocalService edge =
        only(new TestContainer("edge", TRAEFIK, RULE, api, SERVER_PORT + 9999).mode("host"));
    assertThat(edge).hasToString("edge");
    assertThat(edge.checks()).isEmpty();
    assertThat(edge.tags()).contains(RULE, api);
    assertThat(only(new TestContainer("shared", TRAEFIK, MIDDLEWARE, SERVER_PORT + 9999)).tags())
        .containsOnly(TRAEFIK, MIDDLEWARE, UNUSED.formatted(1), UNUSED.formatted(2));
    assertThat(endpoints(web(TRAEFIK, RULE, MIDDLEWARE)))
        .containsExactly("app-routes", "app:32768");
    assertThat(
            endpoints(
                web(TRAEFIK, RULE, MIDDLEWARE, "traefik.http.routers.a.middlewares=m@docker")))
        .containsExactly("app:32768");
  }

  private static TestContainer redirect(String option, String more) {
    return new TestContainer(
        "edge",
        TRAEFIK,
        RULE,
        "traefik.http.routers.a.middlewares=m",
        "traefik.http.middlewares.m." + option,
        more);
  }

  @Test
  void needsNoPortForARouterThatOnlyRedirects() {
    String https = "redirectscheme.scheme=https";
    for (TestContainer edge :
        List.of(
            redirect(https, "other=label"),
            redirect(https, SERVER_PORT + 9999),
            redirect(https, SERVER_PORT + 9999).port("80/tcp", ":80"),
            redirect(https, SERVER_PORT + 9999).mode("host"))) {
      LocalService service = only(edge);
      assertThat(service).hasToString("edge");
      assertThat(service.checks()).isEmpty();
      assertThat(service.tags()).contains(RULE, "traefik.http.middlewares.m." + https);
    }
    TestContainer real = redirect(https, SERVER_PORT + 80).port("80/tcp");
    assertThat(of(real).services.get(0).tags()).contains(RULE);
    assertThat(of(real).problems).singleElement().matches(Problem::isNote);
    assertThat(endpoints(real.port("80/tcp", ":8080"))).containsExactly("edge:8080");
  }

  @Test
  void stillAsksForThePortOfARouterThatMayPassRequestsOn() {
    TestContainer www = redirect("redirectregex.regex=^http://www", SERVER_PORT + 80);
    ContainerServices found = of(www);
    assertThat(found.services.get(0).tags()).contains(RULE);
    assertThat(found.problems.get(0).isNote()).isFalse();
    assertThat(found.problems.get(0).remedy()).contains("-p 80", "noop@internal");
    assertThat(of(www.port("80/tcp")).services).noneMatch(one -> one.tags().contains(RULE));

    TestContainer site = redirect("redirectscheme.scheme=https", "traefik.http.routers.b.tls=true");
    assertThat(of(site.port("80/tcp")).problems)
        .singleElement()
        .matches(one -> !one.isNote() && !one.remedy().contains("noop@internal"));
  }

  @Test
  void warnsThatAPublishedPortBypassesTraefik() {
    assertThat(
            List.of(
                web(TRAEFIK).port("80/tcp"),
                web(TRAEFIK).port("80/tcp", "127.0.0.1:80"),
                new TestContainer("a", TRAEFIK)))
        .allMatch(one -> refusal(one).remedy().contains("bypasses Traefik's authentication"));
    assertThat(refusal(web("SERVICE_NAME=web").port("80/tcp")).remedy()).doesNotContain("Traefik");
  }

  @Test
  void keepsDockersNameOfAServiceToWhichARouterRefers() {
    LocalService service =
        only(
            web(TRAEFIK, RULE, "traefik.http.routers.a.service=app").variables("SERVICE_NAME=api"));
    assertThat(service.name()).isEqualTo("api");
    assertThat(service.tags()).contains("traefik.http.services.app.loadbalancer.server.port=32768");
  }

  @Test
  void statesTheOriginUnlessALabelNamesTheService() {
    TestContainer blog =
        web(TRAEFIK, RULE, "com.docker.compose.service=web", "com.docker.compose.project=blog");
    assertThat(only(web(TRAEFIK)).meta()).containsEntry("container_origin", "app");
    assertThat(only(blog.variables("SERVICE_NAME=api")).meta())
        .containsEntry("container_origin", "app blog/web");
    assertThat(only(web("SERVICE_NAME=api")).meta()).isEmpty();
  }

  @Test
  void reportsRoutersThatHaveNotOptedIn() {
    assertThat(refusal(web(RULE)).toString()).contains("routers.a.rule", "traefik.enable=false");
    assertThat(only(web(RULE, "traefik.enable=1")).tags()).containsOnly(TRAEFIK, RULE);
  }

  @ParameterizedTest
  @CsvSource({
    "http://auth:9091/x?rd=https://a.test, 1",
    "http://u:hunter2@auth_1, 1",
    "http://host.docker.internal/, 1",
    "http://auth.site_default:1, 1",
    "https://auth.example.com/, 0",
    "https://u:p@auth.example.com/, 0",
    "http://10.0.0.1:1, 0",
    "http://localhost:1, 1",
    "http://[::1]:1, 1"
  })
  void reportsAForwardAuthAddressThatIsLocalToTheMachine(String address, int problems) {
    String label = "traefik.http.middlewares.m.forwardAuth.address=" + address;
    ContainerServices found = of(web(TRAEFIK, RULE, label, "traefik.http.routers.a.middlewares=m"));
    assertThat(found.problems)
        .hasSize(problems)
        .allSatisfy(one ->
            assertThat(one.reason()).contains("forwardauth.address").doesNotContain("hunter2"));
    assertThat(found.services.get(0).tags()).contains(label);
  }

  @Test
  void givesARemedyThatFitsTheNetwork() {
    assertThat(refusal(web(TRAEFIK, SERVER_PORT + 7000)).remedy()).contains("not internal");
    Host host = new Host("web1", InetAddress.getLoopbackAddress(), Set.of(), /* hasPeers= */ true);
    ContainerNetwork shared = parse(new TestContainer("vpn")).network();
    assertThat(ContainerServices.of(parse(web(TRAEFIK)), shared, host).problems.get(0).remedy())
        .contains("on the container vpn");
  }

  @Test
  void acceptsHundredsOfLabels() {
    Stream<String> rules =
        IntStream.range(0, 300)
            .mapToObj(
                i -> "traefik.http.routers.site%d.rule=Host(`site%d.example.com`)".formatted(i, i));
    assertThat(only(web(Stream.concat(rules, Stream.of(TRAEFIK)).toArray(String[]::new))).tags())
        .hasSize(301);
  }
}
