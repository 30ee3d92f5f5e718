package io.github.serfhandler.source.etcd;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.assertj.core.api.AbstractThrowableAssert;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests invalid responses, which a real etcd does not send. */
@Timeout(600)
class FaultyEtcdTest {
  private static final SourceListing LISTED = new SourceListing("cluster 7", 5, true);

  private final FakeGateway etcd = new FakeGateway();

  @AfterEach
  void close() {
    etcd.close();
  }

  /** Lists and watches until an error occurs. */
  private AbstractThrowableAssert<?, ? extends Throwable> assertFails() {
    try (EtcdSource source = EtcdWatchFixture.source(EtcdWatchFixture.settings(etcd.endpoint()))) {
      return assertThatThrownBy(() -> source.watch(source.list(entries -> {}), entries -> {}))
          .isInstanceOf(SourceException.class)
          .hasMessageNotContaining("\n")
          .hasMessageNotContaining("secret")
          .hasMessageContaining(" at etcd " + etcd.endpoint() + ": ");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "secret",
        "[]",
        "{}",
        "{\"header\":[]}",
        "{\"header\":{\"revision\":\"secret\"}}",
        "{\"header\":{\"revision\":\"-5\"}}",
        "{\"header\":{\"revision\":\"9223372036854775808\"}}",
        "{\"header\":{\"revision\":\"5\"},\"header\":{\"revision\":\"5\"}}"
      })
  void reportsAnInvalidResponseInOneLine(String answer) {
    etcd.range(answer);

    assertFails().hasMessageContaining("not a valid etcd response");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "\"kvs\":{}",
        "\"kvs\":[5]",
        "\"kvs\":[{\"key\":5}]",
        "\"kvs\":[{\"key\":\"*secret*\"}]",
        "\"kvs\":[{\"key\":\"L2FwcC9tYWlu\",\"value\":\"secret!\"}]",
        "\"kvs\":[{\"key\":\"L2FwcC9tYWlu\",\"mod_revision\":\"1.5\"}]",
        "\"kvs\":[{\"key\":\"c2VjcmV0\"}],\"more\":true",
        "\"more\":\"yes\""
      })
  void reportsAnInvalidListingInOneLine(String members) {
    etcd.range("{" + FakeGateway.HEADER + "," + members + "}");

    assertFails().hasMessageStartingWith("reading / at etcd");
  }

  @Test
  void reportsAnotherServerInOneLine() {
    etcd.answer("/v3/kv/range", 502, "<html>secret</html>");
    assertFails().hasMessageContaining("HTTP status 502");
    etcd.answer("/v3/kv/range", 404, "not found");
    assertFails().hasMessageContaining("start etcd (3.4 or newer) with --enable-grpc-gateway=true");
    etcd.answer("/v3/kv/range", 503, "{\"error\":\"e\\u001b[31m\\nx\",\"code\":14}");
    assertFails().hasMessageEndingWith("e\\u001b[31m\\nx");
    etcd.on(
        "/v3/kv/range",
        exchange -> {
          exchange.getResponseHeaders().add("Location", etcd.endpoint() + "/elsewhere");
          exchange.sendResponseHeaders(307, -1);
        });
    assertFails().hasMessageContaining("HTTP status 307");
    assertThat(etcd.requests).noneMatch(request -> request.startsWith("/elsewhere"));
  }

  @Test
  @Tag("slow")
  void reportsAMissingOrEndlessResponseInOneLine() {
    etcd.on("/v3/kv/range", exchange -> etcd.hold());
    assertFails().hasMessageContaining("timed out; check that etcd is reachable");
    etcd.on(
        "/v3/kv/range",
        exchange -> {
          exchange.sendResponseHeaders(200, 0);
          writeMuch(exchange.getResponseBody());
        });
    assertFails().hasMessageContaining("the response is larger than 2097152 bytes");
  }

  /**
   * Writes data until the client closes the connection. The loop limit applies only if the client
   * does not.
   */
  private static void writeMuch(OutputStream out) throws java.io.IOException {
    byte[] bytes = new byte[64 * 1024];
    Arrays.fill(bytes, (byte) 'x');
    for (int i = 0; i < 1000; i++) {
      out.write(bytes);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "secret\n",
        "[]\n",
        "{\"result\":5}\n",
        "{}\n",
        "{\"error\":5}\n",
        "{\"result\":{\"watch_id\":\"1\",\"events\":{}}}\n",
        "{\"result\":{\"watch_id\":\"1\",\"events\":[{\"type\":\"secret\",\"kv\":{}}]}}\n",
        "{\"result\":{\"watch_id\":\"1\",\"events\":[{\"type\":\"PUT\"}]}}\n",
        "{\"result\":{\"canceled\":true,\"cancel_reason\":\"gone\"}}\n",
        "{\"error\":{\"grpc_code\":14,\"message\":\"etcdserver: no leader\"}}\n",
        "{\"result\":{\"events\":[{\"kv\":"
      })
  @Tag("slow")
  void reportsAnInvalidWatchInOneLine(String line) {
    etcd.stream(FakeGateway.CREATED + line, false);

    assertFails().hasMessageStartingWith("watching / at etcd");
  }

  @Test
  void doesNotListAPartOfTheProductsIfARoleCannotBeRead() {
    etcd.onRange(request ->
        request.contains("\"key\":\"Lw==\"") // This is the request for all keys.
            ? "{\"error\":\"etcdserver: permission denied\",\"code\":7}"
            : FakeGateway.RANGE);
    etcd.answer("/v3/auth/user/get", 200, "{\"roles\":[\"app\",\"shop\"]}");
    etcd.on(
        "/v3/auth/role/get",
        exchange -> {
          // The request for the second role fails. The first role allows reading /app/.
          etcd.answer("/v3/auth/role/get", 503, "");
          String role = "{\"perm\":[{\"key\":\"L2FwcC8=\",\"range_end\":\"L2FwcDA=\"}]}";
          exchange.sendResponseHeaders(200, role.length());
          exchange.getResponseBody().write(role.getBytes(StandardCharsets.UTF_8));
        });
    assertFails().hasMessageStartingWith("reading the role shop at etcd");
  }

  @Test
  void explainsARejectedWatch() {
    etcd.answer("/v3/watch", 500, "secret");
    assertFails().hasMessageContaining("HTTP status 500");
    etcd.answer("/v3/watch", 401, "{\"error\":\"etcdserver: invalid auth token\",\"code\":16}");
    assertFails().hasMessageContaining("invalid auth token; set etcd.user");
  }

  @Test
  @Tag("slow")
  void opensItsWatchOnceWhileOthersWrite() {
    AtomicInteger revision = new AtomicInteger(5);
    etcd.onRange(request ->
        FakeGateway.RANGE.replace(
            "\"revision\":\"5\"",
            "\"revision\":\"" + revision.addAndGet(request.contains("count") ? 1000 : 0) + "\""));
    String sign = "{\"result\":{" + FakeGateway.HEADER.replace("\"5\"", "\"9000\"") + "}}\n";
    etcd.stream(FakeGateway.CREATED + sign, true);
    try (EtcdWatchFixture run = new EtcdWatchFixture(EtcdWatchFixture.settings(etcd.endpoint()))) {
      EtcdWatchFixture.await(() -> revision.get() > 6000);
      assertThat(run.listings).hasSize(1);
      assertThat(run.failures).isEmpty();
      assertThat(etcd.requests)
          .filteredOn(request -> request.startsWith("/v3/watch"))
          .singleElement()
          .asString()
          // After the listing at 1005, the check at 2005 found nothing new.
          .contains("\"start_revision\":2006");
    }
  }

  private static String change(int revision) {
    String value = FakeGateway.KEY.replace("\"5\"", "\"" + revision + "\"");
    return "{\"result\":{\"events\":[{\"kv\":" + value + "}]}}\n";
  }

  @Test
  void publishesOnlyTheLastOfTheValuesThatCameMeanwhile() throws Exception {
    CountDownLatch busy = new CountDownLatch(1);
    CountDownLatch written = new CountDownLatch(1);
    etcd.on(
        "/v3/watch",
        exchange -> {
          exchange.sendResponseHeaders(200, 0);
          OutputStream out = exchange.getResponseBody();
          out.write((FakeGateway.CREATED + change(6)).getBytes(StandardCharsets.UTF_8));
          out.flush();
          etcd.hold(busy);
          String more =
              IntStream.rangeClosed(7, 60).mapToObj(FaultyEtcdTest::change).collect(joining());
          out.write(more.getBytes(StandardCharsets.UTF_8));
          out.flush();
          written.countDown();
        });
    List<Long> last = new ArrayList<>();
    // No periodic check runs, because the fake's listing would not match the watched changes.
    try (EtcdSource source =
        new EtcdSource(EtcdWatchFixture.settings(etcd.endpoint()), Duration.ofHours(1))) {
      SourceFeed slow =
          entries -> {
            last.add(entries.get(entries.size() - 1).revision());
            busy.countDown();
            written.await();
          };
      assertThatThrownBy(() -> source.watch(source.list(entries -> {}), slow))
          .isInstanceOf(SourceException.class); // The connection has ended.
    }
    assertThat(last).startsWith(6L).endsWith(60L).hasSizeLessThan(10);
  }

  @Test
  void needsANewListingAfterTooManyChangesOrARestore() throws Exception {
    try (EtcdSource source = EtcdWatchFixture.source(EtcdWatchFixture.settings(etcd.endpoint()))) {
      etcd.on(
          "/v3/watch",
          exchange -> {
            exchange.sendResponseHeaders(200, 0);
            writeMuch(exchange.getResponseBody());
          });
      source.watch(LISTED, entries -> {});
      etcd.stream(FakeGateway.CREATED, true);
      etcd.range("{\"header\":{\"cluster_id\":\"7\",\"revision\":\"4\"}}");
      source.watch(LISTED, entries -> {});
    }
  }

  @Test
  void logsInWithTheCurrentPassword() throws Exception {
    Queue<String> passwords = new ArrayDeque<>(List.of("first", "second"));
    EtcdSettings open = EtcdWatchFixture.settings(etcd.endpoint());
    EtcdSettings settings =
        new EtcdSettings(
            open.endpoints(),
            open.layouts(),
            open.format(),
            Optional.of(new EtcdSettings.User("app", passwords::remove)),
            open.tls());
    etcd.answer("/v3/auth/authenticate", 200, "{\"token\":\"t\"}");
    etcd.onRange(request ->
        passwords.isEmpty()
            ? FakeGateway.RANGE
            : "{\"error\":\"etcdserver: invalid auth token\",\"code\":16}");
    try (EtcdSource source = EtcdWatchFixture.source(settings)) {
      assertThat(source.read(new Key("app", "main"))).isPresent();
    }
    assertThat(etcd.requests)
        .filteredOn(request -> request.startsWith("/v3/auth/"))
        .hasSize(2)
        .last()
        .asString()
        .contains("second");
  }
}
