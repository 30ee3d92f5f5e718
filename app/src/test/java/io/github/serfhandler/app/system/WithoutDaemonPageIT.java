package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.faults.Namespaces;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Follows "Run without the daemon" word for word, with real Serf agents and etcd. The reader's
 * machine has its own network and private copies of the directories that the page changes.
 *
 * <p>A {@code console} block has commands and their whole output. Any other block is added to the
 * last file that the text before it names.
 */
@Timeout(600)
@Tag("long")
class WithoutDaemonPageIT {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
  private static final Pattern STEP = Pattern.compile("(?ms)(.*?)^```(\\w*)\n.*?^```\n");
  private static final Pattern FILE =
      Pattern.compile("(?s).*`(/[^`]+|[\\w/]+\\.(?:json|yml|java))`");
  private static final String SERVERS = "## Install on servers";

  /**
   * Commands that may be repeated, and show their documented output once Serf has done its part.
   */
  private static final Pattern REPEATABLE =
      Pattern.compile("(dig|jq|head|grep|cat|serf join|serf query|serf-handler status) ?");

  private static final String INSTALL =
      """
      mkdir "$1/layers"
      mount -t tmpfs tmpfs "$1/layers"
      for dir in /etc /usr/bin /var/lib; do
        layer=$1/layers$dir
        mkdir -p "$layer/upper" "$layer/work"
        mount -t overlay overlay -o "lowerdir=$dir,upperdir=$layer/upper,workdir=$layer/work" $dir
      done
      for dir in /etc/serf /etc/serf-handler /etc/cron.d /var/lib/serf-handler; do
        mkdir -p $dir
        mount -t tmpfs -o mode=755 tmpfs $dir
      done
      printf '127.0.0.1\\tlocalhost\\n' >"$1/hosts"
      cp --remove-destination "$1/hosts" /etc/hosts
      ln -sf "$1/serf-handler" /usr/bin/serf-handler
      install -m 644 "$2/packaging/serf-handler.yml" /etc/serf-handler/
      ip address add 10.0.0.1/32 dev lo
      ip address add 10.0.0.2/32 dev lo
      """;

  /** Starts the second server, which shares the settings but has its own files. */
  private static final String DB1 =
      """
      sed 's/web/db/g; /bind/s/0.1/0.2/; /retry_join/s/0.2/0.1/; s/"80"/"3306"/' /etc/serf/serf.json >db1.json
      SERF_RPC_ADDR=127.0.0.1:7374 SERF_HANDLER_CONF_DIR=$PWD/db1 \
      serf agent -config-file=db1.json -rpc-addr=127.0.0.1:7374 >db1.log 2>&1 &\
      """;

  /** Replaces systemd, and runs the programs of the two units as jobs of the shell. */
  private static final String SYSTEMCTL =
      """
      systemctl() {
        if [ "$1" = restart ]; then kill -INT $serf_pid; wait $serf_pid; fi
        case ${!#} in
          serf) env serf agent -config-dir=/etc/serf -profile=wan >>serf.log 2>&1 & serf_pid=$! ;;
          serf-handler) serf-handler agent --api-socket="$PWD/api.sock" >daemon.log 2>&1 & ;;
          *) return 1 ;;
        esac
      }\
      """;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  @Test
  void runsTwoNodesFromACheckout() throws IOException {
    String page = page();
    try (Namespaces machine = Namespaces.ofNetwork()) {
      Terminal terminal = open(machine);
      check(terminal, "etcd --enable-v2 >etcd.log 2>&1 &", "");

      follow(terminal, page.substring(0, page.indexOf(SERVERS)));

      assertThat(temp.resolve("db1/shop/db.json"))
          .as("outside the query's filter")
          .content()
          .contains("\"_version\": 12");
      assertThat(temp.resolve("db1/shop/cache.json")).exists();
      assertThat(temp.resolve("db1/.serf-handler/event.log"))
          .content()
          .contains("query hello")
          .doesNotContain("WebHandler");
    }
  }

