package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Puts control characters and syntax into every field that another user or node chooses, and reads
 * everything that serf-handler writes. {@link DashboardIT} covers the page in a browser.
 */
@Timeout(600)
class EscapingIT {
  /** Syntax characters. They are all printable, so names and IDs accept them. */
  private static final String SYNTAX = "EVIL\"'} $(id) `id`; <b>#\\";

  private static final String CONTROLS = "EVIL\nFORGED\r\u001b[2J\u009b\u202e\u2028" + SYNTAX;

  /** These formats have no quoting, so they must not contain the syntax at all. */
  private static final List<String> UNQUOTED =
      List.of("haproxy.cfg", "nginx_upstreams.conf", "services.env", "fakedhosts.txt", "hosts");

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();

  @TempDir private Path temp;
  private final int api = FreePort.find();
  private final int dns = FreePort.find();
  private final HttpClient client = HttpClient.newHttpClient();

  @Test
  void noOutputContainsUnescapedText() throws IOException {
    SerfNode node =
        serf.start(
            SerfOptions.named(CONTROLS)
                .withTag("products", "shop")
                .withTag("role", CONTROLS)
                .withTag("svc", "shop/" + CONTROLS));
    ConfDir conf = new ConfDir(temp.resolve("conf"));
    Files.writeString(
        temp.resolve("all.peb"),
        "{% for i in instances('shop/web') %}{{ i.node }} {{ i.tags }} {{ i.labels }} {{ i.meta }}\n"
            + "{% endfor %}");
    Path settings =
        Files.writeString(
            temp.resolve("settings.yml"),
            """
            conf_dir: DIR/conf
            rpc.addr: %s
            api.listen: 127.0.0.1:%d
            files.render:
              - haproxy
              - nginx
              - env
              - prometheus
              - hosts=DIR/conf/hosts
              - template=DIR/all.peb:DIR/conf/template
            """
                .formatted(node.rpcAddr(), api)
                .replace("DIR", temp.toString()));
    PackagedProgram agent =
        programs.start(
            "agent", "--config=" + settings, "--log-level=debug", "--dns-listen=127.0.0.1:" + dns);
    agent.awaitErr("HTTP API listening at");
    Map<String, String> outputs = new TreeMap<>();

    register(outputs);
    Waiting.until(
        "all services, and the problems",
        () -> {
          assertThat(conf.text("template")).contains("EVIL");
          assertThat(conf.text("services.json")).contains("8001", "8002");
          assertThat(send("GET", "/v1/health/service/web", "").body()).contains("slow EVIL");
          assertThat(send("GET", "/metrics", "").body()).contains("EVIL");
        });

    for (String path :
        List.of(
            "/metrics",
            "/v1/sd/prometheus",
            "/v1/agent/services",
            "/v1/agent/checks",
            "/v1/agent/members",
            "/v1/catalog/services",
            "/v1/health/service/web",
            "/v1/health/state/any",
            "/ui/data/state",
            "/ui/data/overview",
            "/ui/data/node?name=" + URLEncoder.encode(CONTROLS, UTF_8))) {
      HttpResponse<String> response = send("GET", path, "");
      assertThat(response.statusCode()).as(path).isEqualTo(200);
      outputs.put(path, response.body());
    }
    for (String command :
        List.of("status", "services", "nodes", "checks", "why shop/web", "tags list", "doctor")) {
      for (String format : List.of("", " --format=json")) {
        Run run = Run.of((command + format + " --config=" + settings).split(" ", -1));
        assertThat(run.out()).as("%s%s: %s", command, format, run.err()).isNotEmpty();
        outputs.put(command + format, run.out() + run.err());
      }
    }
    String dig = "dig +short @127.0.0.1 -p %d web.service.serf SRV".formatted(dns);
    Waiting.until(
        "the SRV record",
        () -> {
          PackagedProgram query = programs.shell(temp, dig);
          assertThat(query.status()).isZero();
          assertThat(query.out()).contains("8001").matches("[\\w. \\n-]+");
        });
    assertThat(agent.terminate()).isZero();
    outputs.put("log", agent.err());
    outputs.putAll(conf.texts());

    SoftAssertions.assertSoftly(softly -> {
      outputs.forEach((name, text) ->
          softly
              .assertThat(text.replace('\t', ' ').split("\n", -1))
              .as(name)
              .allMatch(SafeText::isSafe, "has no control character")
              .noneMatch(line -> line.strip().startsWith("FORGED")));
      for (String name : UNQUOTED) {
        softly.assertThat(conf.text(name)).as(name).isNotEmpty().doesNotContain("$(", "`");
      }
    });
  }

  private void register(Map<String, String> outputs) {
    String labels = "'Tags':[CONTROLS],'Meta':{CONTROLS:CONTROLS},CONTROLS:1";
    for (String body :
        List.of(
            "{'Name':'web','ID':SYNTAX,'Port':8001,%s,'Check':{'CheckID':'c','Name':SYNTAX,'Notes':CONTROLS,'TTL':'1h'}}"
                .formatted(labels),
            "{'Name':SYNTAX,'ID':'b','Port':8002}",
            "{'Name':'web','ID':'drained','Port':8003}")) {
      HttpResponse<String> response = send("PUT", "/v1/agent/service/register", json(body));
      assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    }
    String encoded = URLEncoder.encode(CONTROLS, UTF_8);
    for (String path :
        List.of(
            "check/warn/c?note=slow+" + encoded,
            "service/maintenance/drained?enable=true&reason=" + encoded)) {
      assertThat(send("PUT", "/v1/agent/" + path, "").statusCode()).isEqualTo(200);
    }
    for (String body :
        List.of(
            "{'Name':CONTROLS}",
            "{'Name':'x','ID':CONTROLS}",
            "{'Name':'x','Check':{'TTL':CONTROLS}}",
            "{'Name':'x','Check':{'TTL':'1h','Name':CONTROLS}}",
            "{'Name':'x','Check':{'TTL':'1h','CheckID':CONTROLS}}",
            "{'Name':'x','Check':{'TTL':'1h','Status':CONTROLS}}",
            "{'Name':'y','Check':{'AliasService':CONTROLS}}")) {
      outputs.put(body, send("PUT", "/v1/agent/service/register", json(body)).body());
    }
  }

  private static String json(String body) {
    return body.replace('\'', '"')
        .replace("SYNTAX", JsonValue.of(SYNTAX).compact())
        .replace("CONTROLS", JsonValue.of(CONTROLS).compact());
  }

  private HttpResponse<String> send(String method, String path, String body) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + api + path))
            .method(method, BodyPublishers.ofString(body))
            .build();
    return client.sendAsync(request, BodyHandlers.ofString()).join();
  }
}
