package io.github.serfhandler.haproxy;

import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The counters of a server or a backend in {@code show stat} (management guide, 9.1). Immutable.
 *
 * @param endpoint the address and port in the format of {@link RunningServer#endpoint}
 * @param isUp whether the server is neither down, in maintenance nor drained by force
 * @param isMarkedDown see {@link RunningServer#isMarkedDown}
 * @param hasCookie whether a cookie keeps clients at their servers
 * @param open the number of attempts that are in progress
 * @param counters the counters that are not zero
 */
record ServerStatistics(
    long backendId,
    String backend,
    String name,
    String endpoint,
    boolean isHttp,
    boolean isUp,
    boolean isMarkedDown,
    boolean hasCookie,
    long weight,
    long open,
    Map<Counter, Long> counters) {

  private static final String SPARE_ENDPOINT = endpoint(HaproxyRenderer.PLACEHOLDER_ADDRESS);

  /** Each column, with the counter to which it is added. */
  private static final List<Map.Entry<String, Counter>> COLUMNS =
      Stream.of(Counter.values())
          .flatMap(one -> Stream.of(one.columns.split(" ", -1)).map(name -> Map.entry(name, one)))
          .toList();

  /** The events that HAProxy 2.6 to 3.4 count for a server. A request can cause several. */
  enum Counter {
    /** A request was sent or retried. Unlike {@code lbtot}, this includes requests with cookies. */
    ATTEMPTS("stot"),
    /** An interim response, such as 100 Continue, or an upgrade. */
    INFORMATIONAL("hrsp_1xx"),
    /** The headers of a final response without a 5xx status, whatever happens to its body. */
    GOOD_HEADERS("hrsp_2xx hrsp_3xx hrsp_4xx hrsp_other"),
    STATUS_3XX("hrsp_3xx"),
    STATUS_4XX("hrsp_4xx"),
    /** Omits the responses that HAProxy generates. */
    STATUS_5XX("hrsp_5xx"),
    /** The last attempt to connect failed. */
    CONNECT_ERRORS("econ"),
    /** Rises by up to two for a missing or broken response, and by up to one if it is retried. */
    RESPONSE_ERRORS("eresp"),
    /** A transfer broke off, which is also a response error, or timed out, which is not. */
    SERVER_ABORTS("srv_abrt"),
    CLIENT_ABORTS("cli_abrt"),
    /** Rises once if a retry stays at the server, and once if the request had already been sent. */
    RETRIES("wretr"),
    /** A retry went to another server. */
    REDISPATCHES("wredis");

    private final String columns;

    Counter(String columns) {
      this.columns = columns;
    }
  }

  /** Returns whether nothing but an ejection or its weight keeps requests from the server. */
  boolean isUsable() {
    return isUp || isMarkedDown;
  }

  /** Returns whether there has been no request since the counters were zero. */
  boolean isUnused() {
    return counters.isEmpty() && open == 0;
  }

  long count(Counter counter) {
    Long count = counters.get(counter);
    return count == null ? 0 : count;
  }

  /** Returns a number that rises with each event that may be a failed request. */
  long errorEvents() {
    return count(Counter.STATUS_5XX)
        + count(Counter.CONNECT_ERRORS)
        + count(Counter.RESPONSE_ERRORS)
        + count(Counter.SERVER_ABORTS)
        + count(Counter.REDISPATCHES);
  }

  /**
   * Returns whether the events since an earlier reading of this slot belong to its current
   * instance, and to that instance's current period in rotation.
   */
  boolean continues(ServerStatistics earlier) {
    return earlier.isUsable() ? endpoint.equals(earlier.endpoint) : earlier.open == 0;
  }

  /** Parses the responses to one or more commands. Unknown backends have no rows. */
  static List<ServerStatistics> parse(String response) {
    List<ServerStatistics> rows = new ArrayList<>();
    StatisticsReader reader = new StatisticsReader(response);
    while (reader.next()) {
      if (reader.has("mode")) {
        rows.add(of(reader));
      }
    }
    return rows;
  }

  private static ServerStatistics of(StatisticsReader row) {
    // Most rows are spare servers, which need no parsing beyond their names and states.
    boolean isSpare =
        row.number("stot") == 0 && row.field("addr").equals(HaproxyRenderer.PLACEHOLDER_ADDRESS);
    String status = row.field("status");
    return new ServerStatistics(
        row.number("iid"),
        row.field("pxname"),
        row.field("svname"),
        isSpare ? SPARE_ENDPOINT : endpoint(row.field("addr")),
        row.field("mode").equals("http"),
        status.startsWith("UP") || status.equals("no check"),
        status.startsWith("DOWN")
            && row.number("uweight") == 0
            && row.field("check_status").isEmpty(),
        !row.field("cookie").isEmpty(),
        row.number("uweight"),
        row.number("scur"),
        isSpare ? Map.of() : counters(row));
  }

  private static Map<Counter, Long> counters(StatisticsReader row) {
    Map<Counter, Long> counters = new EnumMap<>(Counter.class);
    for (Map.Entry<String, Counter> column : COLUMNS) {
      long count = row.number(column.getKey());
      if (count != 0) {
        counters.merge(column.getValue(), count, Long::sum);
      }
    }
    return Collections.unmodifiableMap(counters);
  }

  private static String endpoint(String text) {
    int colon = text.lastIndexOf(':');
    InetAddress addr =
        colon < 0
            ? null
            : Addresses.parse(text.substring(0, colon).replace("[", "").replace("]", ""));
    return addr == null ? "" : Addresses.text(addr) + ' ' + text.substring(colon + 1);
  }
}
