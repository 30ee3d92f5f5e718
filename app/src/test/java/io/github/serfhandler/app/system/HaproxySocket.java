package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Reads the state of HAProxy from its runtime socket, independently of the program. Immutable.
 *
 * @param path the runtime socket
 */
public record HaproxySocket(Path path) {
  private static final int MAINT = 0x01;
  private static final int DRAIN = 0x08;

  /**
   * Returns HAProxy's response to a command. Throws an {@link UncheckedIOException} if HAProxy is
   * not running.
   */
  public String ask(String command) {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path))) {
      channel.write(ByteBuffer.wrap((command + "\n").getBytes(StandardCharsets.US_ASCII)));
      ByteArrayOutputStream answer = new ByteArrayOutputStream();
      ByteBuffer part = ByteBuffer.allocate(8192);
      while (channel.read(part) >= 0) {
        answer.write(part.array(), 0, part.position());
        part.clear();
      }
      return answer.toString(StandardCharsets.US_ASCII);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the state of the servers of a backend by address ({@code ADDR:PORT}). */
  public Map<String, String> servers(String backend) {
    Map<String, String> states = new TreeMap<>();
    for (String line : ask("show servers state " + backend).lines().toList()) {
      List<String> fields = Arrays.asList(line.split(" ", -1));
      if (fields.size() > 18 && fields.get(1).equals(backend)) {
        String endpoint = fields.get(4) + ":" + fields.get(18);
        int admin = Integer.parseInt(fields.get(6));
        String state =
            (admin & MAINT) != 0
                ? "maint"
                : (admin & DRAIN) != 0 ? "drain" : "weight " + fields.get(7);
        if (!endpoint.equals("127.0.0.1:1")) {
          states.put(endpoint, state);
        }
      }
    }
    return states;
  }

  /** Waits until a server has this state. */
  void await(String backend, WebApp app, String state) {
    Waiting.until(
        app.endpoint() + " to be at " + state,
        () -> assertThat(servers(backend)).containsEntry(app.endpoint(), state));
  }

  /** Waits until exactly these servers are in rotation. */
  void awaitInUse(String backend, WebApp... apps) {
    List<String> endpoints = Arrays.stream(apps).map(WebApp::endpoint).toList();
    Waiting.until(
        "the servers in use",
        () -> {
          List<String> inUse = new ArrayList<>();
          servers(backend)
              .forEach((endpoint, state) -> {
                if (state.startsWith("weight ") && !state.equals("weight 0")) {
                  inUse.add(endpoint);
                }
              });
          assertThat(inUse).containsExactlyInAnyOrderElementsOf(endpoints);
        });
  }

  /** Waits until a server has no request in progress. */
  void awaitIdle(String backend, WebApp app) {
    Waiting.until(
        "the last answer of " + app.endpoint(),
        () ->
            assertThat(
                    counter(
                        line ->
                            line.startsWith(backend + ",")
                                && line.contains("," + app.endpoint() + ","),
                        "scur"))
                .isEqualTo("0"));
  }

  /** Returns a counter of a backend, for example retries or connection errors. */
  String counter(String backend, String name) {
    return counter(line -> line.startsWith(backend + ",BACKEND,"), name);
  }

  private String counter(Predicate<String> selected, String name) {
    List<String> lines = ask("show stat").lines().toList();
    int column = Arrays.asList(lines.get(0).split(",", -1)).indexOf(name);
    for (String line : lines) {
      if (selected.test(line)) {
        return line.split(",", -1)[column];
      }
    }
    return "not found";
  }
}
