package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.faults.TwoSites.Clients;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the zone preference and the mass-loss guard with clients at the smaller of {@link TwoSites
 * two sites}. The preference is the one in {@code docs/how-to/run-two-sites.md}.
 */
class TwoSitesIT {
  @RegisterExtension static final Programs programs = new Programs();
  @RegisterExtension static final TwoSites sites = new TwoSites();
  @TempDir static Path temp;

  private static String preferZone;

  @BeforeAll
  static void start() throws IOException {
    String page = Files.readString(Path.of("../docs/how-to/run-two-sites.md"));
    preferZone = page.replaceFirst("(?s).*?\n```yaml\n(.*?)```.*", "$1");
    assertThat(preferZone).contains("prefer_zone:");
    sites.start(temp, programs);
  }

  @AfterEach
  void repair() {
    sites.repair();
  }

  @Fault("two sites with prefer_zone are partitioned and rejoin")
  void losesNoRequestDuringAPartition(Trial trial) {
    try (Clients clients = clientsWith(preferZone, sites.local())) {
      int rounds = trial.rounds(1, 3);
      for (int i = 0; i < rounds; i++) {
        sites.cut();
        sites.awaitPartition();
        awaitOnly(clients, sites.local());
        sites.awaitInRotation(remoteHost(), sites.remote());

        sites.repair();
        Waiting.until("the catalog", sites::assertCatalogIsComplete);
        awaitOnly(clients, sites.local());
      }

      clients.finish();
      for (Requests requests : clients.all()) {
        requests.assertNoneFailed();
        assertThat(requests.answers()).containsOnlyKeys(localWeb().answer());
      }
      trial.report("%d partitions; %s", rounds, clients.failures());
    }
  }

  @Fault("the last instance in the preferred zone crashes and restarts")
  void failsOverToTheOtherZoneAndBack(Trial trial) {
    try (Clients clients = clientsWith(preferZone, sites.local())) {
      long reloads = sites.haproxyReloads();

      sites.server(localWeb()).close();
      double failover = secondsUntilInRotation(sites.remote());
      clients.awaitOnly(sites.remote());
      sites.assertCatalogIsComplete();
      Waiting.until("the note", () -> assertThat(problemCodes()).contains("zone_failover"));

      long outages = sites.haproxyOutages();
      sites.server(localWeb()).start();
      double failback = secondsUntilInRotation(sites.local());
      clients.awaitOnly(sites.local());
      sites.assertCatalogIsComplete();
      Waiting.until("no note", () -> assertThat(problemCodes()).doesNotContain("zone_failover"));

      assertThat(sites.haproxyReloads()).isEqualTo(reloads);
      assertThat(sites.haproxyOutages()).as("outages during the failback").isEqualTo(outages);
      trial.report(
          "other zone after %.1f s, back %.1f s after the restart, no reload of HAProxy; %s",
          failover, failback, clients.failures());
    }
  }

  @Fault("a firewall blocks the instance in the preferred zone, and the daemon restarts")
  @Tag("long")
  void failsOverWhileTheOwnZoneIsUnreachable(Trial trial) {
    Host balancer = sites.balancer();
    try (Clients clients = clientsWith(preferZone, sites.local())) {
      localWeb().host().drop("ipproto tcp dport " + WebHost.PORT);
      double failover = secondsUntilInRotation(sites.all());
      clients.loadBalanced().forEach(requests -> requests.awaitOnly(remoteAnswers()));
      String failures = clients.failures();
      try (Requests later = Requests.start(balancer.folder().resolve("www.sock"))) {
        assertThat(balancer.command("why", "shop/web", "east1").out()).contains("uses all zones");
        balancer.agent().restart();
        Waiting.until(
            "the problems",
            () -> assertThat(problemCodes()).contains("zone_failover", "instance_unreachable"));
        later.awaitOnly(remoteAnswers());

        localWeb().host().dropNothing();
        double failback = secondsUntilInRotation(sites.local());
        clients.awaitOnly(sites.local());
        later.finish();
        later.assertNoneFailed();
        assertThat(balancer.command("history", "shop/web").out())
            .contains(
                "west2: HAProxy reaches 3 of 4", "apart from west1", "no longer uses other zones");
        trial.report(
            "all zones after %.0f s; %s; then 0 of %d through HAProxy; back %.0f s after the repair",
            failover, failures, later.count(), failback);
      }
    } finally {
      String ignored = localWeb().host().run("ip rule flush pref 10");
    }
  }

  private static String[] remoteAnswers() {
    return sites.remote().stream().map(WebHost::answer).toArray(String[]::new);
  }

  @Fault("instances in two zones are drained and restarted")
  @Tag("long")
  void losesNoRequestWhenInstancesAreDrained(Trial trial) {
    try (Clients clients = clientsWith(preferZone, sites.local())) {
      restartDrained(sites.remote().get(0), () -> awaitOnly(clients, sites.local()));
      restartDrained(localWeb(), () -> awaitOnly(clients, sites.remote()));
      awaitOnly(clients, sites.local());

      clients.finish();
      // A drain does not wait for the DNS cache of a client.
      clients.loadBalanced().forEach(Requests::assertNoneFailed);
      trial.report("1 restart in each zone; %s with a cache of 1 s", clients.failures());
    }
  }

