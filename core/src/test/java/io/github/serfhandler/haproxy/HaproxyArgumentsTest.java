package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HaproxyArgumentsTest {
  @ParameterizedTest
  @CsvSource({
    "haproxy -f /a -W -f /b, /a /b",
    "haproxy -f /a -- /b /c, /a /b /c",
    "haproxy -f a -C /etc -f /b, /etc/a /b",
    "sudo -- haproxy -c -f /a, /a",
    "sudo -- haproxy -c -- /a, /a"
  })
  void findsTheConfiguration(String line, String paths) {
    assertThat(parse(line).configuration()).map(Path::toString).containsExactly(paths.split(" "));
  }

  @Test
  void loadsTheVisibleCfgFilesOfADirectoryInOrder(@TempDir Path dir) throws IOException {
    for (String name : List.of("b.cfg", "Z.cfg", ".hidden.cfg", "a.cfg.old")) {
      Files.createFile(dir.resolve(name));
    }
    Files.createDirectory(dir.resolve("c.cfg"));
    assertThat(HaproxyArguments.filesAt(dir))
        .containsExactly(dir.resolve("Z.cfg"), dir.resolve("b.cfg"));
  }

  @Test
  void findsEachMasterSocketWithAPath() {
    assertThat(parse("haproxy -S 127.0.0.1:9 -S /a,mode,600 -S unix@/b -S unix@c").masterSockets())
        .containsExactly(Path.of("/a"), Path.of("/b"));
  }

  @Test
  void findsThePredecessors() {
    assertThat(parse("haproxy -sf 7 8 -x sockpair@4 -n 9").predecessors())
        .containsExactly("7", "8");
    assertThat(parse("haproxy -n 9").predecessors()).isEmpty();
  }

  private static HaproxyArguments parse(String line) {
    return new HaproxyArguments(List.of(line.split(" ")));
  }
}
