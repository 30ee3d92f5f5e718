package io.github.serfhandler.app;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.targetOwner;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.type;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.name;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.settings.LocalConfiguration;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.haproxy.HaproxyUpdater;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.DiskAccess;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.Deflater;

/** Checks the dependencies between packages, in all modules. */
@AnalyzeClasses(
    packages = "io.github.serfhandler",
    importOptions = {ImportOption.DoNotIncludeTests.class, ArchitectureTest.WithoutTestkit.class})
@ArchTag("slow")
class ArchitectureTest {
  private static final String ROOT = "io.github.serfhandler.";

  /** Excludes test code. */
  static final class WithoutTestkit implements ImportOption {
    @Override
    public boolean includes(com.tngtech.archunit.core.importer.Location location) {
      return !location.contains("/testkit/");
    }
  }

  /** A deprecated parameter type that programs compiled against an earlier release refer to. */
  @SuppressWarnings("deprecation")
  private static final Class<?> FORMER_BUFFER = io.github.serfhandler.render.Utf8Buffer.class;

  /**
   * The foundation packages do not depend on the higher layers, and no other layer depends on
   * {@code app}.
   */
  @ArchTest
  static final ArchRule LAYERS_USE_ONLY_LOWER_LAYERS =
      layeredArchitecture()
          .consideringOnlyDependenciesInLayers()
          .layer("foundation")
          .definedBy(packages("client", "util", "schedule", "http", "json", "problem", "exec"))
          .layer("model")
          .definedBy(packages("catalog", "render", "files", "gossip", "memberlist"))
          .layer("subsystems")
          .definedBy(
              packages(
                  "discovery",
                  "haproxy",
                  "template",
                  "config",
                  "source",
                  "service",
                  "cluster",
                  "rollout",
                  "run",
                  "membership",
                  "docker",
                  "traefik",
                  "history",
                  "handler",
                  "network"))
          .layer("app")
          .definedBy(packages("app"))
          .whereLayer("foundation")
          .mayNotAccessAnyLayer()
          .whereLayer("model")
          .mayOnlyAccessLayers("foundation")
          .whereLayer("subsystems")
          .mayOnlyAccessLayers("foundation", "model")
          .ignoreDependency(JsonValue.class, FORMER_BUFFER);

  private static String[] packages(String... names) {
    return Stream.of(names).map(name -> ROOT + name + "..").toArray(String[]::new);
  }

  /**
   * Only the classes that read or write a message or a file convert between a reason and its
   * released sentence. The three exempt methods examine problems, not reasons.
   */
  @ArchTest
  static final ArchRule ONLY_CODECS_ENCODE_REASONS =
      noClasses()
          .that()
          .haveNameNotMatching(
              ".*\\.(LegacyReasons"
                  // Responses to queries, and status files
                  + "|BatchResponse|ConsumerReports|DownReasons|DrainAckQuery|ReachabilityQuery|Progress"
                  // The service record
                  + "|RecordBuilder|DrainedServices.Drain|DrainFile|ServiceRegistration|NamedInstance)")
          .should()
          .accessTargetWhere(
              targetOwner(type(LegacyReasons.class))
                  .and(not(target(nameMatching("code|remedySeparator|commandStart")))));

  private static final String FILE_OPERATIONS =
      "java\\.nio\\.file\\.Files|java\\.nio\\.channels\\.FileChannel|java\\.io\\.(RandomAccess)?File.*";

  /**
   * On the path of a failover, only the classes that keep state in files use the JDK's file
   * operations. All others would need the package {@code files}, in which {@code DiskAccess} checks
   * the thread.
   */
  @ArchTest
  static final ArchRule THE_PATH_OF_A_FAILOVER_TOUCHES_NO_FILE_UNCHECKED =
      noClasses()
          .that()
          .resideInAnyPackage(
              packages(
                  "catalog",
                  "discovery",
                  "gossip",
                  "memberlist",
                  "network.dns",
                  "service.registry",
                  "service.replication"))
          .and()
          .haveNameNotMatching(".*\\.(DrainFile|SavedReports|RecordFiles|SerfKey)")
          .should()
          .accessTargetWhere(
              targetOwner(nameMatching(FILE_OPERATIONS))
                  .and(
                      not(
                          describe(
                              "serves commands",
                              (JavaAccess<?> access) ->
                                  access
                                      .getOrigin()
                                      .getName()
                                      .matches("hasReadableRegistrations|isCurrentFor")))));

