package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.settings.InvalidValueException;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.config.Version;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the value types of the options of these commands. */
class OptionTypesTest {
  @Test
  void readsVersions() throws Exception {
    assertThat(ValueTypes.version().parse("0")).isZero();
    assertThat(ValueTypes.version().parse("9007199254740991")).isEqualTo(Version.MAX_NUMBER);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "-1", "1.0", "9007199254740992", "99999999999999999999", "v1", "٣"})
  void rejectsInvalidVersions(String text) {
    assertThatThrownBy(() -> ValueTypes.version().parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is not a version number; use an integer from 0 to 9007199254740991");
  }
}
