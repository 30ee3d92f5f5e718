package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.memberlist.SerfMessage;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.HeardReleases;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests reading and writing of the service record messages that were captured from released nodes.
 */
@ParameterizedClass
@EnumSource(FrozenMessages.class)
class FrozenRecordMessagesTest {
  private static final byte[] SERF_KEY = "a-key-for-tests!".getBytes(UTF_8);

  @TempDir Path temp;
  private final NodeRecords records = new NodeRecords();
  private final List<JsonObject> sent = new ArrayList<>();
  private final AtomicLong now = new AtomicLong();

  private final FrozenMessages release;

  FrozenRecordMessagesTest(FrozenMessages release) {
    this.release = release;
  }

  private static JsonObject read(byte[] payload) {
    return RecordMessage.read(RecordMessage.text(payload));
  }

  /**
   * Returns the messages that m1 received about the given node and that contain the given JSON
   * field.
   */
  private List<JsonObject> received(String node, String field) {
    return release.all(DirectMessages.NAME, "direct").stream()
        .filter(frozen -> frozen.node().equals("m1") && !frozen.text().startsWith("node_test "))
        .map(frozen -> read(frozen.bytes()))
        .filter(json -> json.member(field).isPresent())
        .filter(
            json ->
                json.member("node").or(() -> json.member("by")).orElseThrow().asText().equals(node))
        .toList();
  }

  private NodeRecord firstRecord(String node) {
    return NodeRecord.parse(received(node, "record").get(0).required("record").asObject());
  }

  /** Creates a {@code RecordExchange} for a node of the captured cluster. */
  private RecordExchange exchange(String self) {
    RecordExchange.Sender sender =
        new RecordExchange.Sender() {
          @Override
          public void send(Collection<Member> members, byte[] message) {
            sent.add(read(message));
          }

          @Override
          public int maxPacket() {
            return SerfMessage.maxPayload(DirectMessages.NAME);
          }

          @Override
          public boolean isAvailable() {
            return true;
          }

          @Override
          public boolean hasFailed() {
            return false;
          }
        };
    RecordFiles files =
        new RecordFiles(
            new FileStore(Clock.systemUTC(), notice -> {}), temp, System.getLogger("test"));
    RecordExchange exchange =
        new RecordExchange(sender, new HeardReleases(), records, files, now::get, new Random(1));
    exchange.updateMembers(self, Catalog.of(release.members()));
    return exchange;
  }

  private void work(RecordExchange exchange) {
    now.addAndGet(Duration.ofMillis(100).toNanos());
    long unused = exchange.work();
  }

  @Test
  void appliesEachChangeAndWritesTheSameOne() {
    NodeRecord record = firstRecord("m2");
    List<String> hashes = new ArrayList<>();
    List<RecordedService> services = new ArrayList<>();
    for (JsonObject change : received("m2", "from")) {
      assertThat(record.isFollowedBy(change)).as(change.compact()).isTrue();
      NodeRecord next = record.after(change);
      assertThat(record.changeTo(next, change.required("secret").asText())).isEqualTo(change);
      for (String text : next.services().values()) {
        services.add(RecordedService.parse(text));
        assertThat(RecordedService.parse(text).text()).isEqualTo(text);
      }
      hashes.add(next.hash());
      record = next;
    }
    assertThat(hashes)
        .contains(Catalog.of(release.members()).node("m2").orElseThrow().tags().get(Node.RECORD));
    assertThat(record.services())
        .as("the last change removes it")
        .doesNotContainKey("shop/app:8080");
    assertThat(services)
        .extracting(RecordedService::state)
        .contains(
            RecordedService.State.WORKS,
            RecordedService.State.WARNS,
            RecordedService.State.FAILS,
            RecordedService.State.STARTING,
            RecordedService.State.DRAINED);
    assertThat(services)
        .filteredOn(service -> service.state() == RecordedService.State.WARNS)
        .allSatisfy(
            service -> {
              assertThat(service.reason()).isEqualTo("slow responses");
              assertThat(service.metadata().labels())
                  .isEqualTo(new ServiceMetadata(List.of("v2"), Map.of("team", "y")));
              assertThat(service.metadata().weights())
                  .isEqualTo(new InstanceMetadata.Weights(10, 1));
            });
    assertThat(services)
        .extracting(RecordedService::reason)
        .filteredOn(reason -> reason.startsWith("returns after"))
        .isNotEmpty()
        .allMatch(text -> LegacyReasons.readDown(text).isPlanned());
  }

