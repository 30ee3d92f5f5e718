package io.github.serfhandler.app.reference;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.Commands;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the table in {@code security.md} lists every command, and that no command works
 * without the rights listed for it.
 */
class CommandRightsTest {
  private static final String HEAD = "| command | needs |";
  private static final Pattern NAME = Pattern.compile("`([^`]+)`");

  /** Arguments for each command that changes what other nodes see and exits by itself. */
  private static final Map<String, String> ARGUMENTS =
      Map.of(
          "tags add",
          "shop/web:80",
          "tags remove",
          "shop/web:80",
          "drain",
          "shop/web",
          "undrain",
          "shop/web",
          "config publish",
          "shop db VALUE",
          "config set",
          "shop db a=3",
          "config rollback",
          "shop db",
          "config delete",
          "shop db",
          "config import",
          "EXPORT --force",
          "once",
          "shop/job -- true");

  /**
   * Commands that are not run because they need an editor or a configuration source. They publish
   * in the same way as the others.
   */
  private static final List<String> NOT_RUN =
      List.of("config edit", "etcd", "watch etcd", "watch dir", "watch store");

  @TempDir private Path folder;

  /** Returns the commands whose table rows require this right. */
  private static List<String> needing(String text) throws IOException {
    return Files.readAllLines(Path.of("../docs/reference/security.md")).stream()
        .dropWhile(line -> !line.equals(HEAD))
        .takeWhile(line -> !line.isEmpty())
        .map(line -> line.split("\\|", -1))
        .filter(cells -> cells[2].contains(text))
        .flatMap(cells -> NAME.matcher(cells[1]).results().map(name -> name.group(1)))
        .toList();
  }

  private Run run(String command, FakeAgent agent, String... options) {
    List<String> all = new ArrayList<>(List.of(command.split(" ", -1)));
    all.replaceAll(word -> word.replace("VALUE", folder.resolve("value.json").toString()));
    all.replaceAll(word -> word.replace("EXPORT", folder.resolve("export.json").toString()));
    int end = all.contains("--") ? all.indexOf("--") : all.size();
    all.addAll(
        end, List.of("--rpc-addr=" + agent.rpcAddr(), "--conf-dir=" + folder.resolve("conf")));
    all.addAll(end, List.of(options));
    return Run.of(all.toArray(String[]::new));
  }

  private List<String> files() throws IOException {
    List<String> texts = new ArrayList<>();
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.filter(one -> one.toString().endsWith(".json")).sorted().toList()) {
        texts.add(file + Files.readString(file));
      }
    }
    return texts;
  }

  private void assertRefused(String need, FakeAgent agent, String reason, String... options)
      throws IOException {
    List<String> before = files();
    List<String> commands = new ArrayList<>(needing(need));
    commands.removeAll(NOT_RUN);
    assertThat(commands).isNotEmpty().isSubsetOf(ARGUMENTS.keySet());
    for (String command : commands) {
      Run run = run(command + " " + ARGUMENTS.get(command), agent, options);
      assertThat(run.status()).as("%s: %s", command, run).isNotZero();
      assertThat(run.err()).as(command).contains(reason);
      assertThat(files()).as(command).isEqualTo(before);
    }
  }

  @Test
  void hasEachCommandOnce() throws IOException {
    assertThat(needing("")).containsExactlyInAnyOrderElementsOf(new Commands().names());
  }

  @Test
  void noneChangesAnythingWithoutItsKey() throws Exception {
    try (FakeAgent agent = FakeAgent.start()) {
      FileStore files = new FileStore(Clock.systemUTC(), line -> {});
      LocalStore store =
          new LocalStore(folder.resolve("conf"), files, Clock.systemUTC(), 2, line -> {});
      for (int i = 1; i <= 2; i++) {
        Update update =
            Update.of(new Key("shop", "db"), i, JsonObject.builder().put("a", i).build());
        var unused =
            new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL)
                .apply(update, "event");
      }
      Files.writeString(folder.resolve("value.json"), "{\"a\": 3}");
      Files.writeString(
          folder.resolve("export.json"),
          Run.of("config", "export", "--conf-dir=" + folder.resolve("conf"))
              .out()
              .replace(":2}", ":3}"));
      String key = Run.of("config", "keygen", "ops", "--out=" + folder.resolve("key")).out();
      Path settings = Files.writeString(folder.resolve("s.yml"), "config.trusted: " + key);
      assertRefused("signing key", agent, "signing", "--config=" + settings);
      assertThat(agent.requests("event")).isEmpty();
      assertRefused("RPC", agent.authKey("secret"), "rpc.auth");
    }
  }
}
