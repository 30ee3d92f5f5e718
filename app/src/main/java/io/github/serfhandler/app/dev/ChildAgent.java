package io.github.serfhandler.app.dev;

import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A real {@code serf agent} that runs as a child of this process. Thread-safe.
 *
 * <p>The Serf agent exits with this process, even after kill -9. It runs under a shell whose
 * standard input the kernel closes when this process dies; the shell then removes the directory and
 * kills the Serf agent. Both run in their own session ({@code setsid}), so that Ctrl-C in the
 * terminal reaches only this process. Otherwise the Serf agent would leave the cluster while this
 * process is still watching it.
 */
public record ChildAgent(String name, InetSocketAddress rpcAddr, Path log, Process process)
    implements AutoCloseable {
  // A background command loses its standard input, so the script duplicates it as descriptor 3.
  private static final String SCRIPT =
      """
      directory=$1
      shift
      exec 3<&0
      "$@" 3<&- </dev/null &
      agent=$!
      (
        read -r _ <&3
        rm -rf -- "$directory"
        kill -KILL "$agent"
      ) >/dev/null 2>&1 &
      watcher=$!
      exec 3<&-
      wait "$agent"
      status=$?
      kill "$watcher" 2>/dev/null
      exit "$status"
      """;

  /**
   * Starts a Serf agent without waiting for it to be ready.
   *
   * @param config the text of its configuration file
   * @param directory holds that file and the log; it must be readable only by this user, since the
   *     configuration contains a secret key
   */
  static ChildAgent start(
      Path serf,
      String name,
      InetSocketAddress rpc,
      String config,
      Path directory,
      Map<String, String> environment)
      throws IOException {
    Path configFile = Files.writeString(directory.resolve(name + ".json"), config);
    Path log = directory.resolve(name + ".log");
    List<String> command = List.of(serf.toString(), "agent", "-config-file=" + configFile);
    return new ChildAgent(name, rpc, log, start(command, directory, log, environment));
  }

  /**
   * Starts a program that exits with this process.
   *
   * @param directory removed when the program is stopped
   */
  static Process start(
      List<String> program, Path directory, Path log, Map<String, String> environment)
      throws IOException {
    List<String> command = new ArrayList<>();
    Executables.find("setsid", environment).ifPresent(path -> command.add(path.toString()));
    command.addAll(List.of("/bin/sh", "-c", SCRIPT, "serf-dev", directory.toString()));
    command.addAll(program);
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.redirectErrorStream(true).redirectOutput(log.toFile());
    builder.environment().keySet().retainAll(environment.keySet());
    ProgramRunner.removeSecrets(builder.environment());
    return builder.start();
  }

  /**
   * Returns the text of a file for {@code serf agent -config-file}.
   *
   * @param encryptKey the gossip key, which keeps other Serf agents from joining by accident
   * @param join the gossip address of another Serf agent; null for the first one
   */
  static String config(
      String name,
      Map<String, String> nodeTags,
      InetSocketAddress gossip,
      InetSocketAddress rpc,
      String encryptKey,
      @Nullable InetSocketAddress join) {

    return JsonObject.builder()
        .put("node_name", name)
        .put("bind", address(gossip))
        .put("rpc_addr", address(rpc))
        .put("encrypt_key", encryptKey)
        .put("profile", "local")
        .put("log_level", "info")
        .put("tags", Json.toObject(nodeTags, JsonValue::of))
        // With start_join, the Serf agent would exit if the first attempt failed.
        .put("retry_join", JsonArray.ofTexts(join == null ? List.of() : List.of(address(join))))
        .put("retry_interval", "1s")
        .build()
        .indented();
  }

  /** Formats an address for Serf's configuration files and flags. */
  static String address(InetSocketAddress address) {
    String host = address.getAddress().getHostAddress();
    return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + address.getPort();
  }

  /** Returns the RPC address as {@code HOST:PORT}. */
  public String address() {
    return address(rpcAddr);
  }

  /**
   * Returns whether the Serf agent is listening for RPC. Serf logs this line after it has opened
   * the port (startAgent in command.go, 0.8.2 to 0.10.2). A test connection would be less reliable,
   * because another program may have opened the port first.
   */
  boolean isRunning() throws IOException {
    return Files.readString(log).contains("Serf agent running!");
  }

  /** Returns the last line of the log, which says why the Serf agent exited. */
  String lastLogLine() throws IOException {
    String text = Files.readString(log).strip();
    return text.isEmpty() ? "its log is empty" : text.substring(text.lastIndexOf('\n') + 1).strip();
  }

  /** Stops the Serf agent and removes the directory, within about 5 seconds. */
  @Override
  public void close() {
    end(process);
  }

  /** Stops a program started by {@link #start}. */
  static void end(Process process) {
    try {
      process.getOutputStream().close();
      if (process.waitFor(5, TimeUnit.SECONDS)) {
        return;
      }
    } catch (IOException e) {
      // The process is killed below.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly();
  }
}