  @Test
  void requestsARecordAndLearnsTheServicesThatTheTagsLack() {
    try (RecordExchange exchange = exchange("m2")) {
      work(exchange);
      JsonObject request =
          sent.stream()
              .filter(json -> json.required("ask").asText().equals("m1"))
              .findFirst()
              .orElseThrow();
      assertThat(request.without("id").without("format"))
          .isEqualTo(received("m2", "ask").get(0).without("id"));

      JsonValue id =
          sent.stream()
              .filter(json -> json.required("ask").asText().equals("m3"))
              .findFirst()
              .orElseThrow()
              .required("id");
      exchange.received(RecordMessage.write(received("m3", "record").get(0).with("id", id)));

      Catalog tags = Catalog.of(release.members());
      assertThat(tags.node("m3").orElseThrow().services()).hasSizeLessThan(10);
      assertThat(records.apply(tags).node("m3").orElseThrow().services()).hasSize(60);
    }
  }

  @Test
  void sendsTheSameResponseToARequest() {
    records.put(firstRecord("m2"));
    JsonObject response = received("m2", "record").get(0);
    try (RecordExchange exchange = exchange("m2")) {
      release.all(DirectMessages.NAME, "direct").stream()
          .filter(frozen -> frozen.node().equals("m2") && !frozen.text().startsWith("node_test "))
          .filter(frozen -> read(frozen.bytes()).member("id").equals(response.member("id")))
          .forEach(frozen -> exchange.received(frozen.bytes()));
      work(exchange);
      assertThat(sent).contains(response);
    }
  }

  @Test
  void writesTheSamePacketsForTheSerfPort() throws GeneralSecurityException {
    List<String> names = new ArrayList<>();
    for (Message frozen : release.all("serf_port", "packet")) {
      String plain = decrypt(frozen.bytes(), 0);
      assertThat(withoutId(decrypt(SerfMessage.packet(rewrite(plain), SERF_KEY), 0)))
          .isEqualTo(withoutId(plain));
      names.add(string(plain, "Name"));
    }
    assertThat(names).contains(DirectMessages.NAME, "config_updated");
  }

  @Test
  void writesTheSameStreamsForTheSerfPort() throws GeneralSecurityException {
    for (Message frozen : release.all("serf_port", "stream")) {
      String plain = decrypt(frozen.bytes(), 5);
      assertThat(withoutId(decrypt(SerfMessage.stream(rewrite(plain), SERF_KEY), 5)))
          .isEqualTo(withoutId(plain));
    }
  }

  /** Re-encodes a decrypted query or user event with our own encoder. */
  private static byte[] rewrite(String plain) {
    long time =
        ByteBuffer.wrap(plain.getBytes(ISO_8859_1))
            .getLong(plain.indexOf("LTime") + "LTime".length() + 1);
    String name = string(plain, "Name");
    byte[] payload = string(plain, "Payload").getBytes(ISO_8859_1);
    return name.equals(DirectMessages.NAME)
        ? SerfMessage.query(name, payload, time)
        : SerfMessage.userEvent(new UserEvent(time, name, Payload.of(payload), false));
  }

  /** Returns the MessagePack string after the name of a field. */
  private static String string(String plain, String field) {
    int at = plain.indexOf(field) + field.length();
    if (plain.charAt(at) == 0xda) {
      return plain.substring(at + 3, at + 3 + (plain.charAt(at + 1) << 8) + plain.charAt(at + 2));
    }
    return plain.substring(at + 1, at + 1 + (plain.charAt(at) & 0x1f));
  }

  /** Removes the random ID of a query. */
  private static String withoutId(String plain) {
    return plain.replaceFirst("(?s)\\xa2ID\\xcf.{8}", "");
  }

  /**
   * Decrypts a message as memberlist does. The message consists of an authenticated header, a
   * version, a nonce and the ciphertext.
   */
  private static String decrypt(byte[] bytes, int header) throws GeneralSecurityException {
    assertThat(bytes[header]).as("the encryption version").isEqualTo((byte) 1);
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
    cipher.init(
        Cipher.DECRYPT_MODE,
        new SecretKeySpec(SERF_KEY, "AES"),
        new GCMParameterSpec(128, bytes, header + 1, 12));
    cipher.updateAAD(bytes, 0, header);
    byte[] plain = cipher.doFinal(bytes, header + 13, bytes.length - header - 13);
    return new String(bytes, 0, header, ISO_8859_1) + new String(plain, ISO_8859_1);
  }
}
