package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that configuration reaches the other nodes of {@code agent --dev} through the peer port.
 */
@Timeout(600)
class DevConfigurationIT {
  /** A value that is too large for gossip, so that only the peer port can deliver it. */
  private static final JsonObject LARGE =
      JsonObject.builder()
          .put("text", Stream.generate(UUID::randomUUID).limit(5_000).toList().toString())
          .build();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @ParameterizedTest
  @ValueSource(strings = {"", "--peer-secret=0123456789abcdef"})
  void aLargeValueReachesAllNodes(String option) throws IOException {
    PackagedProgram cluster = start("--empty --products=shop " + option);
    String export =
        cluster.err().lines().filter(line -> line.startsWith("  export ")).findAny().orElseThrow();
    Files.writeString(temp.resolve("value.json"), LARGE.indented());
    Waiting.until(
        "the peer port",
        () -> {
          PackagedProgram members = programs.shell(temp, export + "; serf members");
          assertThat(members.status()).as(members.toString()).isZero();
          assertThat(members.out()).containsPattern("dev1 .*config_peer=");
        });

    PackagedProgram publish =
        programs.shell(temp, export + "; ./serf-handler config publish shop db --wait <value.json");

    assertThat(publish.status()).as(publish.toString()).isZero();
    Waiting.until(
        "the value", () -> assertThat(secondStore(cluster).names("shop")).containsExactly("db"));
    assertThat(cluster.terminate()).isZero();
  }

  @Test
  void theOtherNodesReceiveTheKeysOfAnEarlierRun() throws IOException, InterruptedException {
    LocalStore first = store(temp.resolve("conf"));
    List<Update> updates =
        List.of(
            Update.of(new Key("shop", "db"), 3, LARGE),
            Update.ofDeletion(new Key("shop", "old"), 2));
    for (Update update : updates) {
      assertThat(first.apply(update, "event").changed()).isTrue();
    }

    PackagedProgram cluster = start("");

    for (Update update : updates) {
      Waiting.until(
          "the key " + update.key(),
          () -> assertThat(secondStore(cluster).newest(update.key())).contains(update.version()));
    }
    assertThat(cluster.terminate()).isZero();
  }

  private PackagedProgram start(String options) throws IOException {
    Programs.writeLauncher(temp);
    return programs
        .shell(temp, "exec ./serf-handler agent --dev --nodes=2 " + options)
        .awaitErr("DNS server listening at");
  }

  private static LocalStore secondStore(PackagedProgram cluster) {
    Matcher log = Pattern.compile("dev2  RPC .* log (\\S+)").matcher(cluster.err());
    assertThat(log.find()).as(cluster.err()).isTrue();
    return store(Path.of(log.group(1)).resolveSibling("dev2"));
  }

  private static LocalStore store(Path directory) {
    return ConfigStoreSettings.open(
        Settings.defaults().with(SettingsTable.CONF_DIR, directory, "test"), notice -> {});
  }
}
