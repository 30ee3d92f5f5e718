package io.github.serfhandler.app;

import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.targetOwner;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.type;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.name;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.library.Architectures;
import io.github.serfhandler.app.settings.ConfigStoreSettings;
import io.github.serfhandler.app.wiring.LocalConfiguration;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.handler.LocalNode;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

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

  /**
   * The packages that each package may use. All may use {@code util} and {@code advice}; {@code
   * app} may use all.
   */
  private static final Map<String, List<String>> USES =
      new TreeMap<>(
          Map.ofEntries(
              Map.entry("client", List.of()),
              Map.entry("util", List.of("client")),
              Map.entry("advice", List.of()),
              Map.entry("http", List.of("client")),
              Map.entry(
                  "api",
                  List.of(
                      "client", "catalog", "files", "config", "health", "json", "http", "fleet")),
              Map.entry(
                  "ui",
                  List.of(
                      "client", "catalog", "files", "config", "health", "json", "http", "source",
                      "events", "fleet", "problem", "api")),
              Map.entry("exec", List.of("client")),
              Map.entry("catalog", List.of("client", "json")),
              Map.entry("render", List.of("client", "catalog")),
              Map.entry(
                  "template", List.of("client", "catalog", "render", "json", "config", "files")),
              Map.entry("files", List.of("catalog", "exec", "json", "problem", "render")),
              Map.entry("haproxy", List.of("client", "catalog", "render", "files", "problem")),
              Map.entry(
                  "discovery", List.of("client", "catalog", "json", "problem", "render", "files")),
              Map.entry("dns", List.of("client", "catalog", "config")),
              Map.entry("json", List.of()),
              Map.entry("problem", List.of("json")),
              Map.entry(
                  "fleet",
                  List.of(
                      "client",
                      "catalog",
                      "config",
                      "discovery",
                      "files",
                      "health",
                      "json",
                      "problem",
                      "render")),
              Map.entry("config", List.of("client", "catalog", "json", "render", "files")),
              Map.entry("rule", List.of("client", "exec", "catalog", "json", "config", "files")),
              Map.entry(
                  "source",
                  List.of(
                      "client",
                      "catalog",
                      "discovery",
                      "json",
                      "problem",
                      "config",
                      "exec",
                      "files",
                      "http",
                      "rollout")),
              Map.entry(
                  "run",
                  List.of(
                      "client", "catalog", "config", "exec", "files", "json", "problem", "render")),
              Map.entry("converge", List.of("catalog", "json", "config")),
              Map.entry(
                  "rollout",
                  List.of(
                      "client", "catalog", "json", "config", "files", "health", "problem",
                      "fleet")),
              Map.entry(
                  "sync",
                  List.of(
                      "client",
                      "catalog",
                      "discovery",
                      "json",
                      "config",
                      "converge",
                      "files",
                      "http",
                      "problem")),
              Map.entry(
                  "handler",
                  List.of("client", "exec", "catalog", "discovery", "files", "json", "config")),
              Map.entry(
                  "events",
                  List.of(
                      "client",
                      "catalog",
                      "discovery",
                      "json",
                      "files",
                      "handler",
                      "health",
                      "fleet",
                      "problem",
                      "record",
                      "config")),
              Map.entry(
                  "record", List.of("client", "catalog", "discovery", "files", "json", "problem")),
              Map.entry(
                  "health",
                  List.of(
                      "record",
                      "client",
                      "catalog",
                      "config",
                      "discovery",
                      "exec",
                      "files",
                      "json",
                      "problem")),
              Map.entry(
                  "metrics",
                  List.of(
                      "client", "catalog", "discovery", "files", "http", "problem", "render"))));

  /** The type of a parameter in programs that were written with an earlier version. */
  @SuppressWarnings("deprecation")
  private static final Class<?> FORMER_BUFFER = io.github.serfhandler.render.Utf8Buffer.class;

  @ArchTest static final ArchRule DATA_FLOWS_ONE_WAY = dataFlowsOneWay();

  private static ArchRule dataFlowsOneWay() {
    Architectures.LayeredArchitecture rule =
        layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("app")
            .definedBy(ROOT + "app..");
    for (String name : USES.keySet()) {
      rule = rule.layer(name).definedBy(ROOT + name + "..");
    }
    for (Map.Entry<String, List<String>> entry : USES.entrySet()) {
      List<String> uses = new ArrayList<>(entry.getValue());
      if (!List.of("client", "util").contains(entry.getKey())) {
        uses.addAll(List.of("util", "advice"));
      }
      rule =
          uses.isEmpty()
              ? rule.whereLayer(entry.getKey()).mayNotAccessAnyLayer()
              : rule.whereLayer(entry.getKey()).mayOnlyAccessLayers(uses.toArray(String[]::new));
    }
    return rule.whereLayer("app")
        .mayNotBeAccessedByAnyLayer()
        .ignoreDependency(JsonValue.class, FORMER_BUFFER);
  }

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

  /** Each class in this list keeps the text inside the daemon, or checks who reads it. */
  @ArchTest
  static final ArchRule CHECK_OUTPUT_IS_MASKED_FOR_ALL_OTHER_CLASSES =
      noClasses()
          .that()
          .haveNameNotMatching(
              ".*\\.(CheckState|CheckStates|ServiceState|StateReport|ServiceFiles|ServiceMonitor"
                  + "|LocalAnswers)")
          .should()
          .accessTargetWhere(target(name("unmaskedOutput").or(name("unmaskedReason"))));

  @ArchTest
  static final ArchRule ONLY_THE_CLIENT_USES_ITS_INTERNALS =
      noClasses()
          .that()
          .resideOutsideOfPackage(ROOT + "client..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage(ROOT + "client.internal..");

  @ArchTest
  static final ArchRule ONLY_COMMANDS_USE_ALL_PACKAGES =
      layeredArchitecture()
          .consideringOnlyDependenciesInLayers()
          .layer("main")
          .definedBy(ROOT + "app")
          .layer("commands")
          .definedBy(ROOT + "app.commands..")
          .layer("cli")
          .definedBy(ROOT + "app.cli..")
          .layer("doctor")
          .definedBy(ROOT + "app.doctor..")
          .layer("dev")
          .definedBy(ROOT + "app.dev..")
          .layer("handlers")
          .definedBy(ROOT + "app.handlers..")
          .layer("wiring")
          .definedBy(ROOT + "app.wiring..")
          .layer("log")
          .definedBy(ROOT + "app.log..")
          .layer("settings")
          .definedBy(ROOT + "app.settings..")
          .layer("text")
          .definedBy(ROOT + "app.text..")
          .whereLayer("main")
          .mayNotBeAccessedByAnyLayer()
          .whereLayer("commands")
          .mayOnlyBeAccessedByLayers("main")
          .whereLayer("cli")
          .mayOnlyBeAccessedByLayers("main", "commands")
          .whereLayer("doctor")
          .mayOnlyBeAccessedByLayers("commands")
          .whereLayer("dev")
          .mayOnlyBeAccessedByLayers("commands", "doctor")
          .whereLayer("handlers")
          .mayOnlyBeAccessedByLayers("commands", "doctor")
          .whereLayer("wiring")
          .mayOnlyBeAccessedByLayers("commands", "doctor")
          .whereLayer("log")
          .mayOnlyBeAccessedByLayers("commands")
          .whereLayer("settings")
          .mayOnlyBeAccessedByLayers("main", "commands", "cli", "doctor", "handlers", "wiring");

  /** {@code LocalNode} has a default for the nodes in the tests of users. */
  @ArchTest
  static final ArchRule ONLY_THE_SETTINGS_MAKE_A_CONFIG_STORE =
      noClasses()
          .that()
          .doNotBelongToAnyOf(ConfigStore.class, ConfigStoreSettings.class, LocalNode.class)
          .should()
          .accessTargetWhere(targetOwner(type(ConfigStore.class)).and(target(name("<init>"))));

  /** Each of them keeps the store, and a process uses one of them. */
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
          .haveNameNotMatching(".*\\.Resident")
          .should()
          .callConstructor(LocalConfiguration.class);

  @ArchTest
  static final ArchRule ONLY_SETTINGS_AND_VALUES_OF_STORES_ARE_READ_BY_A_YAML_LIBRARY =
      noClasses()
          .that()
          .haveNameNotMatching(
              ROOT.replace(".", "\\.")
                  + "(app\\.settings\\.SettingsFile|source\\.(EarlierYaml|Yaml)|advice\\.Yaml).*")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.snakeyaml..");

  @ArchTest
  static final ArchRule ONLY_THE_VALIDATOR_USES_THE_SCHEMA_LIBRARY =
      noClasses()
          .that()
          .haveNameNotMatching(
              ROOT.replace(".", "\\.") + "rule\\.Schema(Validator|Errors|Limits|Node).*")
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
          .resideOutsideOfPackage(ROOT + "dns..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.xbill..");

  @ArchTest
  static final ArchRule ONLY_METRICS_USE_THE_METRICS_LIBRARY =
      noClasses()
          .that()
          .resideOutsideOfPackage(ROOT + "metrics..")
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
