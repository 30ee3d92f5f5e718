package io.github.serfhandler.network.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.registry.LocalServices;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that hanging host name lookups block no other lookup. */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class HostNamesTest {
  private static final Owner ALICE = new Owner(false, "alice");
  private static final Owner BOB = new Owner(false, "bob");
  private static final Owner ROOT = new Owner(true, "root");

  private final CompletableFuture<Boolean> isBack = new CompletableFuture<>();
  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);
  private final HostNames names =
      new HostNames(
          Scheduler.SYSTEM,
          services,
          new AnonymousAccessPolicy(services, () -> null, new NodeAddresses()),
          this::resolve);

  private InetAddress resolve(String host) throws UnknownHostException {
    if (host.equals("slow") && isBack.join()) {
      throw new UnknownHostException(host);
    }
    return InetAddress.getByAddress(new byte[] {10, 7, 7, 7});
  }

  private CompletableFuture<HostNames.ResolvedAddress> resolve(String host, Owner user) {
    return names.resolveAddress(host, user).toCompletableFuture();
  }

  @AfterEach
  void stop() {
    names.close();
    isBack.complete(true);
  }

  @Test
  void aFullQueueRejectsOnlyItsUser() {
    List<CompletableFuture<HostNames.ResolvedAddress>> waiting = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      waiting.add(resolve("slow", ALICE));
    }
    assertThatThrownBy(() -> resolve("db", ALICE).join())
        .isInstanceOfSatisfying(HttpException.class, e -> assertThat(e.status()).isEqualTo(503));
    assertThat(resolve("10.1.1.1", ALICE).join().isKnown()).isTrue();
    for (Owner other : List.of(BOB, ROOT, Owner.ANYBODY, Owner.TRUSTED)) {
      assertThat(resolve("db", other).join().isKnown()).isTrue();
    }
    isBack.complete(true);
    assertThat(waiting).noneMatch(one -> one.join().isKnown());
    assertThat(resolve("db", ALICE).join().isKnown()).isTrue();
  }

  @Test
  void manyUsersCannotBlockATrustedOne() {
    List<CompletableFuture<HostNames.ResolvedAddress>> waiting = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      waiting.add(resolve("slow", new Owner(false, "user" + i)));
    }
    assertThatThrownBy(() -> resolve("db", BOB).join()).isInstanceOf(HttpException.class);
    assertThat(resolve("db", ROOT).join().isKnown()).isTrue();
    isBack.complete(true);
    assertThat(waiting).noneMatch(one -> one.join().isKnown());
    assertThat(resolve("db", BOB).join().isKnown()).isTrue();
  }

  @Test
  void aNameMovesWhileTheRefreshOfAnotherHangs() {
    register("a", "slow", ALICE);
    register("c", "slow", ROOT);
    CompletableFuture<Void> hanging = names.refresh();
    register("b", "db", ROOT);

    names.refresh().join();

    assertThat(services.service("b").orElseThrow().service()).hasToString("b:10.7.7.7:80");
    assertThat(resolve("db", ALICE).join().isKnown()).isTrue();
    assertThat(hanging).isNotDone();
  }

  @Test
  void aSlowRegistrationDelaysNoOtherOfItsUser() {
    CompletableFuture<HostNames.ResolvedAddress> hanging = resolve("slow", ALICE);

    assertThat(resolve("db", ALICE).join().isKnown()).isTrue();
    assertThat(hanging).isNotDone();
  }

  private void register(String name, String host, Owner user) {
    String body = "{\"Name\":\"%s\",\"Port\":80,\"Address\":\"%s\"}".formatted(name, host);
    services
        .registrar()
        .register(RegistrationBody.of(body.getBytes(UTF_8)).service("", null), user);
  }
}
