package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.HashSet;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Files that are so large that their text is compressed between rendering and writing. */
class LargeContentTest {
  private static final int LINES = 300_000;

  private final FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
  private final Utf8Buffer buffer = Utf8Buffer.compressingAbove(4 << 20);

  @TempDir Path folder;

  /** Renders about 7 MiB, and returns the same text. */
  private byte[] render(int lastNumber) {
    StringBuilder expected = new StringBuilder();
    buffer.clear();
    for (int i = 0; i < LINES; i++) {
      int number = i == LINES - 1 ? lastNumber : i;
      buffer.text("s\u00e9rver web-").number(number).ascii(" check\n");
      expected.append("s\u00e9rver web-").append(number).append(" check\n");
    }
    return expected.toString().getBytes(UTF_8);
  }

  private boolean write(Path file, boolean inPlace) {
    StagedFile.Options options = new StagedFile.Options(FileAccess.AS_IT_IS, false, false, inPlace);
    Optional<StagedFile> staged = store.stage(file, buffer.content(), options);
    if (staged.isPresent()) {
      try (StagedFile next = staged.get()) {
        var unused = next.commit(Optional.empty(), new HashSet<>());
      }
    }
    return staged.isPresent();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("slow")
  void writesTheFileOnlyIfItDiffers(boolean inPlace) throws IOException {
    Path file = folder.resolve("services.json");
    byte[] first = render(1);
    assertThat(write(file, inPlace)).isTrue();
    assertThat(Files.readAllBytes(file)).isEqualTo(first);
    assertThat(render(1)).isEqualTo(first);
    assertThat(write(file, inPlace)).isFalse();

    byte[] second = render(2);
    assertThat(write(file, inPlace)).isTrue();
    assertThat(Files.readAllBytes(file)).isEqualTo(second);
  }

  @Test
  void keepsBytesThatDoNotCompressAndSmallTextsAfterThem() {
    byte[] noise = new byte[5 << 20];
    new Random(1).nextBytes(noise);
    buffer.raw(noise).ascii('x');
    assertThat(buffer.length()).isEqualTo(noise.length + 1);
    assertThat(buffer.bytes().limit(noise.length)).isEqualTo(ByteBuffer.wrap(noise));

    buffer.clear();
    assertThat(buffer.ascii("small").toByteArray()).asString(UTF_8).isEqualTo("small");
  }
}
