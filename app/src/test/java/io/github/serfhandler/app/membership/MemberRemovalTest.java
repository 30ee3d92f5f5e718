package io.github.serfhandler.app.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.membership.MembershipReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MemberRemovalTest {
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void asksOnlyForNodesThatAResponseHasCutOff(boolean hasMore) {
    List<String> asked = new ArrayList<>();
    Map<String, MembershipReport> reports =
        MemberRemoval.reportsAbout(
            Set.of("a", "z"),
            name -> {
              asked.add(name);
              return Map.of(
                  "web1",
                  new MembershipReport(
                      List.of(name.isEmpty() ? "m" : name), hasMore, Optional.empty()));
            });
    assertThat(asked).isEqualTo(hasMore ? List.of("", "z") : List.of(""));
    assertThat(reports.values())
        .flatExtracting(MembershipReport::absent)
        .containsExactly(hasMore ? "z" : "m");
  }
}
