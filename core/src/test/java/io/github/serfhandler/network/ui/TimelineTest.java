package io.github.serfhandler.network.ui;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.ui.Timeline.Kind;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class TimelineTest {
  private static final long MINUTE = 60_000;

  private final Timeline timeline = new Timeline();

  private List<String> texts() {
    List<String> texts = new ArrayList<>();
    for (JsonValue entry : timeline.json()) {
      texts.add(entry.required("text").asText());
    }
    return texts;
  }

  @Test
  void joinsEqualChangesInQuickSuccession() {
    for (int i = 1; i <= 5; i++) {
      timeline.add(Kind.FAILED, "web" + i, "failed", i * MINUTE / 10);
    }
    timeline.add(Kind.JOINED, "db1", "joined", 3 * MINUTE);
    timeline.add(Kind.FAILED, "web6", "failed", 9 * MINUTE);
    assertThat(texts())
        .containsExactly("web6 failed", "db1 joined", "web1, web2, web3 and 2 more failed");
  }

  @Test
  void joinsRepeatedChangesOfOneNode() {
    timeline.add(Kind.JOINED, "db1", "joined", 0);
    for (int i = 0; i < 14; i++) {
      Kind kind = i % 2 == 0 ? Kind.FAILED : Kind.JOINED;
      timeline.add(kind, "test7", i % 2 == 0 ? "failed" : "came back", i * MINUTE);
    }
    assertThat(texts()).containsExactly("test7 came back", "test7 failed", "db1 joined");
    assertThat(timeline.json().elements())
        .map(entry -> entry.required("times").asLong())
        .containsExactly(7L, 7L, 1L);

    timeline.add(Kind.FAILED, "test7", "failed", 40 * MINUTE);
    assertThat(texts()).startsWith("test7 failed", "test7 came back", "test7 failed");
  }

  @Test
  void keepsTheNewestEntries() {
    for (int i = 0; i < Timeline.MAX_ENTRIES + 10; i++) {
      timeline.add(Kind.CONFIG, "shop/limits", "has version " + i, i);
    }
    assertThat(texts()).hasSize(Timeline.MAX_ENTRIES).startsWith("shop/limits has version 159");
  }

  @Test
  void countsEachNodeOfALargeClusterOnce() {
    for (int time = 0; time < 3; time++) {
      for (int node = 0; node < 10_000; node++) {
        timeline.add(Kind.TAGS, "node" + node + ".example.net", "changed the tag v", time * 1000);
      }
    }
    assertThat(texts())
        .containsExactly(
            "node0.example.net, node1.example.net, node2.example.net and 9997 more changed the tag"
                + " v");
  }

  @Test
  void staysSmallWhateverTheNumberAndLengthOfNames() {
    for (int change = 0; change < 500; change++) {
      for (int node = 0; node < 100; node++) {
        String name = "n".repeat(1000) + change + "-" + node;
        timeline.add(Kind.TAGS, name, "now runs " + change, change * MINUTE);
      }
    }
    assertThat(timeline.saved().compact()).hasSizeLessThan(70_000).contains("now runs 499");
    assertThat(timeline.json().compact()).hasSizeLessThan(70_000);
  }

  @Test
  void continuesASavedHistory() {
    for (int node = 0; node < 6; node++) {
      timeline.add(Kind.FAILED, "web" + node, "failed", 0);
    }
    timeline.add(Kind.JOINED, "db1", "joined", 1);
    Timeline next = new Timeline();
    next.restore(JsonValue.parse(timeline.saved().compact()));
    assertThat(next.json()).isEqualTo(timeline.json());
    next.add(Kind.JOINED, "db1", "joined", MINUTE);
    assertThat(next.json().elements()).hasSize(2);
    assertThat(next.json().elements().get(0).required("times").asLong()).isEqualTo(2);
  }
}
