package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.github.serfhandler.util.Addresses;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class JoinHostTest {
  @ParameterizedTest
  @CsvSource({
    "10.0.0.1, 10.0.0.1",
    "10.0.0.1:7947, 10.0.0.1",
    "lb.example.com:443, lb.example.com:443",
    "fd00:0::1, [fd00::1]",
    "[fd00::1], [fd00::1]",
    "[fd00::1]:443, [fd00::1]:443"
  })
  void readsASeedAndItsSavedForm(String given, String saved) {
    assertThat(JoinHost.parseSeed(given)).hasToString(saved).isEqualTo(JoinHost.parseSeed(saved));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a b", "10.0.0.0/24", "10.0.0.1:0", "[fd00::1]:0", "http://lb"})
  void rejectsAnInvalidSeed(String text) {
    assertThatIllegalArgumentException().isThrownBy(() -> JoinHost.parseSeed(text));
  }

  @Test
  void resolvesAnIpv6SeedToItself() {
    assertThat(JoinHost.parseSeed("::1").resolve().join()).containsExactly(Addresses.parse("::1"));
  }
}
