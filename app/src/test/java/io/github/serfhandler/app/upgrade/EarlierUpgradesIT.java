package io.github.serfhandler.app.upgrade;

import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the upgrades from all releases before the latest. */
@Tag("long")
@ParameterizedClass
@MethodSource("releases")
class EarlierUpgradesIT extends UpgradeCases {
  EarlierUpgradesIT(FrozenRelease release) {
    super(release);
  }

  static Stream<FrozenRelease> releases() {
    return Stream.of(FrozenRelease.values()).filter(release -> release != FrozenRelease.latest());
  }
}