  /** These packages read files, so each method that does must let {@code DiskAccess} check it. */
  @ArchTest
  static final ArchRule LOAD_BALANCERS_TOUCH_NO_FILE_UNCHECKED =
      noClasses()
          .that()
          .resideInAnyPackage(packages("haproxy", "render"))
          .should()
          .accessTargetWhere(
              describe(
                  "a file is touched without DiskAccess",
                  (JavaAccess<?> access) ->
                      touchesFile(access)
                          && access.getOrigin().getAccessesFromSelf().stream()
                              .noneMatch(
                                  call -> call.getTargetOwner().isEquivalentTo(DiskAccess.class))));

  /**
   * Follows all direct calls from a failover, an ejection, and the methods that hold their lock.
   */
  @ArchTest
  static void theFailoverOfHaproxyReachesNoFile(JavaClasses classes) {
    Deque<JavaCodeUnit> pending = new ArrayDeque<>(classes.get(HaproxyUpdater.class).getMethods());
    pending.removeIf(method ->
        !method.getModifiers().contains(JavaModifier.SYNCHRONIZED)
            && !method.getName().matches("updateInMemory|pollRequests|replaceOverdueUpdate"));
    assertThat(pending).isNotEmpty();
    Set<JavaCodeUnit> seen = new HashSet<>(pending);
    while (!pending.isEmpty()) {
      for (JavaAccess<?> access : pending.remove().getAccessesFromSelf()) {
        assertThat(touchesFile(access)).as(access.getDescription()).isFalse();
        if (access.getTargetOwner().getName().startsWith(ROOT)
            && access.getTarget().resolveMember().orElse(null) instanceof JavaCodeUnit next
            && seen.add(next)) {
          pending.add(next);
        }
      }
    }
  }

  /** {@code RuntimeSocket} examines only the socket that a failed connection has just looked up. */
  private static boolean touchesFile(JavaAccess<?> access) {
    return access.getTargetOwner().getName().matches(FILE_OPERATIONS)
        && !(access.getOriginOwner().getSimpleName().equals("RuntimeSocket")
            && access.getName().matches("notExists|isWritable"));
  }

  /** The code that may use the system's clocks, as patterns for a class or {@code Class.method}. */
  private static final List<String> USERS_OF_THE_SYSTEM_CLOCK =
      List.of(
          // The scheduler, the daemon's entry point, and the standalone libraries.
          "(schedule|client|handlertest)\\..*|Daemon.run",
          // Code for commands, which have no daemon.
          "app\\.(cli|commands|dev|doctor|drain|etcd|membership|publish|training)\\..*",
          "Child|Supervisor|OneShotRun|AgentClient|ClusterReport|DaemonlessNode|ProgressWait",
          "DrainRequest|SerfOnlyNodes|NodeDistances.once|ManagedFiles.updateOnce|Factories",
          // Bounds a blocking call or a socket operation, which takes real time.
          "ProgramRunner|CheckRunner|ConnectProbe|TimedExchange|GossipKeyProbe|MemberPorts",
          "ConnectionLimiter|LineStream|EtcdSource|FileLock|ConfigLock|VersionClaim|Delivery",
          "BackgroundWriter|BackgroundLog.close|HandlerModule.register",
          "(AgentHandlers|HandlerQueue|FileGroups|PeerFetcher).await.*|AgentHandlers.stopQueues",
          "KeyringReader.read|KeyWriter|SelfTester.selfTestArrives|ConfigFreshness.status",
          // Measures the speed or the resources of this process.
          "CpuShortage|RunQueueWait|HeapTrimmer|RenderTime|SchemaLimits",
          // Compares with the time of a file or of another process.
          "DamagedFiles|StagedFile|DrainFile|KeyringFile|RecordFiles|NodeRecords|FolderIndex",
          "source\\.directory\\..*|SourceAge|SourceSnapshot|SupervisedPrograms.read",
          "LocalStore.lastWrite|DockerEngine|RemoteMembers|CommandRoutes|Machine.isRestarting",
          // Exposed types, whose signatures are fixed, and the code that they create or use.
          "ConfigIndex|ConfigStoreSettings|Purges|LocalNode|HandlerCall|HaproxyUpdater",
          "ConfigCallbacks|RetainedSections|AgentHandlers.problems",
          // Static code, which has no constructor.
          "StderrLogger|OutOfMemory|SafePath|PeerMessages.none");

