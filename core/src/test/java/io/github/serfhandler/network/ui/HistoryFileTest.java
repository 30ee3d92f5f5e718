package io.github.serfhandler.network.ui;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testing.Damage;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HistoryFileTest {
  @TempDir private Path folder;
  private HistoryFile file;
  private Path path;

  @BeforeEach
  void create() throws IOException {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    file = new HistoryFile(store, folder, new RecordingLog());
    path = folder.resolve(".serf-handler/dashboard.json");
    Files.createDirectories(path.getParent());
  }

  private static String entry(String names) {
    return "{\"first\":1,\"kind\":\"FAILED\",\"last\":2,\"subjects\":["
        + names
        + "],\"what\":\"failed, [at] \\\"once\\\"\"}";
  }

  @Test
  void readsWhatItWrote() {
    assertThat(file.read()).isEmpty();
    JsonObject history =
        JsonValue.parse("{\"changes\":[" + entry("\"a\",\"b\",\"c\"") + "],\"since\":{\"a\":1}}")
            .asObject();
    file.setLatest(history);
    file.write();
    assertThat(file.read()).contains(history);
  }

  @Test
  void countsTheNamesOfAnOldHistoryInsteadOfLoadingThem() throws IOException {
    try (Writer out = Files.newBufferedWriter(path, UTF_8)) {
      out.write("{\"changes\":[");
      for (int change = 0; change < 150; change++) {
        StringBuilder names = new StringBuilder();
        for (int node = 0; node < 4000; node++) {
          names.append(node == 0 ? "\"" : ",\"").append("node, \\\"").append(node).append("]\"");
        }
        out.write((change == 0 ? "" : ",") + entry(names.toString()));
      }
      out.write("," + entry("\"a\",\"b\",\"c\"") + "," + entry("\"a\"") + "],\"since\":{\"x\":1");
      for (int node = 0; node < 100_000; node++) {
        out.write(",\"node" + node + "\":" + node);
      }
      out.write("}}\n");
    }
    assertThat(Files.size(path)).isGreaterThan(10_000_000);

    JsonObject history = file.read().orElseThrow();
    String texts =
        JsonArray.ofTexts(
                HistoryFile.legacyChanges(history).stream().map(one -> one.text()).toList())
            .compact();
    assertThat(texts)
        .contains("node, \\\"0], node, \\\"1], node, \\\"2] and 3997 more failed, [at]")
        .contains("\"a, b, c failed", "\"a failed");
    assertThat(history.required("since").asObject().size()).isEqualTo(2000);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "{", "[]", "{\"changes\":[{\"subjects\":[\"a", "]]]]", "[[[[[[[[[[", "\u0000"})
  void beginsAnewWithADamagedHistory(String text) throws IOException {
    Files.writeString(path, text);
    assertThat(file.read()).isEmpty();
  }

  @Test
  void aDamagedFileIsIntactOrReported() throws Exception {
    file.setLatest(JsonValue.parse("{\"changes\":[" + entry("\"a\"") + "]}").asObject());
    file.write();
    Damage.assertIntactOrReported(folder, "dashboard.json", file::read);
  }
}
