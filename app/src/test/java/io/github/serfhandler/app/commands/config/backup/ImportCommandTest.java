package io.github.serfhandler.app.commands.config.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.FakeProductNodes;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code config import} with a fake agent. */
class ImportCommandTest {
  private static final String GOOD = entry("good", 3, "{\"a\":1}");
  private static final String WORKERS = "{\"key\":\"mail/WORKERS\",\"flags\":0,\"value\":\"NA==\"}";

  @TempDir Path folder;

  private final FakeProductNodes cluster = new FakeProductNodes().doesNotHold("node1");

  @AfterEach
  void stop() {
    cluster.close();
  }

  private static String entry(String key, long version, String content) {
    return "{\"product\":\"shop\",\"key\":\"%s\",\"version\":%d,\"content\":%s}"
        .formatted(key, version, content);
  }

  private Run importText(String text, String... options) throws IOException {
    return importFile(Files.writeString(folder.resolve("backup.json"), text), options);
  }

  private Run importFile(Path file, String... options) {
    List<String> args = new ArrayList<>(List.of("config", "import", file.toString()));
    args.addAll(List.of(cluster.option(), "--conf-dir=" + folder.resolve("conf")));
    args.addAll(List.of(options));
    return Run.of(args.toArray(new String[0]));
  }