  @ArchTest
  static void theDaemonTakesItsTimeFromTheScheduler(JavaClasses classes) {
    Pattern exempt =
        Pattern.compile("\\.(" + String.join("|", USERS_OF_THE_SYSTEM_CLOCK) + ")(\\.|$)");
    String systemClock =
        "System\\.(nanoTime|currentTimeMillis)|(Clock|InstantSource)\\.system.*"
            + "|(Instant|\\w+Time|LocalDate)\\.now|Scheduler\\.(SYSTEM|<init>)";
    assertThat(
            accesses(classes, systemClock)
                .filter(access -> !isClockOfAFileStore(access))
                .map(access -> outermost(access).getName() + "." + access.getOrigin().getName())
                .filter(exempt.asPredicate().negate()))
        .isEmpty();
  }

  /** A {@code FileStore} compares its clock with the modification times of files. */
  private static boolean isClockOfAFileStore(JavaAccess<?> access) {
    return access.getName().equals("systemUTC")
        && access.getOrigin().getConstructorCallsFromSelf().stream()
            .anyMatch(call -> call.getTargetOwner().getSimpleName().equals("FileStore"));
  }

  @ArchTest
  static void onlyTheSchedulerCreatesWorkersAndTimers(JavaClasses classes) {
    assertThat(users(classes, "(WorkerThread|ReactiveWorker|Loop)\\.<init>"))
        .containsOnly("Scheduler", "FileEvents");
    assertThat(
            users(
                classes, "(Timer|ScheduledThreadPoolExecutor)\\.<init>|Executors\\..*Scheduled.*"))
        .containsOnly("SharedThreads", "PeerFetcher");
  }

  @ArchTest
  static void eachActivityHasOneOwner(JavaClasses classes) {
    for (Activity activity : Activity.values()) {
      assertThat(
              classes.get(Activity.class).getField(activity.name()).getAccessesToSelf().stream()
                  .map(access -> outermost(access).getSimpleName())
                  .filter(owner -> !owner.equals("Activity"))
                  .distinct())
          .as(activity.name())
          .hasSize(1);
    }
  }

  /** Returns the calls, method references and field accesses that match {@code Class.member}. */
  private static Stream<JavaAccess<?>> accesses(JavaClasses classes, String target) {
    Pattern pattern = Pattern.compile(target);
    return classes.stream()
        .flatMap(type -> type.getAccessesFromSelf().stream())
        .filter(one ->
            pattern.matcher(one.getTargetOwner().getSimpleName() + "." + one.getName()).matches());
  }

  private static Set<String> users(JavaClasses classes, String target) {
    return accesses(classes, target)
        .map(access -> outermost(access).getSimpleName())
        .collect(Collectors.toCollection(HashSet::new));
  }

  private static JavaClass outermost(JavaAccess<?> access) {
    JavaClass type = access.getOriginOwner();
    while (type.getEnclosingClass().isPresent()) {
      type = type.getEnclosingClass().get();
    }
    return type;
  }

  @ArchTest
  static final ArchRule THE_HEALTH_GATE_READS_ONLY_VIEWS =
      noClasses()
          .that()
          .haveNameMatching(".*\\.HealthGate(\\$.*)?")
          .should()
          .dependOnClassesThat()
          .haveNameMatching(".*\\.(Registrations?|StateReport|CheckTracker)");

