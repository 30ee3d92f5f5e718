package io.github.serfhandler.app;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.client.internal.msgpack.MsgpackWriter;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A fake Serf agent for {@link TrainingRun} that reports a cluster of three members with fixed
 * responses. It uses no lambdas, because their classes would enlarge the class archive.
 *
 * <p>It does not parse requests. It searches each one for a command name and derives the sequence
 * number by counting, since a client sends one request at a time and numbers them from 1.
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

  /**
   * Makes this process exit, as if on a signal, after the member list has been read this many more
   * times.
   */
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

  /** Serves one client. Like the thread that creates it, this is a daemon thread. */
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
          reply(new String(request, 0, count, ISO_8859_1), sequence)
              .writeTo(socket.getOutputStream());
        }
      } catch (IOException e) {
        // The client has disconnected.
      }
    }
  }

  private MsgpackWriter reply(String request, int sequence) {
    MsgpackWriter out = header(new MsgpackWriter(), sequence);
    if (request.contains("members")) {
      if (readsLeft.decrementAndGet() == 0) {
        // Exit on another thread, because this thread must still send the response.
        new Thread(() -> System.exit(0)).start();
      }
      out.map(1).string("Members").array(3);
      for (int number = 0; number < 3; number++) {
        member(out, number);
      }
    } else if (request.contains("query")) {
      // The "done" record follows the response and repeats its header.
      header(out, sequence).strings(Map.of("Type", "done", "From", ""));
    } else if (request.contains("stats")) {
      out.map(3).string("agent").strings(Map.of("name", "node0"));
      out.string("serf")
          .strings(Map.of("members", "3", "failed", "0", "left", "0", "member_time", "3"));
      out.string("tags").strings(Map.of("role", "web"));
    }
    return out;
  }

  private static MsgpackWriter header(MsgpackWriter out, int sequence) {
    return out.map(2).string("Error").string("").string("Seq").unsigned(sequence);
  }

  private static void member(MsgpackWriter out, int number) {
    Map<String, String> tags =
        Map.of(
            "role", "web:mysql",
            "products", "p",
            "p.service_type", "web",
            "p.web.service_port", "80",
            "svc", "p/mysql:3306");
    byte[] address = {127, 0, 0, (byte) (1 + number)};
    out.map(5).string("Name").string("node" + number).string("Addr").binary(address);
    out.string("Port").unsigned(7946).string("Tags").strings(tags).string("Status").string("alive");
  }
}
