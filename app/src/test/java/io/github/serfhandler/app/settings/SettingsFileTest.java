package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.InvalidValueException.LineError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.CharRange;
import net.jqwik.api.constraints.Chars;
import net.jqwik.api.constraints.StringLength;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class SettingsFileTest {
  @TempDir Path folder;

  private Settings load(String text) throws IOException {
    Path file = Files.writeString(folder.resolve("conf.yml"), text);
    // The secret on the command line has precedence.
    return SettingsLoader.load(
        Map.of(), Map.of("--config", file.toString(), "--rpc-auth", "another"));
  }

  /** Returns the problems of a text, as if it were the file conf.yml in the working directory. */
  private List<String> problems(String text) throws IOException {
    try {
      return load(text) == null ? List.of("nothing") : List.of();
    } catch (SettingsException e) {
      return e.problems().stream().map(problem -> problem.replace(folder + "/", "")).toList();
    }
  }

  @Test
  void saysFirstThatAFileIsMeantForAnotherTool() throws IOException {
    assertThat(problems("{\"node_name\": \"a\", \"bind\": \"10.0.0.1\"}").get(0))
        .startsWith("conf.yml: looks like a configuration of the Serf agent;");
    assertThat(problems("conf_dir: {{ directory }}\n").get(0))
        .startsWith("conf.yml: looks like an unrendered template;");
    assertThat(problems("[rpc]\naddr = \"a:1\"\n").get(0)).contains("TOML or INI");
  }

  @Test
  void readsNestedAndDottedKeysWithTheirLines() throws IOException {
    Settings settings =
        load(
            """
            # where the agent is
            rpc:
              addr: "[::1]:7373"   # v6
              timeout: 3s
            conf_dir: /etc/x

            products: [product1, product2]
            observe:
              - product3
            guard.enabled: off
            hosts: {slots: 8}
            poll:
            """);
    assertThat(SettingsTable.ALL)
        .filteredOn(setting -> settings.origin(setting).source() == Origin.Source.FILE)
        .extracting(setting ->
            settings.origin(setting).location().replaceAll(".*:", "")
                + " "
                + setting
                + "="
                + settings.text(setting))
        .containsExactly(
            "3 rpc.addr=[::1]:7373",
            "4 rpc.timeout=3s",
            "5 conf_dir=/etc/x",
            "7 products=product1:product2",
            "8 observe=product3",
            "11 hosts.slots=8",
            "10 guard.enabled=off");
  }

  @Test
  void readsAliasesAndMergeKeys() throws IOException {
    Settings settings =
        load(
            """
            files:
              defaults: off
              render:
                - &nginx
                  format: nginx
                  path: /1
                  reload: &reload [systemctl, reload, nginx]
                  wait: 1s
                - <<: *nginx
                  path: /2
                  wait: 2s
                - <<: [{format: env, path: /3, wait: 3s}, *nginx]
                - {format: json, path: /4, wait: 4s, reload: *reload}
            """);
    assertThat(FileSetting.specs(settings))
        .allMatch(file -> file.reload().isPresent())
        .extracting(file -> file.renderer().fileName() + file.path() + " " + file.waits().min())
        .containsExactly(
            "nginx_upstreams.conf/1 PT1S",
            "nginx_upstreams.conf/2 PT2S",
            "services.env/3 PT3S",
            "services.json/4 PT4S");
  }

  @Test
  void readsAnEmptyFileAsNoSettings() throws IOException {
    for (String text : List.of("", "\n\n", "# nothing\n", "---\n", "---\n...\n", "~\n")) {
      assertThat(problems(text)).isEmpty();
    }
  }

  static List<Arguments> mistakes() {
    return List.of(
        mistake("\nrpc:\n  adr: x\n", "3: rpc.adr: unknown key; did you mean rpc.addr?"),
        mistake("rcp:\n  addr: x\n", "1: rcp: unknown key; did you mean rpc?"),
        mistake(
            "config: x.yml\n",
            "1: config: is a group of settings; write them on indented lines below it"),
        mistake(
            "bogus:\n  deep: [1, {a: b}]\n",
            "1: bogus: unknown key; remove it, or install a version that supports it"),
        mistake(
            "conf_dir: a\nconf_dir: b\n",
            "2: conf_dir: is set twice; remove one (the other is on line 1)"),
        mistake(
            "rpc:\n  addr: a:1\nrpc.addr: b:1\n",
            "3: rpc.addr: is set twice; remove one (the other is on line 2)"),
        mistake("rpc: {}\nrpc: {}\n", "2: rpc: is set twice; remove one (the other is on line 1)"),
        mistake("conf_dir:\n", "1: conf_dir: has no value; specify one or remove the line"),
        mistake("conf_dir: null\n", "1: conf_dir: has no value; specify one or remove the line"),
        mistake(
            "guard: off\n",
            "1: guard: is a group of settings; write them on indented lines below it"),
        mistake(
            "hosts:\n  slots: [4]\n",
            "2: hosts.slots: must be a single value, not a list; write it on the same line as its key"),
        mistake(
            "conf_dir: {a: b}\n",
            "1: conf_dir: must be a single value, not a mapping; write it on the same line as its key"),
        mistake("products: [[a]]\n", "1: products: an entry is a list; use a string"),
        mistake(
            "a: &x [1]\nconf_dir: *y\n",
            "2: invalid YAML: an alias (*) without its anchor (&); quote a string that begins with *"),
        mistake(
            "rpc:\n\taddr: a:1\n",
            "2: invalid YAML: line 2 has a tab, which is not allowed as indentation, in column 1"),
        mistake(
            "conf_dir: !!python/object:os.system x\n",
            "1: YAML tags (!) are not supported; quote the value or remove the tag"),
        mistake(
            "- a\n",
            "1: the settings must be a mapping; use, for example, conf_dir: conf, with a space after the colon"),
        mistake(
            "rpc:\naddr: a:1\n",
            "2: addr: unknown key; to be rpc.addr, it must be indented below rpc:"),
        mistake("rpc:\n  addr:a:1\n", "1: rpc: a space is missing after addr:"),
        mistake(
            "rpc:\n- addr: a:1\n", "1: rpc: is a list; remove the dashes (-) before its settings"),
        mistake("--conf-dir: x\n", "1: --conf-dir: unknown key; did you mean conf_dir?"),
        mistake("confDir: x\n", "1: confDir: unknown key; did you mean conf_dir?"),
        mistake(
            "\u00a0conf_dir: x\n",
            "1: \u00a0conf_dir: unknown key; it has a no-break or other special space (U+00A0)"),
        mistake(
            "conf_dir: \u201c/x\u201d\n",
            "1: conf_dir: \"\u201c/x\u201d\" does not exist, and begins or ends with a quote, a space or an invisible character; remove it; it has a typographic quote (U+201C)"),
        mistake(
            "conf_dir: C:\\conf\n",
            "1: conf_dir: \"C:\\\\conf\" is a Windows path; use a path on this machine, such as /srv/conf"),
        mistake(
            "products:\n  shop:\n",
            "1: products: expected a list, but found a mapping; start each entry with a dash and a space, and remove the colon"),
        mistake(
            "conf_dir:/x\n",
            "1: the settings must be a mapping; use, for example, conf_dir: conf, with a space after the colon"),
        mistake(
            "conf_dir: '/x\nevents: on\n",
            "3: invalid YAML: the quote of line 1, column 11 is not closed"),
        mistake(
            "hello\n",
            "1: the settings must be a mapping; use, for example, conf_dir: conf, with a space after the colon"));
  }

  private static Arguments mistake(String text, String... problems) {
    return Arguments.of(text, List.of(problems));
  }

  @ParameterizedTest
  @MethodSource("mistakes")
  void reportsEachErrorWithItsLineAndTheFix(String text, List<String> problems) throws IOException {
    assertThat(problems(text))
        .containsExactlyElementsOf(problems.stream().map(p -> "conf.yml:" + p).toList());
  }

  static List<Arguments> brokenYaml() {
    return List.of(
        Arguments.of("rpc:\n\taddr: x\n", 2),
        Arguments.of("conf_dir: 'open\n", 2),
        Arguments.of("conf_dir: a: b\n", 1),
        Arguments.of("rpc:\n  addr: x\n timeout: 3s\n", 3),
        Arguments.of("[".repeat(100_000), 1),
        Arguments.of("conf_dir: a\n\u0000\n", 2));
  }

  @ParameterizedTest
  @MethodSource("brokenYaml")
  void reportsTheLineOfInvalidYaml(String text, int line) throws IOException {
    List<String> problems = problems(text);
    assertThat(problems).isNotEmpty();
    assertThat(problems.get(problems.size() - 1)).startsWith("conf.yml:" + line + ": ");
  }

  @Test
  void errorsContainNoValues() throws IOException {
    for (String value :
        List.of(
            "!hunter2!x y",
            "!hunter2 x",
            "*hunter2",
            "&hunter2",
            "@hunter2",
            "%hunter2",
            "`hunter2",
            "'hunter2",
            "\"hunter2\\q\"",
            "hunter2: x: y",
            "[hunter2",
            "{hunter2",
            "hunter2\n\thunter2",
            "|hunter2",
            "hunter2\u0007",
            "[hunter2]",
            "{hunter2: x}")) {
      String text = "rpc:\n  auth: " + value + "\n";
      assertThat(problems(text).toString()).as(value).doesNotContain("hunter2");
    }
  }

  @Test
  void acceptsAnyNumberOfAliases() {
    List<LineError> problems = new ArrayList<>();
    String text = "a: &a {tags: &t [v1]}\nb:\n" + "- *t\n- <<: *a\n".repeat(5000);
    assertThat(SettingsFile.parse(text, problems))
        .hasEntrySatisfying("b", list -> assertThat(list.items()).hasSize(10_000));
    assertThat(problems).isEmpty();
  }

  /** Returns one line whose aliases expand to millions of copies of a value. */
  private static String bomb(String key, String value) {
    StringBuilder line = new StringBuilder(key + ": [&a0 " + value);
    for (int i = 1; i < 12; i++) {
      line.append(", &a" + i + " [" + ("*a" + (i - 1) + ", ").repeat(9) + "]");
    }
    return line + "]\n";
  }

  @ParameterizedTest
  @ValueSource(strings = {"x", "''", "[]", "{}"})
  @Tag("slow")
  void rejectsAliasesThatGrowExponentially(String value) throws IOException {
    assertThat(problems(bomb("a", value)))
        .containsExactly("conf.yml:1: the aliases expand to more than 4 MiB; use fewer");
  }

  @Test
  void rejectsRecursiveAliases() throws IOException {
    for (String text : List.of("a: &a [*a, *a]", "a: &a {b: *a, c: *a}")) {
      assertThat(problems(text)).singleElement().asString().contains("inside its own anchor");
    }
    assertThat(problems("a: &a {<<: *a}")).singleElement().asString().contains("merge keys");
  }

  @Test
  void limitsMergeKeysEvenIfTheyCopyEmptyMappings() throws IOException {
    String text = "a: &a [&e {}" + ", *e".repeat(2000) + "]\nb:\n" + "- <<: *a\n".repeat(2000);
    assertThat(problems(text))
        .containsExactly("conf.yml:1: merge keys (<<) copy more than a million fields; use fewer");
  }

  @Test
  void appliesOneLimitToAllPartsOfAFileThatItSalvages() {
    Map<String, YamlNode> salvaged =
        SettingsFile.parseSeparately("a: [\nb: 1\n" + bomb("c", "x") + "d: 1\n");
    assertThat(salvaged).containsOnlyKeys("b");
    assertThat(salvaged.values()).map(YamlNode::line).containsExactly(2);
  }

  @Test
  void skipsUnknownNestingUpToALimit() throws IOException {
    String deep = "bogus: " + "[".repeat(49) + "]".repeat(49) + "\nconf_dir: x\n";
    assertThat(problems(deep))
        .singleElement()
        .asString()
        .startsWith("conf.yml:1: bogus: unknown key");
    assertThat(problems("bogus: " + "[".repeat(1_000_000)))
        .singleElement()
        .asString()
        .endsWith("is it the right file?");
  }

  @Property
  void readsAnyTextWithoutAnException(
      @ForAll
          @StringLength(max = 60)
          @Chars({'\n', ' ', ':', '-', '[', ']', '{', '}', '&', '*'})
          @CharRange(from = 'a', to = 'd')
          @Chars({'"', '\'', '!', '|', '>', '%', '@', '`', '#', ',', '?', '\t', '\r', '\ufeff'})
          String text) {
    List<LineError> problems = new ArrayList<>();
    Map<String, YamlNode> settings = SettingsFile.parse(text, problems);
    assertThat(settings).isNotNull();
    assertThat(problems).allMatch(problem -> problem.line() > 0);
  }

  @Test
  void limitsWhatFewAliasesExpandTo() throws IOException {
    StringBuilder lists = new StringBuilder("a0: &a0 [x, x, x]\n");
    for (int i = 1; i <= 16; i++) {
      lists.append("a%1$d: &a%1$d [*a%2$d, *a%2$d, *a%2$d]\n".formatted(i, i - 1));
    }
    String strings = "products: [&a " + "x".repeat(100_000) + ", *a".repeat(10_000) + "]";
    for (String text : List.of(lists.toString(), strings)) {
      assertThat(problems(text)).anyMatch(line -> line.contains("expand to more than 4 MiB"));
    }
  }
}
