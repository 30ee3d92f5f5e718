package io.github.serfhandler.app.training;

import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A fake Serf agent for {@link TrainingRun} that reports a cluster of three members. It stores the
 * tags of the first member, and delivers events and queries to its own clients. Thread-safe. It
 * uses no lambdas, because their classes would enlarge the class archive.
 *
 * <p>The members have only gossip ports that this process has bound, so that a daemon sends nothing
 * to a real Serf agent on the same machine.
 */
final class CannedAgent extends Thread {
  private static final int MEMBERS = 3;
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  private static final Map<String, String> TAGS =
      Map.of(
          "role", "web:mysql",
          "products", "p",
          "p.service_type", "web",
          "p.web.service_port", "80",
          "svc", "p/mysql:3306");

  private final ServerSocket listener = new ServerSocket(0, 5, LOOPBACK);
  private final List<GossipPort> gossipPorts = new ArrayList<>();
  private final Map<String, String> ownTags = new ConcurrentHashMap<>(TAGS);
  private final Map<Socket, Request> streams = new ConcurrentHashMap<>();
  private final Map<Long, Request> queries = new ConcurrentHashMap<>();
  private final AtomicLong ltime = new AtomicLong();
  private volatile boolean isEncrypted;

  /**
   * Listens on free ports of the loopback interface.
   *
   * @param hasGossip false if no daemon connects; all members then report the RPC port
   */
  CannedAgent(boolean hasGossip) throws IOException {
    setDaemon(true);
    while (hasGossip && gossipPorts.size() < MEMBERS) {
      ServerSocket tcp = new ServerSocket(0, 5, LOOPBACK);
      try {
        GossipPort port = new GossipPort(tcp);
        gossipPorts.add(port);
        port.start();
      } catch (BindException e) {
        tcp.close(); // Another program has the UDP port with this number.
      }
    }
  }

  /** Makes this agent report that its gossip is encrypted. */
  void encrypt() {
    isEncrypted = true;
  }

  /** Returns the RPC port. */
  int port() {
    return listener.getLocalPort();
  }

