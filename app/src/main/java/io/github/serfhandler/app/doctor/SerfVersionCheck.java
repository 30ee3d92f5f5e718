package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.setup.IncludedSerf;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.app.setup.NodeFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;

/**
 * Checks that the Serf agent of {@code init} or {@code join} runs the included Serf. It compares
 * the programs, because other builds of Serf print a wrong version. Stateless.
 */
final class SerfVersionCheck {
  static final String SUBJECT = "serf version";

  private SerfVersionCheck() {}

  /**
   * Adds the result; nothing in a container, whose Serf is replaced with the image.
   *
   * @param programs runs a command and returns its output, which is empty if it fails
   */
  static void run(Machine machine, UnaryOperator<List<String>> programs, Findings found) {
    if (machine.isContainer()) {
      return;
    }
    Optional<Path> included = IncludedSerf.find(machine);
    try {
      if (included.isEmpty()) {
        found.skip(SUBJECT, "not checked; this build of serf-handler does not include Serf");
      } else {
        compare(machine, included.get(), programs, found);
      }
    } catch (IOException e) {
      found.skip(SUBJECT, "not checked; it needs root and a running Serf agent");
    }
  }

  private static void compare(
      Machine machine, Path included, UnaryOperator<List<String>> programs, Findings found)
      throws IOException {
    Optional<String> written =
        machine.read(NodeFiles.SERF_UNIT_FILE).flatMap(NodeFiles::serfProgram);
    List<String> unit = programs.apply(SerfStartCheck.SHOW);
    Matcher started = SerfStartCheck.PROGRAM.matcher(String.join("\n", unit));
    if (written.isEmpty() || (started.find() && !written.get().equals(started.group(1)))) {
      found.skip(SUBJECT, "not checked; init or join has not chosen the Serf program here");
      return;
    }
    String process =
        unit.stream().filter(line -> line.startsWith("MainPID=")).findAny().orElse("=0");
    Path running = machine.path("/proc/" + process.substring(process.indexOf('=') + 1) + "/exe");
    Path program = machine.path(included.toString());
    String version =
        programs.apply(List.of(included.toString(), "version")).stream().findFirst().orElse("");
    if (Files.mismatch(running, program) < 0) {
      found.ok(SUBJECT, "the Serf agent runs the included Serf " + version);
    } else {
      found.warn(
          SUBJECT,
          "the Serf agent moves to the included Serf %s at its next restart".formatted(version),
          "on one machine at a time, run: serf-handler prepare-serf && systemctl restart serf");
    }
  }
}
