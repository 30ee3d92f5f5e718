package io.github.serfhandler.config;

import static io.github.serfhandler.testing.FrozenMessages.FOURTH;
import static io.github.serfhandler.testing.FrozenMessages.NINTH;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.ConfigStatus.ProductStatus;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.legacy.ResponseToken;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.PerRelease;
import io.github.serfhandler.testing.ShopNode;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests reading and writing of the configuration messages that were captured from released nodes.
 */
@ParameterizedClass
@EnumSource(FrozenMessages.class)
class FrozenConfigMessagesTest {
  private static final Key DB = new Key("shop", "db");

  @TempDir Path temp;

  private final FrozenMessages release;

  FrozenConfigMessagesTest(FrozenMessages release) {
    this.release = release;
  }

  private ConfigMessage event(String name, String part) {
    return ConfigMessage.parse(release.find(name, "event", part).bytes());
  }

  private KeyStatus key(String part) {
    return ConfigStatus.parse(release.find("config_status", "response", part).bytes())
        .key()
        .orElseThrow();
  }

  private String response(String part) {
    return release.find("config_updated", "response", part).text();
  }

  @Test
  void readsUpdatesDeletionsAndAnnouncements() {
    Update update = event("config_updated", "first version").update();
    assertThat(update.key()).isEqualTo(DB);
    assertThat(update.version().number()).isEqualTo(1);
    assertThat(update.content())
        .contains(JsonValue.parse("{\"port\":5432,\"host\":\"db1\"}").asObject());
    assertThat(update.authorship()).isEqualTo(new Authorship("root@m1", "first version"));
    assertThat(event("config_updated", "watched").isFromStore()).isTrue();

    Update deletion = event("config_deleted", "gone").deletion();
    assertThat(deletion.version()).isEqualTo(Version.ofDeletion(2));
    assertThat(deletion.authorship().message()).isEqualTo("no longer used");

    Announcement announcement = event("config_announced", "long").announcement();
    long number = announcement.version().number(); // The capture keeps one of two versions.
    JsonObject content =
        JsonObject.builder().put("text", (number == 1 ? "x" : "y").repeat(1500)).build();
    assertThat(announcement.version())
        .isEqualTo(Update.of(announcement.key(), number, content).version());
    assertThat(announcement.size()).isEqualTo(1511);
    assertThat(announcement.holder())
        .isEqualTo(release.find("config_announced", "event", "long").node());
  }

  @Test
  void writesTheSameUpdatesDeletionsAndAnnouncements() {
    for (String name : List.of("config_updated", "config_deleted")) {
      for (Message frozen : release.all(name, "event", "query")) {
        ConfigMessage message = ConfigMessage.parse(frozen.bytes());
        Update update = name.equals("config_updated") ? message.update() : message.deletion();
        byte[] written =
            message.wantsEffects()
                ? ConfigMessage.withEffects(update)
                : ConfigMessage.of(update, message.wantsAnswer(), message.isFromStore());
        assertThat(written).asString(UTF_8).isEqualTo(frozen.text());
      }
    }
    for (Message frozen : release.all("config_announced", "event")) {
      assertThat(ConfigMessage.of(ConfigMessage.parse(frozen.bytes()).announcement()))
          .isEqualTo(frozen.bytes());
    }
  }

  @Test
  void verifiesTheSignature() {
    Trust trust = Trust.of(List.of(PublicKey.parse(release.read("public-key.txt").strip())));
    Update update = event("config_updated", "signed").update();
    assertThat(trust.check(update.key(), update.version(), update.signature())).contains("ops");
  }

  @Test
  void readsAndWritesTheMetadataForOlderNodes() {
    Update shared = event("config_updated", "service.web").update();
    SharedMetadata common = SharedMetadata.of(shared.content().orElseThrow());
    assertThat(shared.key()).isEqualTo(SharedMetadata.key("shop", "web"));
    assertThat(common.metadata().labels())
        .isEqualTo(new ServiceMetadata(List.of("v1"), Map.of("team", "x")));
    assertThat(shared.content()).contains(common.content());

    Update own = event("config_updated", "service.node.").update();
    NodeMetadata node = NodeMetadata.of(own.key(), own.content().orElseThrow()).orElseThrow();
    assertThat(node.instances().values())
        .singleElement()
        .satisfies(one ->
            assertThat(one.labels().tags())
                .containsExactly(node.node().equals("m1") ? "primary" : "replica"));
    assertThat(own.content()).contains(node.content());
  }

