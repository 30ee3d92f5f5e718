package io.github.serfhandler.benchmarks;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** A client of Consul's API for the product of the server's node. Thread-safe. */
final class ApiClient {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final HttpClient http = HttpClient.newHttpClient();
  private final InetSocketAddress server;

  ApiClient(InetSocketAddress server) {
    this.server = server;
  }

  private HttpRequest request(String path) {
    return HttpRequest.newBuilder(
            URI.create("http://" + server.getHostString() + ":" + server.getPort() + path))
        .version(HttpClient.Version.HTTP_1_1)
        .timeout(TIMEOUT)
        .build();
  }

  /** Returns the index of a service; waits until the server knows its services. */
  long index(String service) throws IOException, InterruptedException {
    long begin = System.nanoTime();
    while (true) {
      try {
        HttpResponse<String> response =
            http.send(request("/v1/health/service/" + service), BodyHandlers.ofString());
        if (response.statusCode() == 200) {
          return response.headers().firstValueAsLong("X-Consul-Index").orElseThrow();
        }
      } catch (ConnectException e) {
        if (System.nanoTime() - begin > TIMEOUT.toNanos()) {
          throw e;
        }
      }
      Watched.pause(Duration.ofMillis(50));
    }
  }

  /** Sends a request that waits for the next change of a service. */
  CompletableFuture<HttpResponse<String>> startWaiting(String service, long index) {
    return http.sendAsync(
        request("/v1/health/service/" + service + "?wait=5m&index=" + index),
        BodyHandlers.ofString());
  }

  /** Sends a change, for example the registration of a service. */
  void put(String path, String body) throws IOException, InterruptedException {
    HttpRequest change =
        HttpRequest.newBuilder(request(path), (name, value) -> true)
            .PUT(HttpRequest.BodyPublishers.ofString(body))
            .build();
    HttpResponse<String> response = http.send(change, BodyHandlers.ofString());
    if (response.statusCode() != 200) {
      throw new IOException(path + " failed: " + response.body());
    }
  }
}
