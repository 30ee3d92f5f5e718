package io.github.serfhandler.service.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.testing.RecordingLog;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CheckLogTest {
  private final RecordingLog log = new RecordingLog();

  private List<String> notices(LocalService service, HealthStatus... results) {
    CheckTracker check =
        new CheckTracker(
            service.checks().get(0), service.id(), HealthStatus.PENDING, Instant.EPOCH, 0);
    for (HealthStatus status : results) {
      check.log.warnOnce(service, check.spec, CheckResult.of(status, "secret=1"), log::log);
    }
    return log.take();
  }

  @Test
  void namesTheOptionOfTheSettingsOnce() {
    List<CheckSpec> checks = List.of(Services.check("c", CheckKind.RUN, "/bin/grep"));
    LocalService web =
        LocalService.configured("shop", "web", 80, null, List.of(), Map.of(), checks);
    assertThat(notices(web, HealthStatus.PASSING, HealthStatus.CRITICAL)).isEmpty();
    assertThat(notices(web, HealthStatus.WARNING, HealthStatus.PASSING, HealthStatus.WARNING))
        .singleElement()
        .asString()
        .contains(
            "shop/web:80", "exit status 1", "leaves the instance in rotation", "warning: fails")
        .doesNotContain("secret");
  }

  @ParameterizedTest
  @CsvSource({"RUN, /bin/grep, status 2", "HTTP, http://web/, status 503", "TTL, '', critical"})
  void namesARemedyThatAConsulDefinitionHas(CheckKind kind, String target, String remedy) {
    CheckSpec check =
        kind == CheckKind.TTL
            ? Services.ttl("c", Duration.ofSeconds(9), Duration.ZERO)
            : Services.check("c", kind, target);
    assertThat(notices(Services.web(80, check).asConfigured(), HealthStatus.WARNING))
        .singleElement()
        .asString()
        .contains(remedy)
        .doesNotContain("warning: fails");
  }
}