  @Test
  void knowsTheSentencesThatRespondToAnUpdate() {
    assertThat(response("another content")).isEqualTo(ResponseToken.CONFLICT);
    assertThat(response("pending")).startsWith(ResponseToken.PENDING.write(""));
    assertThat(
            release.all("config_status", "response").stream()
                .map(Message::text)
                .filter(text -> text.contains("busy")))
        .hasSize(release == FOURTH ? 2 : 1)
        .allMatch(text -> text.startsWith(ResponseToken.BUSY.write("")));
  }

  @Test
  void respondsToAnUpdateWithTheSameSentences() {
    Clock clock = Clock.systemUTC();
    LocalStore store =
        new LocalStore(temp, new FileStore(clock, notice -> {}), clock, 1, notice -> {});
    ShopNode node =
        new ShopNode(
            temp,
            new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL),
            (level, text) -> {});
    List<String> responses = new ArrayList<>();
    Payload tie = release.find("config_updated", "query", "tie").payload();
    // The content {"x":2} has the greater hash, so it wins against the same version with {"x":1}.
    for (Payload payload : List.of(Payload.ofText(tie.text().replace("\"x\":1", "\"x\":2")), tie)) {
      responses.add(
          HandlerCall.run(
                  new ConfigHandler(), new QueryEvent(0, 0, 1, "config_updated", payload), node)
              .answer()
              .text());
    }
    assertThat(responses).containsExactly(response("ok"), response("another content"));
  }

  @Test
  void readsTheStatus() {
    assertThat(key("\"rejected\"").rejected()).contains(1L);
    assertThat(key("\"rejected\"").reason()).isEqualTo("check failed (status 1)");
    assertThat(key("trying").trying()).isEqualTo(2);
    assertThat(key("\"b\":").takenBack()).contains(3L);
    assertThat(key("\"o\":").fromStore()).isTrue();
    assertThat(key("\"h\":\"\"").version()).contains(Version.ofDeletion(2));
    assertThat(key("shop/slow").isPlanned()).isTrue();
    assertThat(
            ConfigStatus.parse(release.find("config_status", "response", ": waiting for ").bytes())
                .products())
        .singleElement()
        .extracting(ProductStatus::product, ProductStatus::drifted, ProductStatus::unreadable)
        .containsExactly("shop", 0, 0);
  }

  @Test
  void writesTheSameStatus() {
    for (Message frozen : release.all("config_status", "response")) {
      if (!frozen.text().startsWith("error: ")) {
        assertThat(ConfigStatus.parse(frozen.bytes()).payload())
            .asString(UTF_8)
            .isEqualTo(frozen.text());
      }
    }
  }

  @Test
  void readsAndWritesPreviews() {
    for (Message frozen : release.all("config_preview", "query")) {
      Update update = ConfigMessage.parse(frozen.bytes()).update();
      assertThat(ConfigMessage.ofPreview(update, Optional.empty(), true)).isEqualTo(frozen.bytes());
    }
    List<Preview> previews = new ArrayList<>();
    for (Message frozen : release.all("config_preview", "response")) {
      Preview preview = Preview.parse(frozen.bytes());
      assertThat(JsonValue.parse(preview.payload())).isEqualTo(JsonValue.parse(frozen.bytes()));
      previews.add(preview);
    }
    assertThat(previews)
        .containsExactly(new Preview("check failed (status 1)", ""), new Preview("", "runs sh"));
  }

  @Test
  void usesTheSameNames() {
    for (ConfigEvent event :
        List.of(
            ConfigEvent.UPDATED,
            ConfigEvent.DELETED,
            ConfigEvent.ANNOUNCED,
            ConfigEvent.DIGEST,
            ConfigEvent.STATUS,
            ConfigEvent.BATCH,
            ConfigEvent.PREVIEW)) {
      assertThat(release.all(event.wireName(), "event", "query")).isNotEmpty();
    }
  }

  @PerRelease(since = NINTH)
  void readsAndWritesATentativeUpdate() {
    Message frozen = release.find("etcd/config_updated", "event", "\"t\":");
    ConfigMessage message = ConfigMessage.parse(frozen.bytes());

    assertThat(message.isTentative()).isTrue();
    assertThat(ConfigMessage.tentative(message.update())).isEqualTo(frozen.bytes());
  }

  @PerRelease(since = NINTH)
  void readsAndWritesTheSourceTime() {
    Message frozen = release.find("signed/config_updated", "query", "purged");
    Update update = ConfigMessage.parse(frozen.bytes()).update();

    assertThat(update.authorship().sourceTime())
        .isEqualTo(JsonValue.parse(frozen.text()).required("at").asLong());
    assertThat(JsonValue.parse(ConfigMessage.withEffects(update)).member("at"))
        .isEqualTo(JsonValue.parse(frozen.text()).member("at"));
  }
}
