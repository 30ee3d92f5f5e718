package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Measures how long the Serf agent waits for {@code serf-handler event}, from the start of the
 * launcher to the exit of Java. Confined to one thread.
 */
final class OneShotEvent {
  private static final int MEMBERS = 20;

  /** These runs write the generated files, and load the class archive into the page cache. */
  private static final int WARM_UP = 3;

  private final Path folder;
  private final Report report;

  OneShotEvent(Path folder, Report report) {
    this.folder = folder;
    this.report = report;
  }

  void run() throws IOException, InterruptedException {
    try (FakeAgent agent = LocalCluster.agent(MEMBERS)) {
      String member = "node0\t127.10.0.0\tweb\trole=web,products=product0\n";
      measure("member event", command(agent, "member-join", member));
      if (!Files.readString(folder.resolve("conf/services.json")).contains("node10")) {
        throw new IOException("event has not written the members to services.json");
      }
      measure("user event", command(agent, "user", "payload\n"));
    }
  }

  /** Returns the command with the environment and input that the Serf agent would give it. */
  private ProcessBuilder command(FakeAgent agent, String event, String input) throws IOException {
    Path settings = folder.resolve("settings.yml");
    Files.writeString(
        settings,
        "rpc.addr: '%s'%nconf_dir: '%s'%n".formatted(agent.rpcAddr(), folder.resolve("conf")));
    ProcessBuilder command =
        new ProcessBuilder("./serf-handler", "event", "--config=" + settings)
            .redirectInput(Files.writeString(folder.resolve(event + ".in"), input).toFile())
            .redirectErrorStream(true)
            .redirectOutput(folder.resolve(event + ".log").toFile());
    command
        .environment()
        .putAll(
            Map.of(
                "SERF_EVENT", event,
                "SERF_SELF_NAME", "node0",
                "SERF_SELF_ROLE", "web",
                "SERF_TAG_ROLE", "web",
                "SERF_TAG_PRODUCTS", "product0",
                "SERF_USER_EVENT", "deploy",
                "SERF_USER_LTIME", "1"));
    return command;
  }

  private void measure(String what, ProcessBuilder command)
      throws IOException, InterruptedException {
    List<Double> millis = new ArrayList<>();
    for (int round = -WARM_UP; round < report.rounds(5, 100); round++) {
      long begin = System.nanoTime();
      int status = command.start().waitFor();
      long nanos = System.nanoTime() - begin;
      if (status != 0) {
        throw new IOException("event exited with status " + status + " for a " + what);
      } else if (round >= 0) {
        millis.add(nanos / 1e6);
      }
    }
    report.add("one-shot event: " + what + ", " + MEMBERS + " members", "ms", Figures.of(millis));
  }
}
