package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.testkit.FreePort;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Follows a document as a reader would, in a folder where {@code ./serf-handler} is the packaged
 * program. An {@code sh} block starts the development cluster, a {@code text} block is its
 * greeting, and the {@code console} blocks are the commands and output of a second terminal. A line
 * of three dots stands for omitted output.
 *
 * <p>The tutorial's canary depends on the name of its key, because a hash orders the nodes.
 *
 * <p>The documented ports are replaced, because another test may use them. A listener at Serf's
 * port 7373 represents the agent of the machine, which the documents must not use.
 */
@Timeout(900)
class DocsIT {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

  /** Prefixes of lines that are not run, with the reason. */
  private static final Map<String, String> NOT_RUN =
      Map.of("./test", "these tests are a part of it", "sudo apt ", "changes the machine");

  /** Commands that change nothing, and show their documented output once the nodes agree. */
  private static final Pattern READS =
      Pattern.compile("dig |curl |\\./serf-handler (status|services|why|history)\\b");

  /** Output that depends on the time or the user, and its replacement. */
  private static final Map<String, String> VARIABLE =
      Map.of(
          "\\d{4}-\\d\\d-\\d\\dT[\\d:]{8}(Z|[+-][\\d:]+)", "TIME",
          "\\b\\d+ (s|bytes)\\b", "N $1",
          "\\S+@dev1", "USER@dev1",
          "=\\S+/serf-handler-dev-\\d+", "=TEMPORARY",
          // Lines and remarks that appear only while something is in progress.
          "(?m)^(waiting \\(|batch \\d+ of \\d+ staged on |rolling back on ).*\n", "",
          " \\(it may be restarting\\)", "",
          // Only on a machine where serf-handler is installed.
          " SERF_HANDLER_CONFIG=/dev/null", "",
          // The width of a column depends on the ports.
          "(?<=\\S) {3,}", "   ");

  private static final String OMITTED = "...";

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  /** The actual port for each documented one. */
  private final Map<String, String> ports = new HashMap<>();

  @ParameterizedTest
  @ValueSource(strings = {"docs/tutorial.md", "README.md"})
  void runsTheCommandsOfTheDocument(String document) throws IOException {
    Programs.writeLauncher(temp);
    Path examples = Files.createSymbolicLink(temp.resolve("examples"), ROOT.resolve("examples"));
    try (ServerSocketChannel service = ServerSocketChannel.open()) {
      boolean listens = listen(service);
      follow(Files.readString(ROOT.resolve(document)));
      if (listens) {
        assertThat(service.accept()).as("a connection to the agent of the machine").isNull();
      }
    } finally {
      Files.delete(examples);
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

  private void follow(String markdown) throws IOException {
    List<String> commands =
        MarkdownBlocks.of(markdown, "sh").stream()
            .flatMap(String::lines)
            .filter(line -> NOT_RUN.keySet().stream().noneMatch(line::startsWith))
            .toList();
    assertThat(commands).singleElement().asString().startsWith("./serf-handler agent --dev");
    PackagedProgram cluster =
        programs.shell(temp, "unset SERF_HANDLER_CONFIG; exec " + commands.get(0));
    String greeting = cluster.awaitErr("Stop with").awaitErr("DNS server listening at").err();
    ports.put("17373", find("dev1  RPC \\S+:(\\d+)", greeting));
    ports.put("8500", find("Dashboard: \\S+:(\\d+)", greeting));
    ports.put("8600", find("DNS server listening at \\S+:(\\d+)", greeting));
    ports.put("8080", String.valueOf(FreePort.find()));
    MarkdownBlocks.of(markdown, "text").forEach(sample -> assertOutput(greeting, sample));

    Terminal terminal = new Terminal(programs, temp);
    assertThat(terminal.run(find("(?m)^  (export .*)", greeting)).status()).isZero();
    // The nodes have started before a reader has opened the second terminal.
    for (String host : List.of("127.0.0.1", "127.0.0.12", "127.0.0.13")) {
      String api = host + ":" + ports.get("8500");
      assertThat(greeting).contains("  API " + api);
      replay(terminal, "curl -sf -o /dev/null " + api + "/health/ready", "");
    }
    for (String transcript : MarkdownBlocks.of(markdown, "console")) {
      for (String entry : transcript.substring("$ ".length()).split("(?m)^\\$ ", -1)) {
        String[] commandAndOutput = entry.split("\n", 2);
        replay(terminal, withActualPorts(commandAndOutput[0]), commandAndOutput[1]);
      }
    }
    assertThat(cluster.signal("INT").status()).as(cluster.toString()).isZero();
  }

  /** Runs a command that changes something once, and any other until its output is as expected. */
  private void replay(Terminal terminal, String command, String sample) throws IOException {
    if (READS.matcher(command).lookingAt()) {
      await(command)
          .atMost(Duration.ofMinutes(2))
          .pollInSameThread()
          .untilAsserted(() -> check(terminal, command, sample));
    } else {
      check(terminal, command, sample);
    }
  }

  private void check(Terminal terminal, String command, String sample) throws IOException {
    Terminal.Result result = terminal.run(command.replace("--wait", "--wait " + Waiting.PATIENT));
    if (command.contains(" history")) {
      // An overloaded cluster records more events, and simultaneous ones in either order.
      assertThat(normalise(result.output()).lines())
          .containsAll(expected(sample).lines().filter(line -> !line.equals(OMITTED)).toList());
    } else {
      assertOutput(result.output(), sample);
    }
    boolean fails = sample.contains(" is out of rotation") || sample.contains(" was not published");
    assertThat(result.status()).as("exit status of " + command).isEqualTo(fails ? 1 : 0);
  }

  private void assertOutput(String output, String sample) {
    String pattern =
        expected(sample)
            .lines()
            .map(line -> line.equals(OMITTED) ? "(?s:.*\n)?" : Pattern.quote(line) + "\n")
            .collect(Collectors.joining());
    assertThat(normalise(output).matches(pattern))
        .withFailMessage("the document shows:%n%s%nbut the output is:%n%s", sample, output)
        .isTrue();
  }

  private String expected(String sample) {
    return normalise(withActualPorts(sample));
  }

  private static String normalise(String output) {
    String text = output;
    for (Map.Entry<String, String> variable : VARIABLE.entrySet()) {
      text = text.replaceAll(variable.getKey(), variable.getValue());
    }
    return text;
  }

  private String withActualPorts(String text) {
    return Pattern.compile("\\b\\d{4,5}\\b")
        .matcher(text)
        .replaceAll(number -> ports.getOrDefault(number.group(), number.group()));
  }

  /** Returns the first group of the first match. */
  private static String find(String pattern, String text) {
    Matcher matcher = Pattern.compile(pattern).matcher(text);
    assertThat(matcher.find()).as("%s in %s", pattern, text).isTrue();
    return matcher.group(1);
  }
}
