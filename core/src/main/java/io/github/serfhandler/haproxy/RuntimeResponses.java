package io.github.serfhandler.haproxy;

import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Parses the responses of HAProxy's runtime API (management guide, 9.1 and 9.3). */
final class RuntimeResponses {
  private static final int MAX_SHOWN = 120;
  private static final Pattern UNPRINTABLE = Pattern.compile("[^ -~]");

  /** The columns of {@code show stat} that change with a server's state, but not with requests. */
  private static final List<String> STATE_COLUMNS =
      List.of("pxname", "svname", "addr", "status", "uweight", "check_status", "check_code");

  private RuntimeResponses() {}

  /** A line of {@code show servers state}, with the index of each column by name. */
  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  private record Row(String[] fields, Map<String, Integer> columns) {
    String field(String name) throws LiveUpdateException {
      Integer column = columns.get(name);
      if (column == null || column >= fields.length || fields[column].isEmpty()) {
        throw invalid(name);
      }
      return fields[column];
    }

    int number(String name, int max) throws LiveUpdateException {
      int number = parse(field(name));
      if (number < 0 || number > max) {
        throw invalid(name);
      }
      return number;
    }

    private LiveUpdateException invalid(String name) {
      return new LiveUpdateException(
          "HAProxy's server state has no valid %s: \"%s\"; reload HAProxy manually, and report its version"
              .formatted(name, excerpt(String.join(" ", fields))));
    }

    void set(String name, String value) {
      Integer column = columns.get(name);
      if (column != null && column < fields.length) {
        fields[column] = value;
      }
    }

    RunningServer server() throws LiveUpdateException {
      String addr = field("srv_addr");
      InetAddress parsed = Addresses.parse(addr); // The address may also be a host name.
      return new RunningServer(
          field("be_name"),
          field("srv_name"),
          parsed == null ? addr : Addresses.text(parsed),
          number("srv_port", 65535),
          number("srv_admin_state", 0xffff),
          number("srv_uweight", 256),
          number("srv_check_state", 0xffff),
          number("srv_op_state", 3) == 0);
    }
  }

  /**
   * Parses a server state dump: a version line, a header with the column names, and one line per
   * server.
   */
  private static List<Row> rows(String answer) throws LiveUpdateException {
    String[] lines = answer.split("\n", -1);
    if (lines.length < 2 || !lines[0].equals("1") || !lines[1].startsWith("# ")) {
      throw unexpected("server state", answer);
    }
    Map<String, Integer> columns = new HashMap<>();
    for (String name : lines[1].substring(2).split(" ", -1)) {
      columns.put(name, columns.size());
    }
    List<Row> rows = new ArrayList<>(lines.length);
    for (int i = 2; i < lines.length; i++) {
      if (!lines[i].isEmpty()) {
        rows.add(new Row(lines[i].split(" ", -1), columns));
      }
    }
    return rows;
  }

  /** Parses the response to {@code show servers state}. */
  static List<RunningServer> servers(String answer) throws LiveUpdateException {
    List<RunningServer> servers = new ArrayList<>();
    for (Row row : rows(answer)) {
      servers.add(row.server());
    }
    return servers;
  }

  /**
   * Returns the part of {@code show servers state} that HAProxy must restore after a reload:
   * servers whose check has failed, and servers that an operator took out of rotation. A slot that
   * was filled at run time has a different name and weight in the file, so servers are matched by
   * address.
   */
  static String stateToKeep(String answer, List<Backend> desired) throws LiveUpdateException {
    Map<String, Backend.Server> wanted = new HashMap<>();
    for (Backend backend : desired) {
      for (Backend.Server server : backend.servers()) {
        wanted.put(backend.name() + ' ' + server.endpoint(), server);
      }
    }
    String[] lines = answer.split("\n", 3);
    StringBuilder out = new StringBuilder(lines[0] + "\n" + lines[1] + "\n");
    for (Row row : rows(answer)) {
      RunningServer server = row.server();
      Backend.Server inFile = wanted.get(server.backend() + ' ' + server.endpoint());
      if (inFile == null || server.isMarkedDown()) {
        continue;
      }
      // Skip servers that are out of rotation with weight 0, which serf-handler controls. Also skip
      // stopped servers without a check, which nothing would bring back up.
      if (server.isOutOfRotation() ? server.weight() != 0 : server.stopped() && inFile.checked()) {
        row.set("srv_name", inFile.name());
        row.set("srv_admin_state", String.valueOf(server.forced()));
        // An initial weight of 0 would make HAProxy end the drain.
        row.set("srv_iweight", String.valueOf(server.weight()));
        row.set("srv_time_since_last_change", "0");
        out.append(String.join(" ", row.fields)).append('\n');
      }
    }
    return out.toString();
  }

