package com.example.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.ConfigSourceProvider;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.source.ValueFormat;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the store with a real HTTP server. */
@Timeout(600)
class HttpStoreTest {
  private final List<String> reported = new ArrayList<>();
  private HttpServer server;
  private volatile int status = 200;
  private volatile String body = "";

  @BeforeEach
  void starts() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          byte[] bytes = body.getBytes(UTF_8);
          exchange.sendResponseHeaders(status, bytes.length);
          exchange.getResponseBody().write(bytes);
          exchange.close();
        });
    server.start();
  }

  @AfterEach
  void stops() {
    server.stop(0);
  }

  /** Opens the store as {@code serf-handler watch store http --option=url=URL} does. */
  private static ConfigSource open(Map<String, String> options) {
    return ServiceLoader.load(ConfigSourceProvider.class)
        .findFirst()
        .orElseThrow()
        .open(options, ValueFormat.JSON, KeyLayout.DEFAULT);
  }

  private ConfigSource open() {
    String address = "http://127.0.0.1:" + server.getAddress().getPort();
    return open(Map.of("url", address + "/config.json"));
  }

  /** Records the reported entries. */
  private final class Feed implements SourceFeed {
    @Override
    public void found(List<SourceEntry> entries) {
      for (SourceEntry entry : entries) {
        byte[] bytes = entry.value().orElseThrow().bytes();
        reported.add(entry + " " + entry.format().parse(bytes).compact());
      }
    }

    @Override
    public void skipped(String name, String reason) {
      reported.add("skipped " + name + " " + reason);
    }
  }

  @Test
  void readsAllKeysThatHaveAProduct() throws Exception {
    body = "{\"/shop/db\": {\"port\": 3306}, \"/shop/web\": \"{\\\"threads\\\": 8}\", \"note\": 1}";
    try (ConfigSource source = open()) {
      assertThat(source.list(new Feed())).isEqualTo(SourceListing.COMPLETE);
      assertThat(source.read(new Key("shop", "db")).orElseThrow().key()).hasToString("shop/db");
      assertThat(source.read(new Key("shop", "other"))).isEmpty();
    }
    assertThat(reported)
        .containsExactly(
            "shop/db revision 0 {\"port\":3306}",
            "shop/web revision 0 {\"threads\":8}",
            "skipped note it does not match the pattern /PRODUCT/KEY");
  }

  @Test
  void doesNotTreatAFailingServerAsAnEmptyStore() throws Exception {
    body = "[]";
    try (ConfigSource source = open()) {
      assertThatThrownBy(() -> source.list(new Feed()))
          .isInstanceOf(SourceException.class)
          .hasMessageContaining("expected an object, found an array");
      status = 500;
      assertThatThrownBy(() -> source.list(new Feed()))
          .isInstanceOf(SourceException.class)
          .hasMessageContaining("status 500");
      server.stop(0);
      assertThatThrownBy(() -> source.read(new Key("shop", "db")))
          .isInstanceOf(SourceException.class)
          .hasMessageContaining("cannot be read");
    }
    assertThat(reported).isEmpty();
  }

  @Test
  void reportsAMissingOption() {
    assertThatThrownBy(() -> open(Map.of("other", "1")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("it needs --option=url=");
    assertThatThrownBy(() -> open(Map.of("url", "http:// x")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("no address");
  }
}
