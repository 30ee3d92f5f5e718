package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.render.EnvRenderer;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The file {@code first-guard} was written by commit 67d2ff01 when four of six nodes failed. */
class LegacyGuardFormatTest {
  private static final Instant SAVED = Instant.ofEpochMilli(1_797_968_607_720L);
  private static final List<String> LOST = List.of("n3", "n4", "n5", "ü\\ 6");

  @TempDir Path folder;

  private final ManualClock clock = ManualClock.create();
  private final List<String> warnings = new ArrayList<>();

  @BeforeEach
  void copyState() throws IOException {
    clock.advance(Duration.between(clock.instant(), SAVED.plusSeconds(60)));
    Path guard = Files.createDirectory(folder.resolve(".serf-handler")).resolve("guard");
    try (InputStream saved = getClass().getResourceAsStream("first-guard")) {
      long unused = Files.copy(Objects.requireNonNull(saved), guard);
    }
  }

  private Discovery discovery() {
    return new Discovery(
        folder,
        new ProductSelection(Optional.empty(), List.of()),
        FileSpec.plain(folder, new JsonRenderer(), new EnvRenderer()),
        GuardSettings.DEFAULT,
        Discovery.Sources.NONE,
        new FileStore(clock, warnings::add),
        clock,
        () -> clock.instant().toEpochMilli() * 1_000_000,
        warnings::add);
  }

  private static List<Member> members() {
    List<Member> members = new ArrayList<>();
    for (int i = 1; i <= 6; i++) {
      members.add(
          Fixtures.member(
              i == 6 ? "ü\\ 6" : "n" + i,
              "127.0.0." + i,
              i < 3 ? MemberStatus.ALIVE : MemberStatus.FAILED,
              "products=shop",
              "svc=shop/web:8080",
              "shop.web.weight=" + i));
    }
    return members;
  }

  @Test
  void keepsTheHeldInstancesForTheRestOfTheirTime() {
    PassResult first = discovery().pass("n1", members());
    assertThat(first.snapshot().view().retained())
        .extracting(one -> one.instance().node())
        .containsExactlyElementsOf(LOST);
    assertThat(first.snapshot().view().instances("shop", "web"))
        .extracting(one -> one.source().weight())
        .containsExactly(1, 2, 3, 4, 5, 6);
    clock.advance(Duration.ofMinutes(10));
    assertThat(discovery().pass("n1", members()).snapshot().view().instances("shop", "web"))
        .extracting(Instance::node)
        .containsExactly("n1", "n2");
    assertThat(warnings).isEmpty();
  }

  @Test
  void copiesOnlyFilesOfOthers() throws IOException {
    Files.writeString(folder.resolve("services.json"), "{}\n");
    Files.writeString(folder.resolve("services.env"), "PATH=/opt/bin\n");
    assertThat(discovery().pass("n1", members()).updated()).hasSize(2);
    assertThat(folder.resolve("services.json.before-serf-handler")).doesNotExist();
    assertThat(folder.resolve("services.env.before-serf-handler")).hasContent("PATH=/opt/bin");
  }

  @Test
  void readsTheStateOfAGuardThatIsOff() {
    assertThat(GuardStateFile.parse("serf-handler-guard 1\nend\t1\n")).isEqualTo(GuardState.EMPTY);
  }

  @Test
  void ignoresADamagedFile() throws IOException {
    Path guard = folder.resolve(".serf-handler/guard");
    String text = Files.readString(guard);
    Files.writeString(guard, text.substring(0, text.indexOf("end")));
    GuardStateFile file = new GuardStateFile(new FileStore(clock, warnings::add), folder);
    assertThat(file.read(warnings::add)).isEqualTo(GuardState.EMPTY);
    assertThat(warnings).containsExactly(guard + " is corrupt and is ignored: it is incomplete");
  }
}