  @Test
  void installsTwoServersAndAddsTheDaemon() throws IOException {
    String page = page().replace("THE KEY", "MDEyMzQ1Njc4OWFiY2RlZg==");
    int daemon = page.indexOf("## Add the daemon");
    try (Namespaces machine =
        Namespaces.ofNetwork()
            .where(INSTALL, "needs overlayfs", temp.toString(), ROOT.toString())) {
      Terminal terminal = open(machine);
      check(terminal, SYSTEMCTL, "");

      follow(terminal, page.substring(page.indexOf(SERVERS), daemon));

      Terminal.Result doctor = terminal.run("serf-handler doctor");
      assertThat(doctor.status()).as(doctor.output()).isZero();
      assertThat(doctor.output())
          .contains("runs without the daemon", "event last ran", "members last ran")
          .doesNotContain("start serf-handler");

      check(terminal, "python3 -m http.server 80 >web.log 2>&1 &", "");
      follow(terminal, page.substring(daemon));

      await(
          terminal, "serf-handler status | cut -d ';' -f 1", "all is well: 2 nodes, 2 services\n");
      await(terminal, "grep -c web1 db1/services.json", "1\n");
    }
  }

  private static String page() throws IOException {
    return Files.readString(ROOT.resolve("docs/how-to/run-without-the-daemon.md"));
  }

  private Terminal open(Namespaces machine) throws IOException {
    Programs.writeLauncher(temp);
    Terminal terminal = new Terminal(programs, temp, machine.inside());
    check(terminal, "unset SERF_HANDLER_CONFIG; cd '" + temp + "'", "");
    // This profile gives queries 8 s instead of 3 s, because a busy machine starts Java slowly.
    check(
        terminal,
        "serf() { [ $1 != agent ] || set -- \"$@\" -profile=wan; command serf \"$@\"; }",
        "");
    return terminal;
  }

  private static void follow(Terminal terminal, String sections) throws IOException {
    for (MatchResult step : STEP.matcher(sections).results().toList()) {
      String language = step.group(2);
      String block = MarkdownBlocks.of(step.group(), language).get(0);
      if (language.equals("console")) {
        replay(terminal, block);
        continue;
      }
      Matcher file = FILE.matcher(step.group(1));
      assertThat(file.lookingAt()).as("a file for " + block).isTrue();
      check(terminal, "cat >>" + file.group(1) + " <<'END'\n" + block + "END", "");
      if (language.equals("cron")) {
        runAsCron(terminal, block);
      }
    }
  }

  private static void replay(Terminal terminal, String transcript) throws IOException {
    for (String entry : transcript.substring("$ ".length()).split("(?m)^\\$ ", -1)) {
      String[] parts = entry.split("\n", 2);
      String command = parts[0];
      if (REPEATABLE.matcher(command).lookingAt()) {
        await(terminal, command, parts[1]);
      } else if (command.contains("exec-watch")) {
        await(terminal, "etcdctl ls", "");
        check(terminal, command, parts[1]);
        await(terminal, "curl -s 127.0.0.1:2379/v2/stats/store | jq .watchers", "1\n");
      } else {
        check(terminal, command, parts[1]);
      }
      if (command.endsWith("--now serf")) {
        check(terminal, DB1, "");
        // Both nodes share /etc/hosts, so db1 must handle the join before the settings name it.
        await(terminal, "grep -c web1 db1/services.json", "1\n");
      }
    }
  }

  /**
   * Runs the command of a line with cron's shell, directory and environment, which saves waiting
   * for a minute.
   */
  private static void runAsCron(Terminal terminal, String line) throws IOException {
    String schedule = "* * * * * root ";
    assertThat(line).startsWith(schedule).doesNotContain("%", "'");
    check(terminal, "rm /var/lib/serf-handler/services.json", "");
    check(
        terminal,
        "env -i -C / PATH=/usr/bin:/bin /bin/sh -c '" + line.substring(schedule.length()) + "'",
        "");
    check(terminal, "grep -c db1 /var/lib/serf-handler/services.json", "1\n");
  }

  private static void await(Terminal terminal, String command, String output) {
    Waiting.until(command, () -> check(terminal, command, output));
  }

  private static void check(Terminal terminal, String command, String output) throws IOException {
    Terminal.Result result = terminal.run(command);
    // A busy machine adds lines of progress.
    assertThat(result.output().replaceAll("(?m)^waiting \\(.*\n", ""))
        .as(command)
        .isEqualTo(output);
    assertThat(result.status()).as(command).isZero();
  }
}
