package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** A cluster of one node of the product p, with the KV API and the peer port. Not thread-safe. */
final class BackupNode {
  private static final String SECRET = "0123456789abcdef0123456789abcdef";
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private final int port = FreePort.find();
  private final ConfigCluster cluster;
  private final SerfNode node;
  private final Path settings;

  /** Starts the node with {@code more} appended to its settings. */
  BackupNode(SerfCluster serf, Programs programs, Path temp, String name, String more)
      throws IOException {
    settings =
        Files.writeString(
            temp.resolve(name + ".yml"),
            """
            api.listen: 127.0.0.1:%1$d
            api.kv: on
            api.token_file: %2$s
            peer.secret_file: %2$s
            %3$s
            """
                .formatted(port, Files.writeString(temp.resolve("secret"), SECRET), more));
    cluster =
        new ConfigCluster(
            serf, programs, temp, "--config=" + settings, "--peer-listen=HOST:" + FreePort.find());
    node = cluster.start(name).get(0);
    Waiting.until(
        "the peer port", () -> assertThat(node.cli(List.of("members"))).contains("config_peer="));
    Waiting.until(
        "the KV API",
        () -> assertThat(kv("DELETE", "absent", new byte[0]).body()).isEqualTo("true"));
  }

  /** Runs a {@code config} command in this process. */
  Run config(String words, String... more) {
    return cluster.config(
        node,
        words,
        Stream.concat(Stream.of(more), Stream.of("--config=" + settings)).toArray(String[]::new));
  }

  /** Points the commands of a child process at this node. */
  void select(ProcessBuilder child) {
    try {
      Path file =
          Files.writeString(
              settings.resolveSibling(node.name() + "-child.yml"),
              "conf_dir: %s\nrpc.addr: %s\n"
                  .formatted(cluster.conf(node).folder(), node.rpcAddr()));
      child.environment().put("SERF_HANDLER_CONFIG", file.toString());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  HttpResponse<String> kv(String method, String path, byte[] body)
      throws IOException, InterruptedException {
    return HTTP.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/v1/kv/" + path))
            .header("X-Consul-Token", SECRET)
            .method(method, HttpRequest.BodyPublishers.ofByteArray(body))
            .build(),
        HttpResponse.BodyHandlers.ofString());
  }

  /** Returns what Consul's clients read below a prefix, without the indexes. */
  String pairs(String prefix) throws IOException, InterruptedException {
    return kv("GET", prefix + "?recurse", new byte[0]).body().replaceAll(",\"\\w+Index\":\\d+", "");
  }

  /** Returns the configuration files by key. */
  Map<String, String> files() {
    return cluster.files(node);
  }
}
