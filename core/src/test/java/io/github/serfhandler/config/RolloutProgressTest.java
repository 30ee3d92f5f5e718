package io.github.serfhandler.config;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RolloutProgressTest {
  private static final Key DB = new Key("shop", "db");

  @Test
  void describesARollingUpdate() {
    assertThat(new RolloutProgress(DB, 13, 7, 20, "web1", false))
        .hasToString(
            "rolling update of shop/db to version 13 is in progress: 7 of 20 nodes, started on web1");
  }

  @Test
  void describesARollback() {
    assertThat(new RolloutProgress(DB, 13, 4, 20, "web1", true))
        .hasToString("shop/db version 13 is being rolled back");
  }
}
