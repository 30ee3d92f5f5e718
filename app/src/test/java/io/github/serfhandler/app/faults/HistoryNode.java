package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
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
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** A node of {@link HistoryIT}. Any thread may send requests and run commands. */
final class HistoryNode {
  private static final String TOKEN = "example-token-of-this-test";
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).executor(Runnable::run).build();

  /** An HTTP response, whose status is 0 if none has arrived. */
  record Reply(int status, String body) {
    JsonValue json() {
      assertThat(status).as(body).isEqualTo(200);
      return JsonValue.parse(body);
    }
  }

  final SerfNode serf;
  private final Programs programs;
  private final Path file;
  private final String address;
  private final String settings;
  private final Consumer<ProcessBuilder> changes;
  private final ReadWriteLock commands = new ReentrantReadWriteLock(/* fair= */ true);
  private PackagedProgram daemon;
  private int timeout = 100;

  HistoryNode(
      SerfNode serf, Programs programs, Path temp, String more, Consumer<ProcessBuilder> changes)
      throws IOException {
    this.serf = serf;
    this.programs = programs;
    this.changes = changes;
    this.file = temp.resolve(serf.name() + ".yml");
    this.address = serf.host() + ":" + FreePort.find();
    this.settings =
        """
        rpc.addr: %s
        conf_dir: %s
        api.listen: %s
        api.token: %s
        api.kv: on
        config.sync_max: 5s
        %s
        """
            .formatted(serf.rpcAddr(), temp.resolve(serf.name()), address, TOKEN, more);
    writePrivate(file, settings);
    this.daemon = programs.start(changes, "agent", "--config=" + file);
  }

  static String peerSettings(SerfNode node) {
    return "peer.listen: %s:%d\npeer.secret: example-secret-of-this-test\n"
        .formatted(node.host(), FreePort.find());
  }

  static void writePrivate(Path file, String text) throws IOException {
    Path next = Files.createTempFile(file.getParent(), "next", "");
    Files.move(Files.writeString(next, text), file, StandardCopyOption.ATOMIC_MOVE);
  }

  PackagedProgram daemon() {
    return daemon;
  }

  void start() {
    daemon = programs.start(changes, "agent", "--config=" + file);
  }

  /** Changes a setting, and waits until the daemon has reloaded. */
  void reload() throws IOException {
    long before = reloads();
    writePrivate(file, settings + "handlers.timeout: " + ++timeout + "s\n");
    PackagedProgram unused = daemon.signal("HUP");
    Waiting.until("the reload", () -> assertThat(reloads()).isGreaterThan(before));
  }

  private long reloads() {
    return daemon.err().lines().filter(line -> line.contains("settings reloaded")).count();
  }

  /** Returns the content of the configuration files by name. */
  Map<String, String> valueFiles() throws IOException {
    Map<String, String> texts = new TreeMap<>();
    Path folder = file.resolveSibling(serf.name()).resolve("p");
    try (Stream<Path> files = Files.exists(folder) ? Files.list(folder) : Stream.of()) {
      for (Path one : files.filter(path -> path.toString().endsWith(".json")).toList()) {
        texts.put(one.getFileName().toString(), Files.readString(one));
      }
    }
    return texts;
  }

  Run command(String... words) {
    commands.readLock().lock();
    try {
      return Run.of(
          Stream.concat(Stream.of(words), Stream.of("--config=" + file)).toArray(String[]::new));
    } finally {
      commands.readLock().unlock();
    }
  }

  /** Starts a command in a process of its own. */
  PackagedProgram startCommand(String... words) {
    List<String> all = new ArrayList<>(List.of(words));
    all.add(all.contains("--") ? all.indexOf("--") : all.size(), "--config=" + file);
    return programs.start(all.toArray(String[]::new));
  }

  /** Returns a lock that waits for the running commands and blocks further ones. */
  Lock commandLock() {
    return commands.writeLock();
  }

  Reply get(String path) {
    return send("GET", path, "");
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
}
