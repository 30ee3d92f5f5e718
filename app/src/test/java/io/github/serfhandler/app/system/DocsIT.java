package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs each {@code sh} block of the documents as a reader would, in a folder where {@code
 * ./serf-handler} is the packaged program, and checks the output of each {@code console} block. To
 * test another document, add it to the values of the test.
 *
 * <p>A listener at Serf's port 7373 represents the agent of the machine, which the documents must
 * not use. The ports of the private agents are those that --dev printed, because another test may
 * use the documented ones.
 */
@Timeout(600)
class DocsIT {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

  /** Prefixes of lines that are not run, with the reason. */
  private static final Map<String, String> NOT_RUN =
      Map.of(
          "./test", "these tests are a part of it",
          "git clone", "would need a network, and this is the clone",
          "sudo ", "changes the machine",
          "apt-get ", "changes the machine",
          "apt ", "changes the machine",
          "./package", "scripts/check-units does it",
          "mvn ", "builds what is being tested");

  /** Prefixes of commands that run until they are stopped. */
  private static final String RESIDENT = "./serf-handler agent";

  /** The port of the first private agent, if it is free. */
  private static final int FIRST_PORT = 17373;

  private static final Pattern RPC = Pattern.compile("  dev[0-9]  RPC (\\S+)");

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private final List<PackagedProgram> residents = new ArrayList<>();

  /** The RPC addresses of the running private agents. */
  private List<String> addresses = List.of();

  @ParameterizedTest
  @ValueSource(strings = {"docs/tutorial.md", "README.md"})
  void runsTheCommandsOfTheDocument(String document) throws IOException {
    Programs.writeLauncher(temp);
    try (ServerSocketChannel service = ServerSocketChannel.open()) {
      boolean listens = listen(service);
      run(document);
      if (listens) {
        assertThat(service.accept()).as("a connection to the agent of the machine").isNull();
      }
    }
  }

  /**
   * Listens on Serf's RPC port. Returns false if a real Serf agent on this machine already uses it.
   */
  private static boolean listen(ServerSocketChannel service) throws IOException {
    try {
      service.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 7373));
      service.configureBlocking(false);
      return true;
    } catch (BindException e) {
      return false;
    }
  }

  private void run(String document) throws IOException {
    List<String> blocks = MarkdownBlocks.of(Files.readString(ROOT.resolve(document)), "sh");
    assertThat(blocks).as("sh blocks of " + document).isNotEmpty();
    for (String block : blocks) {
      StringBuilder script = new StringBuilder();
      for (String line : block.lines().toList()) {
        // Files that a reader keeps under /etc are in the folder of this test.
        String command = line.replace(" /etc/", " " + temp + "/etc/");
        if (isDaemon(command)) {
          run(script);
          startResident(command);
        } else if (NOT_RUN.keySet().stream().noneMatch(command::startsWith)) {
          script.append(command).append('\n');
        }
      }
      run(script);
    }
    MarkdownBlocks.of(Files.readString(ROOT.resolve(document)), "console").forEach(this::replay);
    Collections.reverse(residents);
    for (PackagedProgram resident : residents) {
      assertThat(resident.signal("INT").status()).as(resident.toString()).isZero();
    }
  }

  /** Runs the commands of a transcript, and expects its output once the cluster has converged. */
  private void replay(String transcript) {
    for (String entry : transcript.substring("$ ".length()).split("(?m)^\\$ ", -1)) {
      String[] commandAndOutput = entry.split("\n", 2);
      await(commandAndOutput[0])
          .pollInSameThread()
          .untilAsserted(
              () -> {
                PackagedProgram program =
                    programs.shell(this::terminal, asPrinted(commandAndOutput[0]));
                assertThat(program.status()).as(program.toString()).isZero();
                assertThat(program.out()).isEqualTo(commandAndOutput[1]);
              });
    }
  }

  private static boolean isDaemon(String command) {
    return command.startsWith(RESIDENT)
        && !command.contains("--once")
        && !command.contains("--help");
  }

  /** Sets up a further terminal of a reader who has typed the documented {@code export} line. */
  private void terminal(ProcessBuilder child) {
    child.directory(temp.toFile());
    if (!addresses.isEmpty()) {
      child.environment().put("SERF_RPC_ADDR", addresses.get(0));
    }
  }

  /**
   * Adapts a documented command to use the addresses that --dev printed, and to give slow machines
   * more time.
   */
  private String asPrinted(String command) {
    String printed =
        command
            .replaceAll("--wait\\b(?!-)", "--wait " + Waiting.PATIENT)
            .replaceAll("(?m)^cat deployed.txt$", "until $0; do sleep 0.1; done")
            .replaceAll("(?m)^sleep 5; cat (.*)$", "until grep 'rate.*12' $1; do sleep 0.1; done");
    for (int i = 0; i < addresses.size(); i++) {
      printed = printed.replace("127.0.0.1:" + (FIRST_PORT + i), addresses.get(i));
    }
    return printed;
  }

  private void run(StringBuilder script) {
    if (!script.toString().isBlank()) {
      PackagedProgram program = programs.shell(this::terminal, asPrinted(script.toString()));
      assertThat(program.status()).as(program.toString()).isZero();
      script.setLength(0);
    }
  }

  /** Starts the command, and continues when it is running and its files exist. */
  private void startResident(String command) {
    if (command.contains("--dev") && !residents.isEmpty()) {
      // The document says to stop the previous one.
      PackagedProgram before = residents.remove(residents.size() - 1);
      assertThat(before.signal("INT").status()).as(before.toString()).isZero();
    }
    PackagedProgram program =
        programs.shell(this::terminal, "exec " + command + " --log-level=debug");
    residents.add(program);
    program.awaitErr("Stop with ctrl-c").awaitErr("listening to user events and queries");
    if (command.contains("--dev")) {
      addresses = RPC.matcher(program.err()).results().map(match -> match.group(1)).toList();
      assertThat(addresses).isNotEmpty();
    }
    List<String> words = List.of(command.split(" +"));
    int option = words.indexOf("--conf-dir");
    new ConfDir(temp.resolve(option < 0 ? "conf" : words.get(option + 1)))
        .awaitStatus("state", "following");
  }
}
