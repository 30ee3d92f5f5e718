package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testkit.DockerDaemon;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;

/**
 * Two machines that the tests of a class share: {@code docker1} (10.99.0.1) with a real Docker
 * daemon, and {@code lb1} (10.99.0.2), from which the tests look up services and send requests. All
 * containers are removed after each test. Confined to the test's thread.
 */
final class ContainerCluster
    implements AfterEachCallback, AfterAllCallback, TestExecutionExceptionHandler {
  static final String ADDRESS = "10.99.0.1";

  private static final String SETTINGS = "conf_dir: FOLDER/conf\napi.listen: 127.0.0.1:8500\n";

  private final Deque<Runnable> cleanup = new ArrayDeque<>();
  private HostCluster machines;
  private @Nullable DockerDaemon docker;

  /**
   * Starts both machines, or skips the tests if no Docker daemon can start.
   *
   * @param balancerSettings further settings of serf-handler on {@code lb1}
   * @param options further options of {@code dockerd}
   */
  void start(Path temp, Programs programs, String balancerSettings, String... options)
      throws IOException {
    DockerDaemon.obstacle().ifPresent(reason -> abort(reason));
    machines = HostCluster.builder(temp, programs).build("docker1", "lb1");
    cleanup.push(machines::close);
    machines.startSerf();
    docker =
        DockerDaemon.inNetworkOf(
            Long.parseLong(host().enclosure().pid()), host().folder(), options);
    cleanup.push(docker::close);
    writeHostSettings("");
    balancer().write("serf-handler.yml", balancer().here(SETTINGS + balancerSettings));
    machines.startDaemons();
    machines.hosts().forEach(host -> host.conf().awaitStatus("state", "following"));
  }

  /** Writes the settings of {@code docker1}, with further lines. */
  void writeHostSettings(String lines) {
    host()
        .write(
            "serf-handler.yml",
            host().here(SETTINGS) + lines + "docker.socket: " + docker().socket());
  }

  /** Returns the machine with the containers. */
  Host host() {
    return machines.host("docker1");
  }

  Host balancer() {
    return machines.host("lb1");
  }

  DockerDaemon docker() {
    return Objects.requireNonNull(docker);
  }

  /**
   * Starts a container that responds with its name.
   *
   * @param options options of {@code docker run}, separated by spaces
   * @param command replaces {@code serve 80}
   */
  void run(String name, String options, String... command) {
    run(name, List.of(options.split(" ", -1)), command);
  }

  void run(String name, List<String> options, String... command) {
    List<String> args =
        new ArrayList<>(List.of("run", "-d", "--name", name, "-e", "ANSWER=" + name));
    args.addAll(options);
    args.add(DockerDaemon.IMAGE);
    args.addAll(List.of(command));
    docker().run(args.toArray(String[]::new));
  }

  boolean isRunning(String container) {
    return docker().run("inspect", "--format={{.State.Running}}", container).equals("true");
  }

  /**
   * Returns the number under which Docker has published a port, such as {@code 80} or {@code
   * 53/udp}.
   */
  String publishedPort(String container, String port) {
    String binding = docker().run("port", container, port).lines().findFirst().orElseThrow();
    return binding.substring(binding.lastIndexOf(':') + 1);
  }

  /** Returns the machine's address with the published port 80 of a container. */
  String endpoint(String container) {
    return ADDRESS + ":" + publishedPort(container, "80");
  }

  /** Sends an HTTP request from {@code lb1}, and returns the body of the response. */
  String get(String target) {
    return balancer().run("exec curl -gsSf --noproxy '*' -m 60 \"http://$1\"", target).strip();
  }

  /**
   * Returns the instances of a service that {@code lb1} knows, as Consul's field {@code Service}.
   */
  List<JsonValue> instances(String service) {
    return JsonValue.parse(get("127.0.0.1:8500/v1/health/service/" + service))
        .asArray()
        .elements()
        .stream()
        .map(entry -> entry.required("Service"))
        .toList();
  }

  /**
   * Waits until a service has exactly these instances in rotation on {@code lb1}, and returns them.
   */
  List<JsonValue> awaitInRotation(String service, String... endpoints) {
    Waiting.until(
        "the instances of " + service + " in rotation",
        () -> assertThat(endpoints(service + "?passing")).containsExactlyInAnyOrder(endpoints));
    return instances(service + "?passing");
  }

  /** Waits until {@code lb1} knows exactly these instances of a service, healthy or not. */
  void awaitRegistered(String service, String... endpoints) {
    Waiting.until(
        "the instances of " + service,
        () -> assertThat(endpoints(service)).containsExactlyInAnyOrder(endpoints));
  }

  private List<String> endpoints(String query) {
    return instances(query).stream()
        .map(each -> each.required("Address").asText() + ":" + each.required("Port").asLong())
        .toList();
  }

  /** Returns the names of all services that {@code lb1} knows. */
  List<String> services() {
    return List.copyOf(
        JsonValue.parse(get("127.0.0.1:8500/v1/catalog/services")).asObject().members().keySet());
  }

  /** Returns the problems of {@code docker1} with this code, as JSON. */
  List<String> problems(String code) {
    return JsonValue.parse(host().conf().text(".serf-handler/problems.json"))
        .required("problems")
        .asArray()
        .elements()
        .stream()
        .filter(problem -> problem.required("code").asText().equals(code))
        .map(JsonValue::compact)
        .toList();
  }

  /** Waits until {@code docker1} reports a problem that mentions all of these texts. */
  void awaitProblem(String code, String... texts) {
    Waiting.until(
        "the problem " + code + " with " + Arrays.toString(texts),
        () ->
            assertThat(problems(code)).anySatisfy(problem -> assertThat(problem).contains(texts)));
  }

  @Override
  public void afterEach(ExtensionContext context) {
    List<String> args = new ArrayList<>(docker().run("ps", "--all", "--quiet").lines().toList());
    if (!args.isEmpty()) {
      args.addAll(0, List.of("rm", "--force"));
      docker().run(args.toArray(String[]::new));
    }
    Waiting.until("the end of all services", () -> assertThat(services()).isEmpty());
    assertThat(host().agent().crashes()).as("crashes of serf-handler").isZero();
  }

  @Override
  public void handleTestExecutionException(ExtensionContext context, Throwable thrown)
      throws Throwable {
    thrown.addSuppressed(
        new AssertionError(machines.logs() + HostCluster.tail("dockerd", docker().log())));
    throw thrown;
  }

  @Override
  public void afterAll(ExtensionContext context) {
    cleanup.forEach(Runnable::run);
  }
}
