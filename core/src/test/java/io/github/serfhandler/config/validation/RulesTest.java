package io.github.serfhandler.config.validation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.testing.RecordingLog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RulesTest {
  private static Rule rolling(String match, boolean isRequired) {
    return rule(match, Optional.of(isRequired));
  }

  private static Rule rule(String match, Optional<Boolean> rolling) {
    return new Rule(
        KeyPattern.parse(match),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Duration.ZERO,
        Duration.ZERO,
        false,
        rolling);
  }

  private static boolean requiresRollout(String key, Rule... rules) {
    return new Rules(List.of(rules), Path.of("unused"), new RecordingLog())
        .requiresRollout(Key.parse(key));
  }

  @Test
  void theFirstRuleThatSetsRollingTakesPrecedence() {
    Rule flags = rolling("shop/flags", false);
    assertThat(requiresRollout("shop/db")).isFalse();
    assertThat(requiresRollout("shop/db", flags)).isFalse();
    assertThat(requiresRollout("shop/db", flags, Rule.ofRolling())).isTrue();
    assertThat(requiresRollout("shop/flags", flags, Rule.ofRolling())).isFalse();
    assertThat(requiresRollout("shop/flags", rolling("shop/*", true), flags)).isTrue();
    assertThat(requiresRollout("blog/db", rolling("shop/*", true))).isFalse();
  }

  @Test
  void applicationsCanAlwaysRegisterTheirServices() {
    assertThat(requiresRollout("shop/service.web", Rule.ofRolling())).isFalse();
    assertThat(requiresRollout("shop/service.web", rolling("shop/service.*", true))).isFalse();
  }

  @Test
  void anEmptyRuleIsAMistake() {
    assertThatThrownBy(() -> rule("shop/*", Optional.empty()))
        .hasMessage("the rule for shop/* is empty; add schema, check, run or rolling");
  }
}
