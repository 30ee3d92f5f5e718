package io.github.serfhandler.service.check;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.json.JsonObject;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class GrpcCheckTest {
  private static final CheckOptions TLS =
      new CheckOptions(
          "",
          CheckOptions.Request.GET,
          /* tls= */ true,
          "",
          false,
          0,
          false,
          JsonObject.EMPTY,
          false,
          false);

  /** An HTTP/2 SETTINGS frame and the HEADERS frame of a response, in hexadecimal. */
  private static final String HEAD = "000000 04 00 00000000  000001 01 04 00000001 88";

  private static Probe.Verdict result(String hex, boolean isOver) {
    return GrpcCheck.result(HexFormat.of().parseHex(hex.replace(" ", "")), isOver);
  }

  @ParameterizedTest
  @CsvSource({
    "000007 00 00 00000001 0000000002 0801, PASSING, SERVING",
    "000009 00 08 00000001 01 0000000002 0801 00, PASSING, SERVING",
    "000007 00 00 00000001 0000000002 0802, CRITICAL, NOT_SERVING",
    "000005 00 00 00000001 0000000000, CRITICAL, no status",
    "000001 01 05 00000001 88, CRITICAL, the call failed",
    "000004 03 00 00000001 00000001, CRITICAL, the call failed",
  })
  void judgesTheFirstMessage(String frame, HealthStatus status, String output) {
    Probe.Verdict result = result(HEAD + frame, false);
    assertThat(result).isNotNull();
    assertThat(result.status()).isEqualTo(status);
    assertThat(result.text()).contains(output);
  }

  @Test
  void waitsForTheRestOfAResponse() {
    String whole = HEAD + "000007 00 00 00000001 0000000002 0801";
    byte[] bytes = HexFormat.of().parseHex(whole.replace(" ", ""));
    for (int length = 0; length < bytes.length; length++) {
      assertThat(GrpcCheck.result(Arrays.copyOf(bytes, length), false)).isNull();
    }
    assertThat(result(HEAD, true).text()).contains("the call failed");
    assertThat(GrpcCheck.result("HTTP/1.1 400 Bad Request\r\n".getBytes(ISO_8859_1), true).text())
        .contains("not HTTP/2");
  }

  @Test
  void namesTheService() {
    String request =
        new String(GrpcCheck.of("[::1]:50/a.b.C", CheckOptions.NONE).request(), ISO_8859_1);
    assertThat(request).startsWith("PRI * HTTP/2.0").contains("[::1]:50").endsWith("\n\5a.b.C");
    String longest = "x".repeat(255);
    assertThat(new String(GrpcCheck.of("db:1/" + longest, TLS).request(), ISO_8859_1))
        .endsWith("\0\0\0\1\2\n\u00ff\1" + longest);
  }

  @ParameterizedTest
  @ValueSource(strings = {"db", "db/x", ":0", "db:1/a\nb", "http://db:1"})
  void rejectsOtherTargets(String target) {
    assertThatThrownBy(() -> GrpcCheck.of(target, CheckOptions.NONE))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
