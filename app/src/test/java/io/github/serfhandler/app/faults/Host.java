package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.dev.Executables;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A machine with a Serf agent and serf-handler, as the documentation sets them up. It has its own
 * network and its own {@code /dev/null}, which commands lock. Confined to the test's thread.
 */
final class Host {
  private final String name;
  private String address;
  private String nodeName;
  private String serfSettings = "";
  private String moreTags = "";
  private final Namespaces enclosure;
  private final Programs programs;
  private final Path folder;
  private final List<Unit> units = new ArrayList<>();
  private final Unit serf;
  private final Unit agent;

  /**
   * Creates a machine on which nothing runs yet.
   *
   * @param folder an existing folder for its files
   * @param jar the installed program
   * @param jvmFlags additional flags for the daemon
   */
  Host(
      String name,
      String address,
      Namespaces enclosure,
      Programs programs,
      Path folder,
      Path jar,
      String... jvmFlags) {
    this.name = name;
    this.nodeName = name;
    this.address = address;
    this.enclosure = enclosure;
    this.programs = programs;
    this.folder = folder;
    String ignored =
        enclosure.run(
            "mknod -m 666 \"$1/null\" c 1 3; mount --bind \"$1/null\" /dev/null",
            folder.toString());
    writeSerf();
    serf =
        unit(
            "serf",
            "INT",
            Optional.of(Duration.ofSeconds(10)),
            "serf",
            "agent",
            "-config-file=" + folder.resolve("serf.json"));
    List<String> command = Programs.command("agent", "--config=" + settings());
    command.set(command.indexOf("-cp") + 1, jar.toString());
    command.addAll(command.indexOf("-cp"), List.of(jvmFlags));
    agent =
        unit(
            "serf-handler",
            "TERM",
            Optional.of(Duration.ofSeconds(2)),
            command.toArray(String[]::new));
  }

  /** Writes the settings of the Serf agent. */
  private void writeSerf() {
    write(
        "serf.json",
        """
        {
          %s
          "node_name": "%s",
          "bind": "%s",
          "retry_join": ["10.99.0.1", "10.99.0.2"],
          "retry_interval": "5s",
          "skip_leave_on_interrupt": true,
          "tags": {"products": "shop"%s}
        }
        """
            .formatted(serfSettings, nodeName, address, moreTags));
  }

  /**
   * Writes new settings for the next start of the Serf agent. Each JSON field in {@code more} must
   * end with a comma.
   */
  void configureSerf(String node, String more) {
    nodeName = node;
    serfSettings = more;
    writeSerf();
  }

  /** Adds a tag for the next start of the Serf agent. */
  void addTag(String key, String value) {
    moreTags += ", \"%s\": \"%s\"".formatted(key, value);
    writeSerf();
  }

  /** Adds a service; its log is {@code NAME.log}. */
  Unit unit(String log, String stopSignal, Optional<Duration> restartPause, String... command) {
    // The caller's PATH selects the version of Serf.
    Path serf = Executables.find("serf", System.getenv()).orElseThrow();
    String path = "PATH=" + serf.getParent() + ":/usr/sbin:/usr/bin:/sbin:/bin";
    List<String> whole = new ArrayList<>(List.of("env", "-i", path, "LC_ALL=C.UTF-8"));
    whole.addAll(List.of(command));
    Unit unit =
        new Unit(enclosure.inside(whole), folder.resolve(log + ".log"), stopSignal, restartPause);
    units.add(unit);
    return unit;
  }

  /** Adds HAProxy as a service, which reads {@code haproxy.cfg} and a file with the servers. */
  Unit haproxyUnit(String servers) {
    return unit(
        "haproxy",
        "TERM",
        Optional.empty(),
        "haproxy",
        "-W",
        "-f",
        folder + "/haproxy.cfg",
        "-f",
        folder + "/" + servers);
  }

  /** Starts HAProxy, waits until it is ready, and writes {@code haproxy.pid} for reloads. */
  void startHaproxy(Unit haproxy) {
    haproxy.start();
    haproxy.awaitLog("Loading success");
    write("haproxy.pid", "" + haproxy.pid());
  }

  /** Gives the machine another address in its network. Its Serf agent must not run. */
  void moveTo(String other) {
    String ignored = run("ip addr flush dev eth0; ip addr add \"$1/24\" dev eth0", other);
    address = other;
    writeSerf();
  }

