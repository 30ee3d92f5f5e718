package io.github.serfhandler.source.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.EtcdOptions;
import java.nio.file.Path;
import java.util.Optional;
import org.assertj.core.api.AbstractThrowableAssert;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests an etcd with authentication. Its tokens expire after 2 s without use. */
@Timeout(600)
class EtcdAuthIT {
  @TempDir static Path folder;
  private static EtcdNode etcd;

  @BeforeAll
  static void start() {
    etcd = EtcdNode.in(folder);
    etcd.start(EtcdOptions.DEFAULT.withFlag("--auth-token-ttl=2"));
    etcd.allow("reader", "read", "/config/");
    etcd.addUser("reads", "secret1", "reader");
    etcd.allow("shop", "read", "/config/shop/");
    etcd.addUser("shop", "secret2", "shop");
    etcd.put("/config/app/main", "{}");
    etcd.put("/config/shop/db", "{\"n\":1}");
    etcd.enableAuth("secret0");
  }

  @AfterAll
  static void stop() {
    etcd.close();
  }

  private static EtcdSettings settings(String user, String password, String prefix) {
    EtcdSettings open = EtcdWatchFixture.settings(etcd.endpoint(), prefix);
    return new EtcdSettings(
        open.endpoints(),
        open.layouts(),
        open.format(),
        Optional.of(new EtcdSettings.User(user, () -> password)),
        open.tls());
  }

  @Test
  void syncsTheProductsThatTheUserMayRead() throws Exception {
    EtcdSettings settings = settings("shop", "secret2", "/config");
    try (EtcdWatchFixture run = new EtcdWatchFixture(settings).awaitListings(1)) {
      assertThat(run.values()).containsOnlyKeys("shop/db");
      etcd.put("/config/shop/db", "{\"n\":2}");
      run.awaitValue("{\"n\":2}");

      assertThat(run.source.read(new Key("shop", "db"))).isPresent();
      assertThat(run.source.read(new Key("app", "main"))).isEmpty();
      assertThat(run.failures).isEmpty();
    }
    String before;
    try (EtcdSource source = EtcdWatchFixture.source(settings)) {
      before = source.list(entries -> {}).store();
    }
    etcd.allow("shop", "read", "/config/blog/");
    try (EtcdWatchFixture run = new EtcdWatchFixture(settings).awaitListings(1)) {
      // With more permissions, etcd is treated as a different source, so no key is reported as
      // missing.
      assertThat(run.listings.get(0).store()).isNotEqualTo(before);
      etcd.put("/config/blog/db", "{\"n\":3}");
      run.awaitValue("{\"n\":3}");
      etcd.put("/config/shop/db", "{\"n\":4}");
      run.awaitValue("{\"n\":4}");
      assertThat(run.failures).isEmpty();
    }
  }

  @Test
  void noticesOtherPermissionsWhileItWatches() throws Exception {
    etcd.allow("crm", "read", "/config/crm/");
    etcd.addUser("crm", "secret3", "crm");
    etcd.put("/config/crm/db", "{\"n\":1}");
    etcd.put("/config/mail/db", "{\"n\":1}");
    try (EtcdWatchFixture run =
        new EtcdWatchFixture(settings("crm", "secret3", "/config")).awaitListings(1)) {
      assertThat(run.values()).containsOnlyKeys("crm/db");
      etcd.allow("crm", "read", "/config/mail/");
      EtcdWatchFixture.await(() -> run.values().containsKey("mail/db"));
      etcd.ctl("role", "revoke-permission", "--prefix", "crm", "/config/crm/");
      EtcdWatchFixture.await(() -> !run.values().containsKey("crm/db"));
      // With different permissions, etcd is treated as a different source, so no key is treated as
      // deleted.
      assertThat(run.listings.stream().map(SourceListing::store).distinct()).hasSize(3);
      etcd.allow("crm", "read", "/config/");
      EtcdWatchFixture.await(() -> run.values().containsKey("app/main"));
      assertThat(run.failures).isEmpty();

      etcd.ctl("role", "revoke-permission", "--prefix", "crm", "/config/");
      etcd.ctl("role", "revoke-permission", "--prefix", "crm", "/config/mail/");
      EtcdWatchFixture.await(() -> !run.failures.isEmpty());
      assertThat(run.failures.get(0)).contains("permission denied; give the user of etcd.user");
    }
  }

  @Test
  void logsInAgainIfTheTokenIsInvalid() throws Exception {
    try (EtcdSource source = EtcdWatchFixture.source(settings("reads", "secret1", "/config"))) {
      assertThat(source.read(new Key("app", "main"))).isPresent();
      // etcd keeps tokens in memory, so a restart invalidates them.
      etcd.restart();

      assertThat(source.read(new Key("app", "main"))).isPresent();
    }
  }

  @Test
  void aWrongUserIsOneLineWithoutThePassword() {
    assertFails(settings("reads", "wrong-secret", "/config"))
        .hasMessage(
            "logging in as reads at etcd "
                + etcd.endpoint()
                + ": authentication failed, invalid user ID or password; see etcd.user and"
                + " etcd.password_file");
    assertFails(EtcdWatchFixture.settings(etcd.endpoint(), "/config"))
        .hasMessageContaining(": user name is empty; set etcd.user and etcd.password_file");
    assertFails(settings("reads", "secret1", "/other"))
        .hasMessage(
            "reading /other/ at etcd "
                + etcd.endpoint()
                + ": permission denied; give the user of etcd.user a role that may read these"
                + " keys");
  }

  private static AbstractThrowableAssert<?, ? extends Throwable> assertFails(
      EtcdSettings settings) {
    try (EtcdSource source = EtcdWatchFixture.source(settings)) {
      return assertThatThrownBy(() -> source.list(entries -> {}))
          .isInstanceOf(SourceException.class)
          .hasMessageNotContaining("secret");
    }
  }
}
