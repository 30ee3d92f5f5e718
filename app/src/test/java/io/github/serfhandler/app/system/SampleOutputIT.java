package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.faults.Namespaces;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares the manual's {@code console} samples with the output of a real cluster: three web
 * servers and a load balancer in a private network. The commands run on the load balancer.
 */
@Timeout(900)
@Tag("long")
class SampleOutputIT {
  private static final Path DOCS = Path.of("..", "docs");

  /** The application fails its requests or its health check while a file exists. */
  private static final String APPLICATION =
      """
      import http.server, os, socketserver, sys

      class Page(http.server.BaseHTTPRequestHandler):
          def do_GET(self):
              fault = "unhealthy" if self.path == "/health" else "failing-" + sys.argv[1]
              self.send_response(500 if os.path.exists(fault) else 200)
              self.send_header("Content-Length", "0")
              self.end_headers()

      socketserver.ThreadingTCPServer((sys.argv[1], 8080), Page).serve_forever()
      """;

  private static final String CLUSTER =
      """
      umask 022
      PATH=$PWD:$PATH:/usr/sbin
      start() { # NAME NUMBER
        ip address add 10.0.0.$2/32 dev lo
        export SERF_HANDLER_CONFIG=$PWD/$1.yml SERF_RPC_ADDR=127.0.0.1:737$2
        echo "conf_dir: $PWD/$1" >>$1.yml
        serf agent -node=$1 -bind=10.0.0.$2 -rpc-addr=$SERF_RPC_ADDR -tag products=shop \
      -profile=wan -retry-join=10.0.0.1 -retry-interval=1s >$1-serf.log 2>&1 &
        serf-handler agent >$1.log 2>&1 &
      }
      for n in 1 2 3; do
        check="{http: 'http://10.0.0.$n:8080/health', interval: 5s}"
        echo "services: [{name: shop/web, port: 8080, checks: [$check]}]" >web$n.yml
        start web$n $n
        python3 application.py 10.0.0.$n >application$n.log 2>&1 &
      done
      cat >lb1.yml <<END
      api.listen: 127.0.0.1:8500
      api.socket: $PWD/api.sock
      dns.listen: 127.0.0.1:8600
      files.render:
        - format: haproxy
          path: $PWD/haproxy.cfg
          protocol: http
          bind: ["shop/web=*:80"]
          graceful: on
          socket: $PWD/haproxy.sock
          reload: [sh, -c, 'haproxy -D -f haproxy.cfg -p pid -sf \\$(cat pid) >haproxy.log 2>&1']
      END
      start lb1 4\
      """;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  /** HAProxy detaches itself, so it would outlive the other programs. */
  @AfterEach
  void stopHaproxy() throws IOException {
    Path pid = temp.resolve("pid");
    if (Files.exists(pid)) {
      for (String line : Files.readAllLines(pid)) {
        ProcessHandle.of(Long.parseLong(line)).ifPresent(ProcessHandle::destroy);
      }
    }
  }

  @Test
  void samplesMatchTheOutputOfACluster() throws IOException {
    Programs.writeLauncher(temp);
    Files.writeString(temp.resolve("application.py"), APPLICATION);
    try (Namespaces machine = Namespaces.ofNetwork()) {
      Terminal terminal = new Terminal(programs, temp, machine.inside());
      assertThat(terminal.run("cd '" + temp + "'\n" + CLUSTER).output()).isEmpty();
      replay(terminal, "how-to/find-services-by-dns.md");
      replay(terminal, "how-to/add-remove-rename-a-machine.md");
      replay(terminal, "reference/dns.md");
      replay(terminal, "reference/files.md");
      replay(terminal, "reference/http-api.md");
      replay(terminal, "reference/metrics.md");
      replay(terminal, "reference/tags.md");
      replay(terminal, "how-to/publish-configuration.md");
      replay(terminal, "reference/configuration.md");

      Files.createFile(temp.resolve("failing-10.0.0.2"));
      String requests = "curl -s --rate 20/s 'http://127.0.0.1/[1-20000]' >/dev/null &";
      assertThat(terminal.run(requests).status()).isZero();
      replay(terminal, "reference/failing-requests.md");
      replay(terminal, "reference/problems.md");
      replay(terminal, "reference/haproxy.md");

      Files.createFile(temp.resolve("unhealthy"));
      replay(terminal, "reference/services.md");
    }
  }

  /** Publishes once, and repeats any other command until it shows the documented state. */
  private static void replay(Terminal terminal, String page) throws IOException {
    List<String> transcripts = MarkdownBlocks.of(Files.readString(DOCS.resolve(page)), "console");
    assertThat(transcripts).as(page).isNotEmpty();
    for (String transcript : transcripts) {
      for (String entry : transcript.substring("$ ".length()).split("(?m)^\\$ ", -1)) {
        String[] parts = entry.split("\n", 2);
        String command = parts[0].replace("/var/lib/serf-handler", "lb1");
        if (command.contains("config publish")) {
          check(terminal, command + " " + Waiting.PATIENT, parts[1]);
        } else {
          Waiting.until(page, () -> check(terminal, command, parts[1]));
        }
      }
    }
  }

  /** A sample may omit other problems of the cluster, and three dots stand for omitted lines. */
  private static void check(Terminal terminal, String command, String sample) throws IOException {
    assertThat(normalise(terminal.run(command).output()))
        .as(command)
        .containsSubsequence(normalise(sample).split("\\.\\.\\. ", -1));
  }

  /** Removes what differs between runs: progress, line breaks, server slots, times and counts. */
  private static String normalise(String output) {
    return output
        .replaceAll("(?m)^waiting \\(.*\n", "")
        .replaceAll("\\s+", " ")
        .replaceAll("shop_web/[\\w:]+", "SERVER")
        .replaceAll(" \\(for [^)]+\\)", "")
        .replaceAll("\\d{4}-\\d\\d-\\d\\dT[\\d:]{8}(Z|[+-]\\d\\d:\\d\\d)", "TIME")
        .replaceAll("(\\d+ of )?\\d+ (requests|bytes)", "N $2");
  }
}
