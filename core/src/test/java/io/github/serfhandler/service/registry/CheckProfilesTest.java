package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.CheckProfile;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckProfiles;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class CheckProfilesTest {
  /** Returns a service on port 53 with checks such as {@code UDP=a:53 TTL=9s}. */
  private static LocalService service(String checks) {
    List<String> json =
        List.of(checks.split(" ")).stream()
            .map(one -> "{'Interval': '2s', '" + one.replace("=", "': '") + "'}")
            .toList();
    String body = "{'Name': 'dns', 'Port': 53, 'Checks': " + json + "}";
    return RegistrationBody.of(body.replace('\'', '"').getBytes(UTF_8)).service("shop", null);
  }

  @ParameterizedTest
  @CsvSource({
    "UDP=a:53, true",
    "UDP=a:53 TTL=9s, true",
    "UDP=a:53 HTTP=http://a:8080/health, true",
    "UDP=container:5353, true",
    "UDP=a:53 TCP=a:53, false",
    "UDP=a:53 HTTP=http://a:53/, false",
    "UDP=resolver:5353 TCP=a:53, false",
    "UDP=resolver:5353 HTTP=http://a:8080/, false",
    "TTL=9s, false"
  })
  void aServiceUsesUdpIfItsPortHasOnlyUdpChecks(String checks, boolean isUdp) {
    assertThat(CheckProfiles.of(List.of(service(checks)), false).isUdp()).isEqualTo(isUdp);
  }

  @Test
  void aPortThatIsRegisteredForTcpTooIsProbed() {
    List<LocalService> both = List.of(service("UDP=a:53"), service("TCP=a:53"));
    assertThat(CheckProfiles.of(both, false).isUdp()).isFalse();
  }

  @Test
  void theRecordTurnsOffTheTcpChecksOfConsumers(@TempDir Path folder) {
    LocalServices services =
        new LocalServices(new Scheduler(ManualClock.create(), System::nanoTime));
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      services.configure(
          List.of(
              LocalService.configured(
                  "shop", "dns", 53, null, List.of(), Map.of(), service("UDP=a:53").checks())));
      services
          .checkLoop()
          .start()
          .forEach(check ->
              services.checkLoop().finish(check, CheckResult.of(HealthStatus.PASSING, "")));
      ServiceTags unused = services.next(new ServiceTags(Map.of("products", "shop")));
      ServiceRegistration dns = told.all().get(0);
      assertThat(dns.metadata().checks()).isEqualTo(new CheckProfile(true, 6, false));
      assertThat(dns.check()).isEqualTo(ServiceRegistration.CHECK_OFF);
      assertThat(dns.with(InstanceMetadata.NONE).metadata().checks().isUdp()).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"-1", "1.5", "99999", "1e99", "\"3\"", "{}"})
  void ignoresInvalidFieldsInARecord(String value) {
    String json = "{\"udp\": %1$s, \"standby\": %1$s, \"detection\": %1$s}".formatted(value);
    assertThat(InstanceMetadata.of(JsonValue.parse(json).asObject()).checks())
        .isEqualTo(CheckProfile.NONE);
  }
}
