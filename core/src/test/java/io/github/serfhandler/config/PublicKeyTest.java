package io.github.serfhandler.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.publish.SigningKey;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests public keys that cannot verify anything. */
class PublicKeyTest {
  private static PublicKey key(String hex) {
    return PublicKey.parse(
        "bad:"
            + Base64.getUrlEncoder()
                .encodeToString(Arrays.copyOf(HexFormat.of().parseHex(hex), 32)));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "00",
        "01",
        "02",
        "0000000000000000000000000000000000000000000000000000000000000080",
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
        "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc85",
        "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
        "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac03fa"
      })
  void pointsOffTheCurveOrOfSmallOrderAreUnusable(String hex) {
    assertThat(key(hex).isUsable()).isFalse();
  }

  @Test
  void anUnusableKeyAcceptsNothingAndDoesNotAffectOtherKeys() {
    SigningKey.Pair good = SigningKey.generate("good");
    Update update = SigningKey.parse(good.text()).sign(Update.ofDeletion(new Key("shop", "db"), 1));
    // With the neutral element as the key, this signature satisfies the equation for any message.
    String universal = SignatureFormat.format("", Arrays.copyOf(new byte[] {1}, 64));
    Trust alone = Trust.of(List.of(key("01")));
    assertThat(alone.accepts(update.key(), update.version(), Optional.of(universal))).isFalse();
    assertThat(alone.accepts(update.key(), update.version(), Optional.empty())).isFalse();
    assertThat(good.publicKey().isUsable()).isTrue();
    assertThat(
            Trust.of(List.of(key("02"), good.publicKey()))
                .check(update.key(), update.version(), update.signature()))
        .contains("good");
  }
}
