package io.github.serfhandler.client.internal;

import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Coordinate;
import io.github.serfhandler.client.KeyResponse;
import io.github.serfhandler.client.LogStream.LogEvent;
import io.github.serfhandler.client.LogStream.LogLine;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader.MalformedException;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads the bodies of replies and the records of streams. */
public final class Replies {
  private Replies() {}

  /** Reads the reply to {@code members} or {@code members-filtered}. */
  public static List<Member> members(MsgpackReader in) throws IOException {
    List<Member> members = List.of();
    int fields = in.map("the members reply");
    for (int i = 0; i < fields; i++) {
      if (in.symbol("a field name of the members reply").equals("Members")) {
        members = memberList(in);
      } else {
        in.skip("an unknown field of the members reply");
      }
    }
    return members;
  }

  private static List<Member> memberList(MsgpackReader in) throws IOException {
    int count = in.array("Members");
    List<Member> members = new ArrayList<>(Math.min(count, 1024));
    for (int i = 0; i < count; i++) {
      members.add(member(in));
    }
    return List.copyOf(members);
  }

  private static Member member(MsgpackReader in) throws IOException {
    String name = "";
    InetAddress addr = null;
    int port = 0;
    Map<String, String> tags = Map.of();
    MemberStatus status = MemberStatus.NONE;
    int fields = in.map("a member");
    for (int i = 0; i < fields; i++) {
      switch (in.symbol("a field name of a member")) {
        case "Name" -> name = in.string("Name");
        case "Addr" -> {
          byte[] bytes = in.binary("Addr");
          addr = bytes.length == 4 || bytes.length == 16 ? InetAddress.getByAddress(bytes) : null;
        }
        case "Port" -> port = in.integer("Port", 0, 65535);
        case "Tags" -> tags = strings(in, "Tags");
        case "Status" -> status = MemberStatus.ofWord(in.symbol("Status"));
        default -> in.skip("an unknown field of a member");
      }
    }
    if (name.isEmpty()) {
      throw new MalformedException("a member without a Name");
    }
    return new Member(name, addr, port, tags, status);
  }

  /** Reads the reply to {@code join}, which is the number of addresses joined. */
  public static int joined(MsgpackReader in) throws IOException {
    int joined = 0;
    int fields = in.map("the join reply");
    for (int i = 0; i < fields; i++) {
      if (in.symbol("a field name of the join reply").equals("Num")) {
        joined = in.integer("Num", 0, Integer.MAX_VALUE);
      } else {
        in.skip("an unknown field of the join reply");
      }
    }
    return joined;
  }

  /** Reads the reply to a key command. */
  public static KeyResponse keys(MsgpackReader in) throws IOException {
    Map<String, String> messages = Map.of();
    Map<String, Integer> keys = new HashMap<>();
    int nodes = 0;
    int errors = 0;
    int responses = 0;
    int fields = in.map("the key reply");
    for (int i = 0; i < fields; i++) {
      switch (in.symbol("a field name of the key reply")) {
        case "Messages" -> messages = strings(in, "Messages");
        case "Keys" -> {
          int count = in.map("Keys");
          for (int k = 0; k < count; k++) {
            keys.put(in.string("a key"), in.integer("a key's count", 0, Integer.MAX_VALUE));
          }
        }
        case "NumNodes" -> nodes = in.integer("NumNodes", 0, Integer.MAX_VALUE);
        case "NumErr" -> errors = in.integer("NumErr", 0, Integer.MAX_VALUE);
        case "NumResp" -> responses = in.integer("NumResp", 0, Integer.MAX_VALUE);
        default -> in.skip("an unknown field of the key reply");
      }
    }
    return new KeyResponse(messages, keys, nodes, responses, errors);
  }

  /** Reads the reply to {@code stats}. */
  public static AgentStats stats(MsgpackReader in) throws IOException {
    Map<String, Map<String, String>> sections = new HashMap<>();
    int count = in.map("the stats reply");
    for (int i = 0; i < count; i++) {
      String name = in.symbol("a section's name of the stats");
      sections.put(name, strings(in, name));
    }
    return new AgentStats(sections);
  }

