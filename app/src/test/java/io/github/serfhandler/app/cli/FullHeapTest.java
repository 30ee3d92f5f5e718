package io.github.serfhandler.app.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.Commands;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import org.junit.jupiter.api.Test;

class FullHeapTest {
  @Test
  void namesTheRemedyIfReportingAnErrorRunsOutOfMemory() {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream err =
        new PrintStream(printed, false, UTF_8) {
          @Override
          public void println(String line) {
            throw new OutOfMemoryError("Java heap space");
          }
        };

    int status = Commands.cli(List.of(), err).run(new String[] {"no-such-command"});

    assertThat(status).isEqualTo(ExitStatus.FAILED);
    assertThat(printed.toString(UTF_8)).contains("SERF_HANDLER_HEAP=").hasLineCount(1);
  }
}
