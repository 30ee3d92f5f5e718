package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.DrainedServices.Drain;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DrainFileTest {
  private static final Drain WITHOUT_REASON = new Drain(Instant.EPOCH, "", Owner.TRUSTED);

  private final FileStore store = new FileStore(Clock.systemUTC(), notice -> {});

  @TempDir Path confDir;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFailedWriteDoesNotHideTheChangeOfACommand(boolean isDrain) throws IOException {
    DrainedServices web = DrainedServices.NONE.with("p/web", WITHOUT_REASON);
    DrainedServices before = isDrain ? DrainedServices.NONE : web;
    DrainedServices after = isDrain ? web : DrainedServices.NONE;
    DrainFile daemon = new DrainFile(store, confDir);
    DrainedServices known = daemon.change(DrainedServices.NONE, present -> before);
    assertThat(new DrainFile(store, confDir).change(before, present -> after)).isEqualTo(after);
    Files.createDirectories(confDir.resolve(".serf-handler/drain-reasons.json/blocked"));
    Drain withReason = new Drain(Instant.EPOCH, "repair", Owner.TRUSTED);

    assertThatThrownBy(() -> daemon.change(known, present -> present.with("p/db", withReason)))
        .isInstanceOf(StoreException.class);

    assertThat(daemon.changed()).contains(after);
  }
}
