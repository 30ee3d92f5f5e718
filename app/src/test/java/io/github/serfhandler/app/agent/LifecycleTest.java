package io.github.serfhandler.app.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class LifecycleTest {
  private final List<String> log = new ArrayList<>();
  private final Set<Part> busy = EnumSet.noneOf(Part.class);

  private Lifecycle of(Part... parts) {
    Lifecycle lifecycle = new Lifecycle();
    for (Part part : parts) {
      lifecycle.add(
          part,
          last -> {
            log.add("finish " + part);
            return !busy.contains(part);
          },
          () -> log.add("close " + part));
    }
    return lifecycle;
  }

  @Test
  void closesInTheOrderOfTheListWhateverCameFirst() {
    List<Part> reversed = new ArrayList<>(Arrays.asList(Part.values()));
    Collections.reverse(reversed);
    Lifecycle lifecycle = of(reversed.toArray(Part[]::new));
    lifecycle.close();
    lifecycle.close();
    assertThat(log).isEqualTo(Arrays.stream(Part.values()).map(p -> "close " + p).toList());
  }

  @Test
  void closesAllComponentsOfOnePart() {
    of(Part.CLUSTER, Part.CLUSTER).close();
    assertThat(log).containsExactly("close CLUSTER", "close CLUSTER");
  }

  @Test
  void programsFinishBeforeTheHandlersThatGiveThemWork() throws InterruptedException {
    Lifecycle lifecycle = of(Part.HANDLERS, Part.FILES, Part.CHECKS);
    busy.add(Part.FILES);
    assertThat(lifecycle.finish(true)).isFalse();
    assertThat(log).containsExactly("finish CHECKS", "finish FILES");
    busy.clear();
    assertThat(lifecycle.finish(true)).isTrue();
    assertThat(log).endsWith("finish HANDLERS");
  }

  @Test
  void closesTheOthersAfterOneThatFails() {
    Lifecycle lifecycle = of(Part.DIRECTORY);
    lifecycle.add(
        Part.STORES,
        () -> {
          throw new IllegalStateException("a bug");
        });
    lifecycle.close();
    assertThat(log).containsExactly("close DIRECTORY");
  }
}
