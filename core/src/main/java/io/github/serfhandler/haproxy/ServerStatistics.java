package io.github.serfhandler.haproxy;

import io.github.serfhandler.haproxy.traffic.RequestCounts;
import io.github.serfhandler.haproxy.traffic.Sample;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The counters of a server or a backend in {@code show stat} (management guide, 9.1). Immutable.
 *
 * <p>A server's counters omit the responses that HAProxy generates and the aborts of clients.
 *
 * @param endpoint the address and port in the format of {@link RunningServer#endpoint}
 * @param isUp whether the server is neither down, in maintenance nor drained by force
 * @param attempts the number of times that a request was sent, including retries
 * @param selections the number of requests for which the server was chosen
 * @param responses the number of responses with a status below 500; negative in TCP mode
 * @param clientErrors the number of responses with a 4xx status
 */
record ServerStatistics(
    long backendId,
    String backend,
    String name,
    String endpoint,
    boolean isUp,
    long weight,
    long open,
    long attempts,
    long selections,
    long responses,
    long clientErrors,
    long errors,
    long redispatched) {

  /** Parses the responses to one or more commands. Unknown backends have no rows. */
  static List<ServerStatistics> parse(String response) {
    List<ServerStatistics> rows = new ArrayList<>();
    Map<String, Integer> columns = new HashMap<>();
    for (String line : response.split("\n", -1)) {
      if (!line.startsWith("# ")) {
        List<String> fields = RuntimeResponses.fields(line);
        if (fields.size() > columns.getOrDefault("mode", Integer.MAX_VALUE)) {
          rows.add(of(name -> field(fields, columns.get(name))));
        }
      } else if (columns.isEmpty()) {
        List<String> names = RuntimeResponses.fields(line.substring(2));
        for (int i = 0; i < names.size(); i++) {
          columns.put(names.get(i), i);
        }
      }
    }
    return rows;
  }

  private static String field(List<String> fields, @Nullable Integer column) {
    return column == null || column >= fields.size() ? "" : fields.get(column);
  }

  private static ServerStatistics of(UnaryOperator<String> row) {
    boolean isHttp = row.apply("mode").equals("http");
    String status = row.apply("status");
    return new ServerStatistics(
        sum(row, "iid"),
        row.apply("pxname"),
        row.apply("svname"),
        endpoint(row.apply("addr")),
        status.startsWith("UP") || status.equals("no check"),
        sum(row, "uweight"),
        sum(row, "scur"),
        sum(row, "stot"),
        sum(row, "lbtot"),
        isHttp ? sum(row, "hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_other") : -1,
        sum(row, "hrsp_4xx"),
        // In TCP mode, a reset is a normal way to end a connection.
        isHttp ? sum(row, "econ", "eresp", "hrsp_5xx") : sum(row, "econ"),
        sum(row, "wredis"));
  }

  private static String endpoint(String text) {
    int colon = text.lastIndexOf(':');
    InetAddress addr =
        colon < 0
            ? null
            : Addresses.parse(text.substring(0, colon).replace("[", "").replace("]", ""));
    return addr == null ? "" : Addresses.text(addr) + ' ' + text.substring(colon + 1);
  }

  private static long sum(UnaryOperator<String> row, String... names) {
    long sum = 0;
    for (String name : names) {
      String text = row.apply(name);
      try {
        sum += text.isEmpty() ? 0 : Long.parseLong(text);
      } catch (NumberFormatException e) {
        return 0; // Like a counter that this version of HAProxy does not have.
      }
    }
    return sum;
  }

  /**
   * Returns the requests since an earlier reading of the same slot. There are none if the slot had
   * another instance, or if a reload or {@code clear counters all} has reset the counters.
   */
  Sample since(@Nullable ServerStatistics last) {
    if (last == null
        || !endpoint.equals(last.endpoint)
        || selections < last.selections
        || responses < last.responses
        || clientErrors < last.clientErrors
        || errors < last.errors
        || redispatched < last.redispatched) {
      // Count the requests that are already waiting, so that long polls at all servers are known.
      return new Sample(
          RequestCounts.NONE,
          responses < 0 ? 0 : Math.max(0, Math.min(open, attempts - responses)),
          open);
    }
    long started = selections - last.selections;
    long failed = errors - last.errors;
    long moved = redispatched - last.redispatched;
    long succeeded =
        responses < 0 ? Math.max(0, started - failed - moved) : responses - last.responses;
    return new Sample(
        new RequestCounts(succeeded, failed, moved, 0, clientErrors - last.clientErrors, 0),
        started,
        open);
  }
}
