package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.SigningKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeygenCommandTest {
  @TempDir Path folder;

  @Test
  void writesAPrivateKeyFileAndPrintsThePublicKey() throws IOException {
    Path file = folder.resolve("ops.key");
    Run run = Run.of("config", "keygen", "ops", "--out=" + file);
    assertThat(run.status()).isZero();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    SigningKey key = SigningKey.parse(Files.readString(file));
    PublicKey printed = PublicKey.parse(run.out().strip());
    assertThat(printed.name()).isEqualTo("ops");
    Update signed = key.sign(Update.ofDeletion(new Key("p", "k"), 1));
    assertThat(Trust.of(List.of(printed)).check(signed.key(), signed.version(), signed.signature()))
        .contains("ops");
    assertThat(run.err())
        .contains(
            file.toString(),
            "init --trust",
            "config.trusted",
            "systemctl reload serf-handler",
            "--signing-key=" + file);
  }

  @Test
  void createsASecretForThePeerPort() throws IOException {
    Path file = folder.resolve("peer.secret");
    Run run = Run.of("config", "keygen", "--peer", "--out=" + file);
    assertThat(run.status()).isZero();
    assertThat(run.out()).isEmpty();
    assertThat(Files.readString(file)).matches("[A-Za-z0-9+/]{43}=\n");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
  }

  @Test
  void neverOverwritesAKey() throws IOException {
    Path file = Files.writeString(folder.resolve("ops.key"), "mine");
    Run.of("config", "keygen", "ops", "--out=" + file)
        .assertFailed(1, file + ": the file already exists", "--out");
    assertThat(file).hasContent("mine");
  }

  @Test
  void explainsWhyTheKeyCannotBeWritten() {
    Run.of("config", "keygen", "ops", "--out=" + folder + "/none/ops.key")
        .assertFailed(1, "cannot write the secret: ", "no such file");
  }

  @Test
  void requiresAValidName() {
    Run.of("config", "keygen").assertFailed(2, "the key name is missing");
    Run.of("config", "keygen", "../ops").assertFailed(2, "../ops", NameRules.RULE);
  }
}
