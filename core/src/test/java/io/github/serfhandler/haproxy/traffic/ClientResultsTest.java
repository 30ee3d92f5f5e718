package io.github.serfhandler.haproxy.traffic;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientResultsTest {
  private static final String SERVICE = "shop/web";

  private final ClientResults results = new ClientResults();
  private final Random random = new Random(1);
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
    assertThat(results.errorRate(SERVICE).isPresent()).isEqualTo(warns);
    assertThat(results.critical(SERVICE)).isEmpty();
    serve(60, 92, 8);
    assertThat(results.errorRate(SERVICE).isPresent()).as("just below the limit").isEqualTo(warns);
    serve(30, 100, 0);
    assertThat(results.hasVerdict()).isFalse();
  }

  private boolean isGreen() {
    return results.critical(SERVICE).isEmpty()
        && results.errorRate(SERVICE).stream().allMatch(Problem::isNote);
  }

  /** Sends requests at random times, and returns for how many seconds the status was green. */
  private int serveRandomly(int seconds, double rate, double errors) {
    int green = 0;
    for (int i = 0; i < seconds; i++) {
      int requests = (int) (rate + random.nextDouble());
      int failed = (int) random.doubles(requests).filter(chance -> chance < errors).count();
      serve(1, requests - failed, failed);
      green += isGreen() ? 1 : 0;
    }
    return green;
  }

  @ParameterizedTest
  @CsvSource({"0.3, 1, 0", "3, 1, 0", "3, 0.4, 0", "30, 0.2, 0", "300, 1, 0", "300, 0.2, 0.02"})
  void isGreenSoonAfterARepair(double rate, double errors, double remaining) {
    serveRandomly(120, rate, errors);
    assertThat(isGreen()).isFalse();
    serveRandomly(15, rate, remaining);
    assertThat(results.errorRate(SERVICE)).as("a note").isPresent();
    assertThat(serveRandomly(60, rate, remaining)).isEqualTo(60);
  }

  @ParameterizedTest
  @CsvSource({"0.3, 1", "3, 0.4", "30, 0.15", "300, 0.12"})
  void isNotGreenWhileRequestsFail(double rate, double errors) {
    serveRandomly(60, rate, 1);
    assertThat(serveRandomly(600, rate, errors)).isZero();
  }

  @Test
  void needsSuccessfulRequestsToRecover() {
    serve(30, 0, 10);
    serve(25, 0, 0);
    assertThat(isGreen()).isFalse();
  }

  @Test
  void staysGreenIfNoFurtherRequestArrives() {
    reject(1, 10);
    serve(1, 6, 0);
    serve(8, 0, 0);
    assertThat(serveRandomly(60, 0, 0)).isEqualTo(60);
  }

  @Test
  void recoversIfClientsKeepTheConnectionsThatFollowedTheLastFailure() {
    reject(30, 40);
    serve(1, 4, 20);
    serve(13, 0, 0);
    assertThat(isGreen()).isFalse();
    serve(3, 0, 0);
    assertThat(isGreen()).isTrue();
  }

  @Test
  void warnsAgainAtOnceIfTheFailureReturns() {
    serve(20, 0, 10);
    serve(10, 10, 0);
    assertThat(isGreen()).isTrue();
    serve(1, 0, 10);
    assertThat(isGreen()).isFalse();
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
    assertThat(results.errorRate(SERVICE).orElseThrow().reason()).contains("300 of 301 requests");
  }

  @Test
  void reportsEveryMinuteInWhichAFifthOfTheRequestsFailed() {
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
      assertThat(results.errorRate(SERVICE)).isPresent();
      serve(60, random.nextInt(1000), 0);
      assertThat(results.hasVerdict()).isFalse();
    }
  }
}
