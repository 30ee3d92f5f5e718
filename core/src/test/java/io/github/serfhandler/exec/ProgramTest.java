package io.github.serfhandler.exec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProgramTest {
  private static final Duration SECOND = Duration.ofSeconds(1);

  @Test
  void rejectsInvalidCommands() {
    assertThatThrownBy(() -> Program.of(List.of(), SECOND))
        .hasMessageContaining("the command is empty");
    assertThatThrownBy(() -> Program.of(List.of(" "), SECOND))
        .hasMessageContaining("the command is empty");
    assertThatThrownBy(() -> Program.of(List.of("a", "b\0"), SECOND)).hasMessageContaining("NUL");
    assertThatThrownBy(() -> Program.of(List.of("a"), Duration.ZERO))
        .hasMessageContaining("timeout");
    Program program = Program.of(List.of("a"), SECOND);
    assertThatThrownBy(() -> program.with(Map.of("A=B", ""))).hasMessageContaining("contains =");
    assertThatThrownBy(() -> program.with(Map.of("", ""))).hasMessageContaining("is empty");
    assertThatThrownBy(() -> program.with(Map.of("A", "\0"))).hasMessageContaining("NUL");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '#',
      value = {
        "{}; {}; -f{}; x | {}; /a b; -f{}; x",
        "x; --config={}; y={} | x; --config=/a b; y={}",
        "jq; -e; . != {} | jq; -e; . != {}",
        "sh; -c; x -c {} && y '{}' \"{}\" | sh; -c; x -c '/a b' && y '/a b' '/a b'",
        "sh; -c; jq '.a // {}' {} | sh; -c; jq '.a // {}' '/a b'",
        "sh; -c; find . -exec x {} + | sh; -c; find . -exec x {} +",
        "sh; -c; xargs -I{} x {} | sh; -c; xargs -I{} x {}",
        "sh; -c; x $1 {}; sh; {} | sh; -c; x $1 {}; sh; /a b",
      })
  void putsThePathOfAFileWhereItIsExpected(String argv, String expected) {
    Program program = Program.of(List.of(argv.split("; ")), SECOND);
    assertThat(program.withFile(Path.of("/a b")).argv()).containsExactly(expected.split("; "));
    assertThat(Program.takesFile(program.argv())).isEqualTo(!argv.equals(expected));
  }

  @Test
  void putsPlainPathsBetweenAllQuotesOfAScript() {
    Program program = Program.of(List.of("/bin/sh", "-c", "x \"--config={}\""), SECOND);
    assertThat(program.withFile(Path.of("/a.cfg")).argv())
        .last()
        .isEqualTo("x \"--config=/a.cfg\"");
  }

  @Test
  void addsVariablesAndKeepsTheOthers() {
    Program program =
        new Program(
            List.of("a"), SECOND, Map.of("A", "1", "B", "2"), Optional.of(Path.of("/tmp/x")));
    Program more = program.with(Map.of("B", "3", "C", "4"));
    assertThat(more.environment()).isEqualTo(Map.of("A", "1", "B", "3", "C", "4"));
    assertThat(more.directory()).isEqualTo(program.directory());
    assertThat(more.timeout()).isEqualTo(SECOND);
  }

  @Test
  void copiesItsArguments() {
    List<String> argv = new ArrayList<>(List.of("a"));
    Program program = Program.of(argv, SECOND);
    argv.add("b");
    assertThat(program.argv()).containsExactly("a");
  }

  @Test
  void toStringHidesArgumentsAndVariables() {
    Program program = Program.of(List.of("a", "secret"), SECOND).with(Map.of("A", "secret"));
    assertThat(program).hasToString("a");
  }
}
