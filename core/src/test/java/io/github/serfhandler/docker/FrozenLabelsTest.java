package io.github.serfhandler.docker;

import static io.github.serfhandler.testing.FrozenMessages.FIFTH;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.docker.ContainerServices.Host;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.service.registry.SavedRegistrations;
import io.github.serfhandler.util.Addresses;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Checks that container labels yield the services that a released node registered for them. */
class FrozenLabelsTest {
  @Test
  void registersTheSameServices() {
    Host host =
        new Host("m1", requireNonNull(Addresses.parse("192.0.2.1")), Set.of("shop", "blog"));
    assertThat(
            JsonValue.parse(FIFTH.readSetup("containers.json")).asArray().elements().stream()
                .map(Container::parse)
                .filter(Container::asksForRegistration)
                .flatMap(one -> ContainerServices.of(one, one.network(), host).services.stream()))
        .hasSize(6)
        .containsExactlyInAnyOrderElementsOf(
            SavedRegistrations.parse(FIFTH.readSetup("registrations.json")));
  }
}
