package io.github.serfhandler.app.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.Commands;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ArgumentsTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "why w | -- why SERVICE w",
        "why --json web --format json n | -- why [NODE] n",
        "why --rpc-addr a:1 --config=f w | --rpc-addr=a:1 --config=f -- why SERVICE w",
        "config set --nodes=a,b | -- config set NODE[,NODE...] a,b",
        "tags remove a b c | -- tags remove PRODUCT/SERVICE[:PORT] c",
        "why a b c | -- why  c",
        "why |",
        "config x |"
      })
  void findsThePlaceholderOfTheLastWord(String line, String expected) {
    assertThat(
            Arguments.forCompletion(new Commands(), ("__complete " + line).split(" "))
                .map(args -> String.join(" ", args).replace("__names ", ""))
                .orElse(null))
        .isEqualTo(expected);
  }
}
