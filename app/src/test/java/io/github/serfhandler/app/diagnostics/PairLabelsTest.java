package io.github.serfhandler.app.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how messages name the pairs of Consul's KV API. */
class PairLabelsTest {
  private static final Key KEY = PlainPair.key("shop", "mail/$WORKERS");

  @TempDir private Path conf;
  private PairLabels labels;

  @BeforeEach
  void storeAPair() throws InterruptedException {
    Settings settings = Settings.defaults().with(SettingsTable.CONF_DIR, conf, "test");
    Update pair = Update.of(KEY, 1, new PlainPair("mail/$WORKERS", new byte[0], 0).content());
    LocalStore store = ConfigStoreSettings.open(settings, notice -> {});
    assertThat(store.apply(pair, "event").changed()).isTrue();
    labels = new PairLabels(() -> store);
  }

  @Test
  void namesAPairExceptInTheRemedyAndTheSubject() {
    Problem shown =
        labels.apply(
            Problem.warning(ProblemCode.KEY_FILE_EDITED, KEY + " was edited")
                .because("db, " + KEY.name())
                .fix("restore " + KEY)
                .naming(KEY.toString()));

    assertThat(shown.text()).isEqualTo("KV key \"mail/$WORKERS\" was edited");
    assertThat(shown.reason()).isEqualTo("db, KV key \"mail/$WORKERS\"");
    assertThat(shown.remedy()).isEqualTo("restore " + KEY);
    assertThat(shown.about()).isEqualTo(KEY.toString());
  }

  @Test
  void namesThePairOfARollingUpdate() {
    JsonValue progress = JsonValue.parse("[\"%s\", 2, 1, 3, \"web1\", false]".formatted(KEY));

    assertThat(labels.apply(RolloutProgress.parse(progress).toString()))
        .startsWith("rolling update of KV key \"mail/$WORKERS\" to version 2");
  }

  @Test
  void keepsPathsAndUnknownPairs() {
    String text = KEY.file(conf) + ", " + KEY + ".json, " + PlainPair.key("shop", "other");

    assertThat(labels.apply(text)).isEqualTo(text);
  }
}
