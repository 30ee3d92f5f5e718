package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.util.Addresses;
import org.junit.jupiter.api.Test;

class TagProblemTest {
  @Test
  void showsNodeTagValueAndReason() {
    TagProblem problem = new TagProblem("web1", "p.web.service_port", "http", Addresses.PORT_RULE);
    assertThat(problem.message())
        .isEqualTo("node \"web1\": tag \"p.web.service_port\" = \"http\": " + Addresses.PORT_RULE);
    assertThat(new TagProblem("web1", "p.service_type", "", "missing").message())
        .isEqualTo("node \"web1\": tag \"p.service_type\": missing");
  }

  @Test
  void isOneLineWithoutControlCharacters() {
    String hostile = "a\n\u001b[31m\"\\\u202E\u0085\u2028\uD800é✓";
    assertThat(new TagProblem(hostile, "t", "", "r").message())
        .isEqualTo("node \"a\\n\\u001b[31m\\\"\\\\\\u202e\\u0085\\u2028\\ud800é✓\": tag \"t\": r");
  }

  @Test
  void shortensLongValues() {
    String message = new TagProblem("n", "t", "v".repeat(1_000_000), "r").message();
    assertThat(message).hasSizeLessThan(150).contains("vvv...\"");
  }
}