  private static void restartDrained(WebHost web, Runnable whileStopped) {
    web.host().command("drain", "shop/web", "--wait", Waiting.PATIENT).assertDone();
    sites.server(web).stop();
    whileStopped.run();
    sites.server(web).start();
    web.host().command("undrain", "shop/web", "--wait", Waiting.PATIENT).assertDone();
  }

  @Fault("a rolling update restarts the instances in two zones")
  @Tag("long")
  void losesNoRequestDuringARollingUpdate(Trial trial) {
    try (Clients clients = clientsWith(preferZone, sites.local())) {
      List<Long> before = serverPids();

      remoteHost()
          .command("config", "set", "shop", "db", "host=db2", "--rolling", "--soak=2s")
          .assertDone();

      awaitOnly(clients, sites.local());
      assertThat(serverPids()).doesNotContainAnyElementsOf(before);
      clients.finish();
      clients.loadBalanced().forEach(Requests::assertNoneFailed);
      trial.report("%d restarts; %s with a cache of 1 s", before.size(), clients.failures());
    }
  }

  private static List<Long> serverPids() {
    return sites.all().stream().map(web -> sites.server(web).pid()).toList();
  }

  @Fault("prefer_zone is set, changed and removed by reloading the settings")
  @Tag("long")
  void appliesAReloadedPreference(Trial trial) {
    try (Clients clients = clientsWith("", sites.all())) {
      sites.reload("prefer_zone: '*'\n");
      awaitOnly(clients, sites.local());

      sites.reload("prefer_zone: '*'\nprefer_zone_minimum: 2\n");
      awaitOnly(clients, sites.all());
      sites.awaitInRotation(remoteHost(), sites.remote());

      sites.reload("");
      sites.awaitInRotation(remoteHost(), sites.all());

      clients.finish();
      clients.all().forEach(Requests::assertNoneFailed);
      trial.report("3 reloads; %s", clients.failures());
    }
  }

  @Fault("the smaller of two sites without prefer_zone is cut off, and its daemon restarts")
  @Tag("long")
  void keepsOnlyReachableInstancesOnTheSmallerSide(Trial trial) {
    Host balancer = sites.balancer();
    sites.reload("");
    sites.awaitInRotation(balancer, sites.all());

    sites.cut();
    double afterCut = secondsUntilInRotation(sites.local());
    sites.awaitPartition();
    awaitServedBy(sites.local());

    balancer.agent().restart();
    double afterRestart = secondsUntilInRotation(sites.local());
    awaitServedBy(sites.local());

    sites.repair();
    awaitServedBy(sites.all());
    sites.awaitInRotation(remoteHost(), sites.all());
    trial.report(
        "only the reachable instance %.0f s after the cut and %.0f s after the restart; all returned",
        afterCut, afterRestart);
  }

  @Fault("only gossip between two sites is blocked, and then a remote instance crashes")
  @Tag("long")
  void retainsTheInstancesThatRespond(Trial trial) {
    try (Clients clients = clientsWith("", sites.all())) {
      sites.cutGossip();
      sites.awaitPartition();
      awaitOnly(clients, sites.all());
      clients.finish();
      clients.all().forEach(Requests::assertNoneFailed);

      // Only a reachability check can detect this crash, so the others have passed their checks.
      sites.server(sites.all().get(0)).close();
      double removal = secondsUntilInRotation(sites.all().subList(1, 4));
      trial.report(
          "all retained; %s; the crashed instance left rotation after %.0f s",
          clients.failures(), removal);
    }
  }

  /** Applies settings, and starts clients once the expected instances receive all requests. */
  private static Clients clientsWith(String settings, List<WebHost> expected) {
    sites.reload(settings);
    Waiting.until("the catalog", sites::assertCatalogIsComplete);
    awaitServedBy(expected);
    return sites.clients();
  }

  private static void awaitServedBy(List<WebHost> expected) {
    sites.awaitInRotation(sites.balancer(), expected);
    try (Clients clients = sites.clients()) {
      awaitOnly(clients, expected);
    }
  }

  private static void awaitOnly(Clients clients, List<WebHost> expected) {
    sites.awaitInRotation(sites.balancer(), expected);
    clients.awaitOnly(expected);
  }

  private static double secondsUntilInRotation(List<WebHost> expected) {
    long begin = System.nanoTime();
    sites.awaitInRotation(sites.balancer(), expected);
    return (System.nanoTime() - begin) / 1e9;
  }

  private static List<String> problemCodes() {
    return Views.status(sites.balancer()).stream().map(problem -> problem.code().word()).toList();
  }

  private static WebHost localWeb() {
    return sites.local().get(0);
  }

  private static Host remoteHost() {
    return sites.remote().get(0).host();
  }
}
