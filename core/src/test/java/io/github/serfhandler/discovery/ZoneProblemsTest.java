package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.testing.Sites;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ZoneProblemsTest {
  @ParameterizedTest
  @CsvSource({
    "*,        a1 b1,        lb, ''",
    "*,        b1,           lb, ''",
    "shop/web, b1,           lb, note zone_failover",
    "*,        a1:down b1,   lb, note zone_failover",
    "*,        a1:failed b1, lb, note zone_failover",
    "shop/wbe, a1 b1,        lb, note zone_preference_unused",
    "*,        a1 x1,        x1, warning zone_preference_unused",
  })
  void reports(String service, String instances, String self, String expected) {
    ZonePreference preference = new ZonePreference(Set.of(service), 1);
    ZoneProblems problems = new ZoneProblems();
    Snapshot all = Sites.of(instances);

    problems.read(
        Sites.prefer(preference, new Snapshot(self, all.catalog(), all.view(), Map.of())));

    assertThat(
            Stream.concat(problems.failovers().stream(), problems.unused().stream())
                .map(one -> one.severity().word() + " " + one.code().word())
                .collect(Collectors.joining()))
        .isEqualTo(expected);
  }
}