  /** Reads the reply to {@code get-coordinate}. */
  public static Optional<Coordinate> coordinate(MsgpackReader in) throws IOException {
    Coordinate coordinate = null;
    boolean known = false;
    int fields = in.map("the coordinate reply");
    for (int i = 0; i < fields; i++) {
      switch (in.symbol("a field name of the coordinate reply")) {
        case "Coord" -> coordinate = vector(in);
        case "Ok" -> known = in.bool("Ok");
        default -> in.skip("an unknown field of the coordinate reply");
      }
    }
    return known ? Optional.ofNullable(coordinate) : Optional.empty();
  }

  private static Coordinate vector(MsgpackReader in) throws IOException {
    List<Double> vec = new ArrayList<>();
    double error = 0;
    double adjustment = 0;
    double height = 0;
    int fields = in.map("Coord");
    for (int i = 0; i < fields; i++) {
      switch (in.symbol("a field name of Coord")) {
        case "Vec" -> {
          int count = in.array("Vec");
          for (int v = 0; v < count; v++) {
            vec.add(in.number("a component of Vec"));
          }
        }
        case "Error" -> error = in.number("Error");
        case "Adjustment" -> adjustment = in.number("Adjustment");
        case "Height" -> height = in.number("Height");
        default -> in.skip("an unknown field of Coord");
      }
    }
    return new Coordinate(vec, error, adjustment, height);
  }

  private static Map<String, String> strings(MsgpackReader in, String what) throws IOException {
    Map<String, String> strings = new HashMap<>();
    int count = in.map(what);
    for (int i = 0; i < count; i++) {
      strings.put(in.symbol(what), in.symbol(what));
    }
    return strings;
  }

  /**
   * Reads a record of an event stream.
   *
   * @param connection number of the connection, which identifies queries
   */
  public static SerfEvent event(MsgpackReader in, int connection) throws IOException {
    String event = "";
    long id = 0;
    long ltime = 0;
    String name = "";
    Payload payload = Payload.EMPTY;
    boolean coalesce = false;
    List<Member> members = List.of();
    int fields = in.map("a stream record");
    for (int i = 0; i < fields; i++) {
      switch (in.symbol("a field name of a stream record")) {
        case "Event" -> event = in.symbol("Event");
        case "ID" -> id = in.unsigned("ID");
        case "LTime" -> ltime = in.unsigned("LTime");
        case "Name" -> name = in.symbol("Name");
        case "Payload" -> payload = Payload.of(in.binary("Payload"));
        case "Coalesce" -> coalesce = in.bool("Coalesce");
        case "Members" -> members = memberList(in);
        default -> in.skip("an unknown field of a stream record");
      }
    }
    return switch (event) {
      case "user" -> new UserEvent(ltime, name, payload, coalesce);
      case "query" -> new QueryEvent(connection, id, ltime, name, payload);
      default -> {
        MemberEvent.Type type = MemberEvent.Type.ofWord(event);
        yield type == null ? new UnknownEvent(event) : new MemberEvent(type, members);
      }
    };
  }

  /** Reads a record of a log stream. */
  public static LogEvent log(MsgpackReader in) throws IOException {
    String line = "";
    int fields = in.map("a log record");
    for (int i = 0; i < fields; i++) {
      if (in.symbol("a field name of a log record").equals("Log")) {
        line = in.string("Log");
      } else {
        in.skip("an unknown field of a log record");
      }
    }
    return new LogLine(line);
  }

  /**
   * A record of a query's result stream ({@code ipc_query_response_stream.go}). Immutable.
   *
   * @param type {@code ack}, {@code response}, {@code done}, or a type added by a newer Serf agent
   * @param from the responding node; {@code ""} in the records that follow a query's timeout
   */
  public record QueryRecord(String type, String from, Payload payload) {}

  /** Reads a record of a query. */
  public static QueryRecord query(MsgpackReader in) throws IOException {
    String type = "";
    String from = "";
    Payload payload = Payload.EMPTY;
    int fields = in.map("a query record");
    for (int i = 0; i < fields; i++) {
      switch (in.symbol("a field name of a query record")) {
        case "Type" -> type = in.symbol("Type");
        case "From" -> from = in.string("From");
        case "Payload" -> payload = Payload.of(in.binary("Payload"));
        default -> in.skip("an unknown field of a query record");
      }
    }
    return new QueryRecord(type, from, payload);
  }
}
