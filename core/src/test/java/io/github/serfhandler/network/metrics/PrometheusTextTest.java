package io.github.serfhandler.network.metrics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class PrometheusTextTest {
  private static List<String> samples(String... values) {
    PrometheusText text = new PrometheusText();
    for (String value : values) {
      text.gauge("g", "Help.", 1, "a", value);
      text.counter("c_total", "Help.", 1, "a", value);
    }
    return new String(text.bytes(), UTF_8).lines().filter(line -> !line.startsWith("#")).toList();
  }

  @Test
  void escapesControlCharactersInLabels() {
    String labels = "{a=\"\\\"} 1\\\\n\\\\r\\\\u0000\\\\u001b[2J\\\\u202e\u00e9\"} 1.0";

    assertThat(samples("\"} 1\n\r\0\u001b[2J\u202e\u00e9"))
        .containsExactly("c_total" + labels, "g" + labels);
  }

  @Test
  void keepsValuesApartThatAreNotValidUnicode() {
    assertThat(samples("\ud800", "\ud801", "?")).hasSize(6).doesNotHaveDuplicates();
  }

  @Test
  void writesASeriesOnceIfTwoValuesAreEqualAfterEscaping() {
    assertThat(samples("a\n", "a\\n")).hasSize(2);
  }
}
