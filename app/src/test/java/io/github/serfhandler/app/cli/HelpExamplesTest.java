package io.github.serfhandler.app.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.commands.Commands;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.settings.Setting;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Parses the examples in the help texts, without running them. */
class HelpExamplesTest {
  private static final Commands COMMANDS = new Commands();

  /** Matches a word of the shell, which ends at a pipe or a redirection. */
  private static final String WORD = "(?:'[^'\n]*'|\"[^\"\n]*\"|[^\\s'\"|&;<>()])+";

  /** Looks ahead, so that it also finds a call within an argument of another. */
  private static final Pattern CALL =
      Pattern.compile("(?<![/\\w])serf-handler(?=((?: " + WORD + ")+))");

  static List<String> commands() {
    return COMMANDS.names();
  }

  @ParameterizedTest
  @MethodSource("commands")
  void eachCommandHasAnExampleAndAllExamplesParse(String name) {
    String help = Run.of(("help " + name).split(" ")).out();
    assertThat(help).contains("\nExamples:\n");
    String examples = help.split("\n(Examples|Details|Options):\n", -1)[1];

    assertThat(parse(examples)).contains(name);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"stauts", "status --wiat", "status --timeout=soon", "why", "etcd --deletes=maybe"})
  void rejectsAnInvalidExample(String call) {
    assertThatThrownBy(() -> parse("true | serf-handler " + call))
        .isInstanceOfAny(UsageException.class, IllegalArgumentException.class);
  }

  /** Parses all calls in a script, and returns the names of their commands. */
  private static List<String> parse(String script) {
    return CALL.matcher(script.replaceAll("(?m)^ *#.*", ""))
        .results()
        .map(call -> parseCall(call.group(1)))
        .toList();
  }

  private static String parseCall(String call) {
    String[] words =
        Pattern.compile(WORD)
            .matcher(call)
            .results()
            .map(word -> word.group().replaceAll("(['\"])(.*?)\\1", "$2"))
            .toArray(String[]::new);
    int from = COMMANDS.group(words[0]).isPresent() ? 2 : 1;
    String name = String.join(" ", List.of(words).subList(0, from));
    Command command = COMMANDS.find(name).orElseThrow(() -> new UsageException(name));
    Arguments arguments = new Arguments(command, words, from);
    for (Setting<?> setting : command.settings()) {
      String text = arguments.settings.get(setting.flag());
      if (text != null) {
        Object unused = setting.type().parse(text);
      }
    }
    return name;
  }
}
