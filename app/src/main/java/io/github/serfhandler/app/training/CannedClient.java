package io.github.serfhandler.app.training;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.Socket;
import java.util.concurrent.locks.LockSupport;

/**
 * Sends fixed requests to the HTTP API and the DNS server during a {@link TrainingRun}, as
 * applications and dashboards do. Afterwards it makes this process exit, as if on a signal.
 */
final class CannedClient extends Thread {
  /** The method, path and body of each HTTP request. */
  private static final String[][] REQUESTS = {
    {"PUT", "/v1/agent/service/register", "{'Name':'api','Port':81,'Check':{'TTL':'9s'}}"},
    {"PUT", "/v1/agent/check/pass/service:api", ""},
    {"GET", "/v1/agent/services", ""},
    {"GET", "/v1/agent/self", ""},
    {"GET", "/v1/catalog/services", ""},
    {"GET", "/v1/catalog/nodes", ""},
    {"GET", "/v1/catalog/service/web", ""},
    {"GET", "/v1/health/service/mysql?passing", ""},
    {"GET", "/v1/health/service/mysql?index=1&wait=1s", ""},
    {"GET", "/metrics", ""},
    {"GET", "/ui/", ""},
    {"GET", "/ui/data/state", ""},
  };

  /** A DNS query for the SRV records of {@code mysql.service.p.serf}. */
  private static final String DNS_QUERY =
      "\0\1\1\0\0\1\0\0\0\0\0\0" + "\5mysql\7service\1p\4serf\0" + "\0\41\0\1";

  private static final int DNS_TIMEOUT_MILLIS = 10_000;

  private static final long PAUSE_NANOS = 50_000_000;

  /**
   * Number of connection attempts, one minute in total. On a busy machine the daemon needs many
   * seconds to start listening.
   */
  private static final int TRIES = 1200;

  private final int port;
  private final int dnsPort;

  /** Creates a client for the API and DNS ports on the loopback interface. */
  CannedClient(int port, int dnsPort) {
    this.port = port;
    this.dnsPort = dnsPort;
    setDaemon(true);
  }

  @Override
  public void run() {
    TrainingRun.awaitDaemon(); // Earlier requests would get only errors.
    try {
      sendHttpRequests();
      sendDnsQuery();
      TrainingRun.awaitDeferredWork();
    } catch (IOException e) {
      // The port may have been in use. The classes loaded so far are still recorded.
    }
    System.exit(0);
  }

  private void sendHttpRequests() throws IOException {
    for (String[] request : REQUESTS) {
      String body = request[2].replace('\'', '"');
      try (Socket socket = connect()) {
        OutputStream out = socket.getOutputStream();
        String head =
            request[0]
                + " "
                + request[1]
                + " HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: gzip\r\nConnection: close\r\n"
                + "Content-Length: "
                + body.length()
                + "\r\n\r\n";
        out.write((head + body).getBytes(US_ASCII));
        long unused = socket.getInputStream().transferTo(OutputStream.nullOutputStream());
      }
    }
  }

  private void sendDnsQuery() throws IOException {
    byte[] question = DNS_QUERY.getBytes(US_ASCII);
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(InetAddress.getLoopbackAddress(), dnsPort);
      socket.setSoTimeout(DNS_TIMEOUT_MILLIS);
      socket.send(new DatagramPacket(question, question.length));
      socket.receive(new DatagramPacket(question, question.length));
    }
  }

  private Socket connect() throws IOException {
    for (int i = 1; ; i++) {
      try {
        return new Socket(InetAddress.getLoopbackAddress(), port);
      } catch (ConnectException e) {
        if (i == TRIES) {
          throw e;
        }
        LockSupport.parkNanos(PAUSE_NANOS);
      }
    }
  }
}
