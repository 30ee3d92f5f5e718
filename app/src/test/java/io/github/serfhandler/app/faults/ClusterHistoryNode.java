package io.github.serfhandler.app.faults;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * A machine of {@link ClusterHistoryIT}. Its disk is a folder with the daemon's files and a git
 * clone. Any thread may send requests and run commands; one thread starts and stops the daemon.
 */
final class ClusterHistoryNode {
  /** The value of a key that does not exist. */
  static final String ABSENT = "(absent)";

  private static final String TOKEN = "example-token-of-this-test";
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).executor(Runnable::run).build();

  /** An HTTP response, whose status is 0 if none has arrived. */
  record Reply(int status, String body) {
    boolean is(String text) {
      return status == 200 && body.strip().equals(text);
    }
  }

  final SerfNode serf;
  final boolean isWatcher;
  final SetWitness witness;
  private final Programs programs;
  private final Path folder;
  private final Path log;
  private final String address;
  private @Nullable PackagedProgram daemon;

  ClusterHistoryNode(
      SerfNode serf, boolean isWatcher, String settings, Programs programs, Path temp, Path log)
      throws IOException {
    this.serf = serf;
    this.isWatcher = isWatcher;
    this.programs = programs;
    this.folder = temp.resolve(serf.name());
    this.log = Files.writeString(log, "");
    this.address = serf.host() + ":" + FreePort.find();
    Files.createDirectories(folder.resolve("disk"));
    this.witness = new SetWitness(folder, serf.name());
    HistoryNode.writePrivate(
        folder.resolve("settings.yml"),
        """
        rpc.addr: %s
        conf_dir: %s
        api.listen: %s
        api.token: %s
        api.kv: on
        %s
        %s
        """
            .formatted(
                serf.rpcAddr(),
                conf(),
                address,
                TOKEN,
                witness.settings() + settings,
                isWatcher ? "watch.dir: " + checkout() : ""));
  }

  Path conf() {
    return folder.resolve("disk/conf");
  }

  Path checkout() {
    return folder.resolve("disk/checkout");
  }

  void start() {
    daemon =
        programs.start(
            process -> process.redirectError(ProcessBuilder.Redirect.appendTo(log.toFile())),
            withSettings("agent"));
  }

  /** Waits for the first response of the API, whatever its status. */
  void awaitApi() {
    Awaitility.await("the API of " + this + ", whose log is " + log)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> send("GET", "status/leader", "").status() != 0);
  }

  void stop(String signal) {
    int unused = requireNonNull(daemon).signal(signal).status();
  }

  /** Copies the disk while the daemon is suspended, like a snapshot of a virtual machine. */
  void copyDisk() {
    long pid = requireNonNull(daemon).process().pid();
    shell(
        """
        trap 'kill -CONT %1$d' EXIT
        kill -STOP %1$d
        while grep -qs '^State:.[RSD]' /proc/%1$d/task/*/status; do sleep 0.01; done
        cp -a disk copy
        """
            .formatted(pid));
  }

  void restoreDisk() {
    shell("rm -rf disk; cp -a copy disk");
  }

  /** Empties the disk except for an old clone, such as a machine image contains. */
  void installImageOf(ClusterHistoryNode original) {
    shell("rm -rf disk; cp -a ../%s/copy disk; rm -rf disk/conf".formatted(original));
  }

  /** Runs a script in the machine's folder, and returns its output. */
  @CanIgnoreReturnValue
  String shell(String script) {
    PackagedProgram shell = programs.shell(folder, script);
    assertThat(shell.status()).as("%s", shell).isZero();
    return shell.out().strip();
  }

  /** Runs a command in the test's process, which saves the start of a JVM. */
  Run command(String... words) {
    return Run.of(withSettings(words));
  }

  PackagedProgram startCommand(String... words) {
    return programs.start(withSettings(words));
  }

  private String[] withSettings(String... words) {
    return Stream.concat(Stream.of(words), Stream.of("--config=" + folder.resolve("settings.yml")))
        .toArray(String[]::new);
  }

  /**
   * Returns a pair's text, a configuration's field {@code v} or {@link #ABSENT}; empty on errors.
   */
  Optional<String> read(String key) {
    Reply reply = send("GET", "kv/p/" + key + "?raw", "");
    String body = reply.body();
    return switch (reply.status()) {
      case 200 ->
          Optional.of(body.startsWith("{") ? JsonValue.parse(body).required("v").asText() : body);
      case 404 -> Optional.of(ABSENT);
      default -> Optional.empty();
    };
  }

  Reply send(String method, String path, String body) {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://" + address + "/v1/" + path))
            .header("X-Consul-Token", TOKEN)
            .timeout(Duration.ofMinutes(1))
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .build();
    try {
      HttpResponse<String> response = HTTP.send(request, HttpResponse.BodyHandlers.ofString());
      return new Reply(response.statusCode(), response.body());
    } catch (IOException e) {
      return new Reply(0, e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted during " + request, e);
    }
  }

  @Override
  public String toString() {
    return serf.name();
  }
}
