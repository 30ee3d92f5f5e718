package io.github.serfhandler.app.commands.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.format.DateTimeFormatter.ISO_OFFSET_DATE_TIME;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.diagnostics.PairLabels;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.history.Change;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.history.HistoryFiles;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** {@code history}: prints the changes that this node has seen. Confined to one thread. */
public final class HistoryCommand {
  private static final Setting<String> SINCE =
      Setting.option(
          "--since", ValueTypes.freeText("TIME"), null, "shows all changes from this time on");
  private static final Setting<String> UNTIL =
      Setting.option(
          "--until",
          ValueTypes.freeText("TIME"),
          null,
          "shows the changes up to and including this time");
  private static final Setting<Boolean> FOLLOW =
      Setting.ofSwitch("--follow", "keeps printing new changes");
  private static final int WITHOUT_SINCE = 1000;
  private static final Pattern UTC = Pattern.compile("\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z");
  private static final int IN_WHY = 5;
  private static final Duration POLL = Duration.ofMillis(200);

  private final Invocation invocation;
  private final HistoryFiles files;
  private final PairLabels pairs;
  private final ZoneId zone = ZoneId.systemDefault();
  private long printed;

  // Formatting is slow, so the date, hour and offset are reused for a quarter of an hour.
  private long quarter = -1;
  private String stamp = "";

  HistoryCommand(Invocation invocation) {
    this.invocation = invocation;
    this.pairs = new PairLabels(invocation::configStore);
    this.files = new HistoryFiles(invocation.settings().confDir());
  }

  public static Command command() {
    return new Command(
            "history",
            "shows what has changed, when and why, as this node saw it",
            invocation -> new HistoryCommand(invocation).run())
        .arguments("[SERVICE [NODE]]")
        .options(SINCE, UNTIL, FOLLOW, Rows.FORMAT)
        .settings("conf_dir");
  }

  private int run() throws IOException, InterruptedException {
    ZonedDateTime now = ZonedDateTime.now(zone);
    Optional<String> from = invocation.given(SINCE);
    Optional<String> to = invocation.given(UNTIL);
    from.ifPresent(text -> TypedTime.requireQuoted("--since", text, invocation.arguments()));
    to.ifPresent(text -> TypedTime.requireQuoted("--until", text, invocation.arguments()));
    long since =
        from.map(text ->
                TypedTime.parse("--since", text, now, OptionalLong.empty(), /* isEnd= */ false))
            .orElse(0L);
    // In "--since 3d --until 03:10", the end is the last such time.
    boolean isNear =
        from.isPresent()
            && (!from.get().matches(".*[dhmso]") || now.toEpochSecond() - since / 1000 < 86_400);
    OptionalLong begin = isNear ? OptionalLong.of(since) : OptionalLong.empty();
    long until =
        to.map(text -> TypedTime.parse("--until", text, now, begin, /* isEnd= */ true))
            .orElse(Long.MAX_VALUE);
    if (until < since) {
      throw new UsageException(
          "--until (%s) is before --since (%s)".formatted(time(until), time(since)));
    }
    HistoryFilter topic =
        new HistoryFilter(invocation.argument(0).orElse(""), invocation.argument(1).orElse(""));
    Predicate<Change> filter =
        one -> one.time() >= since && one.since() <= until && topic.test(one);
    if (from.isPresent()) {
      files.readNew(filter, this::print);
    } else {
      print(files.last(WITHOUT_SINCE, filter));
    }
    long seen = files.lastSeen();
    AgentClient agent = new AgentClient(invocation.settings());
    if (seen > 0 && !agent.isRunning()) {
      long time = System.currentTimeMillis();
      print(
          Stream.of(
                  new Change(
                      time, seen, Kind.AGENT, "", "stopped", "", "serf-handler is not running"))
              .filter(filter)
              .toList());
    }
    if (invocation.value(Rows.FORMAT) && !invocation.value(FOLLOW)) {
      invocation.out().println(printed == 0 ? "[]" : "\n]");
    }
    warnIfIncomplete();
    agent.problems().stream()
        .filter(one -> one.code() == ProblemCode.HISTORY_NOT_SAVED)
        .forEach(one -> invocation.warn(one.toString()));
    if (seen == 0) {
      invocation.warn("there is no history in " + files + "; serf-handler agent records it");
    } else if (!topic.hasMatched()) {
      String names = String.join(" on the node ", invocation.arguments());
      invocation.note(
          "no change%s is recorded%s%s"
              .formatted(
                  names.isEmpty() ? "" : " of " + SafeText.escape(names),
                  since == 0 ? "" : " from " + time(since),
                  until == Long.MAX_VALUE ? "" : " until " + time(until)));
    } else if (from.isEmpty() && printed >= WITHOUT_SINCE) {
      invocation.note(
          "these are the last " + WITHOUT_SINCE + " changes; for earlier ones, add --since");
    }
    if (invocation.value(FOLLOW)) {
      StopSignal stop = invocation.stopSignal();
      while (System.currentTimeMillis() <= until
          && !invocation.out().checkError()
          && !stop.await(POLL)) {
        files.readNew(filter, this::print);
      }
    }
    return ExitStatus.DONE;
  }

