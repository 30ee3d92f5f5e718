package io.github.serfhandler.config.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class PeerSecretTest {
  @Test
  void readsTheLinesOfAFile() {
    assertThat(PeerSecret.of("  correct horse battery \n\n").secrets())
        .containsExactly("correct horse battery");
    assertThat(PeerSecret.of(PeerSecret.generate())).hasToString("a peer secret");
  }

  @Test
  void rejectsInvalidSecretsWithoutPrintingThem() {
    assertThatThrownBy(() -> PeerSecret.of("hunter2 hunter2\n"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage(
            "the peer secret has 15 characters, but must have 16 to 1024; generate one with: serf-handler config keygen --peer");
    assertThatThrownBy(() -> PeerSecret.of("x".repeat(1025))).hasMessageNotContaining("xx");
    assertThatThrownBy(() -> PeerSecret.of((PeerSecret.generate() + "\n").repeat(5)))
        .hasMessageStartingWith("5 peer secrets");
  }
}
