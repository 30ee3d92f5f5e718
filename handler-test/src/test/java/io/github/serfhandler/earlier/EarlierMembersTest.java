package io.github.serfhandler.earlier;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.handlertest.TestNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests the deprecated members that do more than call their replacement. */
@SuppressWarnings("deprecation")
class EarlierMembersTest {
  private static final Key KEY = new Key("shop", "db");

  private final ProductSubscription shop = ProductSubscription.of(List.of("shop"), List.of());
  private final Catalog catalog =
      Catalog.of(
          List.of(
              TestNode.member("a", "10.0.0.1", "svc=shop/web:80"),
              TestNode.member("b", "10.0.0.2", "svc=shop/web:80")));
  private final View view = catalog.view(shop);
  private final Instance first = view.all().get(0);
  private final Instance second = view.all().get(1);

  @Test
  void copiesASnapshotFromItsFormerComponents() {
    var endpoints = Set.of(first.endpoint());
    Reachability seen = new Reachability(endpoints, Set.of(second.endpoint()), endpoints, Map.of());
    Snapshot now = new Snapshot("a", catalog, view, Map.of()).select(seen, ZonePreference.NONE);

    Snapshot copy =
        new Snapshot(
            "a",
            catalog,
            now.view(),
            Map.of(),
            Map.of(),
            shop,
            now.allZones(),
            now.unreachable(),
            now.failing());

    assertThat(copy).isEqualTo(now);
    assertThat(copy.failing()).isEqualTo(endpoints);
    assertThat(copy.verdict(second).rule()).isEqualTo(Verdict.Rule.UNREACHABLE);
  }

  @Test
  void groupsTheRetainedInstancesByService() {
    var retained = new RetainedInstance("shop", "web", second, Instant.EPOCH);

    assertThat(new View(view.products(), List.of(retained)).retainedByService())
        .isEqualTo(Map.of("shop/web", Set.of(second)));
  }

  @Test
  void remembersWhatWasUnhealthyBeforeAStagedVersion() {
    Version version = Update.ofDeletion(KEY, 2).version();
    StagedVersion staged = new StagedVersion(version, 1, "", "a", "", Set.of("web"));

    assertThat(staged.returned("failed").brokenBefore()).containsExactly("web");
    assertThat(staged.after(Set.of("db")).baseline().broken()).containsExactly("db");
  }

  @Test
  void callsAValidatorThatOverridesTheFormerMethod() {
    UpdateValidator validator =
        new UpdateValidator() {
          @Override
          public Optional<String> rejection(Update update) {
            return Optional.empty();
          }

          @Override
          public boolean requiresTurns(Key key) {
            return true;
          }
        };

    assertThat(validator.requiresRollout(KEY)).isTrue();
  }

  @Test
  void replacesAPlaceholderOnlyInWholeArguments() {
    Program program = Program.of(List.of("X", "X", "-X"), Duration.ofSeconds(1));

    assertThat(program.with("X", "y").argv()).containsExactly("X", "y", "-X");
  }
}
