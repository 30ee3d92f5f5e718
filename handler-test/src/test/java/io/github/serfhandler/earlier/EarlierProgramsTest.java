package io.github.serfhandler.earlier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.handlers.ConfigSources;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handlertest.EventResult;
import io.github.serfhandler.handlertest.TestNode;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.ConfigSourceProvider;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import java.io.IOException;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/**
 * Checks that programs that users wrote for earlier builds still run unchanged, both as compiled
 * classes ({@code programs.jar}) and when recompiled from their sources ({@code src}).
 */
@Timeout(600)
@Tag("slow")
class EarlierProgramsTest {
  private static final Path PROGRAMS = Path.of("..", "compat", "java").toAbsolutePath().normalize();

  @TempDir static Path compiled;

  @TempDir Path temp;

  /** Returns the class path entry for a jar or a source directory. Sources are compiled first. */
  private static Path classes(String release) throws IOException {
    return release.endsWith("src") ? compile(release) : PROGRAMS.resolve(release);
  }

  private static synchronized Path compile(String release) throws IOException {
    Path sources = PROGRAMS.resolve(release);
    Path classes = compiled.resolve(release);
    if (Files.exists(classes)) {
      return classes;
    }
    Files.createDirectories(classes);
    List<Path> files = new ArrayList<>();
    try (Stream<Path> all = Files.walk(sources)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        if (file.toString().endsWith(".java")) {
          files.add(file);
        } else {
          Path copy = classes.resolve(sources.relativize(file));
          Files.createDirectories(copy.getParent());
          Files.copy(file, copy);
        }
      }
    }
    StringWriter messages = new StringWriter();
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    try (StandardJavaFileManager manager = compiler.getStandardFileManager(null, null, null)) {
      List<String> options =
          List.of(
              "-d",
              classes.toString(),
              "-cp",
              System.getProperty("java.class.path"),
              "-proc:none",
              "--release",
              "17");
      Iterable<? extends javax.tools.JavaFileObject> units =
          manager.getJavaFileObjects(files.toArray(Path[]::new));
      assertThat(compiler.getTask(messages, manager, null, options, null, units).call())
          .as(messages.toString())
          .isTrue();
    }
    return classes;
  }

  private static URLClassLoader loader(String release) throws IOException {
    return new URLClassLoader(new URL[] {classes(release).toUri().toURL()});
  }

  @ParameterizedTest
  @ValueSource(strings = {"first/programs.jar", "first/src", "second/programs.jar", "second/src"})
  void runsTheHandlersOfTheExample(String release) throws Exception {
    try (URLClassLoader loader = loader(release)) {
      HandlerProvider provider =
          ServiceLoader.load(HandlerProvider.class, loader).findFirst().orElseThrow();
      TestNode node =
          TestNode.named("n1")
              .role("web:mysql")
              .tag("products", "shop")
              .confDir(temp)
              .running(provider);

      EventResult joined = node.joins(TestNode.member("db1", "10.0.0.7", "svc=shop/mysql:3306"));
      EventResult deployed = node.userEvent("deploy", "1.4.2");

      assertThat(joined.log()).contains("INFO WebHandler: now sees 1 instances");
      assertThat(deployed.log()).containsExactly("INFO WebHandler: deployed version 1.4.2");
      assertThat(node.query("version", "").answerText()).isEqualTo("1.4.2");
      assertThat(node.query("backup", "{\"label\":\"monday\"}").answerText())
          .isEqualTo("{\"bytes\":10,\"label\":\"monday\"}");
      assertThat(Files.readString(temp.resolve("services.json"))).contains("10.0.0.7");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"first/programs.jar", "first/src", "second/programs.jar", "second/src"})
  void runsTheHandlersOfTheDocuments(String release) throws Exception {
    try (URLClassLoader loader = loader(release)) {
      HandlerProvider provider =
          (HandlerProvider)
              loader
                  .loadClass("com.example.docs.WebRole")
                  .getConstructor(Path.class)
                  .newInstance(temp);
      TestNode node =
          TestNode.named("n1")
              .role("web:balancer")
              .tag("products", "shop")
              .confDir(temp)
              .running(provider);

      EventResult joined = node.joins(TestNode.member("web1", "10.0.0.7", "svc=shop/web:8080"));

      assertThat(joined.failures()).isEmpty();
      assertThat(temp.resolve("haproxy.cfg")).content().contains("10.0.0.7:8080");
      assertThat(temp.resolve("reloaded")).exists();
      assertThat(temp.resolve("size")).hasContent("1");
      assertThat(node.query("load", "").answerText()).isEqualTo("0.5");
      assertThat(node.userEvent("echo", "{ }").log()).containsExactly("INFO WebHandler: echo {}");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"first/src", "second/src"})
  void passesTheTestsOfTheExample(String release) throws Exception {
    Thread thread = Thread.currentThread();
    ClassLoader before = thread.getContextClassLoader();
    try (URLClassLoader loader = loader(release)) {
      // FleetHandlersTest loads its service provider through the context class loader.
      thread.setContextClassLoader(loader);
      SummaryGeneratingListener results = new SummaryGeneratingListener();
      LauncherFactory.create()
          .execute(
              LauncherDiscoveryRequestBuilder.request()
                  .selectors(
                      selectClass(loader.loadClass("com.example.fleet.FleetHandlersTest")),
                      selectClass(loader.loadClass("com.example.fleet.DatabaseHandlerTest")))
                  .build(),
              results);
      assertThat(results.getSummary().getFailures())
          .extracting(failure -> failure.getTestIdentifier() + ": " + failure.getException())
          .isEmpty();
      assertThat(results.getSummary().getTestsSucceededCount()).isEqualTo(9);
    } finally {
      thread.setContextClassLoader(before);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"first/programs.jar", "first/src", "second/programs.jar", "second/src"})
  void runsAClientProgram(String release) throws Exception {
    try (FakeAgent agent = FakeAgent.start()) {
      agent.members(FakeMember.named("n1"));
      agent.serfStat("event_queue", "3");
      agent.on(
          "query",
          x -> {
            x.reply();
            x.reply(Records.response("n1", "0.5".getBytes(StandardCharsets.US_ASCII)));
          });
      String refused = "1 error occurred:\n\t* Failed to join 10.0.0.9: refused\n\n";
      agent.on("join", x -> x.error(refused, Map.of("Num", 0)));
      agent.on(
          "stream",
          x -> {
            x.proceed();
            x.reply(Records.user(1, "deploy", new byte[0]));
          });
      agent.on(
          "monitor",
          x -> {
            x.proceed();
            x.reply(Records.log("[INFO] hello"));
          });
      String program = Path.of(System.getProperty("java.home"), "bin", "java").toString();
      Path client =
          Path.of(SerfClient.class.getProtectionDomain().getCodeSource().getLocation().toURI());
      Process process =
          new ProcessBuilder(
                  program,
                  "-cp",
                  classes(release) + ":" + client,
                  "com.example.docs.ClientTour",
                  agent.address().getHostString(),
                  "" + agent.address().getPort())
              .redirectErrorStream(true)
              .start();
      process.getOutputStream().close();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      Path expected = PROGRAMS.resolve(release).resolveSibling("client-tour.txt");
      assertThat(output).isEqualTo(Files.readString(expected));
      assertThat(process.waitFor()).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"first/programs.jar", "first/src", "second/programs.jar", "second/src"})
  void watchesACustomSource(String release) throws Exception {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    byte[] body = "{\"/shop/db\": {\"port\": 3306}}".getBytes(StandardCharsets.US_ASCII);
    server.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, body.length);
          exchange.getResponseBody().write(body);
          exchange.close();
        });
    server.start();
    String url = "http://127.0.0.1:" + server.getAddress().getPort() + "/config.json";
    try (URLClassLoader loader = loader(release);
        ConfigSource source = release.endsWith("src") ? open(loader, url) : open(release, url)) {
      List<SourceEntry> found = new ArrayList<>();
      assertThat(source.list(found::addAll).complete()).isTrue();
      assertThat(source.list(found::addAll).complete()).isTrue();
      assertThat(found).hasSize(2);
      assertThat(source.read(found.get(0).key())).contains(found.get(0));
    } finally {
      server.stop(0);
    }
  }

  /** Opens the source as {@code serf-handler watch store http} does. */
  private static ConfigSource open(String jar, String url) {
    Map<String, String> flags =
        Map.of("--handlers", PROGRAMS.resolve(jar).toString(), "--option", "url=" + url);
    return ConfigSources.custom(SettingsLoader.load(Map.of(), flags), "http");
  }

  private static ConfigSource open(ClassLoader loader, String url) {
    return ServiceLoader.load(ConfigSourceProvider.class, loader)
        .findFirst()
        .orElseThrow()
        .open(Map.of("url", url), ValueFormat.JSON, KeyLayout.DEFAULT);
  }
}
