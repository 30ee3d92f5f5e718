package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests rolling updates of an application that registers itself and watches its key. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("long")
class SelfRegistrationRolloutIT {
  /** Deregisters for each value, and returns with a new ID and port unless the value is bad. */
  private static final String APP =
      """
      import json, socket, sys, time, urllib.request
      opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
      def call(path, body=None):
          url = f"http://{sys.argv[1]}:{sys.argv[2]}/v1/{path}"
          return opener.open(urllib.request.Request(url, body, method="PUT" if body else "GET"))
      index, name = "0", None
      while True:
          try:
              response = call("kv/p/web?raw&wait=10m&index=" + index)
          except OSError:
              time.sleep(0.1)
              continue
          index, text = response.headers["X-Consul-Index"], json.load(response)["text"]
          if name:
              call("agent/service/deregister/" + name, b"{}")
          name = None if text == "bad" else "web-" + index
          if name:
              server = socket.create_server((sys.argv[1], 0), backlog=1000)
              port = server.getsockname()[1]
              check = {"TCP": f"{sys.argv[1]}:{port}", "Interval": "1s"}
              service = {"ID": name, "Name": "web", "Port": port, "Check": check}
              call("agent/service/register", json.dumps(service).encode())
          print(text, flush=True)
      """;

  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs PROGRAMS = new Programs();
  @TempDir static Path temp;

  private final List<Process> applications = new ArrayList<>();

  @AfterEach
  void stopApplications() {
    applications.forEach(Process::destroyForcibly);
  }

  @Test
  void publishesACorrectValueAndStopsABadOneAtTheCanary() throws Exception {
    String port = String.valueOf(FreePort.find());
    Path settings = Files.writeString(temp.resolve("settings.yml"), "api.kv: on\n");
    ConfigCluster cluster =
        new ConfigCluster(
            SERF, PROGRAMS, temp, "--api-listen=HOST:" + port, "--config=" + settings);
    List<SerfNode> nodes = cluster.start("a", "b");
    assertThat(cluster.config(nodes.get(0), "set p web text=old --wait").status()).isZero();
    Path values = temp.resolve("values");
    for (SerfNode node : nodes) {
      applications.add(
          new ProcessBuilder("python3", "-c", APP, node.host(), port)
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(values.toFile()))
              .start());
      PackagedProgram unused = cluster.program(node).awaitErr(": passing");
    }

    PackagedProgram good = roll(cluster, nodes.get(0), "new", "1h");
    assertThat(good.awaitStatus()).as(good::toString).isZero();
    assertThat(good.err()).doesNotContain("unverified");

    PackagedProgram bad = roll(cluster, nodes.get(0), "bad", "10s");
    assertThat(bad.awaitStatus()).as(bad::toString).isEqualTo(1);
    assertThat(bad.out()).contains("p/web has 0 of 1 instances", "--accept=p/web:stopped");
    Waiting.until(
        "the rollback", () -> assertThat(values).hasContent("old\nold\nnew\nnew\nbad\nnew"));
  }

  private static PackagedProgram roll(
      ConfigCluster cluster, SerfNode by, String text, String timeout) {
    return PROGRAMS.start(
        "config",
        "set",
        "p",
        "web",
        "text=" + text,
        "--rolling",
        "--soak=3s",
        "--timeout=" + timeout,
        "--rpc-addr=" + by.rpcAddr(),
        cluster.conf(by).option());
  }
}
