package io.github.serfhandler.cluster;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.testing.VirtualTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ProgressWaitTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final List<String> NODES =
      IntStream.range(0, 1000).mapToObj(i -> "n" + i).toList();

  private final VirtualTime time = new VirtualTime();
  private final List<String> shown = new ArrayList<>();
  private final List<QueryRequest> sent = new ArrayList<>();
  private final ProgressWait wait = new ProgressWait(Optional.empty(), shown::add, time);

  /** Returns the silent nodes, if the first {@code responding[i]} nodes respond to query i. */
  private Set<String> silent(ProgressWait used, Duration latency, int... responding) {
    SerfReader cluster =
        new SerfReader() {
          @Override
          public String agentName() {
            return "n0";
          }

          @Override
          public List<Member> members() {
            return List.of();
          }

          @Override
          public Map<String, Payload> query(
              QueryRequest request, BiPredicate<String, Payload> filter) {
            time.sleep(latency);
            Map<String, Payload> responses = new HashMap<>();
            for (String node : NODES.subList(0, responding[sent.size()])) {
              if (filter.test(node, Payload.EMPTY)) {
                responses.put(node, Payload.EMPTY);
              }
            }
            sent.add(request);
            return responses;
          }

          @Override
          public void close() {}
        };
    return new ClusterQuery(used.reader(cluster), NODES)
        .all(QueryRequest.builder("load"), NODES)
        .silent();
  }

  @Test
  void continuesAQueryUntilNoFurtherNodeResponds() {
    assertThat(silent(wait, ofSeconds(9), 600, 998, 999, 999)).containsExactly("n999");
    assertThat(shown).startsWith("600 of 1000 nodes have responded");
    assertThat(sent).extracting(query -> query.filterNodes().size()).containsExactly(0, 0, 2, 1);
    assertThat(sent.subList(1, 4)).allMatch(query -> query.repeatAfter().isZero());
  }

  @Test
  void aStoppedDaemonInAFastClusterCausesNoFurtherQuery() {
    assertThat(silent(wait, ofSeconds(1), 999)).hasSize(1);
    assertThat(sent).hasSize(1);
  }

  @Test
  void totalSilenceCausesNoFurtherQuery() {
    assertThat(silent(wait, ofSeconds(9), 0)).hasSize(1000);
    assertThat(sent).hasSize(1);
  }

  @Test
  void progressExtendsTheTimeoutButFlappingDoesNot() {
    for (int done = 0; done < 150; done++) {
      wait.done(done);
      time.sleep(ofSeconds(59));
      assertThat(wait.isOver(MINUTE)).isFalse();
    }
    wait.done(148);
    wait.done(149);
    time.sleep(ofSeconds(1));
    assertThat(wait.isOver(MINUTE)).isTrue();
    wait.queried(150, true);
    assertThat(wait.isOver(MINUTE)).as("a large cluster gets more time").isFalse();
  }

  @Test
  void aLimitIsNeitherExtendedNorShortened() throws InterruptedException {
    ProgressWait limited = new ProgressWait(Optional.of(ofSeconds(12)), shown::add, time);
    limited.done(0);
    assertThat(silent(limited, ofSeconds(9), 600)).hasSize(400);
    assertThat(limited.isOver(Duration.ZERO)).isFalse();
    limited.pause(MINUTE);
    limited.done(600);
    assertThat(Duration.ofNanos(time.nanoTime())).hasSeconds(12);
    assertThat(limited.isOver(MINUTE)).isTrue();
  }

  @Test
  void pausesGrowWithSilenceAndWithTheCluster() {
    for (int seconds : List.of(1, 2, 4, 8, 8)) {
      wait.queried(3, false);
      assertThat(wait.nextPause(MINUTE).minus(MINUTE))
          .isBetween(ofSeconds(seconds).dividedBy(2), ofSeconds(seconds));
    }
    wait.queried(3, true);
    assertThat(wait.nextPause(ofSeconds(1))).hasSeconds(1);
    wait.queried(1000, true);
    assertThat(wait.nextPause(ofSeconds(1))).hasSeconds(5);
  }
}
