package io.github.serfhandler.app.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.control.AgentLock;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.validation.ChangeCommands;
import io.github.serfhandler.handler.Self;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ForkedNodeTest {
  @TempDir Path conf;

  private Set<String> products(Map<String, String> options, Map<String, String> tags) {
    System.Logger log = System.getLogger("io.github.serfhandler.event");
    return new ForkedNode(Self.of("n1", tags), SettingsLoader.load(Map.of(), options), log)
        .subscription()
        .products();
  }

  @Test
  void keepsTheLastProductsWhileTheTagIsEmpty() throws IOException {
    Path folder = Files.createDirectory(conf.resolve(".serf-handler"));
    Path unused = Files.writeString(folder.resolve("products"), "crm:shop\n");
    Map<String, String> options = Map.of("--conf-dir", conf.toString());
    assertThat(products(options, Map.of())).containsExactlyInAnyOrder("crm", "shop");
    assertThat(products(options, Map.of("PRODUCTS", "shop"))).containsExactly("shop");
    assertThat(products(Map.of("--conf-dir", conf.toString(), "--products", ""), Map.of()))
        .isEmpty();
  }

  /** Serf may still invoke {@code event} after the daemon has been installed. */
  @Test
  void leavesTheCommandsOfRulesToAnAgentWithTheSameDirectory() throws Exception {
    Path ran = conf.resolve("ran");
    Path settings =
        Files.writeString(
            conf.resolve("settings.yml"),
            "conf_dir: %s\nconfig.rules: [{match: p/*, run: [touch, %s]}]\n".formatted(conf, ran));
    Settings loaded = SettingsLoader.load(Map.of(), Map.of("--config", settings.toString()));
    System.Logger log = System.getLogger("io.github.serfhandler.event");
    Key key = new Key("p", "db");
    Path status = conf.resolve(".serf-handler").resolve(ChangeCommands.STATUS_FILE);
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      Files.writeString(status, "{}");
      ForkedNode node = new ForkedNode(Self.of("n1", Map.of()), loaded, log);
      assertThat(node.replica().apply(Update.of(key, 1, JsonObject.EMPTY), "event").isError())
          .isFalse();
      assertThat(ran).doesNotExist();
    }
    ForkedNode alone = new ForkedNode(Self.of("n1", Map.of()), loaded, log);
    JsonObject next = JsonObject.EMPTY.with("a", JsonArray.EMPTY);
    assertThat(alone.replica().apply(Update.of(key, 2, next), "event").isError()).isFalse();
    assertThat(ran).exists();
  }
}
