package io.github.serfhandler.network.dns;

import static io.github.serfhandler.catalog.Fixtures.member;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.exec.SocketStore;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.BindException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Header;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/** Tests the server with real clients: dig, HAProxy and nginx. */
@Timeout(value = 120, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DnsServerIT {
  private static final CompletableFuture<?> OPEN = CompletableFuture.completedFuture(null);
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  @TempDir Path folder;

  private final RecordingLog log = new RecordingLog();
  private final List<HttpServer> instances = new ArrayList<>();
  private DnsServer server;
  private volatile @Nullable Snapshot latest;

  @BeforeEach
  void start() throws IOException {
    server =
        DnsServer.start(
            Scheduler.SYSTEM, DnsResponseTest.SETTINGS, () -> latest, new SocketStore(), OPEN, log);
  }

  @AfterEach
  void stop() {
    server.close();
    instances.forEach(instance -> instance.stop(0));
    assertThat(log.visibleLines()).isEmpty();
  }

  @Test
  void respondsToAQueryThatItHasTakenWhenItIsClosed() throws Exception {
    Thread closer = new Thread(server::close);
    server.onServiceRequested(service -> {
      closer.start();
      await().until(() -> closer.getState() != Thread.State.RUNNABLE);
    });
    show(DnsResponseTest.snapshot(instance("a")));

    assertThat(dig("+short", "+tries=1", "web.service.shop.serf")).isEqualTo("127.0.0.1\n");
    closer.join();
  }

  private void show(Snapshot snapshot) {
    latest = snapshot;
  }

  private String port() throws IOException {
    return String.valueOf(server.address().getPort());
  }

  private String dig(String... options) throws Exception {
    List<String> command =
        new ArrayList<>(List.of("dig", "-r", "@127.0.0.1", "-p", port(), "+time=20", "+tries=3"));
    command.addAll(List.of(options));
    Process dig = new ProcessBuilder(command).redirectErrorStream(true).start();
    return new String(dig.getInputStream().readAllBytes(), UTF_8);
  }

  /**
   * Starts a member whose service {@code shop/web} responds to HTTP requests with the member's
   * name.
   */
  private Member instance(String name) throws IOException {
    String service = "svc=shop/web:" + serve(name);
    return member(name, "127.0.0.1", MemberStatus.ALIVE, "products=shop", service);
  }

  /** Starts a web server that responds with a name, and returns its port. */
  private int serve(String name) throws IOException {
    HttpServer http = HttpServer.create(new InetSocketAddress(LOOPBACK, 0), 0);
    byte[] body = name.getBytes(UTF_8);
    http.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, body.length);
          exchange.getResponseBody().write(body);
          exchange.close();
        });
    http.start();
    instances.add(http);
    return http.getAddress().getPort();
  }

  private static String get(int port) {
    try {
      URLConnection connection =
          URI.create("http://127.0.0.1:" + port + "/").toURL().openConnection();
      connection.setReadTimeout(5000);
      try (InputStream in = connection.getInputStream()) {
        return new String(in.readAllBytes(), UTF_8);
      }
    } catch (IOException e) {
      return e.toString();
    }
  }

  @Test
  void respondsToDig() throws Exception {
    assertThat(dig("web.service.serf")).contains("status: SERVFAIL");

    show(DnsResponseTest.snapshot(DnsResponseTest.nodes(200)));

    assertThat(dig("test7.node.serf"))
        .contains("status: NOERROR", "flags: qr aa rd;", "10.1.0.8")
        .doesNotContain("WARNING: Message", "malformed", "extra bytes");
    // dig retries over TCP if the response is truncated.
    assertThat(dig("web.service.shop.serf")).contains("ANSWER: 200", "(TCP)");
    assertThat(dig("+ignore", "+noedns", "web.service.shop.serf")).contains("qr aa tc rd");
    assertThat(dig("+short", "-x", "10.1.0.8")).isEqualTo("test7.node.serf.\n");
    assertThat(dig("_web._tcp.service.serf", "SRV"))
        .contains("1 25600 80 test7.node.serf.", "ANSWER: 200", "ADDITIONAL: 201");
  }

  @Test
  void haproxyTracksTheInstances() throws Exception {
    Member first = instance("first");
    Member second = instance("second");
    show(DnsResponseTest.snapshot(first));
    int udp = FreePort.find();
    int tcp = FreePort.find();
    Path config = folder.resolve("haproxy.cfg");
    Files.writeString(
        config,
        """
        defaults
          mode http
          timeout connect 5s
          timeout client 5s
          timeout server 5s
        resolvers serf
          nameserver local 127.0.0.1:%1$s
          accepted_payload_size 8192
          timeout resolve 100ms
          hold valid 100ms
          hold obsolete 0s
        resolvers serf_tcp
          nameserver local tcp@127.0.0.1:%1$s
          timeout resolve 100ms
          hold valid 100ms
          hold obsolete 0s
        listen udp
          bind 127.0.0.1:%2$d
          server-template web 3 _web._tcp.service.shop.serf resolvers serf init-addr none
        listen tcp
          bind 127.0.0.1:%3$d
          server-template web 3 _web._tcp.service.shop.serf resolvers serf_tcp init-addr none
        """
            .formatted(port(), udp, tcp));
    try (HaproxyProcess haproxy = HaproxyProcess.start(config, folder)) {
      await().untilAsserted(() -> assertThat(get(udp)).as(haproxy.log()).isEqualTo("first"));
      await().untilAsserted(() -> assertThat(get(tcp)).as(haproxy.log()).isEqualTo("first"));

      show(DnsResponseTest.snapshot(second));

      await().untilAsserted(() -> assertThat(get(udp)).as(haproxy.log()).isEqualTo("second"));
      await().untilAsserted(() -> assertThat(get(tcp)).as(haproxy.log()).isEqualTo("second"));
    }
  }

  @Test
  void theManualsHaproxyBackendReachesAllInstancesOfOneMachine() throws Exception {
    List<String> names = List.of("a", "b", "c", "d", "e");
    List<String> services = new ArrayList<>();
    for (String name : names) {
      services.add("shop/web:" + serve(name));
    }
    String tag = "svc=" + String.join(",", services);
    show(
        DnsResponseTest.snapshot(
            member("web1", "127.0.0.1", MemberStatus.ALIVE, "products=shop", tag)));
    String page = Files.readString(Path.of("../docs/how-to/find-services-by-dns.md"));
    int start = page.indexOf("resolvers serf\n");
    int port = FreePort.find();
    Path config =
        Files.writeString(
            folder.resolve("haproxy.cfg"),
            """
            defaults
              mode http
              timeout connect 5s
              timeout client 5s
              timeout server 5s
            frontend public
              bind 127.0.0.1:%d
              default_backend web
            """
                    .formatted(port)
                + page.substring(start, page.indexOf("```", start)).replace("8600", port()));
    Set<String> reached = new HashSet<>();
    try (HaproxyProcess haproxy = HaproxyProcess.start(config, folder)) {
      await()
          .untilAsserted(() -> {
            reached.add(get(port));
            assertThat(reached).as(haproxy.log()).containsAll(names);
          });
    }
  }

  @Test
  void nginxFindsAService() throws Exception {
    Member member = instance("first");
    show(DnsResponseTest.snapshot(member));
    int port = FreePort.find();
    Path config = folder.resolve("nginx.conf");
    Files.writeString(
        config,
        """
        daemon off; master_process off; error_log stderr; pid %4$s/pid;
        events {}
        http {
          access_log off;
          client_body_temp_path %4$s/1; proxy_temp_path %4$s/2; fastcgi_temp_path %4$s/3;
          uwsgi_temp_path %4$s/4; scgi_temp_path %4$s/5;
          resolver 127.0.0.1:%1$s valid=1s;
          server {
            listen 127.0.0.1:%2$d;
            location / { set $web web.service.shop.serf; proxy_pass http://$web:%3$d; }
          }
        }
        """
            .formatted(port(), port, instances.get(0).getAddress().getPort(), folder));
    Path output = folder.resolve("nginx.log");
    Process nginx =
        new ProcessBuilder("nginx", "-e", "stderr", "-c", config.toString())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      await()
          .untilAsserted(
              () -> assertThat(get(port)).as(Files.readString(output)).isEqualTo("first"));
    } finally {
      nginx.destroyForcibly().waitFor();
    }
  }

  private Socket connect() throws IOException {
    return new Socket(LOOPBACK, server.address().getPort());
  }

  private static void ask(Socket socket, int times) throws IOException {
    Name name = Name.fromString("web.service.shop.serf.");
    byte[] query = Message.newQuery(Record.newRecord(name, Type.A, DClass.IN)).toWire();
    byte[] bytes = new byte[times * (2 + query.length)];
    for (int i = 0; i < times; i++) {
      bytes[i * (2 + query.length) + 1] = (byte) query.length;
      System.arraycopy(query, 0, bytes, i * (2 + query.length) + 2, query.length);
    }
    OutputStream out = socket.getOutputStream();
    out.write(bytes);
  }

  private static int readAnswer(Socket socket) throws IOException {
    DataInputStream in = new DataInputStream(socket.getInputStream());
    byte[] answer = new byte[in.readUnsignedShort()];
    in.readFully(answer);
    return new Message(answer).getSection(Section.ANSWER).size();
  }

  private static boolean isClosed(Socket socket) {
    try {
      return socket.getInputStream().read() < 0;
    } catch (IOException e) { // The server closed the connection with unread data.
      return true;
    }
  }

  @Test
  void respondsToAllQueriesOfAConnectionThatReadsSlowly() throws Exception {
    show(DnsResponseTest.snapshot(DnsResponseTest.nodes(1000)));
    try (Socket slow = connect()) {
      ask(slow, 500); // The responses total 8 MB, more than the socket buffers can hold.
      try (Socket other = connect()) {
        ask(other, 1);
        assertThat(readAnswer(other)).isEqualTo(1000);
      }
      for (int i = 0; i < 500; i++) {
        assertThat(readAnswer(slow)).isEqualTo(1000);
      }
    }
  }

  @Test
  void closesTheOldestConnectionIfThereAreTooMany() throws Exception {
    show(DnsResponseTest.snapshot(DnsResponseTest.nodes(1)));
    List<Socket> sockets = new ArrayList<>();
    try {
      for (int i = 0; i < 1000; i++) {
        Socket socket = connect();
        sockets.add(socket);
        socket.getOutputStream().write(0); // The first half of a length field.
      }
      try (Socket last = connect()) {
        ask(last, 1);
        assertThat(readAnswer(last)).isEqualTo(1);
      }
      assertThat(isClosed(sockets.get(0))).isTrue();
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }

  @Test
  void closesAConnectionThatSendsNoQueries() throws Exception {
    byte[] noise = new byte[5000];
    new Random(1).nextBytes(noise);
    noise[0] = (byte) 0xff;
    try (Socket socket = connect()) {
      socket.getOutputStream().write(noise);
      assertThat(isClosed(socket)).isTrue();
    }
  }

  @Test
  void respondsAfterEachDamagedPacket() throws Exception {
    show(DnsResponseTest.snapshot(DnsResponseTest.nodes(1000)));
    Random random = new Random(1);
    Name name = Name.fromString("_web._tcp.service.shop.serf.");
    Message query = Message.newQuery(Record.newRecord(name, Type.SRV, DClass.IN));
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(server.address());
      for (int i = 0; i < 5000; i++) {
        query.getHeader().setID(10_000);
        byte[] damaged = DnsResponseTest.damaged(query.toWire(), random);
        socket.send(new DatagramPacket(damaged, damaged.length));
        query.getHeader().setID(i);
        socket.send(new DatagramPacket(query.toWire(), query.toWire().length));
        DatagramPacket answer = new DatagramPacket(new byte[512], 512);
        do {
          socket.receive(answer);
        } while (new Header(answer.getData()).getID() != i);
      }
    }
    for (int i = 0; i < 200; i++) {
      byte[] damaged = DnsResponseTest.damaged(query.toWire(), random);
      try (Socket bad = connect();
          Socket good = connect()) {
        bad.getOutputStream().write(new byte[] {0, (byte) damaged.length});
        bad.getOutputStream().write(damaged);
        ask(good, 1);
        assertThat(readAnswer(good)).isEqualTo(1000);
      }
    }
  }

  @Test
  void reportsAPortThatIsTaken() throws Exception {
    DnsSettings taken =
        new DnsSettings(
            server.address(),
            "serf",
            DnsResponseTest.SETTINGS.ttl(),
            DnsResponseTest.SETTINGS.nodeTtl(),
            /* addressLimit= */ 0,
            /* refusesUnknownAddresses= */ false);

    assertThatThrownBy(() ->
            DnsServer.start(Scheduler.SYSTEM, taken, () -> latest, new SocketStore(), OPEN, log))
        .isInstanceOf(BindException.class);
  }
}