  /**
   * Parses the response to {@code show stat} into the number of current and queued connections per
   * {@link RunningServer#path}.
   */
  static Map<String, Integer> connections(String answer) throws LiveUpdateException {
    if (!answer.startsWith("# pxname,svname,qcur,qmax,scur,")) {
      throw unexpected("statistics", answer);
    }
    Map<String, Integer> connections = new HashMap<>();
    StatisticsReader row = new StatisticsReader(answer);
    while (row.next()) {
      int queued = parse(row.field("qcur"));
      int open = parse(row.field("scur"));
      if (queued >= 0 && open >= 0) {
        connections.put(path(row), queued + open);
      }
    }
    return connections;
  }

  /**
   * Parses the response to {@code show stat} into the last check result per {@link
   * RunningServer#path}, for example {@code L4CON, Connection refused}. Empty for HAProxy versions
   * that do not report it.
   */
  static Map<String, String> checks(String answer) {
    Map<String, String> checks = new HashMap<>();
    StatisticsReader row = new StatisticsReader(answer);
    while (row.next()) {
      if (row.has("check_status") && row.has("last_chk")) {
        String text = row.field("last_chk");
        String code = row.field("check_code");
        String status = row.field("check_status") + (code.isEmpty() ? "" : "/" + code);
        checks.put(path(row), excerpt(status) + (text.isEmpty() ? "" : ", " + excerpt(text)));
      }
    }
    return checks;
  }

  /** Returns the line of {@code show info} that identifies the process; empty if there is none. */
  static String process(String response) {
    return response.lines().filter(line -> line.startsWith("Pid:")).findFirst().orElse("");
  }

  /**
   * Returns the servers' states and check results in a response to {@code show stat}, as text to
   * compare.
   */
  static String states(String response) {
    StringBuilder states = new StringBuilder();
    StatisticsReader row = new StatisticsReader(response);
    while (row.next()) {
      for (String column : STATE_COLUMNS) {
        String field = row.field(column);
        // An asterisk marks a check in progress.
        states.append(field.startsWith("* ") ? field.substring(2) : field).append(',');
      }
    }
    return states.toString();
  }

  private static String path(StatisticsReader row) {
    return row.field("pxname") + "/" + row.field("svname");
  }

  private static LiveUpdateException unexpected(String what, String answer) {
    return new LiveUpdateException(
        "cannot parse HAProxy's %s: the response begins with \"%s\"; check that this is HAProxy's stats socket and has level admin"
            .formatted(what, excerpt(answer)));
  }

  /**
   * Parses a decimal number that has no sign or leading zeros; -1 if the text is not such a number.
   */
  private static int parse(String text) {
    boolean isNumber =
        text.length() == 1 || (!text.isEmpty() && text.length() <= 9 && text.charAt(0) != '0');
    for (int i = 0; i < text.length() && isNumber; i++) {
      isNumber = text.charAt(i) >= '0' && text.charAt(i) <= '9';
    }
    return isNumber ? Integer.parseInt(text) : -1;
  }

  /** Returns the beginning of a response on one line, for messages. */
  static String excerpt(String text) {
    String start = text.substring(0, Math.min(text.length(), MAX_SHOWN));
    return UNPRINTABLE.matcher(start).replaceAll(" ").strip()
        + (text.length() > MAX_SHOWN ? "..." : "");
  }
}
