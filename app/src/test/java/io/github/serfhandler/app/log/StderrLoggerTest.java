package io.github.serfhandler.app.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import java.io.ByteArrayOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StderrLoggerTest {

  private final ByteArrayOutputStream stream = new ByteArrayOutputStream();

  @BeforeEach
  void redirect() {
    StderrLoggerFinder.redirect(stream);
  }

  @AfterEach
  void reset() {
    StderrLoggerFinder.onIncident(incident -> {});
    StderrLoggerFinder.setLevel(Level.INFO);
    StderrLoggerFinder.redirect(new FileOutputStream(FileDescriptor.err));
  }

  @Test
  void writesALineWithTimeLevelAndTopic() {
    logger("io.github.serfhandler.discovery.MembershipPoller")
        .log(Level.WARNING, "the agent is gone");
    assertThat(written()).isEqualTo("TIME WARN  discovery: the agent is gone\n");
  }

  @Test
  void passesOnIncidentsAndInternalErrorsWhateverTheLevel() {
    List<Incident> incidents = new ArrayList<>();
    StderrLoggerFinder.onIncident(incidents::add);
    StderrLoggerFinder.setLevel(Level.OFF);
    System.Logger log = logger("io.github.serfhandler.events.X");
    log.log(
        Level.WARNING,
        Incident.loss(ProblemCode.EVENTS_LOST, "events are lost", "3 events are lost"));
    log.log(Level.ERROR, "cannot deliver", new IllegalStateException("secret"));
    log.log(Level.ERROR, "an error without an exception");
    assertThat(incidents)
        .extracting(Incident::code, Incident::summary)
        .containsExactly(
            tuple(ProblemCode.EVENTS_LOST, "events are lost"),
            tuple(ProblemCode.INTERNAL_ERROR, "internal error in events"));
  }

  @Test
  void writesTheMessageOfAnIncident() {
    logger("io.github.serfhandler.events.X")
        .log(Level.WARNING, Incident.loss(ProblemCode.EVENTS_LOST, "lost", "3 {0} lost"));
    assertThat(written()).isEqualTo("TIME WARN  events: 3 {0} lost\n");
  }

  @Test
  void writesHostileTextOnOneLine() {
    logger("io.github.serfhandler.catalog.X").log(Level.INFO, "tag a\n2026 WARN forged\u001b[31m");
    assertThat(written()).isEqualTo("TIME INFO  catalog: tag a\\n2026 WARN forged\\u001b[31m\n");
  }

  @Test
  void writesTheMessageOfAnExceptionWithoutStackTrace() {
    logger("io.github.serfhandler.files.X")
        .log(Level.ERROR, "cannot write", new IOException("full"));
    assertThat(written()).isEqualTo("TIME ERROR files: cannot write: full\n");
  }

  @Test
  void writesAnIndentedStackTraceAtDebug() {
    StderrLoggerFinder.setLevel(Level.DEBUG);
    logger("io.github.serfhandler.files.X").log(Level.ERROR, "x", new IOException("a\nforged"));
    String[] lines = written().split("\n", -1);
    assertThat(lines[0]).endsWith("files: x: a\\nforged");
    assertThat(lines).hasSizeGreaterThan(3);
    assertThat(List.of(lines).subList(1, lines.length - 1))
        .allMatch(line -> line.startsWith("    "));
  }

  @Test
  void replacesParameters() {
    logger("io.github.serfhandler.files.X").log(Level.INFO, "{0} of {1}", 1, "two");
    assertThat(written()).endsWith("files: 1 of two\n");
  }

  @Test
  void keepsBracesWithoutParameters() {
    logger("io.github.serfhandler.files.X").log(Level.INFO, "it''s {0}");
    assertThat(written()).endsWith("files: it''s {0}\n");
  }

  @ParameterizedTest
  @CsvSource({
    "ERROR,ERROR,true",
    "ERROR,WARNING,false",
    "WARNING,WARNING,true",
    "WARNING,INFO,false",
    "INFO,INFO,true",
    "INFO,DEBUG,false",
    "DEBUG,DEBUG,true",
    "DEBUG,TRACE,false",
    "DEBUG,OFF,false"
  })
  void writesOnlyEnabledLevels(Level threshold, Level record, boolean passes) {
    StderrLoggerFinder.setLevel(threshold);
    logger("io.github.serfhandler.files.X").log(record, "x");
    assertThat(stream.size() > 0).isEqualTo(passes);
  }

  @Test
  void hidesDebugLinesOfTheJdk() {
    StderrLoggerFinder.setLevel(Level.DEBUG);
    System.Logger logger = logger("java.lang.Runtime");
    assertThat(logger.isLoggable(Level.DEBUG)).isFalse();
    assertThat(logger.isLoggable(Level.INFO)).isTrue();
    StderrLoggerFinder.setLevel(Level.ERROR);
    assertThat(logger.isLoggable(Level.WARNING)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "1970-01-01T00:00:00.000Z",
    "1969-12-31T23:59:59.999Z",
    "2000-02-29T12:00:00.001Z",
    "2026-11-23T15:49:48.123Z",
    "9999-12-31T23:59:59.999Z"
  })
  void writesTimesInIsoFormat(String time) {
    StringBuilder out = new StringBuilder();
    LogLine.appendTime(out, Instant.parse(time).toEpochMilli());
    assertThat(out).hasToString(time);
  }

  @Test
  void isTheLoggerOfTheJdk() {
    assertThat(System.LoggerFinder.getLoggerFinder()).isInstanceOf(StderrLoggerFinder.class);
  }

  private System.Logger logger(String name) {
    return new StderrLogger(name);
  }

  private String written() {
    String time = "(?m)^2\\d{3}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z ";
    return stream.toString(StandardCharsets.UTF_8).replaceAll(time, "TIME ");
  }
}
