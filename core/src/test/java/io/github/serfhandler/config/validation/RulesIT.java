package io.github.serfhandler.config.validation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests rules with real checks, including checks that hang or fail. */
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RulesIT {
  private static final Duration LONG = Duration.ofSeconds(60);
  private static final JsonObject CONTENT =
      JsonValue.parse("{\"password\":\"5ecre7\",\"port\":80}").asObject();

  @TempDir Path folder;
  private final RecordingLog log = new RecordingLog();

  @Test
  void passesTheFileOnStandardInputAndAsAPrivateFile() throws Exception {
    Rules rules =
        rules(
            check(
                "cat > stdin; cp $1 file; echo $1 > path; stat -c %a $1 > modes;"
                    + " echo $SERF_HANDLER_PRODUCT $SERF_HANDLER_KEY $SERF_HANDLER_VERSION > env",
                LONG));
    assertThat(rules.rejection(update("shop", CONTENT))).isEmpty();
    String bytes = new String(update("shop", CONTENT).fileBytes(), UTF_8);
    assertThat(folder.resolve("stdin")).hasContent(bytes);
    assertThat(folder.resolve("file")).hasContent(bytes);
    assertThat(Files.readString(folder.resolve("modes"))).isEqualTo("600\n");
    assertThat(Files.readString(folder.resolve("env"))).isEqualTo("shop db 7\n");
    assertThat(Files.readString(folder.resolve("path")))
        .startsWith(own().toString())
        .endsWith(".json\n");
    assertThat(candidates()).isEmpty();
  }

  @Test
  void rejectsWithTheStatusButWithoutTheOutput() throws Exception {
    Rules rules = rules(check("cat; exit 3", LONG));
    assertThat(rules.rejection(update("shop", CONTENT))).contains("check failed (status 3)");
    assertThat(log.lines()).isEmpty();
    assertThat(candidates()).isEmpty();
  }

  @Test
  void logsTheOutputIfTheRuleAllowsIt() throws Exception {
    Rule plain = check("echo line 2 is bad; exit 1", LONG);
    Rule rule =
        new Rule(
            plain.match(),
            plain.schema(),
            plain.check(),
            plain.run(),
            plain.quiet(),
            plain.spread(),
            true,
            plain.rolling());
    assertThat(rules(rule).rejection(update("shop", CONTENT))).contains("check failed (status 1)");
    assertThat(log.lines()).containsExactly("WARNING the check for shop/*: line 2 is bad");
  }

  @Test
  void rejectsAfterTheTimeoutAndKillsTheProcessTree() throws Exception {
    Rules rules = rules(check("sleep 1000 & echo $! > child.pid; wait", Duration.ofSeconds(1)));
    assertThat(rules.rejection(update("shop", CONTENT))).contains("check failed (timed out)");
    Awaitility.await().atMost(LONG).until(() -> !lives(folder.resolve("child.pid")));
    assertThat(candidates()).isEmpty();
  }

  @Test
  void handlesChecksWithEndlessOutputOrUnreadInput() throws Exception {
    assertThat(rules(check("yes", Duration.ofSeconds(1))).rejection(update("shop", CONTENT)))
        .contains("check failed (timed out)");
    JsonObject large = CONTENT.with("x", JsonValue.of("y".repeat(500_000)));
    assertThat(rules(check("exec <&-; true", LONG)).rejection(update("shop", large))).isEmpty();
    assertThat(rules(check("kill -9 $$", LONG)).rejection(update("shop", large)))
        .contains("check failed (status 137)");
  }

  @Test
  void rejectsIfTheCheckCannotBeStarted() throws Exception {
    Path plain = folder.resolve("plain");
    Files.writeString(plain, "#!/bin/sh\n");
    Files.setPosixFilePermissions(plain, PosixFilePermissions.fromString("rw-r--r--"));
    for (String path : List.of(folder + "/missing", plain.toString())) {
      Rule rule = check(List.of(path, "{}"), LONG);
      assertThat(rules(rule).rejection(update("shop", CONTENT)))
          .contains("check failed (cannot be started)");
      assertThat(log.lines(Level.WARNING))
          .last()
          .asString()
          .contains("the check for shop/*: cannot start " + path)
          .contains("check that");
    }
    assertThat(candidates()).isEmpty();
    assertThat(log.lines()).noneMatch(line -> line.contains("5ecre7"));
  }

  @Test
  void checksMatchingRulesInOrderUntilOneRejects() throws Exception {
    Rules rules =
        rules(
            check("echo 1 >> asked", LONG),
            TestRules.of(
                KeyPattern.parse("other/*"),
                Optional.empty(),
                Optional.of(shell("exit 9", LONG)),
                Optional.empty()),
            check("echo 2 >> asked; exit 2", LONG),
            check("echo 3 >> asked; exit 3", LONG));
    assertThat(rules.rejection(update("shop", CONTENT))).contains("check failed (status 2)");
    assertThat(folder.resolve("asked")).hasContent("1\n2\n");
    assertThat(rules.rejection(update("free", CONTENT))).isEmpty();
  }

  @Test
  void checksTheSchemaFirst() throws Exception {
    Path file = folder.resolve("schema.json");
    String schema = "{\"properties\":{\"port\":{\"type\":\"string\"}}}";
    Rule rule =
        TestRules.of(
            KeyPattern.parse("*/*"),
            Optional.of(Schema.parse(file, schema)),
            Optional.of(shell("touch checked", LONG)),
            Optional.empty());
    Rules rules = rules(rule);
    rules.prepare();
    assertThat(rules.rejection(update("shop", CONTENT)).orElse(""))
        .startsWith("/port must be a string, not a number");
    assertThat(folder.resolve("checked")).doesNotExist();
    assertThat(rules.rejection(update("shop", CONTENT.without("port")))).isEmpty();
    assertThat(folder.resolve("checked")).exists();
  }

  @Test
  void rejectsIfTheSchemaIsUnusableAndLogsTheReason() throws Exception {
    Path file = folder.resolve("schema.json");
    String schema = "{\"type\":\"strin\"}";
    Rule rule =
        TestRules.of(
            KeyPattern.parse("*/*"),
            Optional.of(Schema.parse(file, schema)),
            Optional.empty(),
            Optional.empty());
    assertThat(rules(rule).rejection(update("shop", CONTENT)))
        .get()
        .asString()
        .contains(file.toString(), "not a valid JSON Schema: /type cannot be \"strin\"");
    assertThat(log.lines()).hasSize(1).first().asString().contains(file.toString());
    assertThatThrownBy(rules(rule)::prepare).isInstanceOf(SchemaException.class);
  }

  @Test
  void killsTheCheckAndDeletesItsFileWhenInterrupted() throws Exception {
    Rules rules = rules(check("echo $$ > root.pid; touch ready; sleep 1000", LONG));
    CompletableFuture<Boolean> interrupted = new CompletableFuture<>();
    Thread thread =
        new Thread(
            () -> {
              try {
                Optional<String> unused = rules.rejection(update("shop", CONTENT));
                interrupted.complete(false);
              } catch (InterruptedException e) {
                interrupted.complete(true);
              }
            },
            "caller");
    thread.start();
    Awaitility.await().atMost(LONG).until(() -> Files.exists(folder.resolve("ready")));
    assertThat(candidates()).isNotEmpty();
    thread.interrupt();
    assertThat(interrupted.get(LONG.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(candidates()).isEmpty();
    Awaitility.await().atMost(LONG).until(() -> !lives(folder.resolve("root.pid")));
  }

  @Test
  void writesNoFileIfNoArgumentNeedsOne() throws Exception {
    Rule rule =
        TestRules.of(
            KeyPattern.parse("*/*"),
            Optional.empty(),
            Optional.of(shell("cat > stdin", LONG)),
            Optional.empty());
    assertThat(rules(rule).rejection(update("shop", CONTENT))).isEmpty();
    assertThat(own()).doesNotExist();
  }

  private static Update update(String product, JsonObject content) {
    return Update.of(new Key(product, "db"), 7, content);
  }

  private Rules rules(Rule... rules) {
    return new Rules(List.of(rules), own(), log);
  }

  private Path own() {
    return folder.resolve(".serf-handler");
  }

  /** Returns the temporary files of checks. */
  private List<Path> candidates() throws IOException {
    if (!Files.exists(own())) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(own())) {
      return files.toList();
    }
  }

  private Rule check(String script, Duration timeout) {
    return check(List.of("/bin/sh", "-c", script, "check", "{}"), timeout);
  }

  private Rule check(List<String> argv, Duration timeout) {
    return TestRules.of(
        KeyPattern.parse("shop/*"),
        Optional.empty(),
        Optional.of(new Program(argv, timeout, Map.of(), Optional.of(folder))),
        Optional.empty());
  }

  private Program shell(String script, Duration timeout) {
    return new Program(List.of("/bin/sh", "-c", script), timeout, Map.of(), Optional.of(folder));
  }

  private static boolean lives(Path file) {
    try {
      String stat = Files.readString(Path.of("/proc", Files.readString(file).strip(), "stat"));
      return !stat.substring(stat.lastIndexOf(')')).startsWith(") Z");
    } catch (IOException e) {
      return false;
    }
  }
}
