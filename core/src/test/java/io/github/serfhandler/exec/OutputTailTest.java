package io.github.serfhandler.exec;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class OutputTailTest {
  @Property
  void keepsTheLastBytes(
      @ForAll @IntRange(min = 1, max = 20) int capacity,
      @ForAll @Size(max = 8) List<@Size(max = 50) byte[]> chunks) {
    OutputTail tail = new OutputTail(capacity);
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (byte[] chunk : chunks) {
      tail.write(chunk, 0, chunk.length);
      all.writeBytes(chunk);
    }
    byte[] bytes = all.toByteArray();
    assertThat(tail.bytes())
        .isEqualTo(Arrays.copyOfRange(bytes, Math.max(0, bytes.length - capacity), bytes.length));
  }

  @Test
  void returnsTheLastLinesThatAreNotBlank() {
    assertThat(lines("a\n\nb\r\n  \nc\n", 2)).containsExactly("b", "c");
    assertThat(lines("a", 5)).containsExactly("a");
    assertThat(lines("\n\n", 5)).isEmpty();
    assertThat(lines("", 5)).isEmpty();
  }

  @Test
  void replacesCharactersThatCouldControlATerminal() {
    assertThat(lines("red\tb\u202ec\u001b", 5)).containsExactly("red b?c?");
  }

  @Test
  void showsNoColours() {
    assertThat(lines("\u001b[31mred\u001b[0m and \u001b[1;32mgreen\u001b[K", 5))
        .containsExactly("red and green");
    assertThat(lines("\u001b]0;title\u0007a \u001b]8;;http://b/\u001b\\link\u001b(B\u001bM", 5))
        .containsExactly("a link");
  }

  /** A carriage return overwrites the line, as it does for a progress bar on a terminal. */
  @Test
  void showsNoProgress() {
    String curl =
        """
          % Total    % Received % Xferd  Average Speed   Time    Time     Time  Current
                                         Dload  Upload   Total   Spent    Left  Speed
        \r  0     0    0     0    0     0      0      0 --:--:-- --:--:-- --:--:--     0\r\
          0     0    0     0    0     0      0      0 --:--:--  0:00:01 --:--:--     0
        curl: (52) Empty reply from server
        """;
    assertThat(lines(curl, 5)).containsExactly("curl: (52) Empty reply from server");
    assertThat(lines("[##   ] 40%\r[#### ] 80%\r\ndisk\r\n", 5)).containsExactly("disk");
    assertThat(lines("copying 40%\rno space left\n", 5)).containsExactly("no space left");
    assertThat(lines("95%\n", 5)).containsExactly("95%");
  }

  @Test
  void keepsTheLastLineAndTheEndsOfALongOne() {
    String errors = "error a\nerror b\nerror c\nerror d\n";
    assertThat(lines(errors, 2)).containsExactly("error a", "error d");
    assertThat(lines(errors + "why", 2)).containsExactly("error a", "why");
    assertThat(lines(errors, 1)).containsExactly("error d");
    assertThat(lines("cc " + "x".repeat(600) + ": disk full", 5).get(0))
        .startsWith("cc xxx")
        .contains("x ... x")
        .endsWith("x: disk full");
  }

  private static List<String> lines(String output, int max) {
    OutputTail tail = new OutputTail(1000);
    byte[] bytes = output.getBytes(StandardCharsets.UTF_8);
    tail.write(bytes, 0, bytes.length);
    return tail.lines(max);
  }
}