  /**
   * Drops packets from other machines, as a firewall does. {@code packets} is a selector for {@code
   * ip rule}.
   */
  void drop(String packets) {
    String ignored =
        run(
            """
            if [ -n "$(ip rule list pref 0)" ]; then # The rule for its own addresses comes first.
              ip rule add pref 100 lookup local
              ip rule del pref 0
            fi
            ip rule add pref 10 iif eth0 $1 blackhole
            """,
            packets);
  }

  /** Undoes {@link #drop}. */
  void dropNothing() {
    String ignored = run("ip rule del pref 10");
  }

  String name() {
    return name;
  }

  String address() {
    return address;
  }

  Path folder() {
    return folder;
  }

  /** Returns the settings file of serf-handler. */
  Path settings() {
    return folder.resolve("serf-handler.yml");
  }

  ConfDir conf() {
    return new ConfDir(folder.resolve("conf"));
  }

  /** Returns a path at which the test sees a file on one of the machine's own mounts. */
  Path seen(String file) {
    return enclosure.seen(folder.resolve(file));
  }

  /** Returns the service {@code serf}. */
  Unit serf() {
    return serf;
  }

  /** Returns the service {@code serf-handler}. */
  Unit agent() {
    return agent;
  }

  /** Replaces {@code FOLDER} in a text with the folder of the machine. */
  String here(String text) {
    return text.replace("FOLDER", folder.toString());
  }

  /** Replaces a file in the folder of the machine. */
  void write(String file, String text) {
    try {
      Path ignored = Files.writeString(folder.resolve(file), text);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the namespaces of the machine. */
  Namespaces enclosure() {
    return enclosure;
  }

  /** Runs a shell script on the machine and asserts that it succeeds. */
  String run(String script, String... values) {
    return enclosure.run(script, values);
  }

  /**
   * Runs {@code serf-handler ARGS} with the environment of a systemd unit whose main process is
   * that of {@code unit}.
   */
  PackagedProgram commandOf(Unit unit, String... args) {
    Consumer<ProcessBuilder> here = enclosure.inside();
    PackagedProgram program =
        programs.start(
            here.andThen(child -> {
              child.environment().put("SERF_HANDLER_CONFIG", settings().toString());
              child.environment().put("INVOCATION_ID", "0123456789abcdef0123456789abcdef");
              child.environment().put("MAINPID", "" + unit.pid());
            }),
            args);
    Process ignored = program.process().onExit().orTimeout(8, TimeUnit.MINUTES).join();
    return program;
  }

  /** Returns the JSON array with which the machine's HTTP API responds. */
  List<JsonValue> getArray(String path) {
    String body = run("exec curl -sSf -m 30 \"http://127.0.0.1:8500$1\"", path);
    return JsonValue.parse(body).asArray().elements();
  }

  /** The exit status and output of a command. Immutable. */
  record Output(int status, String out, String err) {
    void assertDone() {
      assertThat(status).as(toString()).isZero();
    }
  }

  /** Runs {@code serf-handler ARGS} as an operator types it. */
  Output command(String... args) {
    PackagedProgram program = startCommand(args);
    Process ignored = program.process().onExit().orTimeout(5, TimeUnit.MINUTES).join();
    return new Output(program.status(), program.out(), program.err());
  }

  /** Starts {@code serf-handler ARGS} without waiting for its end. */
  PackagedProgram startCommand(String... args) {
    return programs.start(
        enclosure
            .inside()
            .andThen(
                child -> child.environment().put("SERF_HANDLER_CONFIG", settings().toString())),
        args);
  }

  /** Adds a service that runs {@code serf-handler ARGS}. */
  Unit commandUnit(String... args) {
    List<String> command = Programs.command(args);
    command.add("--config=" + settings());
    return unit(args[0], "TERM", Optional.empty(), command.toArray(String[]::new));
  }

  /** Puts a value into this machine's etcd, retrying until etcd responds. */
  void put(String key, String value) {
    enclosure.runUntilDone("ETCDCTL_API=3 exec etcdctl put \"$1\" \"$2\"", key, value);
  }

  /** Waits until the machine's Serf agent sees {@code count} members with this status. */
  void awaitMembers(String status, int count) {
    enclosure.runUntilDone(
        "[ \"$(serf members -status=\"$1\" | wc -l)\" = \"$2\" ]", status, "" + count);
  }

  /** Kills all programs at once with SIGKILL. */
  void powerOff() {
    units.forEach(Unit::close);
  }
}