  /** Prints the last changes of a service or an instance, for {@code why}. */
  void printLast(String name, String node) {
    try {
      List<Change> last = files.last(IN_WHY, new HistoryFilter(name, node)::isOfInstance);
      if (!last.isEmpty()) {
        invocation.out().println("\nLast changes (for more, run serf-handler history):");
        print(last);
      }
      warnIfIncomplete();
    } catch (IOException e) {
      invocation.warn("cannot read the history: " + FailedException.describe(e));
    }
  }

  private void warnIfIncomplete() {
    files.damaged().forEach(file -> invocation.warn("skipped the damaged lines of " + file));
    if (files.isDiskFull()) {
      invocation.warn("the disk of " + files + " is full, so the latest changes may be missing");
    }
  }

  private void print(List<Change> changes) {
    boolean isJson = invocation.value(Rows.FORMAT);
    StringBuilder out = new StringBuilder(changes.size() * (isJson ? 320 : 160));
    for (Change one : changes) {
      if (!isJson) {
        out.append(time(one.time())).append("  ").append(pairs.apply(inZone(one.text(), zone)));
        out.append(one.since() == one.time() ? "" : " (since " + time(one.since()) + ")")
            .append('\n');
      } else if (invocation.value(FOLLOW)) {
        json(one, out);
        out.append('\n');
      } else {
        json(one, out.append(printed == 0 ? "[\n" : ",\n"));
      }
      printed++;
    }
    invocation.out().writeBytes(out.toString().getBytes(UTF_8));
    invocation.out().flush();
  }

  /** Converts the UTC times within a text, so that a line has one time zone. */
  static String inZone(String text, ZoneId zone) {
    try {
      return text.indexOf('Z') < 0 || zone.normalized().equals(ZoneOffset.UTC)
          ? text
          : UTC.matcher(text)
              .replaceAll(
                  at -> ISO_OFFSET_DATE_TIME.format(Instant.parse(at.group()).atZone(zone)));
    } catch (DateTimeException e) {
      return text; // The output of a check only resembles a time.
    }
  }

  /** Appends a JSON object. Building a JsonObject would double the time for a long history. */
  private void json(Change one, StringBuilder out) {
    out.append("{\"time\":\"").append(time(one.time()));
    out.append("\",\"since\":\"").append(time(one.since()));
    out.append("\",\"kind\":\"").append(one.kind().word());
    out.append("\",\"node\":\"").append(escaped(one.node()));
    out.append("\",\"subject\":\"").append(escaped(one.subject()));
    out.append("\",\"instance\":\"")
        .append(one.kind().isOfInstance() ? escaped(one.instance()) : "");
    out.append("\",\"text\":\"").append(escaped(one.text())).append("\"}");
  }

  /** Escapes a text of the history, which has no control characters. */
  private static String escaped(String text) {
    return text.replace("\\", "\\\\").replace("\"", "\\\"");
  }

  /** Returns a time in ISO 8601, in the local time zone. */
  private String time(long millis) {
    if (millis / 900_000 != quarter) {
      quarter = millis / 900_000;
      stamp = Instant.ofEpochSecond(quarter * 900 + 1).atZone(zone).toOffsetDateTime().toString();
    }
    char[] text = stamp.toCharArray();
    int seconds = (int) (millis / 1000 % 900) + 600 * (text[14] - '0') + 60 * (text[15] - '0');
    text[14] = Character.forDigit(seconds / 600, 10);
    text[15] = Character.forDigit(seconds / 60 % 10, 10);
    text[17] = Character.forDigit(seconds % 60 / 10, 10);
    text[18] = Character.forDigit(seconds % 10, 10);
    return new String(text);
  }
}