  @Override
  public void run() {
    try {
      while (true) {
        new Connection(listener.accept()).start();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Discards packets, and echoes over TCP, which a daemon accepts as proof of its gossip key. */
  private static final class GossipPort extends Thread {
    private final ServerSocket tcp;
    private final DatagramSocket udp;

    GossipPort(ServerSocket tcp) throws IOException {
      this.tcp = tcp;
      this.udp = new DatagramSocket(tcp.getLocalPort(), LOOPBACK);
      setDaemon(true);
    }

    @Override
    public void run() {
      byte[] bytes = new byte[8192];
      while (true) {
        try (Socket socket = tcp.accept()) {
          socket
              .getOutputStream()
              .write(bytes, 0, Math.max(0, socket.getInputStream().read(bytes)));
        } catch (IOException e) {
          // The client has disconnected.
        }
      }
    }
  }

  /** Serves one client. Like the thread that creates it, this is a daemon thread. */
  private final class Connection extends Thread {
    private final Socket socket;

    Connection(Socket socket) {
      this.socket = socket;
    }

    @Override
    public void run() {
      try (socket) {
        MsgpackReader in = new MsgpackReader(socket.getInputStream());
        while (true) {
          Request request = new Request(socket);
          request.read(in);
          if (!List.of("members", "stats", "list-keys").contains(request.command)) {
            request.read(in);
          }
          serve(request);
        }
      } catch (IOException e) {
        streams.remove(socket);
      }
    }
  }

  /** The fields of a request's header and body that this agent needs. */
  private final class Request {
    final Socket socket;
    String command = "";
    String name = "";
    byte[] payload = {};
    long sequence;
    long queryId;

    Request(Socket socket) {
      this.socket = socket;
    }

    void read(MsgpackReader in) throws IOException {
      in.beginFrame();
      for (int fields = in.map("request"); fields > 0; fields--) {
        String field = in.string("field");
        switch (field) {
          case "Command" -> command = in.string(field);
          case "Seq" -> sequence = in.unsigned(field);
          case "Name" -> name = in.string(field);
          case "Payload" -> payload = in.binary(field);
          case "ID" -> queryId = in.unsigned(field);
          case "Tags" -> {
            for (int i = in.map(field); i > 0; i--) {
              ownTags.put(in.string(field), in.string(field));
            }
          }
          case "DeleteTags" -> {
            for (int i = in.array(field); i > 0; i--) {
              ownTags.remove(in.string(field));
            }
          }
          default -> in.skip(field);
        }
      }
    }

    MsgpackWriter header() {
      return new MsgpackWriter().map(2).string("Error").string("").string("Seq").unsigned(sequence);
    }

    void send(MsgpackWriter response) {
      try {
        response.writeTo(socket.getOutputStream());
      } catch (IOException e) {
        // The client has disconnected.
      }
    }

    void endQuery() {
      send(header().strings(Map.of("Type", "done", "From", "")));
    }
  }

  private synchronized void serve(Request request) {
    request.send(response(request));
    switch (request.command) {
      case "stream" -> streams.put(request.socket, request);
      case "event" -> deliver("user", request, ltime.incrementAndGet());
      case "query" -> {
        long id = ltime.incrementAndGet();
        queries.put(id, request);
        deliver("query", request, id);
        if (streams.isEmpty()) {
          request.endQuery();
        } else {
          new QueryTimeout(id).start();
        }
      }
      case "respond" -> respondForAllMembers(request);
      default -> {}
    }
  }

  /** Ends a query to which no client has responded. */
  private final class QueryTimeout extends Thread {
    private final long id;

    QueryTimeout(long id) {
      this.id = id;
    }

    @Override
    public void run() {
      TrainingRun.pause(1000);
      synchronized (CannedAgent.this) {
        Request query = queries.remove(id);
        if (query != null) {
          query.endQuery();
        }
      }
    }
  }

  private void deliver(String type, Request event, long id) {
    for (Request stream : streams.values()) {
      MsgpackWriter out = stream.header().map(5).string("Event").string(type);
      out.string("ID").unsigned(id).string("LTime").unsigned(id);
      stream.send(out.string("Name").string(event.name).string("Payload").binary(event.payload));
    }
  }

  private void respondForAllMembers(Request response) {
    Request query = queries.remove(response.queryId);
    if (query == null) {
      return;
    }
    for (int number = 0; number < MEMBERS; number++) {
      for (String type : List.of("ack", "response")) {
        MsgpackWriter out = query.header().map(3).string("Type").string(type);
        query.send(
            out.string("From").string("node" + number).string("Payload").binary(response.payload));
      }
    }
    query.endQuery();
  }

  private MsgpackWriter response(Request request) {
    MsgpackWriter out = request.header();
    switch (request.command) {
      case "members", "members-filtered" -> {
        out.map(1).string("Members").array(MEMBERS);
        for (int number = 0; number < MEMBERS; number++) {
          member(out, number);
        }
      }
      case "stats" -> {
        out.map(3).string("agent").strings(Map.of("name", "node0"));
        out.string("serf")
            .strings(
                Map.of(
                    "members",
                    "3",
                    "failed",
                    "0",
                    "left",
                    "0",
                    "member_time",
                    "3",
                    "query_time",
                    String.valueOf(ltime.get()),
                    "encrypted",
                    String.valueOf(isEncrypted)));
        out.string("tags").strings(Map.copyOf(ownTags));
      }
      case "list-keys", "get-coordinate" -> out.map(0);
      default -> {}
    }
    return out;
  }

  private void member(MsgpackWriter out, int number) {
    int port = gossipPorts.isEmpty() ? port() : gossipPorts.get(number).udp.getLocalPort();
    out.map(5).string("Name").string("node" + number).string("Addr").binary(LOOPBACK.getAddress());
    out.string("Port").unsigned(port).string("Status").string("alive");
    // The second member imitates a node that runs the daemon too.
    out.string("Tags").strings(number < 2 ? Map.copyOf(ownTags) : TAGS);
  }
}
