package io.github.serfhandler.source.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.EtcdOptions;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code EtcdSource} with a real etcd. All tests share one server and use different keys. */
@Timeout(600)
class EtcdSourceIT {
  @TempDir static Path folder;
  private static EtcdNode etcd;

  @BeforeAll
  static void start() {
    etcd = EtcdNode.in(folder);
    // Raise the limit so that a value can exceed the maximum response size.
    etcd.start(EtcdOptions.DEFAULT.withFlag("--max-request-bytes=4194304"));
  }

  @AfterAll
  static void stop() {
    etcd.close();
  }

  private static EtcdWatchFixture follow(String prefix) {
    return new EtcdWatchFixture(EtcdWatchFixture.settings(etcd.endpoint(), prefix))
        .awaitListings(1);
  }

  @Test
  void listsInPagesAndThenReportsChanges() throws Exception {
    for (int from = 0; from < 600; from += 100) {
      StringBuilder puts = new StringBuilder();
      for (int i = from; i < from + 100; i++) {
        puts.append(i == from ? "" : ",")
            .append(EtcdWriter.putOp("/pages/app/key" + i, "{\"n\":" + i + "}"));
      }
      EtcdWriter.post(etcd.endpoint(), "/v3/kv/txn", "{\"success\":[" + puts + "]}");
    }
    try (EtcdWatchFixture run = follow("/pages")) {
      assertThat(run.values()).hasSize(600).containsEntry("app/key599", "{\"n\":599}");
      assertThat(run.listings.get(0).store()).matches("cluster [0-9]+");

      etcd.put("/pages/app/key1", "{\"new\":1}");
      etcd.delete("/pages/app/key2");
      EtcdWriter.post(
          etcd.endpoint(),
          "/v3/kv/txn",
          "{\"success\":["
              + EtcdWriter.putOp("/pages/a/x", "1")
              + ","
              + EtcdWriter.putOp("/pages/a/y", "2")
              + "]}");
      EtcdWatchFixture.await(() -> run.allChanges().size() == 4);

      List<SourceEntry> changes = run.allChanges();
      assertThat(changes)
          .extracting(entry -> entry.key().toString())
          .containsExactly("app/key1", "app/key2", "a/x", "a/y");
      assertThat(changes.get(0).revision()).isEqualTo(run.listings.get(0).revision() + 1);
      assertThat(changes.get(1).isDeletion()).isTrue();
      // The changes of a transaction arrive in one response, which may also contain earlier
      // changes.
      assertThat(run.changes.get(run.changes.size() - 1))
          .as("a transaction")
          .endsWith(changes.get(2), changes.get(3));
      assertThat(run.source.read(new Key("app", "key1"))).contains(changes.get(0));
      assertThat(run.source.read(new Key("app", "none"))).isEmpty();
      assertThat(run.failures).isEmpty();
    }
  }

  @Test
  void reportsHostileKeysAndAcceptsHostileValues() {
    String value = "{\"a\":\"$(touch x) `id` '; \\\" \\n\\u0000\"}";
    etcd.put("/odd/app/good", value);
    etcd.put("/odd/app/tail", "\u0001\u0002 no JSON");
    etcd.put("/odd/app/../../etc/passwd", "{}");
    etcd.put("/odd/short", "{}");
    for (String folder : List.of("/odd", "/odd/", "/odd/app", "/odd/app/", "/odd/app/good/")) {
      etcd.put(folder, "");
    }
    etcd.put("/odd/routes/", "init_dir");
    etcd.put("/odd/app/$(id)", "{}");
    etcd.put("/odd/app/new\nline", "{}");
    byte[] notUtf8 = {'/', 'o', 'd', 'd', '/', 'a', '/', (byte) 0xff, 0};
    EtcdWriter.put(etcd.endpoint(), notUtf8, "{}".getBytes(StandardCharsets.UTF_8));
    byte[] bytes = {(byte) 0xff, 0, 1};
    EtcdWriter.put(etcd.endpoint(), "/odd/app/bytes".getBytes(StandardCharsets.UTF_8), bytes);
    try (EtcdWatchFixture run = follow("/odd")) {
      assertThat(run.values())
          .containsOnlyKeys("app/good", "app/tail", "app/bytes")
          .containsEntry("app/good", value);
      assertThat(run.skipped.keySet())
          .containsExactlyInAnyOrder(
              "/odd/app/../../etc/passwd",
              "/odd/short",
              "/odd/app/$(id)",
              "/odd/app/new\\nline",
              "/odd/a/\ufffd\\u0000");

      etcd.put("/odd/app/$(id)2", "{}");
      EtcdWatchFixture.await(() -> run.skipped.containsKey("/odd/app/$(id)2"));
    }
  }

  @Test
  void reportsLongNamesAndValuesAndSyncsTheOthers() {
    String mebibyte = "x".repeat(1024 * 1024);
    for (String key : List.of("a", "b", "c")) {
      EtcdWriter.put(etcd.endpoint(), "/big/app/" + key, mebibyte);
    }
    // This value exceeds the maximum response size.
    EtcdWriter.put(etcd.endpoint(), "/big/app/f", "x".repeat(3 * 1024 * 1024));
    EtcdWriter.put(etcd.endpoint(), "/big/app/1" + mebibyte, "{}");
    EtcdWriter.put(etcd.endpoint(), "/big/app/2" + mebibyte + "x".repeat(700 * 1024), "{}");
    etcd.put("/big/app/g", "{}");
    try (EtcdWatchFixture run = follow("/big")) {
      assertThat(run.values()).containsOnlyKeys("app/a", "app/b", "app/c", "app/g");
      assertThat(run.unusable).containsOnlyKeys("app/f");
      assertThat(run.skipped.keySet())
          .hasSize(2)
          .allMatch(name -> name.length() < 210 && name.endsWith("xxx..."));

      EtcdWriter.put(etcd.endpoint(), "/big/app/h", "x".repeat(3 * 1024 * 1024));
      EtcdWatchFixture.await(() -> run.unusable.containsKey("app/h"));
      etcd.put("/big/app/i", "{}");
      EtcdWatchFixture.await(() -> run.values().containsKey("app/i"));
      assertThatThrownBy(() -> run.source.read(new Key("app", "f")))
          .isInstanceOf(SourceException.class)
          .hasMessageContaining("app/f")
          .hasMessageContaining("bytes");
      assertThat(run.failures).isEmpty();
    }
    etcd.ctl("del", "--prefix", "/big/");
  }

