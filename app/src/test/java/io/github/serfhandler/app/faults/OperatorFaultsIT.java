package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.faults.Host.Output;
import io.github.serfhandler.app.faults.OperatorCluster.Endpoint;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Injects one fault at a time on five machines while clients send requests. On each machine, the
 * command line, the dashboard and the metrics must report that fault and nothing else until it is
 * repaired. Each test leaves the cluster as it was and can also run alone: {@code ./faults
 * OperatorFaultsIT#namesAFullDisk}.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
class OperatorFaultsIT {
  private static final String WEB_SERVERS = "web1, web2, web3";

  @RegisterExtension static final Programs PROGRAMS = new Programs();

  @TempDir static Path temp;

  private static OperatorCluster operated;
  private static RoutineCluster cluster;
  private static Host lb1;
  private static Host admin1;
  private static Host web2;

  @BeforeAll
  static void start() {
    operated = OperatorCluster.start(temp, PROGRAMS);
    cluster = operated.routine();
    lb1 = cluster.balancer();
    admin1 = cluster.store();
    web2 = operated.web(2).host();
    new Reading().await();
  }

  @AfterAll
  static void stop() {
    if (operated != null) {
      operated.close();
    }
  }

  /**
   * A problem that must be named.
   *
   * @param head a pattern for the severity, the nodes and the values in the text
   * @param details the cause and the remedy
   */
  private record Named(ProblemCode code, String head, String... details) {
    boolean is(Problem problem, boolean hasCode) {
      return (!hasCode || problem.code() == code)
          && Views.head(problem).matches(head)
          && List.of(details).stream().allMatch(problem.toString()::contains);
    }

    @Override
    public String toString() {
      return code.word() + " " + head + " " + List.of(details);
    }
  }

  /** The problems that an operator must see on each machine. */
  private static final class Reading {
    private final List<Named> everywhere;
    private final Map<Host, List<Named>> others = new HashMap<>();
    private final Set<Host> withoutPage = new HashSet<>();
    private final List<Named> consequences = new ArrayList<>();
    private Runnable more = () -> {};

    Reading(Named... everywhere) {
      this.everywhere = List.of(everywhere);
    }

    /**
     * Expects different problems on one machine, such as one on the other side of a network
     * partition.
     */
    Reading on(Host host, Named... there) {
      others.put(host, List.of(there));
      return this;
    }

    /** Skips the dashboard and metrics of a machine on which serf-handler is not running. */
    Reading withoutPage(Host host) {
      withoutPage.add(host);
      return this;
    }

    /** Allows a problem that the fault causes only sometimes. */
    Reading possibly(Named consequence) {
      consequences.add(consequence);
      return this;
    }

    /** Adds an assertion about the output of other commands. */
    Reading and(Runnable assertion) {
      more = assertion;
      return this;
    }

    /**
     * Waits until all views show the expected problems. Returns the number of seconds that the
     * dashboards and metrics took.
     */
    long await() {
      long begin = System.nanoTime();
      List<Host> pages =
          cluster.hosts().stream().filter(one -> !withoutPage.contains(one)).toList();
      Waiting.until(
          "pages and metrics",
          () -> {
            // Each poll starts ten programs. Read all dashboards before checking any, because a
            // dashboard that is being read is updated sooner.
            Moment.after(Duration.ofMillis(500));
            Map<Host, List<Problem>> shown = new HashMap<>();
            pages.forEach(host -> Views.page(host).ifPresent(all -> shown.put(host, all)));
            for (Host host : pages) {
              check("the page", host, shown.get(host), /* hasCodes= */ true);
              assertThat(Views.metrics(host))
                  .as("the metrics on " + host.name())
                  .hasValueSatisfying(heads ->
                      assertThat(heads)
                          .containsExactlyInAnyOrderElementsOf(
                              shown.get(host).stream().map(Views::head).toList()));
              check("the metrics for alerts", host, Views.alerts(host), /* hasCodes= */ false);
            }
          });
      long seconds = Duration.ofNanos(System.nanoTime() - begin).toSeconds();
      for (Host host : cluster.hosts()) {
        Waiting.until(
            "status", () -> check("status", host, Views.status(host), /* hasCodes= */ true));
      }
      Waiting.until("other commands", more::run);
      return seconds;
    }

    private void check(String view, Host host, List<Problem> problems, boolean hasCodes) {
      List<Named> expected = others.getOrDefault(host, everywhere);
      assertThat(problems)
          .as("%s on %s, for %s", view, host.name(), expected)
          .isNotNull()
          .filteredOn(problem -> consequences.stream().noneMatch(one -> one.is(problem, hasCodes)))
          .hasSameSizeAs(expected)
          .matches(all ->
              expected.stream()
                  .allMatch(one -> all.stream().anyMatch(problem -> one.is(problem, hasCodes))));
    }
  }

  /**
   * Injects a fault while clients send requests, waits until it is reported, repairs it, and waits
   * until the report clears.
   */
  private static void cause(Trial trial, Runnable fault, Reading reading, Runnable repair) {
    try (Requests clients = cluster.requests()) {
      fault.run();
      long named;
      try {
        named =
            reading
                .possibly(
                    new Named(
                        ProblemCode.ERROR_RATE_HIGH, "warning lb1: many requests to shop/web.*"))
                .await();
      } catch (RuntimeException | AssertionError e) {
        e.addSuppressed(new AssertionError(views() + cluster.logs()));
        throw e;
      } finally {
        repair.run();
      }
      long gone = new Reading().await();
      clients.awaitOnly(cluster.answers());
      trial.report(
          "reported on all nodes after %d s, cleared %d s after the repair; %d of %d requests failed",
          named, gone, clients.failures().size(), clients.count());
    }
  }

  /** Returns what all machines currently show, for failure messages. */
  private static String views() {
    List<String> lines = new ArrayList<>();
    for (Host host : cluster.hosts()) {
      lines.add("page on %s: %s".formatted(host.name(), Views.page(host)));
      lines.add("status on %s:%n%s".formatted(host.name(), host.command("status")));
    }
    return String.join("\n", lines);
  }

  private static void shell(Host host, String script) {
    String ignored = host.run("cd \"$1\"\n" + script, host.folder().toString());
  }

  private static String why() {
    return lb1.command("why", "shop/web").out();
  }

  private static Named failingRequests() {
    return new Named(ProblemCode.REQUESTS_FAILING, "critical lb1: most requests to shop/web.*");
  }

  private static Named silent() {
    return new Named(
        ProblemCode.DAEMON_UNAVAILABLE,
        "critical web2: .*",
        "it has exited, it hangs, or Serf rejects its key",
        "start it if it was stopped, or give it the rpc_auth of its Serf agent",
        "run on that node: systemctl status serf-handler");
  }

  @Fault("serf-handler is stopped on a web server")
  @Order(1)
  void namesAStoppedSerfHandler(Trial trial) {
    cause(
        trial,
        web2.agent()::stop,
        new Reading(silent())
            .withoutPage(web2)
            .and(() ->
                assertThat(why())
                    .contains(
                        "3 of 3 in rotation",
                        "its health is unknown: serf-handler does not respond on web2")),
        web2.agent()::start);
  }

  @Fault("the application responds with status 500")
  @Order(2)
  void namesAnApplicationThatFails(Trial trial) {
    WebHost web = operated.web(2);
    cause(
        trial,
        () -> {
          web.installNext("500");
          operated.server(web).signal("HUP");
        },
        new Reading(
                new Named(
                    ProblemCode.INSTANCE_UNHEALTHY,
                    "warning web2: .*shop/web.*",
                    "500",
                    "2 of 3 in rotation",
                    "serf-handler why shop/web"))
            .and(() -> {
              assertThat(why()).contains("shop/web: 2 of 3 in rotation");
              assertThat(admin1.command("services").err())
                  .isEqualTo("shop/web: 2 of 3 in rotation\n");
            }),
        () -> {
          web.installPrevious();
          operated.server(web).signal("HUP");
        });
  }

  @Fault("a network partition separates the load balancer from one web server")
  @Order(3)
  void reportsANetworkPartitionBetweenTwoMachines(Trial trial) {
    Named reach =
        new Named(
            ProblemCode.INSTANCE_UNREACHABLE,
            "warning lb1: HAProxy .*2 of 3.*shop/web.*",
            "web2: no answer",
            "check the network");
    cause(
        trial,
        () -> {
          lb1.drop("from " + web2.address());
          web2.drop("from " + lb1.address());
        },
        new Reading(reach),
        () -> List.of(lb1, web2).forEach(Host::dropNothing));
  }

  @Fault("the application listens only on 127.0.0.1 on one server")
  @Order(4)
  void namesLoopbackOnOneServer(Trial trial) {
    cause(
        trial,
        () -> operated.listen(operated.web(2), "127.0.0.1:8080"),
        new Reading(
            new Named(
                ProblemCode.INSTANCE_UNHEALTHY,
                "warning web2: .*shop/web.*",
                "the service listens only on localhost",
                "2 of 3 in rotation")),
        () -> operated.listen(operated.web(2), "8080"));
  }

  @Fault("the application listens only on 127.0.0.1 on all servers")
  @Order(5)
  void namesLoopbackOnAllServers(Trial trial) {
    cause(
        trial,
        () -> cluster.webs().forEach(web -> operated.listen(web, "127.0.0.1:8080")),
        new Reading(
            new Named(
                ProblemCode.SERVICE_DOWN,
                "critical " + WEB_SERVERS + ": .*shop/web.*",
                "the service listens only on localhost",
                "3 of 3 stay in rotation (fail-open)"),
            failingRequests()),
        () -> cluster.webs().forEach(web -> operated.listen(web, "8080")));
  }

  @Fault("a firewall blocks the application's port on all servers")
  @Order(18)
  void namesAClosedPort(Trial trial) {
    operated.forgetChanges();
    new Reading().await();
    cause(
        trial,
        () -> {
          cluster.webs().forEach(web -> web.host().drop("ipproto tcp dport 8080"));
          Output waited = admin1.command("status", "--wait", "--timeout=12s");
          assertThat(waited.status()).as(waited.toString()).isEqualTo(1);
          assertThat(waited.out()).contains("lb1: ", "shop/web");
        },
        new Reading(
                new Named(
                    ProblemCode.INSTANCE_UNREACHABLE,
                    "critical lb1: HAProxy .*0 of 3.*shop/web.*",
                    WEB_SERVERS + ": no answer",
                    "firewall"),
                failingRequests())
            .and(() -> {
              String line = "critical: lb1: HAProxy reaches 0 of 3 instances of shop/web";
              assertThat(admin1.command("services").err()).startsWith(line);
              assertThat(admin1.command("why", "shop/web").out()).startsWith(line);
              String[] undrain = {"undrain", "shop/web", "--wait", "--timeout=5s"};
              Output back = web2.command(undrain);
              assertThat(back.status()).as(back.toString()).isEqualTo(1);
              assertThat(back.err()).contains("lb1 cannot reach shop/web", "firewall");
              // A report from another node must not stop an application.
              PackagedProgram inUnit = web2.commandOf(operated.server(operated.web(2)), undrain);
              assertThat(inUnit.status()).as(inUnit.err()).isZero();
              assertThat(inUnit.err()).contains("lb1: the consumer cannot reach shop/web");
            }),
        () -> cluster.webs().forEach(web -> web.host().dropNothing()));
  }

  @Fault("HAProxy is stopped")
  @Order(6)
  void namesAStoppedHaproxy(Trial trial) {
    cause(
        trial,
        cluster.haproxy()::stop,
        new Reading(
            new Named(ProblemCode.HAPROXY_DOWN, "critical lb1: .*", "systemctl start haproxy")),
        cluster::startHaproxy);
  }

  @Fault("the disk of a web server is full")
  @Order(7)
  void namesAFullDisk(Trial trial) {
    cause(
        trial,
        () -> shell(web2, "cat /dev/zero >conf/ballast || true"),
        new Reading(
                new Named(
                    ProblemCode.DISK_NEARLY_FULL,
                    "warning web2: the file system of .* is nearly full",
                    " MiB are free",
                    "free some disk space"))
            // Shortly after other changes, the daemon still has state and history to write.
            .possibly(
                new Named(
                    ProblemCode.FILE_OUTDATED,
                    ".* web2: a file is out of date",
                    ".serf-handler/guard: No space left on device"))
            .possibly(
                new Named(
                    ProblemCode.HISTORY_NOT_SAVED,
                    "warning web2: the history cannot be saved",
                    "No space left on device")),
        () -> shell(web2, "rm conf/ballast"));
  }

  @Fault("the schema of one node rejects a value from git")
  @Order(8)
  void namesAValueThatASchemaRejects(Trial trial) {
    cause(
        trial,
        () -> {
          operated.push("limits", "{\"rate\": \"fast\"}");
          operated.pull();
        },
        new Reading(
            new Named(
                ProblemCode.KEY_OUTDATED,
                "warning web2: .*shop/limits.*",
                "/rate must be a number",
                "limits.schema.json",
                "serf-handler config status")),
        () -> {
          operated.push("limits", "{\"rate\": 2}");
          operated.pull();
        });
  }

  @Fault("a template contains an error")
  @Order(9)
  void namesAMistakeInATemplate(Trial trial) {
    cause(
        trial,
        () -> web2.write("peers.tmpl", OperatorCluster.TEMPLATE.replace("n.name", "n.nmae")),
        new Reading(
            new Named(
                ProblemCode.FILE_OUTDATED,
                "critical web2: .*peers.txt.*",
                "peers.tmpl: line 1",
                "nmae",
                "| default(\"\")")),
        () -> web2.write("peers.tmpl", OperatorCluster.TEMPLATE));
  }

  @Fault("etcd is unavailable")
  @Order(10)
  void reportsThatEtcdIsUnavailable(Trial trial) {
    cause(
        trial,
        cluster.etcd()::stop,
        new Reading(
            new Named(
                ProblemCode.SOURCE_UNREADABLE,
                "critical admin1: etcd .*",
                "cannot connect",
                "etcd.endpoints")),
        cluster.etcd()::start);
  }

  @Fault("one machine has a different encrypt_key")
  @Order(11)
  void namesAnotherEncryptKey(Trial trial) {
    cause(
        trial,
        () -> restartSerf(web2, "\"encrypt_key\": \"" + "A".repeat(43) + "=\","),
        new Reading(
                new Named(
                    ProblemCode.NODE_FAILED,
                    "warning web2: .*",
                    "2 of 3 in rotation",
                    "encryption key"))
            .on(web2, new Named(ProblemCode.NODE_ISOLATED, "critical web2: .*", "encryption key")),
        () -> restartSerf(web2, ""));
  }

  private static void restartSerf(Host host, String settings) {
    host.serf().stop();
    host.configureSerf(host.name(), settings);
    host.serf().start();
  }

  @Fault("two machines have the same node name")
  @Order(12)
  void namesTwoMachinesWithOneName(Trial trial) {
    Host clone = cluster.spare();
    cause(
        trial,
        () -> {
          clone.configureSerf("web2", "");
          clone.serf().start();
        },
        new Reading(
            new Named(
                ProblemCode.NODE_NAME_CONFLICT,
                "critical .*: .*web2.*",
                web2.address(),
                clone.address(),
                "node_name")),
        () -> {
          restartSerf(clone, "");
          clone.awaitMembers("alive", 6);
        });
    remove(clone);
    // A node that has missed the leave message lists the machine as failed until Serf's next sync.
    long unused = new Reading().await();
  }

  /** Removes a machine permanently, following the documented procedure. */
  private static void remove(Host host) {
    host.agent().stop();
    shell(host, "serf leave");
    host.serf().stop();
    lb1.awaitMembers("alive", 5);
  }

  @Fault("Serf and serf-handler have different RPC keys on one machine")
  @Order(13)
  void namesAWrongRpcKey(Trial trial) {
    cause(
        trial,
        () -> restartSerf(web2, "\"rpc_auth\": \"another\","),
        new Reading(silent())
            .on(
                web2,
                new Named(
                    ProblemCode.SERF_UNAVAILABLE,
                    "critical (web2)?: .*",
                    "requires an auth key",
                    "use the value of its rpc_auth")),
        () -> restartSerf(web2, ""));
  }

  @Fault("the API certificate has expired")
  @Order(14)
  void namesAnExpiredCertificate(Trial trial) {
    String request =
        "openssl req -x509 -nodes -newkey rsa:2048 -days 30 -subj /CN=admin1 -keyout api.key -out api.pem";
    cause(
        trial,
        () -> {
          shell(admin1, ShiftedClock.at("-31d", request));
          operated.configureAdmin(
              admin1.here("api.cert_file: FOLDER/api.pem\napi.key_file: FOLDER/api.key\n"));
          admin1.agent().signal("HUP");
        },
        new Reading(
                new Named(
                    ProblemCode.CERT_EXPIRED,
                    "critical admin1: the API certificate has expired",
                    admin1.here("renew FOLDER/api.pem")))
            .and(() ->
                assertThat(admin1.command("agent", "--check").err())
                    .contains("api.pem expired at ", "renew it")),
        () -> {
          shell(admin1, request);
          admin1.agent().signal("HUP");
        });
  }

  @Fault("Serf is stopped on one machine")
  @Order(15)
  void namesAStoppedSerf(Trial trial) {
    cause(
        trial,
        web2.serf()::stop,
        new Reading(
                new Named(
                    ProblemCode.NODE_FAILED,
                    "warning web2: .*",
                    "2 of 3 in rotation",
                    "start the Serf agent on the failed node"))
            .on(
                web2,
                new Named(
                    ProblemCode.SERF_UNAVAILABLE,
                    "critical (web2)?: .*",
                    "127.0.0.1:7373",
                    "start")),
        web2.serf()::start);
  }

  @Fault("git cannot fetch")
  @Order(40)
  void namesAFetchThatFails(Trial trial) {
    cause(
        trial,
        () -> {
          shell(admin1, "mv origin away");
          operated.pull();
          Awaitility.await("the end of the five minutes that a server of git may be away")
              .atMost(Duration.ofMinutes(7))
              .pollInterval(Duration.ofSeconds(1))
              .until(() -> admin1.agent().log().contains("git fetch fails"));
        },
        new Reading(
            new Named(
                ProblemCode.SOURCE_OUTDATED,
                "warning admin1: directory .*",
                "git fetch fails",
                "does not appear to be a git repository",
                "run: ")),
        () -> {
          shell(admin1, "mv away origin");
          operated.pull();
        });
  }

  @Fault("all instances are drained")
  @Order(17)
  void namesThatAllInstancesAreDrained(Trial trial) {
    cause(
        trial,
        () -> cluster.webs().forEach(web -> web.host().command("drain", "shop/web").assertDone()),
        new Reading(
                new Named(
                    ProblemCode.SERVICE_DRAINED,
                    "warning " + WEB_SERVERS + ": .*shop/web.*",
                    "3 of 3 in rotation",
                    "to end the drain, run on web1, web2, web3: serf-handler undrain"))
            .and(() -> assertThat(why()).contains("shop/web: 3 of 3 in rotation")),
        () ->
            cluster.webs().forEach(web -> web.host().command("undrain", "shop/web").assertDone()));
  }

  /**
   * Runs an operation while clients send requests. No request may fail, and no view may show a
   * problem.
   */
  private static void withoutAlarm(Trial trial, Consumer<Alarms> work) {
    try (Requests clients = cluster.requests();
        Alarms alarms = new Alarms(cluster.hosts(), List.of(admin1))) {
      work.accept(alarms);
      clients.awaitOnly(cluster.answers());
      alarms.assertNone();
      clients.finish();
      clients.assertNoneFailed();
      trial.report(
          "no alarm in %d polls of all nodes; %d requests, none failed",
          alarms.looks(), clients.count());
    } catch (RuntimeException | AssertionError e) {
      e.addSuppressed(new AssertionError(cluster.logs()));
      throw e;
    }
  }

  @Fault("a machine is started, renamed and removed")
  @Order(20)
  void isQuietWhileAMachineComesAndGoes(Trial trial) {
    Host host = cluster.spare();
    WebHost web = new WebHost(host);
    withoutAlarm(
        trial,
        alarms -> {
          alarms.during("the start");
          host.configureSerf("web4", "");
          web.server().start();
          host.serf().start();
          host.agent().start();
          lb1.conf().awaitNodes("shop", "web", "web1", "web2", "web3", "web4");
          alarms.ask(host);
          alarms.ask(admin1);
          alarms.during("the new name");
          host.serf().stop();
          host.configureSerf("web5", "");
          host.serf().start();
          Waiting.until(
              "the former name",
              () -> assertThat(lb1.run("serf members -status=failed")).contains("web4"));
          lb1.conf().awaitNodes("shop", "web", "web1", "web2", "web3", "web5");
          alarms.ask(host);
          alarms.ask(admin1);
          Waiting.until("why", () -> assertThat(why()).contains("4 of 4 in rotation"));
          alarms.during("the removal");
          // Other nodes can only tell that the former name is gone while a node responds at its
          // address.
          shell(lb1, "serf force-leave web4");
          for (Host other : cluster.hosts()) {
            Waiting.until(
                "no former name",
                () -> assertThat(other.run("serf members -status=failed")).isBlank());
          }
          host.command("drain", "--wait").assertDone();
          remove(host);
          web.server().stop();
        });
  }

  @Fault("a web server is rebooted after drain")
  @Order(21)
  void isQuietDuringAReboot(Trial trial) {
    WebHost web = operated.web(3);
    withoutAlarm(
        trial, alarms -> cluster.reboot(web, operated.server(web), () -> alarms.ask(admin1)));
  }

  @Fault("a version is deployed, and a value is published with a rolling update")
  @Order(22)
  void isQuietDuringChanges(Trial trial) {
    withoutAlarm(
        trial,
        alarms -> {
          alarms.during("the deployment");
          for (WebHost web : cluster.webs()) {
            web.installNext("200");
            operated.restart(web);
            alarms.ask(admin1);
          }
          alarms.during("the change in turns");
          operated
              .publish(new Endpoint("0.0.0.0:8080", "", 8080), "--rolling", "--soak=2s")
              .assertDone();
          for (WebHost web : cluster.webs()) {
            assertThat(operated.restarts(web)).endsWith("0.0.0.0:8080");
          }
        });
  }

  /**
   * Publishes an endpoint at which HAProxy cannot reach the web servers, and expects a rollback.
   */
  private static void takesBack(Trial trial, Endpoint bad, String cause) {
    try (Requests clients = cluster.requests()) {
      clients.awaitOnly(cluster.answers());
      Output output = operated.publish(bad, "--rolling", "--timeout=1m");
      System.out.println(output);
      assertThat(output.status()).as(output.toString()).isEqualTo(1);
      assertThat(output.out()).contains(cause);
      clients.awaitOnly(cluster.answers());
      clients.finish();
      assertThat(cluster.webs())
          .filteredOn(web -> operated.restarts(web).contains(bad.listen()))
          .singleElement()
          .satisfies(web -> assertThat(operated.restarts(web)).last().isNotEqualTo(bad.listen()));
      clients.assertNoneFailed();
      trial.report("1 of 3 nodes applied the value; %d requests, none failed", clients.count());
    } catch (RuntimeException | AssertionError e) {
      e.addSuppressed(new AssertionError(cluster.logs()));
      throw e;
    } finally {
      operated.publish(OperatorCluster.GOOD, "--rolling", "--soak=1s").assertDone();
    }
  }

  @Fault("a rolling update makes the application listen only on loopback")
  @Order(30)
  void rollsBackAValueWithLoopback(Trial trial) {
    takesBack(
        trial, new Endpoint("127.0.0.1:8080", "", 8080), "the service listens only on localhost");
    new Reading().await();
  }

  @Fault("a rolling update moves the application to a port that the firewall blocks")
  @Order(31)
  void rollsBackAValueWithAClosedPort(Trial trial) {
    cluster.webs().forEach(web -> web.host().drop("ipproto tcp dport 8082"));
    try {
      moves(trial, new Endpoint("8082", "", 8082));
    } finally {
      cluster.webs().forEach(web -> web.host().dropNothing());
    }
  }

  @Fault("a rolling update moves the application to an address that other nodes cannot reach")
  @Order(32)
  void rollsBackAValueWithAPrivateAddress(Trial trial) {
    cluster.webs().forEach(web -> shell(web.host(), "ip addr add 172.17.0.2/32 dev lo"));
    moves(trial, new Endpoint("172.17.0.2:8080", "172.17.0.2", 8080));
  }

  /**
   * Expects a rollback when the application registers an unreachable endpoint at which its local
   * check passes.
   */
  private static void moves(Trial trial, Endpoint bad) {
    operated.letRegister();
    try {
      takesBack(trial, bad, "lb1 cannot reach");
    } finally {
      operated.stopRegistering();
    }
    new Reading().await();
  }
}
