package io.github.serfhandler.service.definition;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.service.check.CheckKind;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Consul 1.7.3 accepts each of these checks, so none may cause a rejection. */
class ConsulChecksTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          TCP      | "TCP": "localhost:1", "Interval": "10s", "Timeout": "-1s"
          TCP      | "TCP": "localhost:1", "Interval": "10s", "TTL": "-1s"
          TTL      | "TTL": "10s", "DeregisterCriticalServiceAfter": "-1s"
          TTL      | "TTL": "10s", "DeregisterCriticalServiceAfter": -1
          UNUSABLE | "TCP": "localhost:1", "Interval": "10s", "DockerContainerID": "abc"
          UNUSABLE | "TTL": "10s", "Timeout": "100h"
          UNUSABLE | "TTL": "10s", "Method": "a b"
          UNUSABLE | "AliasService": "db", "Timeout": "100h"
          """)
  void accepts(CheckKind kind, String fields) {
    RegistrationBody body = RegistrationBody.of(("{" + fields + "}").getBytes(UTF_8));
    assertThat(body.check("id", "name").kind()).isEqualTo(kind);
  }
}