  @Test
  void reportsKeysWithoutTheFirstSlash() {
    etcd.put("/slash/app/main", "{}");
    etcd.put("slash/app/web", "{}");
    etcd.put("slash/readme", "{}");
    try (EtcdWatchFixture run = follow("/slash")) {
      assertThat(run.values()).containsOnlyKeys("app/main");
      assertThat(run.hints)
          .containsExactly(
              "not read: slash/app/web; keys must begin with a slash, as in /slash/app/web");
    }
    etcd.ctl("del", "--prefix", "slash/");
  }

  @Test
  void usesTheNextServerIfOneIsDown() throws Exception {
    etcd.put("/several/app/main", "{}");
    EtcdSettings one = EtcdWatchFixture.settings(etcd.endpoint(), "/several");
    EtcdSettings both =
        new EtcdSettings(
            List.of(URI.create("http://127.0.0.1:1"), etcd.endpoint()),
            one.layouts(),
            one.format(),
            one.user(),
            one.tls());
    try (EtcdWatchFixture run = new EtcdWatchFixture(both).awaitListings(1)) {
      assertThat(run.source.read(new Key("app", "main"))).isPresent();
      assertThat(run.failures).isEmpty();
    }
  }

  @Test
  void detectsAWatchThatStoppedWithoutClosing() {
    try (Relay relay = Relay.to(etcd.host(), etcd.endpoint().getPort())) {
      URI near = URI.create("http://127.0.0.1:" + relay.port());
      try (EtcdWatchFixture run =
          new EtcdWatchFixture(EtcdWatchFixture.settings(near, "/dead")).awaitListings(1)) {
        etcd.put("/dead/app/main", "{\"n\":1}");
        run.awaitValue("{\"n\":1}");
        relay.swallowWatches();
        etcd.put("/dead/app/main", "{\"n\":2}");
        run.awaitValue("{\"n\":2}");

        relay.swallowWatches();
        etcd.delete("/dead/app/main");
        EtcdWatchFixture.await(() -> run.values().isEmpty());

        assertThat(run.failures).isEmpty();
      }
    }
  }

  @Test
  void theFirstPatternThatHasAKeyTakesPrecedence() {
    etcd.put("/all/shop/db", "{\"of\":\"all\"}");
    etcd.put("/all/shop/mail", "{\"of\":\"all\"}");
    etcd.put("/all/site/shop/db", "{\"of\":\"site\"}");
    EtcdSettings settings = EtcdWatchFixture.settings(etcd.endpoint(), "/all/site", "/all");
    try (EtcdWatchFixture run = new EtcdWatchFixture(settings).awaitListings(1)) {
      assertThat(run.values())
          .containsExactly(
              entry("shop/db", "{\"of\":\"site\"}"), entry("shop/mail", "{\"of\":\"all\"}"));
      assertThat(run.skipped)
          .containsExactly(entry("/all/shop/db", "/all/site/shop/db takes precedence"));

      etcd.put("/all/shop/db", "{\"of\":\"all, again\"}");
      etcd.put("/all/site/shop/mail", "{\"of\":\"site\"}");
      EtcdWatchFixture.await(() -> run.values().get("shop/mail").contains("site"));
      assertThat(run.values()).containsEntry("shop/db", "{\"of\":\"site\"}");

      etcd.delete("/all/site/shop/db");
      EtcdWatchFixture.await(() -> run.values().get("shop/db").contains("all, again"));
      etcd.delete("/all/shop/db");
      EtcdWatchFixture.await(() -> !run.values().containsKey("shop/db"));
      assertThat(run.failures).isEmpty();
    }
    etcd.ctl("del", "--prefix", "/all/");
  }

  @Test
  void publishesNoLocksOfEarlierBuilds() {
    etcd.put("serf-handler/lineage", "0123456789abcdef");
    etcd.put("serf-handler/watch/0123456789abcdef", "process 7");
    etcd.put("shop/db", "text");
    EtcdSettings settings =
        new EtcdSettings(
            List.of(etcd.endpoint()),
            List.of(KeyLayout.parse("PRODUCT/KEY")),
            ValueFormat.TEXT,
            Optional.empty(),
            EtcdSettings.Tls.DEFAULT);
    try (EtcdWatchFixture run = new EtcdWatchFixture(settings).awaitListings(1)) {
      assertThat(run.values()).containsOnlyKeys("shop/db");
      assertThat(run.skipped.keySet()).noneMatch(name -> name.startsWith("serf-handler"));
    }
    etcd.ctl("del", "--prefix", "s");
  }

  @Test
  void isIdentifiedByTheNamesOfItsKeys() {
    try (EtcdSource source =
        EtcdWatchFixture.source(EtcdWatchFixture.settings(etcd.endpoint(), "/none"))) {
      assertThat(source.identity()).isEqualTo("etcd /none/PRODUCT/KEY");
    }
  }
}