  @ArchTest
  static final ArchRule COMMANDS_LEAVE_QUERIES_TO_THE_PROTOCOLS =
      noClasses()
          .that()
          .resideInAPackage(ROOT + "app.commands..")
          .should()
          .dependOnClassesThat()
          .haveSimpleName("ClusterQuery");

  @ArchTest
  static final ArchRule COMMANDS_WAIT_WITH_A_POLLER_OR_A_PROGRESS_WAIT =
      noClasses()
          .that()
          .resideInAPackage(ROOT + "app.commands..")
          .should()
          .accessTargetWhere(target(name("sleep")));

  @ArchTest
  static final ArchRule ONLY_ETCD_NEEDS_A_SECOND_HTTP_CLIENT =
      noClasses()
          .that()
          .resideOutsideOfPackage(ROOT + "source.etcd")
          .should()
          .dependOnClassesThat()
          .haveNameMatching("java\\.net\\.(HttpURLConnection|http\\..*)");

  @ArchTest
  static final ArchRule ONE_CLASS_COMPRESSES =
      noClasses()
          .that()
          .doNotHaveSimpleName("Deflate")
          .should()
          .callConstructorWhere(targetOwner(type(Deflater.class)));

  /** The client is a standalone library. */
  @ArchTest
  static final ArchRule THE_CLIENT_USES_NO_OTHER_PACKAGE =
      classes()
          .that()
          .resideInAPackage(ROOT + "client..")
          .should()
          .onlyDependOnClassesThat(
              resideInAPackage(ROOT + "client..").or(resideOutsideOfPackage(ROOT + ".")));

  // The client counts as one package: its public and internal types use each other.
  @ArchTest
  static final ArchRule NO_CYCLES =
      slices()
          .matching(ROOT + "(*)..")
          .should()
          .beFreeOfCycles()
          .ignoreDependency(JsonValue.class, FORMER_BUFFER);

  @ArchTest
  static final ArchRule NO_CYCLES_IN_THE_PROGRAM =
      slices().matching(ROOT + "app.(*)..").should().beFreeOfCycles();

  /**
   * Only the listed classes may read unmasked check output. Each of them either keeps it inside the
   * daemon or checks who reads it.
   */
  @ArchTest
  static final ArchRule CHECK_OUTPUT_IS_MASKED_FOR_ALL_OTHER_CLASSES =
      noClasses()
          .that()
          .haveNameNotMatching(
              ".*\\.(CheckState|CheckScheduler|ServiceState|StateReport|ServiceStatusFile|ServiceMonitor"
                  + "|LocalResponses)")
          .should()
          .accessTargetWhere(target(name("unmaskedOutput").or(name("unmaskedReason"))));

  /**
   * The exceptions speak Serf's protocol and share the client's MessagePack classes, or receive
   * events on the client's thread.
   */
  @ArchTest
  static final ArchRule ONLY_THE_CLIENT_USES_ITS_INTERNALS =
      noClasses()
          .that()
          .resideOutsideOfPackages(ROOT + "client..", ROOT + "memberlist..")
          .and()
          .haveNameNotMatching(".*\\.(CannedAgent|AgentConnection)(\\$.*)?")
          .should()
          .dependOnClassesThat()
          .resideInAPackage(ROOT + "client.internal..");

  /** Some records write out {@code equals} to start faster, and must not forget a new component. */
  @ArchTest
  static void recordsCompareAllTheirComponents(JavaClasses classes) {
    Set<String> ownEquality =
        Set.of("Check", "GuardState", "Instance", "Node", "Section", "Setting", "Update");
    Set<String> ignored = new HashSet<>();
    for (JavaClass type : classes) {
      if (!type.isRecord() || ownEquality.contains(type.getSimpleName())) {
        continue;
      }
      Set<String> read = new HashSet<>();
      type.getMethod("equals", Object.class)
          .getFieldAccesses()
          .forEach(one -> read.add(one.getName()));
      // The generated method accesses no field directly.
      type.getFields().stream()
          .filter(field -> !read.isEmpty() && !field.getModifiers().contains(JavaModifier.STATIC))
          .filter(field -> !read.contains(field.getName()))
          .forEach(field -> ignored.add(type.getSimpleName() + "." + field.getName()));
    }
    assertThat(ignored).isEmpty();
  }

