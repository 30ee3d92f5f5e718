package io.github.serfhandler.app.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs a daemon with all features enabled, and compares what programs and scripts can read with the
 * list of everything that earlier releases offered, see {@link SurfaceList}. Names that users
 * choose are in capital letters.
 */
@Timeout(600)
class SurfaceIT {
  private static final List<String> COMMANDS =
      List.of(
          "config publish PRODUCT KEY FILE --wait",
          "config list",
          "config history PRODUCT KEY",
          "config status",
          "config status PRODUCT KEY",
          "services",
          "nodes",
          "checks",
          "tags list",
          "doctor");

  private static final List<String> PATHS =
      List.of(
          "/v1/agent/checks",
          "/v1/agent/members",
          "/v1/agent/self",
          "/v1/agent/service/SERVICE:80",
          "/v1/agent/services",
          "/v1/catalog/datacenters",
          "/v1/catalog/node/NODE",
          "/v1/catalog/nodes",
          "/v1/catalog/service/SERVICE",
          "/v1/catalog/services",
          "/v1/health/checks/SERVICE",
          "/v1/health/service/SERVICE",
          "/v1/health/state/any",
          "/v1/kv/PRODUCT/KEY",
          "/v1/sd/prometheus",
          "/v1/status/leader",
          "/v1/status/peers");

  private static final List<String> FILES =
      List.of(
          "services.json",
          "prometheus.json",
          "template.json",
          "PRODUCT/OTHER.json",
          ".serf-handler/files.json",
          ".serf-handler/handlers.json",
          ".serf-handler/status.json",
          ".serf-handler/watch.json");

  private static final String SETTINGS =
      """
      conf_dir: FOLDER/conf
      rpc.addr: HOST:7373
      services: [{name: SERVICE, port: 80, checks: [{run: [/bin/true]}]}]
      files.render:
        - prometheus
        - {format: template, template: FOLDER/template.peb, path: FOLDER/conf/template.json, reload: [/bin/true]}
      handlers.scripts: ["*=env > FOLDER/script.$SERF_EVENT"]
      config.rules: [{match: "*/KEY", check: [sh, -c, "env > FOLDER/script.check"], run: [sh, -c, "env > FOLDER/script.run"]}]
      watch.dir: FOLDER/tree
      peer: {listen: "HOST:7947", secret: a-secret-for-tests}
      api: {listen: "HOST:8500", kv: on}
      """;

  /** A template that prints the fields available to templates. */
  private static final String TEMPLATE =
      """
      {"service": {{ services()[0] | json }}, "node": {{ nodes()[0] | json }},
       "instance": {{ instances("PRODUCT", "SERVICE")[0] | json }}}
      """;

  @RegisterExtension final SerfCluster cluster = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  /** Matches names that are derived from the node's tags, and a variable that this test sets. */
  private static final Pattern OF_TAGS =
      Pattern.compile("(?i).*((tags|meta)[.]|_TAG_).*|.*_CONFIG");

  private final Set<String> today = new TreeSet<>();
  private String host = "";

  @Test
  void keepsWhatProgramsAndScriptsRead() throws IOException, InterruptedException {
    SerfNode node =
        cluster.start(
            SerfOptions.named("NODE")
                .withTag("role", "ROLE")
                .withTag("products", "PRODUCT")
                .withTag("svc", "PRODUCT/SERVICE:80"));
    host = node.host();
    write("conf.yml", SETTINGS.replace("FOLDER", folder.toString()).replace("HOST", host));
    write("template.peb", TEMPLATE);
    write("content.json", "{\"x\": 1}");
    Files.createDirectories(folder.resolve("tree/PRODUCT"));
    write("tree/PRODUCT/OTHER.json", "{\"x\": 0}");
    PackagedProgram agent =
        programs.start("agent", "--config=" + folder.resolve("conf.yml")).awaitErr("answers");
    for (String name : FILES) {
      Waiting.until(name, () -> assertThat(folder.resolve("conf").resolve(name)).isNotEmptyFile());
    }
    Key pair = PlainPair.key("PRODUCT", "FOLDER/NAME");
    write("pair.json", new PlainPair("FOLDER/NAME", new byte[0], 0).content().compact());
    Run published =
        Run.of(
            "config",
            "publish",
            pair.product(),
            pair.name(),
            folder + "/pair.json",
            "--wait",
            "--config=" + folder.resolve("conf.yml"));
    assertThat(published.status()).isZero();
    for (String command : COMMANDS) {
      String options = " --format=json --config=" + folder.resolve("conf.yml");
      String[] words = (command.replace("FILE", folder + "/content.json") + options).split(" ");
      if (command.startsWith("config status")) {
        Waiting.until(
            "a settled node", () -> assertThat(Run.of(words).out()).doesNotContain("\"reason\""));
      }
      Run run = Run.of(words);
      addMembers("json " + command.replaceAll(" FILE| --.*", ""), run.out());
    }
    addMembers(
        "json from-consul",
        programs
            .run(
                process -> process.environment().put("CONSUL_HTTP_ADDR", host + ":8500"),
                "from-consul",
                "--json")
            .out());
    String unused = node.cli(List.of("query", "-timeout=200ms", "QUERY"));
    node.event("EVENT", "");
    for (String script : List.of("member-join", "user", "query", "check", "run")) {
      Path file = folder.resolve("script." + script);
      Waiting.until(script, () -> assertThat(file).isNotEmptyFile());
      Files.readAllLines(file).stream()
          .filter(line -> line.startsWith("SERF_"))
          .forEach(
              line -> today.add("script " + script + " " + line.substring(0, line.indexOf('='))));
    }
    for (String path : PATHS) {
      addMembers("json GET " + path, get(path));
    }
    Matcher metric =
        Pattern.compile("(?m)^((?:serf_handler|process)_\\w+(\\{.*})?) ").matcher(get("/metrics"));
    while (metric.find()) {
      today.add("metric " + metric.group(1).replaceAll("=\"[^\"]*\"", ""));
    }
    for (String name : FILES) {
      addMembers("json " + name, Files.readString(folder.resolve("conf").resolve(name)));
    }
    assertThat(agent.terminate()).isZero();
    today.removeIf(line -> OF_TAGS.matcher(line).matches());
    // These exist only while there is a problem; ProblemListTest has their labels.
    today.removeIf(line -> line.matches("metric serf_handler_problem(_info)?\\{.*"));
    SurfaceList.assertKept(Set.of("json", "metric", "script"), today);
  }

  private void write(String name, String text) throws IOException {
    Path unused = Files.writeString(folder.resolve(name), text);
  }

  private String get(String path) throws IOException, InterruptedException {
    URI uri = URI.create("http://" + host + ":8500" + path);
    return HttpClient.newHttpClient()
        .send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
        .body();
  }

  /** Adds the path of each field in a JSON text. */
  private void addMembers(String name, String json) {
    try {
      addMembers(name + ": ", JsonValue.parse(json.getBytes(StandardCharsets.UTF_8)));
    } catch (RuntimeException e) {
      throw new AssertionError(name + " is no JSON: " + json, e);
    }
  }

  private void addMembers(String path, JsonValue value) {
    if (value instanceof JsonObject object) {
      object
          .members()
          .forEach((name, member) -> {
            today.add(path + name);
            addMembers(path + name + ".", member);
          });
    } else if (value instanceof JsonArray list) {
      list.elements().forEach(element -> addMembers(path, element));
    }
  }
}
