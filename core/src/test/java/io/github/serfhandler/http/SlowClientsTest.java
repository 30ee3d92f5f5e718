package io.github.serfhandler.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SlowClientsTest {
  private final SlowClients clients = new SlowClients(100);
  private final List<String> dropped = new ArrayList<>();

  private void add(String name, Object memory, int bytes) {
    clients.add(name, memory, bytes, () -> dropped.add(name));
  }

  @Test
  void dropsThoseThatBeganFirst() {
    add("a", "1", 40);
    add("b", "2", 40);
    add("c", "3", 40);
    assertThat(dropped).containsExactly("a");
    add("d", "4", 90);
    assertThat(dropped).containsExactly("a", "b", "c");
    assertThat(clients.bytes()).isEqualTo(90);
  }

  @Test
  void neverDropsAClientThatIsAlone() {
    add("a", "1", 500);
    assertThat(dropped).isEmpty();
    clients.remove("a");
    clients.remove("a");
    assertThat(clients.bytes()).isZero();
  }

  @Test
  void countsWhatManyReadOnce() {
    Object shared = new Object();
    for (int i = 0; i < 50; i++) {
      add("client" + i, shared, 90);
    }
    assertThat(dropped).isEmpty();
    for (int i = 0; i < 49; i++) {
      clients.remove("client" + i);
    }
    assertThat(clients.bytes()).isEqualTo(90);
    clients.remove("client49");
    assertThat(clients.bytes()).isZero();
  }
}
