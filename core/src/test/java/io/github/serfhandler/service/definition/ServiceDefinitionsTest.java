package io.github.serfhandler.service.definition;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.service.check.CheckSpec;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** In the tables, ¶ is a line break. */
class ServiceDefinitionsTest {
  static final String HCL =
      """
      acl { tokens { agent = "s3cret" } } # A setting of Consul.
      server = false
      service {
        name = "web"
        port = 80
        token = "s3cret"
        tags = ["rule=Host(`${host}`)"]
        meta { Team = "shop" }
        weights { passing = 5 }
        check {
          http = "http://127.0.0.1/"
          interval = "5s"
          header { X-Probe = ["a", "b"] }
          body = <<-END
            {}
            END
        }
        checks = [{ ttl = "9s", token = "s3cret" }]
      }
      service { name = "db" }
      """;

  static final String JSON =
      """
      {"services": [{"name": "web", "port": 80, /* {: */ "tags": ["rule=Host(`${host}`)"],
        "meta": {"Team": "shop"}, "weights": {"passing": 5, "warning": 1}, // "
        "checks": [{"ttl": "9s"}, {"http": "http://127.0.0.1/", "interval": "5s",
          "header": {"X-Probe": ["a", "b"]}, "body": "{}\\n"}]},
        {"name": "db"}]}
      """;

  static ServiceDefinitions read(String name, String text) {
    return new ServiceDefinitions(List.of(), Map.of(name, text.replace("¶", "\n")));
  }

  @Test
  void readsHclLikeJsonAndKeepsNoToken() {
    ServiceDefinitions found = read("a.hcl", HCL);
    assertThat(found.problems()).isEmpty();
    assertThat(found.warnings()).isEmpty();
    assertThat(found.services()).hasSize(2).isEqualTo(read("a.json", JSON).services());
  }

  @Test
  void addsACheckToAServiceOfALaterFile() {
    String check = "check { id = \"up\" service_id = \"db\" ttl = \"1s\" }";
    Map<String, String> files = new TreeMap<>(Map.of("a.hcl", check, "b.json", JSON));
    assertThat(new ServiceDefinitions(List.of(), files).services().get(1).checks())
        .extracting(CheckSpec::id)
        .containsExactly("up");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.hcl | service { name = "a" check { ttl = "1s" } check { ttl = "2s" } } | 0
          a.hcl | service { name = "a" checks { ttl = "1s" } checks = [{ ttl = "2s" }] } | 0
          a.hcl | service { name = "a" checks = [{ id = "b" ttl = "1s" }, { id = "b" ttl = "2s" }] } | 1
          a.hcl | check { name = "a" ttl = "1s" } check { name = "a" ttl = "2s" } | 1
          a.json | {"service": {"name": "a", "Check": {"ttl": "1s"}, "check": {"ttl": "2s"}}} | 0
          a.json | {"service": {"name": "a", "Checks": [{"ttl": "1s"}, {"ttl": "2s"}], "checks": []}} | 0
          a.json | {"Check": {"id": "a", "ttl": "1s"}, "check": {"id": "b", "ttl": "2s"}} | 0
          """)
  void losesNoCheck(String name, String text, int warnings) {
    ServiceDefinitions found = read(name, text);
    assertThat(found.services().get(0).checks())
        .extracting(check -> check.interval().toSeconds())
        .containsExactly(1L, 2L);
    assertThat(found.services().get(0).checks()).extracting(CheckSpec::id).doesNotHaveDuplicates();
    assertThat(found.warnings()).hasSize(warnings);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.hcl | service {¶name = "a"¶address = "db.lan:80"¶} | 3 | host name
          a.hcl | service {¶name = "a"¶port = "80"¶} | 3 | expected a number
          a.hcl | service {¶name = "a"¶meta { b = 1 }¶} | 3 | Meta: expected a string
          a.hcl | service {¶name = "a"¶connect { native = true }¶} | 3 | no service mesh
          a.hcl | service {¶name = "a"¶connect { sidecar_service {} }¶} | 3 | no service mesh
          a.hcl | service {¶name = "a"¶check {¶tcp = "a:1"¶}} | 3 | needs an Interval
          a.hcl | service {¶name = "a"¶check {¶ttl = "soon"¶}} | 4 | invalid duration
          a.hcl | service {¶name = "a"¶check {¶h2ping = "a:1"¶}} | 4 | not supported
          a.hcl | ¶service {}¶ports {} | 2 | Name is missing
          a.hcl | check {¶ttl = "1s"¶ServiceID = "a"¶} | 3 | no service with the ID
          a.hcl | ¶chek { ttl = "1s" } | 2 | did you mean check?
          a.json | {"z": "\\"{:", /*/ {¶ */ "service": {"name": "a", // :¶"chek": {}¶}} | 3 | unknown key
          a.json | {¶"cheks": [{"ttl": "1s"}]} | 2 | did you mean checks?
          a.json | {"service_id": "a",¶"ttl": "1s"} | 2 | outside any definition
          """)
  void givesTheFileAndLineOfAnInvalidDefinition(String name, String text, int line, String reason) {
    ServiceDefinitions found = read(name, text);
    assertThat(found.services()).isEmpty();
    assertThat(found.problems())
        .singleElement()
        .asString()
        .startsWith(name + ": line " + line + ": ")
        .contains(reason);
  }

  @Test
  void warnsOfAnEmptyFileUnlessItIsCommentedOut() {
    assertThat(read("a.json", "").warnings()).singleElement().asString().startsWith("a.json");
    assertThat(read("a.hcl", "# service {}").warnings()).isEmpty();
  }

  @Test
  void onlyWarnsOfAnEmptySidecarInJson() {
    String text = "{\"service\": {\"name\": \"a\", \"connect\": {%s}}}";
    ServiceDefinitions found = read("a.json", text.formatted("\"sidecar_service\": {}"));
    assertThat(found.services()).hasSize(1);
    assertThat(found.warnings()).singleElement().asString().contains("no service mesh");
    assertThat(read("a.json", text.formatted("")).warnings()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"a.json, 1", "a.hcl, 2"})
  void jsonKeepsItsReleasedNumberingOfChecks(String name, int firstTtl) {
    String text =
        """
        {"service": {"name": "a", "check": {"ttl": "1s"}, "checks": [{"ttl": "2s"}]}}\
        """;
    CheckSpec first = read(name, text).services().get(0).checks().get(0);
    assertThat(first.id()).isEqualTo("service:a:1");
    assertThat(first.interval()).hasSeconds(firstTtl);
  }
}
