package io.github.serfhandler.client.internal.msgpack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testkit.MsgpackValues;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.HexFormat;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MsgpackWriterTest {

  @Test
  void rejectsTooLargeValuesBeforeSending() throws IOException {
    MsgpackWriter writer = new MsgpackWriter();
    writer.string("x".repeat(MsgpackWriter.MAX_BYTES - 10));
    assertThatThrownBy(() -> writer.string("0123456789"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("larger than 65536 bytes");
    writer.reset();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    writer.string("0123456789").writeTo(out);
    assertThat(out.size()).isEqualTo(11);
  }

  @Test
  void writesTheOldFormatAtEachLengthBoundary() {
    Map.of(31, "bf", 32, "da0020", 65_535, "daffff", 65_536, "db00010000")
        .forEach((length, head) ->
            assertThat(new MsgpackWriter(1 << 17).oldRaw(new byte[length]).toByteArray())
                .startsWith(HexFormat.of().parseHex(head))
                .hasSize(head.length() / 2 + length));
  }

  @Test
  void writesSmallIntegersInFixedWidth() {
    assertThat(new MsgpackWriter().uint64(7).toByteArray())
        .isEqualTo(HexFormat.of().parseHex("cf0000000000000007"));
  }

  @Test
  void replacesAnUnpairedSurrogate() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    new MsgpackWriter().string("a\ud800b").writeTo(out);
    assertThat(MsgpackValues.decode(out.toByteArray())).containsExactly("a?b");
  }
}
