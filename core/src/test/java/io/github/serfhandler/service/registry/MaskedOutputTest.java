package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Traces a secret in the output of a check through everything that {@link LocalServices} returns.
 */
class MaskedOutputTest {
  private static final ServiceTags TAGS = new ServiceTags(Map.of("products", "shop"));

  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);

  @TempDir Path folder;

  private void register(String id, int port, String check) {
    String body = "{'Name':'%s','Port':%d,'Check':%s}".formatted(id, port, check);
    services
        .registrar()
        .register(
            RegistrationBody.of(body.replace('\'', '"').getBytes(UTF_8)).service("", null),
            Owner.TRUSTED);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          service:web | PASSING  | slow dsn=Zq7
          service:web | WARNING  | slow {"dsn": "Zq7"}
          service:web | CRITICAL | slow {'rows': [Zq7]}
          disk        | WARNING  | slow dsn="a Zq7"
          disk        | CRITICAL | slow dsn=Zq7
          """)
  void onlyPrivilegedReadersSeeValues(String check, HealthStatus status, String output) {
    try (ServiceRecordFixture record = new ServiceRecordFixture(services, folder)) {
      services.onChange(() -> {}, () -> {});
      services.adopt(TAGS);
      register("web", 80, "{'TTL':'1h','Status':'passing'}");
      register("alias", 81, "{'AliasService':'web'}");
      CheckSpec disk =
          RegistrationBody.of("{\"TTL\":\"1h\"}".getBytes(UTF_8)).check("disk", "disk");
      services.registrar().addCheck("", disk, Owner.TRUSTED);
      HealthGate proof = new HealthGate(services, Set.of(), Map.of());
      proof.begin();
      assertThat(services.registrar().report(check, status, output, Owner.TRUSTED)).isTrue();
      assertThat(services.checkLoop().start()).isEmpty(); // The alias check picks up the new state.
      services.adopt(services.plan(TAGS).tags());

      List<String> shown = new ArrayList<>();
      services.checks().forEach(one -> shown.add(one + one.output() + one.problem()));
      services.services().forEach(one -> shown.add(one + one.reason()));
      for (ServiceRegistration one : record.all()) {
        shown.add(one.reason() + one.metadata());
      }
      shown.add(services.status(/* hasValues= */ false));
      shown.add(services.lastStatus());
      shown.add(new String(services.downReasons(), UTF_8));
      shown.add(proof.result(/* isUsed= */ true).reason());

      assertThat(String.join("\n", shown)).contains("slow", "***").doesNotContain("Zq7");
      assertThat(services.status(/* hasValues= */ true)).contains("Zq7");
    }
  }

  @Test
  void aReportedPasswordIsMaskedForPrivilegedReadersToo() {
    register("web", 80, "{'TTL':'1h'}");
    String output = "postgres://app:Zq7@db password: Zq7 pool=3";
    assertThat(
            services
                .registrar()
                .report("service:web", HealthStatus.CRITICAL, output, Owner.TRUSTED))
        .isTrue();

    assertThat(services.checks().get(0).unmaskedOutput())
        .isEqualTo("postgres://app:***@db password: *** pool=3");
  }

  @Test
  void theReasonForADrainIsNotMasked() {
    services.adopt(TAGS);
    register("web", 80, "{'TTL':'1h'}");
    services.drainer().drain("shop/web", "ticket=4711", Owner.OPERATOR);

    assertThat(services.services().get(0).reason()).endsWith("ticket=4711");
  }
}
