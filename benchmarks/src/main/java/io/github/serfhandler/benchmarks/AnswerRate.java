package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Header;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;

/**
 * Measures responses per second of the server's CPU time, a figure that other programs on the
 * machine barely affect. Four clients send requests concurrently. Confined to one thread.
 */
final class AnswerRate {
  private static final int CLIENTS = 4;
  private static final int TIMEOUT_MILLIS = 10_000;

  private final Report report;
  private final MeasuredProcess server;

  AnswerRate(Report report, MeasuredProcess server) {
    this.report = report;
    this.server = server;
  }

  /**
   * Measures an HTTP request. The rate should be above {@code goal}, unless that is NaN.
   *
   * @param encoding the encoding that the client accepts: {@code gzip}, like Go clients, or {@code
   *     identity}
   */
  void http(String what, InetSocketAddress address, String path, String encoding, double goal)
      throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(
                URI.create("http://" + address.getHostString() + ":" + address.getPort() + path))
            .version(HttpClient.Version.HTTP_1_1)
            .header("Accept-Encoding", encoding)
            .timeout(Duration.ofMillis(TIMEOUT_MILLIS))
            .build();
    HttpClient client = HttpClient.newHttpClient();
    measure(
        what,
        goal,
        () -> {
          HttpResponse<Void> response =
              client.send(request, HttpResponse.BodyHandlers.discarding());
          if (response.statusCode() != 200) {
            throw new IOException(request + " failed: " + response.statusCode());
          }
          return response;
        });
  }

  /**
   * Measures a DNS query over UDP.
   *
   * @param payload the maximum response size in bytes; 512 for a query without EDNS
   */
  void dns(String what, InetSocketAddress address, String name, int type, int payload, double goal)
      throws IOException, InterruptedException {
    Message question = Message.newQuery(Record.newRecord(Name.fromString(name), type, DClass.IN));
    if (payload > 512) {
      question.addRecord(new OPTRecord(payload, 0, 0), Section.ADDITIONAL);
    }
    byte[] query = question.toWire();
    measure(
        what,
        goal,
        () -> {
          try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(address);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.send(new DatagramPacket(query, query.length));
            DatagramPacket answer = new DatagramPacket(new byte[payload], payload);
            socket.receive(answer);
            if (new Header(answer.getData()).getCount(Section.ANSWER) == 0) {
              throw new IOException("no records for " + name);
            }
            return answer;
          }
        });
  }

  private void measure(String what, double goal, Callable<?> question)
      throws IOException, InterruptedException {
    AtomicBoolean ended = new AtomicBoolean();
    AtomicInteger answers = new AtomicInteger();
    ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
    List<Future<?>> clients = new ArrayList<>();
    try {
      for (int i = 0; i < CLIENTS; i++) {
        clients.add(
            threads.submit(
                () -> {
                  while (!ended.get()) {
                    Object unused = question.call();
                    answers.incrementAndGet();
                  }
                  return null;
                }));
      }
      double compiled = server.cpuSeconds() + report.rounds(4, 6);
      while (server.cpuSeconds() < compiled) {
        EtcdCluster.pause(Duration.ofMillis(100));
        server.check();
      }
      double[] rates = new double[report.rounds(3, 7)];
      for (int i = 0; i < rates.length; i++) {
        double cpu = server.cpuSeconds();
        int before = answers.get();
        EtcdCluster.pause(Duration.ofSeconds(1));
        rates[i] = (answers.get() - before) / (server.cpuSeconds() - cpu);
      }
      ended.set(true);
      for (Future<?> each : clients) {
        EtcdCluster.done(each);
      }
      report.add(what, "/s", new Figures(rates), goal);
    } finally {
      threads.shutdownNow();
    }
  }
}
