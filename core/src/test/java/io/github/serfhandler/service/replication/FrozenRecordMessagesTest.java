package io.github.serfhandler.service.replication;

import static io.github.serfhandler.testing.FrozenMessages.SIXTH;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.memberlist.SerfMessage;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import io.github.serfhandler.testing.HeardReleases;
import io.github.serfhandler.testing.PerRelease;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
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
  private final NodeRecords records = new NodeRecords(System::nanoTime);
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
    return receivedBy("m1")
        .filter(json -> json.member(field).isPresent())
        .filter(json ->
            json.member("node").or(() -> json.member("by")).orElseThrow().asText().equals(node))
        .toList();
  }

  /** Returns the messages that a node received. */
  private Stream<JsonObject> receivedBy(String node) {
    return release.all(DirectMessages.NAME, "direct").stream()
        .filter(frozen -> frozen.node().equals(node) && !frozen.text().startsWith("node_test "))
        .map(frozen -> read(frozen.bytes()));
  }

  private static boolean isRecordOf(String node, JsonObject message) {
    return message.member("record").isPresent() && message.required("node").asText().equals(node);
  }

  private JsonObject firstRequestTo(String node) {
    return receivedBy(node)
        .filter(json -> json.member("ask").isPresent())
        .findFirst()
        .orElseThrow();
  }

  /** The sixth release added the field {@code format}, and the messages that depend on it. */
  private boolean hasFormat() {
    return release.compareTo(SIXTH) >= 0;
  }

  private NodeRecord firstRecord(String node) {
    return NodeRecord.parse(received(node, "record").get(0).required("record").asObject());
  }

  /** Creates a {@code RecordExchange} for a node of the captured cluster. */
  private RecordExchange exchange(String self) {
    return exchange(self, release.members());
  }

  private RecordExchange exchange(String self, List<Member> members) {
    RecordExchange.Sender sender =
        new SimpleSender() {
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
        new RecordExchange(
            new Scheduler(Clock.systemUTC(), now::get),
            sender,
            new HeardReleases(),
            records,
            files,
            new Random(1));
    exchange.updateMembers(self, Catalog.of(members));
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
        .allSatisfy(service -> {
          assertThat(service.reason()).isEqualTo("slow responses");
          assertThat(service.metadata().labels())
              .isEqualTo(new ServiceMetadata(List.of("v2"), Map.of("team", "y")));
          assertThat(service.metadata().weights()).isEqualTo(new InstanceMetadata.Weights(10, 1));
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
      assertThat((hasFormat() ? request : request.without("format")).without("id"))
          .isEqualTo(firstRequestTo("m1").without("id").with("by", JsonValue.of("m2")));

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
    JsonObject response =
        Stream.concat(receivedBy("m1"), receivedBy("m3"))
            .filter(json -> json.member("id").isPresent() && isRecordOf("m2", json))
            .findFirst()
            .orElseThrow();
    try (RecordExchange exchange = exchange("m2")) {
      release.all(DirectMessages.NAME, "direct").stream()
          .filter(frozen -> frozen.node().equals("m2") && !frozen.text().startsWith("node_test "))
          .filter(frozen -> read(frozen.bytes()).member("id").equals(response.member("id")))
          .forEach(frozen -> exchange.received(frozen.bytes()));
      work(exchange);
      assertThat(sent).contains(response);
    }
  }

  @PerRelease(since = SIXTH)
  void acceptsARecordThatItsOwnerSendsUnasked() {
    // The capture keeps only one of the identical messages to all nodes.
    String receiver = receivedBy("m1").anyMatch(json -> isRecordOf("m6", json)) ? "m1" : "m2";
    JsonObject offer =
        receivedBy(receiver).filter(json -> isRecordOf("m6", json)).findFirst().orElseThrow();
    assertThat(offer.member("id")).isEmpty();
    List<Member> members = release.members("members-at-the-end.json");
    try (RecordExchange exchange = exchange(receiver, members)) {
      exchange.received(RecordMessage.write(offer));
      exchange.updateMembers(receiver, Catalog.of(members));
      assertThat(records.get("m6").orElseThrow().json()).isEqualTo(offer.required("record"));
    }
  }

  /** Returns the response in which the new node m7 received the records of all nodes. */
  private JsonObject batchResponse() {
    return receivedBy("m7")
        .filter(json -> json.member("record").isPresent())
        .findFirst()
        .orElseThrow();
  }

  private Map<String, JsonValue> recordsIn(JsonObject response) {
    Map<String, JsonValue> byNode = new HashMap<>();
    byNode.put(response.required("node").asText(), response.required("record"));
    response
        .required("others")
        .asArray()
        .forEach(one -> byNode.put(one.required("node").asText(), one));
    return byNode;
  }

  @PerRelease(since = SIXTH)
  void sendsTheSameResponseToARequestForSeveralRecords() {
    JsonObject response = batchResponse();
    String owner = response.required("node").asText();
    recordsIn(response).values().forEach(one -> records.put(NodeRecord.parse(one.asObject())));
    try (RecordExchange exchange = exchange(owner, release.members("members-at-the-end.json"))) {
      receivedBy(owner)
          .filter(json -> json.member("id").equals(response.member("id")))
          .forEach(request -> exchange.received(RecordMessage.write(request)));
      work(exchange);
      assertThat(sent).contains(response);
    }
  }

  @PerRelease(since = SIXTH)
  void requestsSeveralRecordsAtOnce() {
    JsonObject response = batchResponse();
    Map<String, JsonValue> frozen = recordsIn(response);
    try (RecordExchange exchange = exchange("m7", release.members("members-at-the-end.json"))) {
      work(exchange);
      assertThat(sent).hasSize(1);
      JsonObject request = sent.get(0);
      assertThat(receivedBy(response.required("node").asText()))
          .filteredOn(json -> json.member("id").equals(response.member("id")))
          .singleElement()
          .satisfies(
              json -> assertThat(json.members()).containsOnlyKeys(request.members().keySet()));

      // The request may go to another owner than in the capture.
      String owner = request.required("ask").asText();
      List<JsonValue> others =
          request.required("others").asArray().elements().stream()
              .map(name -> requireNonNull(frozen.get(name.asText())))
              .toList();
      exchange.received(
          RecordMessage.write(
              response
                  .with("id", request.required("id"))
                  .with("node", JsonValue.of(owner))
                  .with("record", requireNonNull(frozen.get(owner)))
                  .with("others", JsonArray.of(others))));

      assertThat(records.all())
          .extracting(NodeRecord::node)
          .containsExactlyInAnyOrder("m1", "m2", "m3", "m6");
    }
  }

  @PerRelease(since = SIXTH)
  void readsTheWeightAndTheHaproxyCheckOfADefinition() {
    records.put(NodeRecord.parse(requireNonNull(recordsIn(batchResponse()).get("m2")).asObject()));
    Catalog catalog = records.apply(Catalog.of(release.members("members-at-the-end.json")));
    assertThat(
            new CatalogMetadata(PublishedMetadata.NONE)
                .apply(catalog)
                .node("m2")
                .orElseThrow()
                .services())
        .extracting(
            ServiceRegistration::service, ServiceRegistration::weight, ServiceRegistration::check)
        .contains(tuple("closed", 30, "tcp"));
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
