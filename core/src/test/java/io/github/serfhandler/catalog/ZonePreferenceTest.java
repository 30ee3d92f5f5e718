package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.render.PrometheusRenderer;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.testing.Sites;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ZonePreferenceTest {
  private static final ZonePreference ALL = new ZonePreference(Set.of("*"), 1);

  @ParameterizedTest
  @CsvSource({
    "a1 a2 b1 x1,             1, a1 a2,    false",
    "A1 b1,                   1, A1,       false",
    "a1 a2:down b1,           1, a1,       false",
    "a1 a2:down b1 c1,        2, a1 b1 c1, true",
    "a1,                      2, a1,       false",
    "a1:down b1 x1,           1, b1 x1,    true",
    "a1:down a2:down b1,      1, b1,       true",
    "a1:failed b1,            1, b1,       true",
    "a1:idle b1,              1, a1 b1,    true",
    "a1:retained b1,          1, b1,       true",
    "a1 a2:retained b1,       1, a1,       false",
    "a1:idle b1:retained,     1, a1 b1,    true",
    "a1:retained b1:retained, 1, a1 b1,    true",
    "a1:down b1:down,         1, a1 b1,    true",
    "a1:down a2:down b1:retained, 1, a1 a2 b1, true",
    "a1:failing b1,           1, a1 b1,    true",
    "a1:failing a2 b1,        1, a1 a2,    false",
    "a1:failing a2 b1,        2, a1 a2 b1, true",
    "a1:failing a2:idle b1,   1, a1 a2 b1, true",
    "a1:failing b1:failing,   1, a1 b1,    true",
    "a1:failing b1:retained,  1, a1 b1,    true",
    "a1:failing b1:down,      1, a1,       false",
    "a1 b1:failing,           1, a1,       false",
    "b1 c1,                   1, b1 c1,    true",
    "b1:down b2:down,         1, b1 b2,    true",
  })
  void choosesInstances(String instances, int minimum, String used, boolean isFailover) {
    ZonePreference preference = new ZonePreference(Set.of("shop/web"), minimum);
    Snapshot before = Sites.of(instances);

    Snapshot after = Sites.prefer(preference, before);

    assertThat(Sites.used(after)).isEqualTo(used);
    assertThat(after.rotation().service("shop/web").isFailover()).isEqualTo(isFailover);
    assertThat(after.withFailed()).isEqualTo(before.withFailed());
    assertThat(after.view().retained()).allMatch(one -> used.contains(one.instance().node()));
  }

  @Test
  void neverBypassesAnActiveInstance() {
    assertThat(Sites.used(Sites.prefer(ALL, Sites.of("a1 b1:active")))).contains("b1");
  }

  @Test
  void changesNothingForOtherServicesOrWithoutAZone() {
    Snapshot all = Sites.of("a1 b1 x1");
    Snapshot withoutZone = new Snapshot("x1", all.catalog(), all.view(), Map.of());

    assertThat(Sites.prefer(ZonePreference.NONE, all).view()).isEqualTo(all.view());
    assertThat(Sites.prefer(new ZonePreference(Set.of("shop/db"), 1), all).view())
        .isEqualTo(all.view());
    assertThat(Sites.prefer(ALL, withoutZone).view()).isEqualTo(withoutZone.view());
  }

  @Test
  void keepsTheServersOfLoadBalancersAndAllPrometheusTargets() {
    Snapshot all = Sites.of("a1 b1");

    assertThat(Sites.prefer(ALL, all).view().withDown()).isEqualTo(all.view());
    assertThat(targets(Sites.prefer(ALL, all))).isEqualTo(targets(all));
  }

  private static byte[] targets(Snapshot snapshot) {
    Utf8Buffer out = new Utf8Buffer();
    new PrometheusRenderer().render(snapshot, out);
    return out.toByteArray();
  }

  @Test
  void anUndrainInAnotherZoneIsConfirmed() {
    Snapshot snapshot = Sites.prefer(ALL, Sites.of("a1 b1"));

    assertThat(new DrainAckQuery("b1", List.of(), true).answer(snapshot, () -> Reason.NONE))
        .isEqualTo("ok");
    // This node would still fail over to the instance.
    assertThat(new DrainAckQuery("b1", List.of(), false).answer(snapshot, () -> Reason.NONE))
        .contains("still in rotation");
  }
}
