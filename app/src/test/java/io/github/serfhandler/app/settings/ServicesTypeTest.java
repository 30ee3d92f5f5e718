package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.tags.ServiceTags;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ServicesTypeTest {
  @TempDir private Path folder;

  private Settings settings;

  private List<LocalService> load(String yaml) throws IOException {
    Path file = Files.writeString(folder.resolve("settings.yml"), yaml);
    settings = SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
    return settings.value(SettingsTable.SERVICES);
  }

  @Test
  void announcesTheAddressOfTheNodeInPlaceOfALoopbackAddress() throws IOException {
    assertThat(
            load(
                """
                services:
                  - {name: web, port: 80, address: 127.0.0.1}
                  - shop/db:[::1]:5432
                """))
        .extracting(LocalService::toString)
        .containsExactly("web:80", "shop/db:5432");
  }

  @Test
  void acceptsFreeTextAsTheNameAndBodyOfACheck() throws IOException {
    String body = "{\n\t\"query\": \"" + "x".repeat(600) + "\"\n}\n";
    var check =
        load("""
        services:
          name: web
          checks:
            http: "http://web/"
            name: "\\u2714\\ufe0f Home\\tpage\\nof the shop"
            body: %s
        """
                .formatted(JsonValue.of(body).compact()))
            .get(0)
            .checks()
            .get(0);
    assertThat(check.name()).isEqualTo("\u2714 Home page");
    assertThat(check.options().request().body()).isEqualTo(body);
  }

  @Test
  void truncatesALongNameAndLongNotesOfAConsulCheck() throws IOException {
    Path directory = Files.createDirectory(folder.resolve("consul.d"));
    Files.writeString(
        directory.resolve("web.json"),
        """
        {"service": {"name": "web", "check": {"ttl": "30s", "name": "%s", "notes": "a\\n%s"}}}
        """
            .formatted("n".repeat(300), "x".repeat(5000)));
    var check = load("services_dir: " + directory).get(0).checks().get(0);
    assertThat(check.name()).hasSize(255).endsWith("n...");
    assertThat(check.options().notes()).hasSize(2048).startsWith("a\nx").endsWith("x...");
  }

  @Test
  void readsAllFields() throws IOException {
    List<LocalService> services =
        load(
            """
            services:
              - name: web
                port: 8080
                address: 10.0.0.3
                tags: [v1, "rule=Host(`a`,`b`)"]
                meta: {team: x}
                checks:
                  - {http: "http://127.0.0.1:8080/health", interval: 20s, timeout: 1s}
                  - {tcp: "127.0.0.1:5432", rise: 1, fall: 5, name: database}
                  - {run: [/usr/local/bin/ok], interval: 30s}
                  - {ttl: 30s}
              - shop/worker
            """);
    assertThat(services)
        .extracting(LocalService::id)
        .containsExactly("web:10.0.0.3:8080", "shop/worker");
    LocalService web = services.get(0);
    assertThat(web.toString()).isEqualTo("web:10.0.0.3:8080");
    assertThat(web.tags()).containsExactly("v1", "rule=Host(`a`,`b`)");
    assertThat(web.meta()).isEqualTo(Map.of("team", "x"));
    assertThat(web.checks())
        .extracting(CheckSpec::id)
        .startsWith("service:web:10.0.0.3:8080:1", "service:web:10.0.0.3:8080:2");
    assertThat(web.checks())
        .extracting(CheckSpec::interval, CheckSpec::timeout, CheckSpec::rise, CheckSpec::fall)
        .containsExactly(
            tuple(20, 1, 2, 3), tuple(10, 2, 1, 5), tuple(30, 10, 2, 3), tuple(30, 2, 2, 3));
  }

  private static org.assertj.core.groups.Tuple tuple(
      int interval, int timeout, int rise, int fall) {
    return org.assertj.core.api.Assertions.tuple(
        Duration.ofSeconds(interval), Duration.ofSeconds(timeout), rise, fall);
  }

  @Test
  void readsAMappingInsteadOfAListWithOneEntry() throws IOException {
    String check = "{http: \"http://127.0.0.1:80/\"}";
    List<LocalService> services =
        load("services: [{name: web, port: 80, checks: [" + check + "]}]");
    assertThat(load("services: {name: web, port: 80, checks: " + check + "}")).isEqualTo(services);
  }

  @Test
  void readsWhatOnlySomeChecksHave() throws IOException {
    List<CheckSpec> checks =
        load("""
        services:
          - name: web
            checks:
              - {http: "http://web/", method: post, header: {Authorization: Basic x}, body: a}
              - {grpc: "web:1/a.B", tls: on}
              - {run: [/usr/local/bin/ok], warning: fails}
        """)
            .get(0)
            .checks();
    assertThat(checks.get(0).options().request())
        .isEqualTo(
            new CheckOptions.Request("POST", Map.of("Authorization", List.of("Basic x")), "a"));
    assertThat(checks.get(1).options().tls()).isTrue();
    assertThat(checks)
        .extracting(one -> one.options().warningFails())
        .containsExactly(false, false, true);
    assertThatThrownBy(() -> load("services: {name: web, checks: {ttl: 30s, body: a}}"))
        .hasMessageContaining("body: applies only to an http check");
  }

  @Test
  void readsTheOptionsForCertificates() throws IOException {
    List<CheckSpec> checks =
        load("""
        services:
          - name: web
            checks:
              - {http: "https://127.0.0.1/", tls_verify: on, tls_server_name: web.example}
              - {grpc: "web:1", tls: on, tls_verify: on}
              - {http: "https://web/"}
        """)
            .get(0)
            .checks();
    assertThat(checks)
        .extracting(one -> one.options().verifiesCertificate())
        .containsExactly(true, true, false);
    assertThat(checks.get(0).options().serverName()).isEqualTo("web.example");
  }

  @ParameterizedTest
  @ValueSource(strings = {"tcp: 'a:1', tls_verify: on", "grpc: 'a:1', tls_server_name: a"})
  void rejectsOptionsForCertificatesWithoutTls(String check) {
    assertThatThrownBy(() -> load("services: {name: web, checks: {" + check + "}}"))
        .hasMessageContaining("applies only to an http check, or a grpc check with tls: on");
  }

  @Test
  void marksActiveStandbyServices() throws IOException {
    assertThat(
            load(
                """
                services:
                  - {name: a, active_standby: on}
                  - {name: b, meta: {active_standby: "True"}}
                  - {name: c, meta: {active_standby: "true"}, active_standby: off}
                  - {name: d}
                """))
        .extracting(LocalService::isActiveStandby)
        .containsExactly(true, true, false, false);
  }

  private List<LocalService> fromDir(Map<String, String> files) throws IOException {
    Path dir = Files.createDirectories(folder.resolve("consul.d"));
    for (Map.Entry<String, String> file : files.entrySet()) {
      Files.writeString(dir.resolve(file.getKey()), file.getValue());
    }
    return load("services: [api:81]\nservices_dir: " + dir);
  }

  @Test
  void readsTheServiceDefinitionsOfConsul() throws IOException {
    List<LocalService> services =
        fromDir(
            Map.of(
                "consul.hcl",
                "datacenter = \"dc1\"\n# service {}\nenable_script_checks = true\n",
                "a.json",
                """
                {"data_dir": "/opt/consul", "connect": {"enabled": true},
                 "services": [{"id": "web1", "name": "web", "port": 80, "address": "127.0.0.1",
                  "enable_tag_override": true, "tagged_addresses": {"wan": {"address": "a", "port": 1}},
                  "checks": [{"args": ["/usr/bin/ok", "-v"], "interval": "10s"}]}],
                 "check": {"id": "disk", "name": "Disk", "script": "df | grep x", "interval": "1m30s"}}
                """,
                "b.json",
                """
                {"checks": [{"name": "page", "service_id": "web1", "http": "http://127.0.0.1/",
                  "interval": "5s", "timeout": "1s"}],
                 "service": {"Name": "db", "check": {"alias_service": "web1"}}}
                """,
                "notes.txt",
                "service {"));
    assertThat(services).hasToString("[api:81, web:80, db, the node]");
    assertThat(services).allMatch(LocalService::configured);
    LocalService web = services.get(1);
    assertThat(web.id()).isEqualTo("web1");
    assertThat(web.checks()).extracting(CheckSpec::id).containsExactly("service:web1", "page");
    assertThat(web.checks().get(0).target()).containsExactly("/usr/bin/ok", "-v");
    assertThat(services.get(2).checks().get(0).kind()).isEqualTo(CheckKind.ALIAS);
    assertThat(services.get(2).checks().get(0).target()).containsExactly("web1");
    assertThat(services.get(3).checks().get(0).target())
        .containsExactly("/bin/sh", "-c", "df | grep x");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "web.hcl | service {\\n name = \"web\" | web.hcl: line 1: the block that starts here",
        "web.json | service = { name = \"web\" } | web.json: line 1: expected JSON, found HCL",
        "web.json | {\"service\": {\"name\": \"web\" \"port\": 80}} | web.json: ",
        "web.json | {\"service\": {\"port\": 80}} | web.json: ",
        "web.json | {\"service\": {\"name\": \"a\", \"address\": \"db.lan:80\"}} | without a port",
        "web.json | {\"service\": {\"name\": \"a\", \"address\": \"10.0.0.300\"}} | use an IP address",
        "web.json | {\"service\": 5} | web.json: ",
        "web.json | {\"name\": \"web\", \"port\": 80} | line 1: name is outside any definition",
        "web.json | {\"service\": {\"name\": \"a\", \"chek\": {}}} | service \"a\": chek: unknown key; did you mean check?",
        "web.json | {\"service\": {\"name\": \"a\", \"check\": {\"tcp\": \"a:1\", \"intervall\": \"1s\"}}} | service \"a\": intervall: unknown key",
        "web.json | {\"service\": {\"name\": \"a\"},,} | expected a field name",
        "web.json | {\"check\": {\"service_id\": \"a\", \"ttl\": \"5s\"}} | no service with the ID \"a\"",
      })
  void namesTheFileThatIsWrong(String name, String text, String reason) throws IOException {
    String good = "{\"service\": {\"name\": \"good\"}}";
    String usesGood = "{\"check\": {\"service_id\": \"good\", \"ttl\": \"5s\"}}";
    Map<String, String> files =
        Map.of("good.json", good, "also.json", usesGood, name, text.replace("\\n", "\n"));
    assertThat(fromDir(files)).hasToString("[api:81, good]");
    assertThat(settings.failures())
        .singleElement()
        .asString()
        .contains("services_dir: " + folder.resolve("consul.d/" + name), reason);
  }

  @Test
  void leavesOutOnlyWhatIsWrongInAFile() throws IOException {
    String text =
        """
        {"services": [{"name": "a"}, {"name": "b", "port": "25"}, {"name": "a", "port": 1}, 5,
          {"id": "a2", "name": "a"}, {"id": "other", "name": "api", "port": 81},
          {"name": "c", "kind": "connect-proxy"}, {"name": "last", "port": 82}],
         "checks": [{"service_id": "last", "ttl": "5s"}, {"service_id": "a", "ttl": "soon"},
          {"name": "of b", "service_id": "b", "ttl": "5s"}]}
        """;
    List<LocalService> services = fromDir(Map.of("web.json", text));
    assertThat(services).hasToString("[api:81, a, a, last:82]");
    assertThat(services.get(3).checks()).hasSize(1);
    String origin = ":2: services_dir: " + folder.resolve("consul.d/web.json") + ": ";
    assertThat(settings.failures().stream().map(line -> line.split(origin, 2)[1]))
        .containsExactly(
            "line 1: service \"b\": Port: expected a number, found a string",
            "line 1: service \"a\": there is another service with the ID \"a\"; give one of them a different id",
            "line 1: service 4: expected an object, found a number",
            "line 2: service \"api\": api:81 is also defined in the setting services; remove one of the definitions",
            "line 3: service \"c\": Kind is not supported: serf-handler has no service mesh; omit this field",
            "line 4: check 2: Invalid TTL: invalid duration \"soon\"; use a value such as 10s or 1m30s",
            "line 5: check \"of b\": there is no service with the ID \"b\"; correct service_id, or the definition of that service");
  }

  @Test
  void otherServicesStayIfADefinitionOrTheWholeDirectoryIsLost() throws IOException {
    assertThat(fromDir(Map.of("lost.json", "\0".repeat(20)))).hasToString("[api:81]");
    assertThat(settings.failures()).singleElement().asString().contains("lost.json");
    assertThat(load("services: [api:81]\nservices_dir: /none")).hasToString("[api:81]");
    assertThat(settings.failures())
        .singleElement()
        .asString()
        .endsWith(":2: services_dir: /none is not a directory that this user can read");
  }

  @Test
  void readsTheShortForm() {
    assertThat(SettingsTable.SERVICES.type().parse("web:80\nshop/db:[2001:db8::1]:5432"))
        .extracting(Object::toString)
        .containsExactly("web:80", "shop/db:[2001:db8::1]:5432");
    assertThatThrownBy(() -> SettingsTable.SERVICES.type().parse("we b:80"))
        .hasMessageContaining("cannot be used; use, for example, shop/web:8080");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "port: 80 | name: is missing; use, for example, name: web",
        "name: a b | service \"a b\": " + NameRules.RULE,
        "name: web, port: 0 | port: \"0\"",
        "name: web, port: 0 | 1 to 65535",
        "name: web, address: host | address: is not an IP address",
        "name: web, meta: 5 | meta: must be a mapping of names to strings; use, for example, {team: x}",
        "name: web, meta: {a: [b]} | meta: a: is not a string",
        "name: web, check: [] | check: unknown key; did you mean checks?",
        "name: web, checks: [x] | checks: \"x\" cannot be used; use, for example, {http: ",
        "name: web, checks: [{udp: a}] | is not HOST:PORT",
        "name: web, checks: [{}] | exactly one of http, tcp, udp, grpc, run and ttl",
        "name: web, checks: [{ttl: 5s, tcp: \"a:1\"}] | exactly one of http, tcp, udp, grpc, run and ttl",
        "name: web, checks: [{http: \"127.0.0.1:80\"}] | \"127.0.0.1:80\" is not a URL; use",
        "name: web, checks: [{tcp: \"127.0.0.1\"}] | \"127.0.0.1\" is not HOST:PORT; use",
        "name: web, checks: [{run: ok}] | run: must be a list of the program and its arguments",
        "name: web, checks: [{ttl: 5s, interval: 100ms}] | interval: \"100ms\""
      })
  void reportsTheLineAndTheFix(String service, String message) {
    assertThatThrownBy(() -> load("services: [{" + service + "}]"))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining("settings.yml:1: services: ")
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @ValueSource(strings = {"how-to/check-services.md", "reference/services.md"})
  void readsTheExampleOfAPage(String name) throws IOException {
    String page = Files.readString(Path.of("../docs").resolve(name));
    String yaml = page.substring(page.indexOf("```yaml") + 7, page.indexOf("\n```\n"));
    assertThat(load(yaml)).isNotEmpty();
    if (name.startsWith("reference")) {
      Stream.concat(ServicesType.ServiceFields.ALL.stream(), ChecksType.CheckFields.ALL.stream())
          .forEach(field -> assertThat(page).contains("`" + field.name() + "`"));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "weight: 0 | 0 | /tag",
        "haproxy_check: off | 7 | off",
        "weight: 256, haproxy_check: /up | 256 | /up",
        "meta: {serf_handler_weight: 257, serf_handler_haproxy_check: /a b} | 7 | /tag"
      })
  void overridesTheWeightAndCheckOfTheTags(String fields, int weight, String check)
      throws IOException {
    LocalService defined = load("services: [{name: web, " + fields + "}]").get(0);
    Map<String, String> tags =
        Map.of("svc", "p/web:80", "p.web.weight", "7", "p.web.check", "/tag");
    Node node = new ServiceTags(tags).node().with(one -> one.with(defined.metadata()));
    Catalog catalog =
        new CatalogMetadata(PublishedMetadata.NONE)
            .apply(Catalog.of(List.of(node.member())).with(List.of(node)));
    var service = catalog.nodes().get(0).services().get(0);
    assertThat(service.weight()).isEqualTo(weight);
    assertThat(service.check()).isEqualTo(check);
  }

  @Test
  void readsADrainTimeoutFromItsFieldOrTheMetadata() throws IOException {
    for (String field : List.of("drain_timeout: %s", "meta: {serf_handler_drain_timeout: %s}")) {
      String settings = "services: [{name: a, " + field + "}]";
      assertThat(DrainTimeout.of(load(settings.formatted("90s")).get(0).meta()))
          .contains(Duration.ofSeconds(90));
      for (String invalid : List.of("25h", "soon")) {
        assertThatThrownBy(() -> load(settings.formatted(invalid)))
            .hasMessageContainingAll("drain_timeout", invalid);
      }
    }
  }

  @Test
  void rejectsAnInvalidWeightOrHaproxyCheck() {
    assertThatThrownBy(() -> load("services: [{name: a, weight: 257}]"))
        .hasMessageContaining("0 to 256");
    assertThatThrownBy(() -> load("services: [{name: a, haproxy_check: up}]"))
        .hasMessageContaining("/health");
  }
}
