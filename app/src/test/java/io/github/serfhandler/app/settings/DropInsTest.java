package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DropInsTest {
  @TempDir Path directory;
  private Path file;
  private Path dropIns;

  @BeforeEach
  void createFiles() throws IOException {
    file = Files.writeString(directory.resolve("a.yml"), "# nothing\n");
    dropIns = Files.createDirectory(directory.resolve("a.yml.d"));
  }

  @Test
  void prefersTheFileToLaterDropInsToEarlierOnes() throws IOException {
    Files.writeString(file, "conf_dir: file\n");
    Path later = dropIn("b.yml", "conf_dir: b\nhosts.slots: 2\n");
    dropIn("a.yml", "conf_dir: a\nhosts.slots: 1\nguard.minimum: 7\n");
    dropIn("c.yml.orig", "not read");
    dropIn(".c.yml", "not read");
    Settings settings = load();
    assertThat(settings.text(SettingsTable.CONF_DIR)).isEqualTo("file");
    assertThat(settings.value(SettingsTable.HOSTS_SLOTS)).isEqualTo(2);
    assertThat(settings.origin(SettingsTable.HOSTS_SLOTS)).hasToString(later + ":2");
    assertThat(settings.value(SettingsTable.GUARD_MINIMUM)).isEqualTo(7);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "# only a comment\n"})
  void readsTheDropInsOfAFileWithoutSettings(String text) throws IOException {
    Files.writeString(file, text);
    dropIn("a.yml", "conf_dir: a\n");
    assertThat(load().text(SettingsTable.CONF_DIR)).isEqualTo("a");
  }

  @Test
  void readsNoDropInsForADevice() throws IOException {
    Files.delete(file);
    Files.createSymbolicLink(file, Path.of("/dev/null"));
    dropIn("a.yml", "conf_dir: a\n");
    assertThat(load().text(SettingsTable.CONF_DIR)).isEqualTo("conf");
  }

  @Test
  void warnsOfServicesThatAnotherFileReplaces() throws IOException {
    Files.writeString(file, "conf_dir: a\n");
    Path api = dropIn("api.yml", "services: [{name: api, port: 81}]\n");
    assertThat(load().warnings()).isEmpty();
    Path web = dropIn("web.yml", "services: [{name: web, port: 80}]\n");
    assertThat(load().value(SettingsTable.SERVICES)).hasToString("[web:80]");
    assertThat(load().warnings())
        .singleElement()
        .asString()
        .startsWith(api + ":1: services is ignored, because " + web + ":1 sets it too");
  }

  @Test
  void combinesGeneratedFiles() throws IOException {
    Files.writeString(file, "files.render: [nginx]\n");
    Path other = dropIn("a.yml", "files.render: [haproxy]\n");
    dropIn("b.yml", "files.render: []\n");
    Settings settings = load();
    assertThat(settings.text(SettingsTable.FILES_RENDER)).isEqualTo("nginx\nhaproxy");
    assertThat(settings.origin(SettingsTable.FILES_RENDER))
        .hasToString(file + ":1, " + other + ":1");
    Files.delete(other);
    assertThat(settings.reload().changesSince(settings)).containsExactly("files.render");
  }

  @Test
  void letsASecretAndASecretFileOverrideEachOther() throws IOException {
    Files.writeString(file, "rpc.auth: own\n");
    dropIn("a.yml", "rpc.auth_file: /none/key\n");
    assertThat(load().value(SettingsTable.RPC_AUTH).reveal()).isEqualTo("own");
    Path key = Files.writeString(directory.resolve("key"), "stored\n");
    Files.writeString(file, "rpc.auth_file: " + key + "\n");
    dropIn("a.yml", "rpc.auth: other\n");
    assertThat(load().value(SettingsTable.RPC_AUTH).reveal()).isEqualTo("stored");
  }

  @Test
  void namesTheDropInAndLineOfAnError() throws IOException {
    Files.writeString(file, "hosts.slots: 2\n");
    Path wrong = dropIn("a.yml", "hosts.slots: 1\nhosts: {slots: 3}\n");
    assertThatThrownBy(this::load)
        .hasMessage(wrong + ":2: hosts.slots: is set twice; remove one (the other is on line 1)");
  }

  @Test
  void limitsTheNumberOfDropIns() throws IOException {
    for (int i = 0; i < DropIns.MAX_FILES; i++) {
      dropIn(i + ".yml", "");
    }
    assertThat(load().problems()).isEmpty();
    dropIn("last.yml", "");
    assertThatThrownBy(this::load)
        .hasMessage(dropIns + ": has more than 100 drop-ins; combine some of them");
  }

  @Test
  void noticesAddedChangedAndRemovedDropIns() throws IOException {
    Settings without = load();
    Path added = dropIn("a.yml", "conf_dir: a\n");
    Settings with = without.reload();
    assertThat(with.text(SettingsTable.CONF_DIR)).isEqualTo("a");
    assertThat(with.fileVersion()).isNotEqualTo(without.fileVersion());
    Files.setLastModifiedTime(added, FileTime.fromMillis(0));
    assertThat(SettingsLoader.fileVersion(file)).isNotIn(with.fileVersion(), without.fileVersion());
    Files.delete(added);
    assertThat(with.reload().text(SettingsTable.CONF_DIR)).isEqualTo("conf");
    assertThat(SettingsLoader.fileVersion(file)).isEqualTo(without.fileVersion());
  }

  @Test
  void refusesToReloadATruncatedFileDespiteDropIns() throws IOException {
    dropIn("a.yml", "conf_dir: a\n");
    Settings settings = load();
    Files.writeString(file, "");
    assertThatThrownBy(settings::reload).hasMessageContaining("is empty or missing");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a.yml.d", "a.yml.d/a.yml"})
  void refusesAsRootWhatOtherUsersCanChange(String name) throws IOException {
    assumeTrue(FilePermissions.isRoot(), "only root is restricted");
    dropIn("a.yml", "conf_dir: a\n");
    Path open = directory.resolve(name);
    Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThatThrownBy(this::load)
        .hasMessageStartingWith(
            "refusing to run as root with these settings: " + open + " is writable");
  }

  @Test
  void acceptsAPeerPortWithAKeyringInsteadOfASecret() throws IOException {
    dropIn("a.yml", "peer.listen: 127.0.0.1:7947\n");
    assertThatThrownBy(this::load).hasMessageContaining("without a secret");
    dropIn("b.yml", "keyring_file: keyring.json\n");
    assertThat(load().get(SettingsTable.PEER_LISTEN)).isPresent();
  }

  private Path dropIn(String name, String text) throws IOException {
    return Files.writeString(dropIns.resolve(name), text);
  }

  private Settings load() {
    return SettingsLoader.load(Map.of(), Map.of("--config", file.toString()));
  }
}
