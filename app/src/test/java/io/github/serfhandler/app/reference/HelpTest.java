package io.github.serfhandler.app.reference;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.Commands;
import io.github.serfhandler.app.commands.config.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the {@code --help} texts are complete. {@code -Dregenerate} updates them, as in
 * {@link ReferenceTest}.
 */
class HelpTest {
  static List<String> commands() {
    List<String> names = new ArrayList<>(new Commands().names());
    names.addAll(List.of("config", "dns", "haproxy", "tags", "watch", "settings"));
    names.add("serf-handler");
    return names;
  }

  @ParameterizedTest
  @MethodSource("commands")
  void listsAllOptionsAndSettings(String name) throws IOException {
    String help = HelpText.of(new Commands(), name);
    if (System.getProperty("regenerate") != null) {
      Files.writeString(HelpText.file(name), help);
    }
    assertThat(Files.readString(HelpText.file(name))).isEqualTo(help);
  }

  @Test
  void fitsATerminalAndIsTheSameForBothForms() {
    for (String name : new Commands().names()) {
      String help = run((name + " --help").split(" "));
      assertThat(run(("help " + name).split(" "))).isEqualTo(help);
      assertThat(help.lines()).allMatch(line -> line.length() <= 120);
    }
  }

  @ParameterizedTest
  @MethodSource("commandsWithUsage")
  void showsTheUsageAfterAShortDescription(String name) throws IOException {
    assertThat(Files.readAllLines(HelpText.file(name)).indexOf("Usage:"))
        .as("lines before the usage; move the rest to \"Details:\" after the examples")
        .isBetween(2, 8);
  }

  static List<String> commandsWithUsage() {
    return List.copyOf(new Commands().names());
  }

  private static String run(String... args) {
    Run run = Run.of(args);
    assertThat(run.status()).isZero();
    assertThat(run.err()).isEmpty();
    return run.out();
  }
}
