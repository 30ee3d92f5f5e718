package io.github.serfhandler.run;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what {@link ExecScript} builds, and how {@link ExecLimits} measures it. */
class ExecScriptTest {
  private static ProcessBuilder child(String argument, Map<String, String> environment) {
    return new ExecScript(List.of("app", argument), environment, true).forChild();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void noValueIsAnArgument(boolean hasGnuEnv) {
    Map<String, String> environment =
        Map.of("a", "secret", "a.b", "secret", "UID", "secret", "raw", "secret\u00ff");

    assertThat(new ExecScript(List.of("app"), environment, hasGnuEnv).forChild().command())
        .noneMatch(word -> word.contains("secret"));
  }

  @ParameterizedTest
  @CsvSource({"8388608, 2097152", "262144, 131072", "67108864, 6291456", "unlimited, 6291456"})
  void theLimitDependsOnTheStackSize(String stack, long total) {
    assertThat(ExecLimits.of("Max stack size            " + stack + "     unlimited   bytes\n"))
        .isEqualTo(new ExecLimits(total));
  }

  @Test
  void countsArgumentsAndVariablesTogether() {
    ExecLimits limits = new ExecLimits(150_000);
    String large = "x".repeat(100_000);

    assertThat(limits.problem(child(large, Map.of()))).isEmpty();
    assertThat(limits.problem(child("", Map.of("a", large)))).isEmpty();
    assertThat(limits.problem(child(large, Map.of("a", large))).orElseThrow())
        .contains("Linux allows 150000");
  }

  @Test
  void namesTheVariableThatIsTooLong() {
    ExecLimits limits = new ExecLimits(1_000_000);
    String longest = "x".repeat(ExecLimits.MAX_STRING_BYTES - 2);

    assertThat(limits.problem(child("", Map.of("a", longest)))).isEmpty();
    assertThat(limits.problem(child("", Map.of("a.b", longest))).orElseThrow())
        .startsWith("the variable a.b would have");
  }
}
