package io.github.serfhandler.client.internal.msgpack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.client.internal.msgpack.MsgpackReader.MalformedException;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.WireFormat;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class MsgpackReaderTest {

  @ParameterizedTest
  @EnumSource(WireFormat.class)
  void readsTextAndBytesInEveryFormat(WireFormat format) throws IOException {
    MsgpackReader reader =
        reader(MsgpackValues.encodeAs(format, "text", new byte[] {'b', 'y'}, "x".repeat(200)));
    assertThat(reader.string("s")).isEqualTo("text");
    assertThat(reader.binary("b")).isEqualTo(new byte[] {'b', 'y'});
    assertThat(reader.symbol("s")).isEqualTo("x".repeat(200));
  }

  @Test
  void readsNilAsTheEmptyValueOfEachType() throws IOException {
    MsgpackReader reader = reader(MsgpackValues.encode(null, null, null, null, null, 1));
    assertThat(reader.string("s")).isEmpty();
    assertThat(reader.symbol("s")).isEmpty();
    assertThat(reader.binary("b")).isEmpty();
    assertThat(reader.map("m")).isZero();
    assertThat(reader.array("a")).isZero();
    assertThat(reader.integer("i", 0, 1)).isEqualTo(1);
  }

  @Test
  void replacesMalformedUtf8() throws IOException {
    MsgpackReader reader = reader(new byte[] {(byte) 0xa3, 'a', (byte) 0xff, 'b', (byte) 0xa1, -1});
    assertThat(reader.string("s")).isEqualTo("a\ufffdb");
    assertThat(reader.symbol("s")).isEqualTo("\ufffd");
  }

  @Test
  void sharesEqualSymbols() throws IOException {
    MsgpackReader reader = reader(MsgpackValues.encode("role", "role", "r\u00f4le", "role"));
    String first = reader.symbol("s");
    assertThat(reader.symbol("s")).isSameAs(first);
    assertThat(reader.symbol("s")).isEqualTo("r\u00f4le");
    assertThat(reader.symbol("s")).isSameAs(first);
  }

  @Test
  void checksTheRangeOfIntegers() {
    assertThatThrownBy(() -> reader(MsgpackValues.encode(65536)).integer("Port", 0, 65535))
        .isInstanceOf(MalformedException.class)
        .hasMessage("Port is out of the range 0 to 65535");
    assertThatThrownBy(() -> reader(uint64()).integer("Port", -5, 65535))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> reader(MsgpackValues.encode(-1)).unsigned("Seq"))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("negative");
  }

  @Test
  void readsTheLargestUnsignedInteger() throws IOException {
    assertThat(reader(uint64()).unsigned("LTime")).isEqualTo(-1);
    assertThat(reader(uint64()).number("LTime")).isEqualTo(0x1p64);
  }

  @Test
  void reportsTheExpectedAndTheActualType() {
    assertThatThrownBy(() -> reader(MsgpackValues.encode("x")).map("the header"))
        .isInstanceOf(MalformedException.class)
        .hasMessage("expected a map for the header but found 0xa1 at byte 0");
    assertThatThrownBy(() -> reader(new byte[] {(byte) 0xd4, 1, 1}).binary("b"))
        .hasMessageContaining("bytes for b but found 0xd4");
  }

  @Test
  void rejectsValuesOverTheLimits() {
    assertThatThrownBy(() -> reader(MsgpackValues.claimedText(11), 10, 5).string("Name"))
        .hasMessage("Name has 11 bytes, which is over the limit of 10");
    assertThatThrownBy(() -> reader(MsgpackValues.claimedBytes(-1), 10, 5).skip("Payload"))
        .hasMessageContaining("4294967295 bytes");
    assertThatThrownBy(() -> reader(MsgpackValues.claimedArray(6), 10, 5).array("Members"))
        .hasMessage("Members has 6 entries, which is over the limit of 5");
    assertThatThrownBy(() -> reader(MsgpackValues.claimedMap(-1), 10, 5).skip("Tags"))
        .hasMessageContaining("4294967295 entries");
  }

  @Test
  void countsTheBytesOfEachFrameSeparately() throws IOException {
    byte[] frame = MsgpackValues.encode("x".repeat(29_000));
    MsgpackReader twoFrames = reader(MsgpackValues.concat(frame, frame), 40_000, 5);
    twoFrames.string("s");
    twoFrames.beginFrame();
    twoFrames.string("s");
    MsgpackReader oneFrame = reader(MsgpackValues.concat(frame, frame), 40_000, 5);
    oneFrame.string("s");
    assertThatThrownBy(() -> oneFrame.string("s"))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("larger than 40000 bytes");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 4, 5, 6})
  void failsAtTheEndOfTheStream(int keep) {
    byte[] whole = MsgpackValues.concat(MsgpackValues.claimedText(1000), new byte[] {'a', 'b'});
    byte[] part = java.util.Arrays.copyOf(whole, keep);
    assertThatThrownBy(() -> reader(part).string("s")).isInstanceOf(EOFException.class);
    assertThatThrownBy(() -> reader(part).skip("s")).isInstanceOf(EOFException.class);
  }

  @Test
  void allocatesForReceivedBytesNotForTheDeclaredLength() {
    int all = Integer.MAX_VALUE;
    byte[] claim = MsgpackValues.claimedBytes(Integer.MAX_VALUE - 8);
    assertThatThrownBy(() -> reader(claim, all, all).binary("b")).isInstanceOf(EOFException.class);
    assertThatThrownBy(() -> reader(claim, all, all).string("s")).isInstanceOf(EOFException.class);
  }

  @Test
  void skipsDeepNestingWithoutRecursion() throws IOException {
    byte[] deep = new byte[1_000_001];
    java.util.Arrays.fill(deep, (byte) 0x91);
    deep[1_000_000] = 0;
    MsgpackReader reader = reader(deep);
    reader.skip("a tower");
    assertThat(reader.frameBytes()).isEqualTo(1_000_001);
  }

  @Test
  void showsTheFirstBytesOfUnreadableData() {
    MsgpackReader reader =
        reader("HTTP/1.1 400 Bad Request".getBytes(java.nio.charset.StandardCharsets.US_ASCII));
    assertThatThrownBy(() -> reader.map("the header")).isInstanceOf(MalformedException.class);
    assertThat(reader.glimpse()).asString().isEqualTo("HTTP/1.1 400 Bad Request");
  }

  private static byte[] uint64() {
    byte[] bytes = new byte[9];
    java.util.Arrays.fill(bytes, (byte) 0xff);
    bytes[0] = (byte) 0xcf;
    return bytes;
  }

  private static MsgpackReader reader(byte[] bytes) {
    return reader(bytes, 64 << 20, 250_000);
  }

  private static MsgpackReader reader(byte[] bytes, int maxBytes, int maxEntries) {
    InputStream in = new ByteArrayInputStream(bytes);
    MsgpackReader reader = new MsgpackReader(in, maxBytes, maxEntries);
    reader.beginFrame();
    return reader;
  }
}
