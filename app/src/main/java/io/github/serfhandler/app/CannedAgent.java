package io.github.serfhandler.app;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Answers clients like a Serf agent with three members, with constant bytes. It has no lambdas,
 * because their classes would make the archive larger.
 *
 * <p>It does not parse requests: it searches them for the name of a command and counts them, since
 * a client sends one request at a time and numbers them from 1.
 */
final class CannedAgent extends Thread {
  private final ServerSocket listener = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());

  private final AtomicInteger readsLeft = new AtomicInteger(Integer.MAX_VALUE);

  /** Listens on a free port of the loopback interface. */
  CannedAgent() throws IOException {
    setDaemon(true);
  }

  /** Returns {@code HOST:PORT}. */
  String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  /** Ends this process, as a signal does, when the members have been read so many more times. */
  void exitAfter(int reads) {
    readsLeft.set(reads);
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

  /** Answers one client; its daemon status is that of the agent. */
  private final class Connection extends Thread {
    private final Socket socket;

    Connection(Socket socket) {
      this.socket = socket;
    }

    @Override
    public void run() {
      try (socket) {
        InputStream in = socket.getInputStream();
        byte[] request = new byte[8192];
        int sequence = 0;
        for (int count = in.read(request); count > 0; count = in.read(request)) {
          sequence++;
          String reply = reply(new String(request, 0, count, ISO_8859_1), sequence);
          socket.getOutputStream().write(reply.getBytes(ISO_8859_1));
        }
      } catch (IOException e) {
        // The client has disconnected.
      }
    }
  }

  private String reply(String request, int sequence) {
    String head = packed(Map.of("Error", "", "Seq", sequence));
    if (request.contains("members")) {
      if (readsLeft.decrementAndGet() == 0) {
        new Thread(() -> System.exit(0)).start(); // This one still has to answer.
      }
      return head + packed(Map.of("Members", List.of(member(0), member(1), member(2))));
    }
    if (request.contains("query")) {
      // A record of its own, which repeats the header.
      return head + head + packed(Map.of("Type", "done", "From", ""));
    }
    if (request.contains("stats")) {
      Map<String, String> serf =
          Map.of("members", "3", "failed", "0", "left", "0", "member_time", "3");
      return head
          + packed(
              Map.of(
                  "agent", Map.of("name", "node0"), "serf", serf, "tags", Map.of("role", "web")));
    }
    return head;
  }

  private static Map<String, Object> member(int number) {
    Map<String, String> tags =
        Map.of(
            "role", "web:mysql",
            "products", "p",
            "p.service_type", "web",
            "p.web.service_port", "80",
            "svc", "p/mysql:3306");
    byte[] address = {127, 0, 0, (byte) (1 + number)};
    return Map.of(
        "Name", "node" + number, "Addr", address, "Port", 7946, "Tags", tags, "Status", "alive");
  }

  /** Returns a value in MessagePack, with one character for each byte. */
  private static String packed(Object value) {
    StringBuilder out = new StringBuilder();
    if (value instanceof Map<?, ?> map) {
      out.append((char) (0x80 | map.size()));
      for (Map.Entry<?, ?> member : map.entrySet()) {
        out.append(packed(member.getKey())).append(packed(member.getValue()));
      }
    } else if (value instanceof List<?> list) {
      out.append((char) (0x90 | list.size()));
      for (Object element : list) {
        out.append(packed(element));
      }
    } else if (value instanceof Integer number) {
      out.append('\u00cd').append((char) (number >> 8)).append((char) (number & 0xff));
    } else if (value instanceof byte[] bytes) {
      out.append('\u00c4').append((char) bytes.length).append(new String(bytes, ISO_8859_1));
    } else {
      out.append((char) (0xa0 | value.toString().length())).append(value);
    }
    return out.toString();
  }
}
