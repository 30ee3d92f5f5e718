package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.haproxy.traffic.RequestCounts;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Covers the counters that depend on timing, which {@link RequestCountingIT} cannot choose. */
class RequestCounterTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # case                               | counters    | errors
          rejected uploads, either side blamed | 5,0,5,5,1,4 | 0
          more resets than rejections          | 5,3,2,5,5,0 | 3
          rejections and missing responses     | 5,0,3,2,0,0 | 2
          rejected uploads, aborts repeated    | 5,0,5,5,9,0 | 0
          broken uploads, aborts repeated      | 5,5,0,3,7,0 | 3
          resets, one also counted as an abort | 5,2,0,6,1,0 | 3
          a reset and a broken body            | 5,4,0,3,1,0 | 2
          broken uploads, one without headers  | 5,4,0,2,2,0 | 2
          """)
  void excusesOnlyTheResetsThatRejectionsExplain(String name, String counters, long errors) {
    String header = "# pxname,svname,stot,hrsp_2xx,hrsp_4xx,eresp,srv_abrt,cli_abrt,mode\n";
    ServerStatistics row = ServerStatistics.parse(header + "web,a," + counters + ",http\n").get(0);
    RequestCounts counts = new RequestCounter(/* isGrpc= */ false).next(row).ended();
    assertThat(counts.errors()).as(name).isEqualTo(errors);
    assertThat(counts.succeeded()).as(name).isEqualTo(5 - errors);
  }
}
