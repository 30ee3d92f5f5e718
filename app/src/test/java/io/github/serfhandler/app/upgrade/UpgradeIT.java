package io.github.serfhandler.app.upgrade;

import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the upgrade from the latest release. */
@ParameterizedClass
@MethodSource("releases")
class UpgradeIT extends UpgradeCases {
  UpgradeIT(FrozenRelease release) {
    super(release);
  }

  static Stream<FrozenRelease> releases() {
    return Stream.of(FrozenRelease.latest());
  }
}
