package io.github.serfhandler.haproxy.traffic;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientResultsTest {
  private static final String SERVICE = "shop/web";

  private final ClientResults results = new ClientResults();
  private long now;

  private void serve(int seconds, int succeeded, int failed) {
    for (int i = 0; i < seconds; i++) {
      now += RequestHistory.SECOND;
      results.record(new RequestCounts(succeeded, failed, 0, 0), 0, /* hasInstance= */ true, now);
    }
  }

  private void reject(int seconds, int requests) {
    for (int i = 0; i < seconds; i++) {
      now += RequestHistory.SECOND;
      results.record(RequestCounts.NONE, requests, /* hasInstance= */ false, now);
    }
  }

  @ParameterizedTest
  @CsvSource({"9, false", "10, true", "40, true"})
  void warnsIfATenthOfTheRequestsFail(int percent, boolean warns) {
    serve(60, 100, 0);
    serve(60, 100 - percent, percent);
    assertThat(results.warning(SERVICE).isPresent()).isEqualTo(warns);
    assertThat(results.critical(SERVICE)).isEmpty();
    serve(60, 92, 8);
    assertThat(results.warning(SERVICE).isPresent()).as("just below the limit").isEqualTo(warns);
    serve(30, 100, 0);
    assertThat(results.hasVerdict()).isFalse();
  }

  @Test
  void ignoresAFewFailuresOfAQuietService() {
    serve(4, 0, 1);
    assertThat(results.hasVerdict()).isFalse();
  }

  @Test
  void reportsAMissingInstanceOnlyWhileRequestsArrive() {
    reject(100, 0);
    assertThat(results.hasVerdict()).isFalse();
    for (int minute = 0; minute < 10; minute++) {
      reject(1, 1);
      reject(59, 0);
      assertThat(results.critical(SERVICE).orElseThrow().reason()).contains("no instance");
      assertThat(results.isObserved(now)).isTrue();
    }
    reject(1, 0);
    assertThat(results.hasVerdict()).isFalse();
  }

  @Test
  void onlyWarnsOnceAnInstanceHasReturned() {
    reject(30, 10);
    serve(1, 1, 0);
    assertThat(results.critical(SERVICE)).isEmpty();
    assertThat(results.warning(SERVICE).orElseThrow().reason()).contains("300 of 301 requests");
  }

  @Test
  void reportsEveryMinuteInWhichAFifthOfTheRequestsFailed() {
    Random random = new Random(1);
    for (int minute = 0; minute < 200; minute++) {
      int outage = 1 + random.nextInt(12);
      int before = random.nextInt(61 - outage);
      serve(before, 4 * outage, 0);
      if (random.nextBoolean()) {
        serve(outage, 0, 60 - outage);
      } else {
        reject(outage, 60 - outage);
      }
      serve(60 - outage - before, 4 * outage, 0);
      assertThat(results.warning(SERVICE)).isPresent();
      serve(60, random.nextInt(1000), 0);
      assertThat(results.hasVerdict()).isFalse();
    }
  }
}
