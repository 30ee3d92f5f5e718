package io.github.serfhandler.config.metadata;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NodeMetadataTest {
  private static final Key KEY = NodeMetadata.key("shop", "db1", "db");

  private static JsonObject json(String text) {
    return JsonValue.parse(text.replace('\'', '"')).asObject();
  }

  private static InstanceMetadata tags(String... tags) {
    return new InstanceMetadata(new ServiceMetadata(List.of(tags), Map.of()));
  }

  @Test
  void readsWhatItWrites() {
    InstanceMetadata all =
        new InstanceMetadata(
            new ServiceMetadata(List.of("a, b", "c=d"), Map.of("", "ö")),
            new TreeMap<>(Map.of("wan", new TaggedAddress("db.example", 1))),
            new Weights(10, 1),
            /* isWarning= */ true);
    NodeMetadata node =
        new NodeMetadata(
            "db1", "db", new TreeMap<>(Map.of("5432", all, "[::1]:1", InstanceMetadata.NONE)));
    assertThat(NodeMetadata.of(KEY, node.content())).contains(node);
    assertThat(NodeMetadata.isKey(KEY.name())).isTrue();
    assertThat(NodeMetadata.isKey("service.node.web")).isFalse();

    SharedMetadata shared = new SharedMetadata(all.withWarning(false), true);
    assertThat(SharedMetadata.of(shared.content())).isEqualTo(shared);
    assertThat(new SharedMetadata(InstanceMetadata.NONE, false).content())
        .isEqualTo(json("{'meta':{},'tags':[]}")); // Older releases write this format.
  }

  /** Any cluster member can publish a metadata key with such content. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "{}",
        "{'node':'db2','service':'db','instances':{'1':{}}}",
        "{'node':'db1','service':'web','instances':{'1':{}}}",
        "{'node':1,'service':'db','instances':{}}",
        "{'node':'db1','service':'db','instances':[]}"
      })
  void ignoresWhatDoesNotFitItsKey(String content) {
    assertThat(NodeMetadata.of(KEY, json(content))).isEmpty();
  }

  @Test
  void ignoresWhatIsTooMuchOrOfAnotherKind() {
    String many =
        IntStream.range(0, 300).mapToObj(i -> "'" + i + "':{}").collect(Collectors.joining(","));
    String node = "{'node':'db1','service':'db','instances':{%s}}";
    assertThat(NodeMetadata.of(KEY, json(node.formatted(many)))).isEmpty();
    String odd =
        "'1':{'weights':{'passing':-1,'warning':99999999},'addresses':{'a':{'address':'x\\u0000'},'b':1},'warning':'yes'},'2':3";
    assertThat(NodeMetadata.of(KEY, json(node.formatted(odd))).orElseThrow().instances())
        .isEqualTo(Map.of("1", InstanceMetadata.NONE));
  }

  /**
   * Two concurrent first registrations need no action from an operator, so they are not reported as
   * a conflict.
   */
  @Test
  void twoFirstRegistrationsAreNoConflict(@TempDir Path folder) throws Exception {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    LocalStore store = new LocalStore(folder, files, Clock.systemUTC(), 1, notice -> {});
    for (boolean isRegistered : List.of(true, false)) {
      Key key = SharedMetadata.key("shop", isRegistered ? "db" : "web");
      UpdateResult unused = store.apply(shared(key, "primary", isRegistered), "test");
      UpdateResult second = store.apply(shared(key, "replica", isRegistered), "test");
      assertThat(second.notice().isPresent()).isEqualTo(!isRegistered);
    }
  }

  private static Update shared(Key key, String tag, boolean isRegistered) {
    return Update.of(key, 1, new SharedMetadata(tags(tag), isRegistered).content());
  }

  /** The mass-loss guard retains instances across a restart, but not their registrations. */
  @Test
  void knowsAnInstanceByItsAddressOrThatOfItsNode() throws Exception {
    PublishedMetadata published =
        new ShopMetadata()
            .shared("db", new ServiceMetadata(List.of("common"), Map.of()))
            .own("db1", "db", Map.of("1", tags("node"), "10.0.0.9:1", tags("own")))
            .build();
    Catalog catalog =
        Catalog.of(
            List.of(
                member("db1", "10.0.0.1", ALIVE, "svc=shop/db:1,shop/db:10.0.0.9:1,shop/db:2")));
    List<Instance> instances =
        catalog.view(ProductSubscription.of(List.of("shop"), List.of())).instances("shop", "db");
    assertThat(instances)
        .extracting(one -> published.of("shop", "db", one).labels().tags())
        .containsExactlyInAnyOrder(List.of("node"), List.of("own"), List.of("common"));
    Instance restored =
        new Instance(
            "db1", InetAddress.getByName("10.0.0.9"), 1, new ServiceRegistration("shop", "db", 1));
    assertThat(published.of("shop", "db", restored)).isEqualTo(tags("own"));
  }
}
