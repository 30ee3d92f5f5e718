package io.github.serfhandler.benchmarks;

import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** A real Consul server agent in development mode. Confined to one thread. */
final class ConsulNode implements AutoCloseable {
  static final int HTTP_PORT = 8500;
  static final int DNS_PORT = 8600;
  private static final long TIMEOUT_NANOS = 60_000_000_000L;

  private final MeasuredProcess program;
  private final String host;
  private final HttpClient http =
      HttpClient.newBuilder().connectTimeout(Duration.ofSeconds(10)).build();

  private ConsulNode(MeasuredProcess program, String host) {
    this.program = program;
    this.host = host;
  }

  /**
   * Starts Consul and waits until it is the leader.
   *
   * @param consul the path of the program
   * @param host an address of this machine where Consul's usual ports are free
   */
  static ConsulNode start(Path folder, Path consul, String host)
      throws IOException, InterruptedException {
    List<String> argv =
        List.of(
            consul.toString(),
            "agent",
            "-dev",
            "-node=node1",
            "-bind=" + host,
            "-client=" + host,
            "-log-level=warn");
    ConsulNode node = new ConsulNode(MeasuredProcess.start(folder, argv), host);
    try {
      node.awaitLeader();
      return node;
    } catch (IOException | InterruptedException e) {
      node.close();
      throw e;
    }
  }

  MeasuredProcess program() {
    return program;
  }

  /** Returns the address of its API as HOST:PORT. */
  String address() {
    return host + ":" + HTTP_PORT;
  }

  /** Registers or updates an instance of the service web at the local agent. */
  void register(int instance, int port) throws IOException, InterruptedException {
    register("web", instance, port);
  }

  /** Registers or updates an instance at the local agent. */
  void register(String service, int instance, int port) throws IOException, InterruptedException {
    String body =
        JsonObject.builder()
            .put("Name", service)
            .put("ID", service + instance)
            .put("Port", port)
            .build()
            .compact();
    HttpResponse<String> response =
        http.send(
            request("/v1/agent/service/register")
                .PUT(HttpRequest.BodyPublishers.ofString(body))
                .build(),
            HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IOException("Consul rejects " + body + ": " + response.body());
    }
  }

  private void awaitLeader() throws IOException, InterruptedException {
    long begin = System.nanoTime();
    while (!leads()) {
      program.check();
      if (System.nanoTime() - begin > TIMEOUT_NANOS) {
        throw new IOException("Consul at " + address() + " has no leader after a minute");
      }
      EtcdCluster.pause(Duration.ofMillis(50));
    }
  }

  private boolean leads() throws InterruptedException {
    try {
      HttpResponse<String> response =
          http.send(
              request("/v1/status/leader").GET().build(), HttpResponse.BodyHandlers.ofString());
      return response.statusCode() == 200 && response.body().contains(host);
    } catch (IOException e) {
      return false; // Consul is still starting.
    }
  }

  private HttpRequest.Builder request(String path) {
    return HttpRequest.newBuilder(URI.create("http://" + address() + path))
        .timeout(Duration.ofSeconds(10));
  }

  @Override
  public void close() {
    program.close();
  }
}
