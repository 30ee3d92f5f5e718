package io.github.serfhandler.exec;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FailureCauseTest {
  /** The first column is the output of a program, with {@code |} as the line separator. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      quoteCharacter = '`',
      textBlock =
          """
          it is bad > it is bad
          first|last > last
          [NOTICE]   (5566) : haproxy version is 2.6.12|[ALERT]    (5566) : config : parsing [/a/h.cfg:2] : unknown keyword 'foo' in 'global' section|[ALERT]    (5566) : config : Fatal errors found in configuration. > line 2: unknown keyword 'foo' in 'global' section
          [ALERT]    (5568) : config : [h2.cfg:5] : 'server a/x' : invalid port '99999' > line 5: 'server a/x' : invalid port '99999'
          [ALERT] 355/015012 (5568) : Starting frontend x: cannot bind socket [0.0.0.0:80] > Starting frontend x: cannot bind socket [0.0.0.0:80]
          2026/12/23 01:50:12 [emerg] 5570#5570: unknown directive "foo" in /a/n.conf:2|nginx: configuration file /a/n.conf test failed > unknown directive "foo" in /a/n.conf:2
          nginx: [emerg] host not found in upstream "x" in /a:1 > host not found in upstream "x" in /a:1
          Checking p.yml|  FAILED: parsing YAML file p.yml: yaml: unmarshal errors:|  line 1: field foo not found in type config.ScrapeConfig > FAILED: parsing YAML file p.yml: yaml: unmarshal errors: line 1: field foo not found in type config.ScrapeConfig
          sh: 1: nosuch: not found > sh: 1: nosuch: not found
          Traceback (most recent call last):|  File "/lib/errors.py", line 1, in x|json.decoder.JSONDecodeError: Expecting value > json.decoder.JSONDecodeError: Expecting value
          Failed to reload nginx.service: Access denied|See system logs for details. > Failed to reload nginx.service: Access denied
          errors: > errors:
          Can't locate A/B.pm in @INC|BEGIN failed--compilation aborted > Can't locate A/B.pm in @INC
          {"level":"warn","error":"refused"}|Error: unhealthy cluster > Error: unhealthy cluster
          Traceback (most recent call last):|  File "/a.py", line 1, in x|    raise errors.get(1)|urllib3.Unavailable: port 80 > urllib3.Unavailable: port 80
          Traceback (most recent call last):|    raise error|requests.exceptions.ConnectionError: port 80 > requests.exceptions.ConnectionError: port 80
          Exception in thread "main" a.Gone: port 80| at a.Errors.fail(Errors.java:1) > Exception in thread "main" a.Gone: port 80
          """)
  void findsTheLineThatNamesTheCause(String output, String cause) {
    assertThat(FailureCause.of(List.of(output.split("\\|")))).isEqualTo(cause);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      quoteCharacter = '`',
      textBlock =
          """
          connecting|curl: (7) Failed to connect|bye > curl: (7) Failed to connect|bye
          DISK CRITICAL: / has 1 MB|/ 1 MB|/srv 9 GB > DISK CRITICAL: / has 1 MB|/ 1 MB|/srv 9 GB
          queue a: 5|queue b: 900 > queue a: 5|queue b: 900
          queue a: 5|queue b: 900|queue c: 900000000000000000000000000000000000000000 > queue c: 900000000000000000000000000000000000000000
          """)
  void leavesOutWhatStandsBeforeTheCause(String output, String rest) {
    assertThat(FailureCause.from(List.of(output.split("\\|")), 50))
        .containsExactly(rest.split("\\|"));
  }

  @Test
  void isEmptyWithoutOutput() {
    assertThat(FailureCause.from(List.of(), 50)).isEmpty();
    assertThat(FailureCause.of(List.of())).isEmpty();
  }
}
