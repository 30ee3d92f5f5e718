package io.github.serfhandler.docker;

import static io.github.serfhandler.testing.FrozenMessages.FIFTH;
import static io.github.serfhandler.testing.FrozenMessages.NINTH;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.docker.ContainerServices.Host;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.registry.SavedRegistrations;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.util.Addresses;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks that container labels yield the services that a released node registered for them. */
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "FIFTH")
class FrozenLabelsTest {
  private final FrozenMessages release;

  FrozenLabelsTest(FrozenMessages release) {
    this.release = release;
  }

  @Test
  void registersTheSameServices() {
    Host host =
        new Host(
            "m1",
            requireNonNull(Addresses.parse("192.0.2.1")),
            Set.of("shop", "blog"),
            /* hasPeers= */ true);
    assertThat(
            JsonValue.parse(release.readSetup("containers.json")).asArray().elements().stream()
                .map(Container::parse)
                .filter(Container::asksForRegistration)
                .flatMap(one -> ContainerServices.of(one, one.network(), host).services.stream()))
        .hasSize(release == FIFTH ? 6 : release.compareTo(NINTH) < 0 ? 10 : 12)
        .containsExactlyInAnyOrderElementsOf(
            SavedRegistrations.parse(release.readSetup("registrations.json")));
  }
}