  @ArchTest
  static final ArchRule ONLY_THE_ENTRY_POINTS_USE_COMMANDS =
      noClasses()
          .that()
          .resideOutsideOfPackages(ROOT + "app", ROOT + "app.training", ROOT + "app.commands..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage(ROOT + "app.commands..");

  /**
   * {@code LocalNode} is exempt because it creates a default store for the nodes in users' tests.
   */
  @ArchTest
  static final ArchRule ONLY_THE_SETTINGS_MAKE_A_CONFIG_STORE =
      noClasses()
          .that()
          .doNotBelongToAnyOf(
              LocalStore.class, ConfigStore.class, ConfigStoreSettings.class, LocalNode.class)
          .should()
          .accessTargetWhere(targetOwner(type(LocalStore.class)).and(target(name("<init>"))));

  /**
   * Each listed class keeps the store that it creates, and a process uses only one of these
   * classes.
   */
  @ArchTest
  static final ArchRule A_PROCESS_HAS_ONE_CONFIG_STORE =
      noClasses()
          .that()
          .haveNameNotMatching(
              ".*\\.(ConfigStoreSettings|LocalConfiguration|ForkedNode|Invocation)")
          .should()
          .accessTargetWhere(targetOwner(type(ConfigStoreSettings.class)));

  @ArchTest
  static final ArchRule A_PROCESS_HAS_ONE_LOCAL_CONFIGURATION =
      noClasses()
          .that()
          .haveNameNotMatching(".*\\.DaemonState")
          .should()
          .callConstructor(LocalConfiguration.class);

  @ArchTest
  static final ArchRule ONLY_SETTINGS_AND_VALUES_OF_STORES_ARE_READ_BY_A_YAML_LIBRARY =
      noClasses()
          .that()
          .haveNameNotMatching(
              ROOT.replace(".", "\\.")
                  + "(app\\.settings\\.SettingsFile|source\\.(LegacyYaml|Yaml)|util\\.advice\\.Yaml).*")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.snakeyaml..");

  @ArchTest
  static final ArchRule ONLY_THE_VALIDATOR_USES_THE_SCHEMA_LIBRARY =
      noClasses()
          .that()
          .haveNameNotMatching(
              ROOT.replace(".", "\\.")
                  + "config\\.validation\\.Schema(Validator|Errors|Limits|Node).*")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("dev.harrel..");

  @ArchTest
  static final ArchRule ONLY_TEMPLATES_USE_THE_TEMPLATE_LIBRARY =
      noClasses()
          .that()
          .resideOutsideOfPackage(ROOT + "template..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("io.pebbletemplates..");

  @ArchTest
  static final ArchRule ONLY_THE_HTTP_SERVER_USES_ITS_LIBRARY =
      noClasses()
          .that()
          .resideOutsideOfPackage(ROOT + "http..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.eclipse.jetty..");

  @ArchTest
  static final ArchRule ONLY_THE_DNS_SERVER_USES_THE_DNS_LIBRARY =
      noClasses()
          .that()
          .resideOutsideOfPackage(ROOT + "network.dns..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.xbill..");

  @ArchTest
  static final ArchRule ONLY_METRICS_USE_THE_METRICS_LIBRARY =
      noClasses()
          .that()
          .resideOutsideOfPackage(ROOT + "network.metrics..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("io.prometheus..");

  @ArchTest
  static final ArchRule LOGS_THROUGH_THE_PLATFORM =
      noClasses()
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("java.util.logging..", "org.slf4j..", "ch.qos.logback..");

  @ArchTest
  static final ArchRule PRINTS_ONLY_THROUGH_THE_COMMAND_LINE =
      noClasses()
          .should()
          .accessField(System.class, "out")
          .orShould()
          .accessField(System.class, "err");
}
