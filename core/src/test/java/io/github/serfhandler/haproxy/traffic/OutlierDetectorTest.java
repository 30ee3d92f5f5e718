package io.github.serfhandler.haproxy.traffic;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.haproxy.traffic.OutlierDetector.Observation;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OutlierDetectorTest {
  /**
   * Each case lasts for some seconds, with the given successes/errors/unanswered requests per
   * second at the instance and at both of its peers together. Before that, every instance had the
   * counts of the column "before".
   */
  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # case                          | s  | instance   | peers      | before   | sticky | outlier
          all fail at 3 a second          | 6  | 0/1/0      | 2/0/0      | 1/0/0    | false  | true
          too few to tell                 | 3  | 0/1/0      | 2/0/0      | 1/0/0    | false  | false
          all fail at 3000 a second       | 3  | 0/1000/0   | 2000/0/0   | 1000/0/0 | false  | true
          a burst of two seconds          | 2  | 0/1000/0   | 2000/0/0   | 1000/0/0 | false  | false
          a fifth fails                   | 15 | 8/2/0      | 20/0/0     | 10/0/0   | false  | true
          significant but small           | 60 | 970/30/0   | 1980/20/0  | 1000/0/0 | false  | false
          significant but shared          | 60 | 350/650/0  | 1000/1000/0| 1000/0/0 | false  | false
          all instances fail              | 60 | 0/10/0     | 0/20/0     | 10/0/0   | false  | false
          a run of errors at a shared half| 9  | 0/1/0      | 1/1/0      | 1/1/0    | false  | false
          all fail at a shared half       | 30 | 0/10/0     | 10/10/0    | 5/5/0    | false  | true
          the peers get no requests       | 60 | 0/10/0     | 0/0/0      | 0/0/0    | false  | false
          no responses                    | 6  | 0/0/1      | 2/0/0      | 1/0/0    | false  | true
          no responses anywhere           | 60 | 0/0/10     | 0/0/20     | 10/0/0   | false  | false
          one sticky client causes errors | 60 | 10/100/0   | 20/0/0     | 10/0/0   | true   | false
          all sticky clients fail         | 6  | 0/10/0     | 20/0/0     | 10/0/0   | true   | true
          """)
  void comparesAnInstanceWithItsPeers(
      String name,
      int seconds,
      String own,
      String peers,
      String before,
      boolean isSticky,
      boolean isOutlier) {
    assertThat(
            OutlierDetector.detect(
                    observe(own, seconds, before, 1), observe(peers, seconds, before, 2), isSticky)
                .isPresent())
        .as(name)
        .isEqualTo(isOutlier);
  }

  private static Observation observe(String current, int seconds, String before, int instances) {
    return new Observation(
        last ->
            counts(current, Math.min(last, seconds))
                .plus(counts(before, instances * Math.max(0, last - seconds))),
        counts(current, seconds).unanswered(),
        instances);
  }

  private static RequestCounts counts(String text, int factor) {
    long[] values =
        Stream.of(text.split("/", -1)).mapToLong(one -> Long.parseLong(one) * factor).toArray();
    return new RequestCounts(values[0], values[1], 0, values[2]);
  }
}
