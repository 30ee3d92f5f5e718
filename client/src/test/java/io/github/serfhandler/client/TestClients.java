package io.github.serfhandler.client;

import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.SerfNode;
import java.time.Duration;

/** Client settings for tests, with timeouts that suit slow machines. Stateless. */
final class TestClients {

  /** The timeout for expected responses, long enough for a slow machine. */
  static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** The timeout for responses that never arrive. */
  static final Duration SHORT_TIMEOUT = Duration.ofMillis(250);

  /** The timeout for clients that get some responses but not others. */
  static final Duration MEDIUM_TIMEOUT = Duration.ofSeconds(3);

  private TestClients() {}

  static SerfClientOptions.Builder at(FakeAgent agent) {
    return options().address(agent.address());
  }

  static SerfClientOptions.Builder at(SerfNode node) {
    return options().address(node.rpc());
  }

  static SerfClient open(FakeAgent agent) {
    return SerfClient.open(at(agent).build());
  }

  static SerfClient open(SerfNode node) {
    return SerfClient.open(at(node).build());
  }

  private static SerfClientOptions.Builder options() {
    return SerfClientOptions.builder().connectTimeout(TIMEOUT).commandTimeout(TIMEOUT);
  }
}
