package io.github.serfhandler.app.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.config.Key;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RunCommandTest {
  private static final Key KEY = new Key("shop", "app");

  @ParameterizedTest
  @CsvSource({"blog/db, blog/db", "db, shop/db", "my_db, shop/my_db"})
  void acceptsAServiceWithOrWithoutItsProduct(String typed, String expected) {
    assertThat(RunCommand.service(typed, KEY)).hasToString(expected);
  }

  @Test
  void rejectsAnInvalidService() {
    assertThatThrownBy(() -> RunCommand.service("a/b/c", KEY)).isInstanceOf(UsageException.class);
  }
}
