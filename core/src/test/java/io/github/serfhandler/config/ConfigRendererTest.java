package io.github.serfhandler.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.WriteBatch;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.files.managed.ManagedFile;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConfigRendererTest {
  private static final Snapshot ANY = Snapshot.of(View.EMPTY);

  @TempDir Path folder;

  private ConfigRenderer renderer(ConfigRenderer.Format format) {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    return new ConfigRenderer(new PublishedConfig(List.of(folder), store), "shop", "db", format);
  }

  private String render(ConfigRenderer.Format format, String content) throws IOException {
    Files.createDirectories(folder.resolve("shop"));
    Files.writeString(folder.resolve("shop/db.json"), "{\"_version\": 3, " + content + "}");
    return text(renderer(format));
  }

  private static String text(ConfigRenderer renderer) {
    Utf8Buffer out = new Utf8Buffer();
    renderer.render(ANY, out);
    return StandardCharsets.UTF_8.decode(out.bytes()).toString();
  }

  private static final String CONTENT =
      """
      "user": "it's $HOME é", "port": 5432, "rate": 1e3, "on": true, "none": null, "empty": "",
      "hosts": ["a", {"b": "no"}], "pool": {"max-size": 5, "sub": {}}, "url": "http://h:1/?a=b#c"
      """;

  @Test
  void writesYaml() throws IOException {
    assertThat(render(ConfigRenderer.Format.YAML, CONTENT))
        .isEqualTo(
            """
            empty: ""
            hosts:
              - a
              - b: "no"
            none: null
            "on": true
            pool:
              max-size: 5
              sub: {}
            port: 5432
            rate: 1.0e+3
            url: "http://h:1/?a=b#c"
            user: "it's $HOME é"
            """);
  }

  /** YAML 1.1 needs a dot and a sign in numbers with an exponent. */
  @ParameterizedTest
  @CsvSource({"1e-05, 1.0e-05", "-2E7, -2.0E+7", "1.5e3, 1.5e+3", "0.5, 0.5", "10, 10"})
  void writesNumbersThatAllVersionsOfYamlRead(String number, String expected) throws IOException {
    assertThat(render(ConfigRenderer.Format.YAML, "\"a\": " + number))
        .isEqualTo("a: " + expected + "\n");
  }

  @Test
  void writesVariablesWithoutShellExpansion() throws IOException {
    assertThat(render(ConfigRenderer.Format.ENV, CONTENT))
        .isEqualTo(
            """
            empty=
            hosts_0=a
            hosts_1_b=no
            none=
            on=true
            pool_max_size=5
            port=5432
            rate=1e3
            url='http://h:1/?a=b#c'
            user="it's \\$HOME é"
            """);
    assertThat(render(ConfigRenderer.Format.ENV, "\"a\": \"'\\\"\\\\`$x\""))
        .isEqualTo("a=\"'\\\"\\\\\\`\\$x\"\n");
  }

  @Test
  void writesPropertiesThatJavaCanRead() throws IOException {
    String odd = " a = b:\\n#\\t\\\\ é\\u0001";
    Properties read = new Properties();
    read.load(
        new StringReader(
            render(
                ConfigRenderer.Format.PROPERTIES,
                "\"# a:b=\": {\"x\": [\"" + odd + "\"]}, \"port\": 1")));
    assertThat(read)
        .containsExactlyInAnyOrderEntriesOf(
            Map.of("# a:b=.x[0]", " a = b:\n#\t\\ é\u0001", "port", "1"));
  }

  @ParameterizedTest
  @CsvSource({
    "YAML, 'z: 1\nb:\n  x: 2\n  a: 3\n'",
    "ENV, 'z=1\nb_x=2\nb_a=3\n'",
    "PROPERTIES, 'z=1\nb.x=2\nb.a=3\n'",
  })
  void keepsTheOrderInWhichSomebodyPublished(ConfigRenderer.Format format, String expected)
      throws InterruptedException {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    LocalStore store = new LocalStore(folder, files, Clock.systemUTC(), 1, notice -> {});
    JsonObject content = JsonValue.parse("{\"z\": 1, \"b\": {\"x\": 2, \"a\": 3}}").asObject();
    store.apply(Update.of(new Key("shop", "db"), 1, content), "test");
    assertThat(text(renderer(format))).isEqualTo(expected);
  }

  @Test
  void rejectsValuesThatVariablesCannotHold() {
    assertThatThrownBy(() -> render(ConfigRenderer.Format.ENV, "\"pem\": \"a\\nLD_PRELOAD=b\""))
        .isInstanceOf(RenderException.class)
        .hasMessageContaining("the value of pem in shop/db contains a line break")
        .hasMessageNotContaining("LD_PRELOAD");
    assertThatThrownBy(() -> render(ConfigRenderer.Format.ENV, "\"a-b\": 1, \"a_b\": 2"))
        .hasMessageContaining("two fields of shop/db map to the same name a_b; rename one");
  }

  @Test
  void updatesTheFileWithTheKey() throws IOException {
    ConfigRenderer renderer = renderer(ConfigRenderer.Format.JSON);
    assertThatThrownBy(() -> text(renderer))
        .hasMessageContaining("this node does not have the configuration shop/db; publish it");
    assertThat(renderer.isStale()).isFalse();
    assertThat(render(ConfigRenderer.Format.JSON, "\"a\": 1")).isEqualTo("{\n    \"a\": 1\n}\n");
    assertThat(renderer.isStale()).isTrue();
    assertThat(text(renderer)).contains("1");
    assertThat(renderer.isStale()).isFalse();
  }

  private static Snapshot subscribed(String product) {
    return subscribed(ProductSubscription.of(List.of(product), List.of()));
  }

  private static Snapshot subscribed(ProductSubscription subscription) {
    return new Snapshot("n", Catalog.EMPTY, View.EMPTY, Map.of(), Map.of(), subscription);
  }

  /**
   * The rendered copy must be removed together with conf/shop/db.json when the key is deleted or
   * the node leaves the product.
   */
  @Test
  void removesItsFileWithTheKey() throws Exception {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    LocalStore store = new LocalStore(folder, files, Clock.systemUTC(), 10, notice -> {});
    Path copy = folder.resolve("copies/db.env");
    FileSpec spec = FileSpec.of(copy, renderer(ConfigRenderer.Format.ENV)).build();
    ManagedFile file = new ManagedFile(spec, files, files.originals(folder.resolve("own")));
    Utf8Buffer buffer = new Utf8Buffer();
    WriteBatch batch = files.batch();
    assertThatThrownBy(() -> file.update(subscribed("shop"), buffer, batch))
        .hasMessageStartingWith("cannot write " + copy + ": this node does not have");

    store.apply(Update.of(new Key("shop", "db"), 1, JsonObject.EMPTY), "test");
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.UPDATED);
    store.apply(Update.ofDeletion(new Key("shop", "db"), 2), "test");
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.REMOVED);
    assertThat(copy).doesNotExist();
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.UNCHANGED);

    store.apply(Update.of(new Key("shop", "db"), 3, JsonObject.EMPTY), "test");
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.UPDATED);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(copy)))
        .isEqualTo("rw-------");
    store.forget("shop");
    assertThatThrownBy(() -> file.update(ANY, buffer, batch)).isInstanceOf(RenderException.class);
    SortedSet<String> others = new TreeSet<>(List.of("bank"));
    Snapshot all = subscribed(new ProductSubscription(others, new TreeSet<>(), true));
    assertThatThrownBy(() -> file.update(all, buffer, batch)).isInstanceOf(RenderException.class);
    assertThat(copy).exists();
    Files.setPosixFilePermissions(copy, PosixFilePermissions.fromString("rw-r-----"));
    assertThat(file.update(subscribed("bank"), buffer, batch)).isEqualTo(WriteResult.REMOVED);
    store.apply(Update.of(new Key("shop", "db"), 4, JsonObject.EMPTY), "test");
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.UPDATED);
    assertThat(Files.getPosixFilePermissions(copy))
        .isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
    store.forget("shop");
    assertThat(file.update(subscribed("bank"), buffer, batch)).isEqualTo(WriteResult.REMOVED);

    Files.writeString(copy, "of somebody else");
    ManagedFile other = new ManagedFile(spec, files, files.originals(folder.resolve("other")));
    assertThatThrownBy(() -> other.update(subscribed("bank"), buffer, batch))
        .hasMessageStartingWith("cannot update " + copy + ": this node no longer belongs to")
        .hasMessageEndingWith("remove it if it is not needed");
    assertThat(copy).exists();
  }

  /**
   * A container sees only the inode that was mounted into it, not a new file with the same name.
   */
  @Test
  void emptiesItsFileWithTheKeyIfTheFileMustKeepItsInode() throws Exception {
    List<String> notices = new ArrayList<>();
    FileStore files = new FileStore(Clock.systemUTC(), notices::add);
    LocalStore store = new LocalStore(folder, files, Clock.systemUTC(), 10, notice -> {});
    Path copy = folder.resolve("db.env");
    FileSpec spec = FileSpec.of(copy, renderer(ConfigRenderer.Format.ENV)).inPlace().build();
    ManagedFile file = new ManagedFile(spec, files, files.originals(folder.resolve("own")));
    Utf8Buffer buffer = new Utf8Buffer();
    WriteBatch batch = files.batch();
    Key key = new Key("shop", "db");
    JsonObject content = JsonObject.builder().put("a", JsonValue.of("b")).build();

    store.apply(Update.of(key, 1, content), "test");
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.UPDATED);
    Path mounted = Files.createLink(folder.resolve("mounted"), copy);
    Files.setPosixFilePermissions(copy, PosixFilePermissions.fromString("rw-r-----"));
    store.apply(Update.ofDeletion(key, 2), "test");
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.REMOVED);
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.UNCHANGED);
    assertThat(mounted).isEmptyFile();
    assertThat(notices).containsExactly(copy + ": emptied: the configuration shop/db was deleted");

    store.apply(Update.of(key, 3, content), "test");
    assertThat(file.update(subscribed("shop"), buffer, batch)).isEqualTo(WriteResult.UPDATED);
    assertThat(mounted).hasContent("a=b");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(copy)))
        .isEqualTo("rw-r-----");
  }

  @ParameterizedTest
  @CsvSource({
    "ENV, n, 100000, 0",
    "ENV, n, 100000, []",
    "PROPERTIES, n, 100000, 0",
    "PROPERTIES, é, 100, 0"
  })
  void rejectsAValueThatExpandsBeyondTheLimit(
      ConfigRenderer.Format format, String letter, int count, String element) {
    String content =
        "\"%s\": [%s0]".formatted(letter.repeat(100_000), (element + ",").repeat(count));
    assertThatThrownBy(() -> render(format, content))
        .hasMessageContaining("shop/db is larger than 16 MiB");
  }
}
