package io.github.serfhandler.app.upgrade;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.commands.Commands;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsSchema;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames;
import io.github.serfhandler.app.settings.legacy.FormerNames.FormerName;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Compares the names that users can type with the list of all names that were ever accepted, see
 * {@link SurfaceList}.
 */
class SurfaceTest {
  private final Set<String> today = new TreeSet<>();

  @Test
  void keepsCommandsAndFlags() throws IOException {
    CommandTable table = new Commands();
    for (String name : table.names()) {
      today.add("command " + name);
      Command command = table.find(name).orElseThrow();
      Stream.of(command.options(), command.settings(), FormerNames.flags(name))
          .flatMap(List::stream)
          .forEach(flag -> today.add("flag " + name + " " + flag.flag()));
    }
    SurfaceList.assertKept(Set.of("command", "flag"), today);
  }

  @Test
  void keepsSettings() throws IOException {
    JsonObject schema = object(JsonValue.parse(utf8(SettingsSchema.text())), "properties");
    SettingsTable.ALL.stream()
        .filter(Setting::inFile)
        .forEach(setting -> addSetting(setting.key(), object(schema, setting.key())));
    for (FormerName former : FormerNames.all()) {
      if (!former.name().matches("--.*|[A-Z_]+")) {
        today.add("setting " + former.name());
      }
    }
    SurfaceList.assertKept(Set.of("setting"), today);
  }

  /** Adds a setting with its fields, and each word that is a valid value. */
  private void addSetting(String name, JsonObject schema) {
    today.add("setting " + name);
    elements(schema, "enum").stream()
        // Skip true and false, which are aliases of on and off.
        .filter(word -> word instanceof JsonText)
        .forEach(word -> today.add("setting " + name + ": " + word.asText()));
    elements(schema, "anyOf").forEach(one -> addSetting(name, one.asObject()));
    schema.member("items").ifPresent(type -> addSetting(name, type.asObject()));
    object(schema, "properties")
        .members()
        .forEach((field, type) -> addSetting(name + "." + field, type.asObject()));
    if (schema.member("additionalProperties").orElse(null) instanceof JsonObject type) {
      addSetting(name + ".NAME", type);
    }
  }

  @Test
  void keepsEnvironmentVariables() throws IOException {
    SettingsTable.ALL.stream()
        .filter(setting -> setting.type().hasText())
        .forEach(setting -> today.add("variable " + setting.variable()));
    FormerNames.all().stream()
        .filter(former -> former.name().startsWith("SERF_"))
        .forEach(former -> today.add("variable " + former.name()));
    addMatches(Path.of("..", "serf-handler"), "\\$\\{(SERF_HANDLER_[A-Z_]+)", "variable ");
    addMatches(
        Path.of("..", "scripts/runtime/environment.sh"),
        "\\$\\{(SERF_HANDLER_[A-Z_]+)",
        "variable ");
    addMatches(
        Path.of("..", "packaging/container/entrypoint"),
        "\\$\\{(SERF_HANDLER_[A-Z_]+)",
        "variable ");
    SurfaceList.assertKept(Set.of("variable"), today);
  }

  @Test
  void keepsHttpRoutes() throws IOException {
    Path sources = Path.of("..", "core/src/main/java/io/github/serfhandler");
    for (String part : List.of("network/api", "network/metrics")) {
      try (Stream<Path> files = Files.walk(sources.resolve(part))) {
        for (Path file : files.filter(one -> one.toString().endsWith(".java")).toList()) {
          addMatches(file, "[rR]oute\\(\\s*(\"[A-Z]+\",\\s*\"/[^\"]*\")", "route ");
          addMatches(file, "catalogRoute\\(\\s*(\"/[^\"]*\")", "route GET ");
        }
      }
    }
    SurfaceList.assertKept(Set.of("route"), today);
  }

  @Test
  void keepsNamesInTemplates() throws IOException {
    // Another test ensures that this page is complete.
    Path page = Path.of("..", "docs/reference/templates.md");
    addMatches(page, "(?m)^- `([a-z]+)[(`]", "template ");
    SurfaceList.assertKept(Set.of("template"), today);
  }

  /** Adds the first group of each match, without quotes. */
  private void addMatches(Path file, String pattern, String kind) {
    try {
      Matcher matcher = Pattern.compile(pattern).matcher(Files.readString(file));
      while (matcher.find()) {
        today.add(kind + matcher.group(1).replaceAll(",\\s*", " ").replaceAll("[\"`]", ""));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private static JsonObject object(JsonValue parent, String name) {
    return parent.asObject().member(name).map(JsonValue::asObject).orElse(JsonObject.EMPTY);
  }

  private static List<JsonValue> elements(JsonObject parent, String name) {
    return parent.member(name).map(list -> list.asArray().elements()).orElse(List.of());
  }

  @Test
  void keepsProblemCodes() throws IOException {
    for (ProblemCode code : ProblemCode.values()) {
      today.add(
          "problem %s: number %d, kind %s"
              .formatted(code.word(), code.number(), code.kind().word()));
    }
    Problem.warning(ProblemCode.OTHER, "")
        .json()
        .members()
        .keySet()
        .forEach(field -> today.add("problem JSON field " + field));
    SurfaceList.assertKept(Set.of("problem"), today);
  }

  @Test
  void keepsContainerLabels() throws IOException {
    // FrozenLabelsTest checks what the labels mean.
    addMatches(
        Path.of("..", "docs/reference/docker.md"),
        "`(SERVICE_[\\w<>]+|traefik\\.[a-z.*]+|loadbalancer\\.[a-z.]+)[`=]",
        "label ");
    SurfaceList.assertKept(Set.of("label"), today);
  }
}
