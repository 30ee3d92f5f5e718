package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.testing.FrozenMessages.FOURTH;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests reading and writing of the anti-entropy digests that were captured from released nodes. */
@ParameterizedClass
@EnumSource(FrozenMessages.class)
class FrozenDigestsTest {
  private final FrozenMessages release;

  FrozenDigestsTest(FrozenMessages release) {
    this.release = release;
  }

  private List<Digest> digests() {
    return release.all("config_digest", "event").stream()
        .map(frozen -> Digest.parse(frozen.bytes()))
        .toList();
  }

  @Test
  void writesTheSameDigests() {
    for (Message frozen : release.all("config_digest", "event")) {
      assertThat(Digest.parse(frozen.bytes()).payload()).asString(UTF_8).isEqualTo(frozen.text());
    }
  }

  @Test
  void readsTheSenderAndTheFlags() {
    assertThat(digests())
        .allMatch(digest -> digest.product().equals("shop"))
        .anyMatch(digest -> digest.node().equals("m2"))
        .anyMatch(Digest::hasStarted)
        .anyMatch(digest -> digest.orders().isPresent());
    if (release == FOURTH) { // Only its messages have these flags.
      assertThat(digests()).anyMatch(Digest::ofOrders).anyMatch(Digest::archives);
    }
  }

  /** Nodes that compute different hashes would never detect that they are in sync. */
  @Test
  void computesTheSameHashesOfKeysAndContents() {
    Update update =
        Update.of(new Key("shop", "signed"), 1, JsonValue.parse("{\"x\":1}").asObject());
    assertThat(
            digests().stream()
                .flatMap(digest -> digest.items().stream())
                .flatMap(item -> item.lines().orElse(List.of()).stream()))
        .contains(KeyDigest.of(KeyDigest.keyHash("signed"), update.version()));
  }

  /** The capture has the same keys once as a list and once as their sum. */
  @Test
  void computesTheSameSums() {
    List<Digest.Item> items =
        digests().stream().flatMap(digest -> digest.items().stream()).toList();
    assertThat(items.stream().filter(item -> item.lines().isEmpty()).map(Digest.Item::sum))
        .containsAnyElementsOf(
            items.stream()
                .filter(item -> item.lines().orElse(List.of()).size() > 1)
                .map(Digest.Item::sum)
                .toList());
  }
}
