package io.github.serfhandler.app.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.Commands;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TokenRedactorTest {
  private static final String START = "shj1.kAAAAAcNvYgASWhl";
  private static final String REST = "LYvKWcuqy9hhBiGqACBAoAAAEfCxD9";

  @ParameterizedTest
  @ValueSource(
      strings = {
        "join <|>",
        "join <|->",
        "join <|-->",
        "join <>|serf-handler|join|<>",
        "join <>serf-handler|join|<>",
        "join serf-handler|join|<>",
        "join --token-file|<|>",
        "join --zone|< >",
        "init <>",
        "init --product|<|>",
        "invite --ttl=<\n>",
        "remove <|>",
        "remove <|->",
        "status --log-level=<>",
        "help <|>",
        "config <>"
      })
  void aUsageErrorNamesTheTokenWithoutPrintingIt(String line) {
    String[] args =
        line.replaceFirst(" ", "|").replace("<", START).replace(">", REST).split("\\|", -1);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, false, UTF_8);
    assertThat(new Cli(new Commands(), Map.of(), out, out, Path.of("/dev/null")).run(args))
        .isEqualTo(ExitStatus.USAGE);
    assertThat(bytes.toString(UTF_8)).contains("token").doesNotContain("cNvY", "KWcu");
  }

  @Test
  void keepsOptionsAndTheirValues() {
    String message = "--zone: \"West,1\" is invalid; run serf-handler join";
    assertThat(new TokenRedactor(START, "join", "--zone", "West,1").redact(message))
        .isEqualTo(message);
  }
}