  private Update published() {
    return FakeProductNodes.message(cluster.event()).update();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"a\":\"$ANSIBLE_VAULT;1.1;AES256 6231\"}",
        "{\"kind\":\"SealedSecret\"}",
        "{\"z\":1e999999999,\"a\":-0.10,\"n\":18446744073709551616}"
      })
  void restoresWhatANodeCanStoreUnchanged(String content) throws IOException {
    importText("[" + entry("db", 7, content) + "]").assertDone();
    assertThat(BackupFormat.write(published())).isEqualTo(entry("db", 7, content));
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 1, 20261217, 9007199254740991L})
  void keepsTheVersion(long version) throws IOException {
    importText("[" + entry("db", version, "{}") + "]").assertDone();
    assertThat(published().version().number()).isEqualTo(version);
  }

  /** Otherwise a node that returns with version 2 would replace the restored value. */
  @Test
  void raisesTheVersionOfAnEqualValue() throws IOException {
    String hash = JsonValue.parse("{\"a\":1}").sha256();
    cluster.key("node1", FakeProductNodes.status(1, hash, "", Optional.empty()));
    importText("[" + GOOD + "]").assertDone();
    assertThat(published().version().number()).isEqualTo(3);
  }

  static List<Arguments> invalidEntries() {
    String deep = "{\"a\":".repeat(65) + "1" + "}".repeat(65);
    String pair = "{\"key\":\"a/b\",\"flags\":%s,\"value\":%s}";
    return List.of(
        Arguments.of(entry("a b", 1, "{}"), "shop/a b", "key"),
        Arguments.of(entry("db", -1, "{}"), "shop/db", "not a valid version"),
        Arguments.of(entry("db", 1, "[]"), "shop/db", "expected an object"),
        Arguments.of(entry("db", 1, "{\"_version\":1}"), "shop/db", "_version"),
        Arguments.of(entry("db", 1, deep), "shop/db", "nested deeper"),
        Arguments.of(entry("db", 1, text(2000)), "shop/db", "peer.listen"),
        Arguments.of(entry("db", 1, text(1 << 20)), "shop/db", "1 MiB"),
        Arguments.of("{\"content\":{}}", "the entry in line 1", "product is missing"),
        Arguments.of(pair.formatted("18446744073709551616", "\"\""), "a/b", "2^64-1"),
        Arguments.of(pair.formatted("-1", "\"\""), "a/b", "2^64-1"),
        Arguments.of(pair.formatted("0", "\"yes\""), "a/b", "Base64"),
        Arguments.of(pair.formatted("0", "\"a b!\""), "a/b", "Base64"),
        Arguments.of(pair.formatted("0", "4"), "a/b", "Base64"),
        Arguments.of("{\"key\":\"a/b\",\"flags\":0}", "a/b", "value is missing"),
        Arguments.of("{\"key\":\"/a\",\"value\":\"\"}", "/a", "slash"));
  }

  private static String text(int length) {
    return "{\"a\":\"" + "x".repeat(length) + "\"}";
  }

  @ParameterizedTest(name = "{index}: {2}")
  @MethodSource("invalidEntries")
  void namesAKeyThatFailsAndImportsTheOthers(String entry, String name, String reason)
      throws IOException {
    Run run = importText("[" + entry + ",\n" + GOOD + "]");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err()).contains(name + " was not imported: ", reason, "1 of 2 keys failed");
    assertThat(published().key()).isEqualTo(new Key("shop", "good"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        ",{\"product\":\"shop\",\"key\":\"db\",\"vers",
        "][]",
        ",{\"product\":\"shop\",\"key\":\"db\",\"version\":1,\"content\":{\"a\":\"\\ud800\"}}]",
        ",{\"name\":\"something else\"}]",
        ",5]"
      })
  void importsNothingFromADamagedFile(String rest) throws IOException {
    importText("[" + GOOD + rest).assertFailed(1, "nothing was imported", "line 1");
    cluster.assertNothingSent();
  }

  @Test
  void rejectsAnEmptyFileButOnlyWarnsOfAnEmptyArray() throws IOException {
    importText("").assertFailed(1, "nothing was imported", "found the end");
    Run run = importText("[]\n");
    assertThat(run.status()).isZero();
    assertThat(run.err()).contains("contains no keys");
  }

  @Test
  void rejectsALargeFileOfAnotherKindWithoutLoadingIt() throws IOException {
    Path file = folder.resolve("disk.img");
    try (RandomAccessFile sparse = new RandomAccessFile(file.toFile(), "rw")) {
      sparse.setLength(3L << 30);
    }
    importFile(file).assertFailed(1, "nothing was imported", "expected an array");
  }

  @Test
  void skipsARepeatedEntryAndReportsAContradictingOne() throws IOException {
    Run run = importText("[%s,\n%s,\n%s]".formatted(GOOD, GOOD, entry("good", 4, "{}")));
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err()).contains("shop/good was not imported: lines 1 and 3", "1 of 3 keys");
    assertThat(published().version().number()).isEqualTo(3);
  }

  @ParameterizedTest
  @CsvSource({
    "mail/WORKERS, 0, '\"NA==\"', 34",
    "mail/, 0, '\"\"', ''",
    "shop/, 0, null, ''",
    "config/shop/data, 42, '\"YTog\\nMQ==\"', 613a2031",
    "é ?#%, 18446744073709551615, '\"AP+A\"', 00ff80"
  })
  void importsAConsulPairByteForByte(String name, String flags, String value, String hex)
      throws IOException {
    Run run =
        importText("[{\"key\":\"%s\",\"flags\":%s,\"value\":%s}]".formatted(name, flags, value));
    assertThat(run.assertDone().out()).startsWith("published " + name + " version 1 (");
    Update update = published();
    PlainPair pair = PlainPair.of(update.key(), update.content().orElseThrow()).orElseThrow();
    assertThat(update.key().product()).isEqualTo("shop");
    assertThat(pair.name()).isEqualTo(name);
    assertThat(Long.toUnsignedString(pair.flags())).isEqualTo(flags);
    assertThat(HexFormat.of().formatHex(pair.value())).isEqualTo(hex);
  }

  @ParameterizedTest
  @ValueSource(strings = {"shop/db", "config/shop/db", "config/shop/data"})
  void keepsTheBytesOfAJsonObjectInTheFolderOfAProduct(String name) throws IOException {
    importsAConsulPairByteForByte(name, "0", "\"eyB9\"", "7b207d");
  }

  @Test
  void replacesADifferentValueWithAConsulPairOnlyByForce() throws IOException {
    cluster.holds("node1", 4);
    Run run = importText("[" + WORKERS + "]");
    assertThat(run.status()).isEqualTo(1);
    assertThat(run.err()).contains("mail/WORKERS was not imported", "--force");
    cluster.assertNothingSent();
    importText("[" + WORKERS + "]", "--force").assertDone();
    assertThat(published().version().number()).isEqualTo(5);
  }

  @Test
  void replacesADeletionWithAConsulPairButNotWithAnOlderBackup() throws IOException {
    KeyStatus deleted = FakeProductNodes.status(4, "", "", Optional.empty());
    cluster.key("node1", deleted);
    assertThat(importText("[" + GOOD + "]").err()).contains("version 4 (deleted)", "--force");
    importText("[" + WORKERS + "]").assertDone();
    assertThat(published().version().number()).isEqualTo(5);
  }

  @Test
  void publishesNothingInADryRun() throws IOException {
    Run run = importText("[" + WORKERS + "," + GOOD + "]", "--dry-run");
    assertThat(run.status()).isZero();
    assertThat(run.err()).contains("takes effect in parts, because this node has no daemon");
    assertThat(run.out())
        .contains("would publish mail/WORKERS version 1", "would publish shop/good version 3");
    cluster.assertNoEvent();
  }

  @Test
  @Tag("slow")
  void previewsAValueWithManyLines() throws IOException {
    cluster.servingPeers();
    String content = "{\"a\":[" + "0,".repeat(200_000) + "0]}";
    Run run = importText("[" + entry("db", 1, content) + "]", "--dry-run").assertDone();
    assertThat(run.out().lines().filter("+        0,"::equals).count()).isEqualTo(200_000);
  }
}
