package io.github.serfhandler.app.handlers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.UserJar;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.handler.ConfigHandler;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.ScriptHandler;
import io.github.serfhandler.handler.SerfHandler;
import io.github.serfhandler.handler.SerfHandlerProxy;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class HandlersTest {
  @TempDir Path temp;

  private final List<String> log = new ArrayList<>();

  private SerfHandlerProxy load(List<HandlerProvider> providers, Object... jars) {
    StringBuilder paths = new StringBuilder();
    for (Object jar : jars) {
      paths.append(':').append(jar);
    }
    Settings settings = SettingsLoader.load(Map.of(), Map.of("--handlers", paths.toString()));
    return Handlers.load(settings, providers, true, (level, text) -> log.add(level + " " + text));
  }

  @Test
  void findsTheCommandThatHandlesEventsAsWell() {
    Settings on = SettingsLoader.load(Map.of(), Map.of());
    Settings off = SettingsLoader.load(Map.of(), Map.of("--events", "off"));
    AgentStats both = forks("/usr/bin/serf-handler event --rpc-auth=hunter2");
    assertThat(Handlers.duplicateHandlingWarning(on, both))
        .hasValueSatisfying(text -> assertThat(text).contains("twice").doesNotContain("hunter2"));
    assertThat(Handlers.duplicateHandlingWarning(off, both)).isEmpty();
    assertThat(Handlers.duplicateHandlingWarning(on, forks("/etc/serf/deploy.sh event"))).isEmpty();
    assertThat(Handlers.duplicateHandlingWarning(on, forks("serf-handler members"))).isEmpty();
  }

  private static AgentStats forks(String script) {
    return new AgentStats(Map.of("event_handlers", Map.of("*", script)));
  }

  private SerfHandlerProxy load(Object... jars) {
    return load(List.of(), jars);
  }

  private void assertRejected(Path jar, String... texts) {
    assertThatThrownBy(() -> load(jar))
        .isInstanceOf(SettingsException.class)
        .hasMessageContaining(jar.toString())
        .hasMessageContainingAll(texts)
        .message()
        .doesNotContain("\n");
  }

  /** Creates a provider that runs {@code body}. */
  private static String provider(String name, String body) {
    return """
    import io.github.serfhandler.handler.*;
    public class %s implements HandlerProvider {
      public static class Own extends SerfHandler {
        private final String name;
        public Own(String name) { this.name = name; }
        @Override public String name() { return name; }
      }
      @Override public void register(SerfHandlerProxy proxy) { %s }
    }
    """
        .formatted(name, body);
  }

  private Path jar(String name, String handler) {
    return new UserJar(temp)
        .with(name, provider(name, "proxy.register(\"web\", new Own(\"" + handler + "\"));"))
        .naming(name)
        .build(temp.resolve(name + ".jar"));
  }

  private static List<String> names(SerfHandlerProxy proxy) {
    return proxy.handlers().stream().map(Handler::name).toList();
  }

  /** The jar is overwritten in place, as {@code scp} does. A build may also reorder the classes. */
  @Test
  void goesOnWithTheClassesOfAJarThatIsOverwritten() {
    Handler old = load(changing("old", "")).handlers().get(0);
    Handler next = load(changing("new", "x".repeat(10_000))).handlers().get(0);
    assertThat(old).hasToString("old"); // This call is the first to need the other class.
    assertThat(next).hasToString("new");
  }

  private Path changing(String text, String more) {
    return new UserJar(temp)
        .with(
            "Changing",
            """
            import io.github.serfhandler.handler.*;
            public class Changing implements HandlerProvider {
              static class Later { static String text() { return "%s"; } }
              static class Own extends SerfHandler {
                @Override public String toString() { return Later.text(); }
              }
              @Override public void register(SerfHandlerProxy proxy) {
                proxy.register("web", new Own());
              }
            }
            """
                .formatted(text))
        .naming("Changing")
        .withFile("Before", more)
        .build(temp.resolve("changing.jar"));
  }

  @Test
  void registersTheBuiltInHandlerByDefault() {
    SerfHandlerProxy proxy = load();
    assertThat(proxy.roles()).containsExactly("default");
    assertThat(proxy.handlers())
        .hasExactlyElementsOfTypes(ConsumerHandler.class, ConfigHandler.class);
  }

  @Test
  void addsScriptsToTheBuiltInHandlers() {
    Settings settings =
        SettingsLoader.load(Map.of(), Map.of("--script", "user:deploy=/usr/local/bin/deploy"));
    SerfHandlerProxy proxy = Handlers.load(settings, List.of(), true, (level, text) -> {});
    assertThat(proxy.handlers())
        .hasExactlyElementsOfTypes(ConsumerHandler.class, ConfigHandler.class, ScriptHandler.class);
  }

  @Test
  void registersTheBuiltInHandlerInAdditionToOtherRoles() {
    assertThat(names(load(jar("Web", "web"))))
        .containsExactly("web", "ConsumerHandler", "ConfigHandler");
  }

  @Test
  void aUserHandlerReplacesTheBuiltInDefault() {
    Handler own = new SerfHandler() {};
    assertThat(load(List.of(proxy -> proxy.register("default", own))).handlers())
        .containsExactly(own);
  }

  @Test
  void registersProvidersOfTheProgramFirst() {
    Handler own = new SerfHandler() {};
    SerfHandlerProxy proxy =
        load(List.of(p -> p.register("web", own)), jar("B", "b"), jar("A", "a"));
    assertThat(names(proxy))
        .containsExactly(own.name(), "b", "a", "ConsumerHandler", "ConfigHandler");
  }

  /** A provider that is on the program's own class path. */
  public static final class BuiltIn implements HandlerProvider {
    @Override
    public void register(SerfHandlerProxy proxy) {
      proxy.register("default", new ConfigHandler());
    }
  }

  @Test
  void registersProvidersOfTheProgramOnce() {
    Path jar = new UserJar(temp).naming(BuiltIn.class.getName()).build(temp.resolve("a.jar"));
    assertThat(names(load(List.of(new BuiltIn()), jar))).containsExactly("ConfigHandler");
  }

  @Test
  void registersAProviderWhoseClassIsAlsoOnTheClassPath() {
    Path jar = new UserJar(temp).naming(BuiltIn.class.getName()).build(temp.resolve("a.jar"));
    assertThat(names(load(jar))).containsExactly("ConfigHandler");
  }

  @Test
  void librariesFindTheirClassesWhenAProviderRegisters() {
    String isOwn = "Thread.currentThread().getContextClassLoader() == Own.class.getClassLoader()";
    Path jar =
        new UserJar(temp)
            .with("A", provider("A", "proxy.register(\"web\", new Own(\"\" + (" + isOwn + ")));"))
            .naming("A")
            .build(temp.resolve("a.jar"));
    assertThat(names(load(jar))).contains("true");
  }

  @Test
  void readsTheResourcesOfAReplacedJar() throws IOException {
    String register =
        "try (var in = A.class.getResource(\"/version\").openStream()) {"
            + " proxy.register(\"web\", new Own(new String(in.readAllBytes())));"
            + " } catch (java.io.IOException e) { throw new IllegalStateException(e); }";
    UserJar jar = new UserJar(temp).with("A", provider("A", register)).naming("A");
    Path file = jar.withFile("version", "old").build(temp.resolve("a.jar"));
    assertThat(names(load(file))).contains("old");
    Files.delete(file);
    jar.withFile("version", "new").build(file);
    assertThat(names(load(file))).contains("new");
  }

  @Test
  void loadsTheJarsOfADirectoryByNameWithoutDuplicates() throws IOException {
    Path folder = Files.createDirectory(temp.resolve("handlers"));
    for (String name : List.of("C", "A", "B")) {
      Files.move(jar(name, name), folder.resolve(name + ".jar"));
    }
    Files.writeString(folder.resolve("README"), "no JAR");
    assertThat(names(load(folder.resolve("B.jar"), folder)))
        .containsExactly("B", "A", "C", "ConsumerHandler", "ConfigHandler");
  }

  @Test
  void acceptsAnEmptyDirectory() throws IOException {
    Path folder = Files.createDirectory(temp.resolve("handlers"));
    assertThat(names(load(folder))).containsExactly("ConsumerHandler", "ConfigHandler");
  }

  @Test
  void aJarCanUseClassesOfAnother() {
    String lib = "public class Lib { public static String name() { return \"lib\"; } }";
    Path library = new UserJar(temp).with("Lib", lib).build(temp.resolve("lib.jar"));
    Path jar =
        new UserJar(temp)
            .with("Lib", lib)
            .with(
                "Uses",
                provider(
                    "Uses",
                    "try { proxy.register(\"web\", new Own((String)"
                        + " Class.forName(\"Lib\").getMethod(\"name\").invoke(null))); } catch"
                        + " (ReflectiveOperationException e) { throw new"
                        + " IllegalStateException(e); }"))
            .without("Lib")
            .naming("# what we have", "", " Uses  # ours", "Uses")
            .build(temp.resolve("uses.jar"));
    assertThat(names(load(jar, library)))
        .containsExactly("lib", "ConsumerHandler", "ConfigHandler");
  }

  @Test
  void rejectsAMissingJar() {
    assertRejected(temp.resolve("missing.jar"), "does not exist", "handlers.jars");
  }

  @Test
  void rejectsAFileThatIsNotAJar() throws IOException {
    assertRejected(
        Files.writeString(temp.resolve("text.jar"), "no zip"), "cannot be read as a JAR");
    assertRejected(Files.createFile(temp.resolve("empty.jar")), "cannot be read as a JAR");
  }

  @Test
  void rejectsATruncatedJar() throws IOException {
    byte[] bytes = Files.readAllBytes(jar("Web", "web"));
    Path cut = temp.resolve("cut.jar");
    Files.write(cut, java.util.Arrays.copyOf(bytes, bytes.length / 2));
    assertRejected(cut, "cannot be read as a JAR");
  }

  @Test
  void rejectsAMissingProvider() {
    Path jar = new UserJar(temp).naming("org.example.Gone").build(temp.resolve("gone.jar"));
    assertRejected(jar, "org.example.Gone", "not found");
  }

  @Test
  void rejectsAProviderForANewerJava() {
    Path jar =
        new UserJar(temp)
            .with("New", provider("New", ""))
            .forJava99("New")
            .naming("New")
            .build(temp.resolve("new.jar"));
    assertRejected(jar, "newer Java", "--release " + Runtime.version().feature());
  }

  @Test
  void rejectsAHandlerForANewerJava() {
    Path jar =
        new UserJar(temp)
            .with("New", provider("New", "proxy.register(\"web\", new Own(\"own\"));"))
            .forJava99("New$Own")
            .naming("New")
            .build(temp.resolve("new.jar"));
    assertRejected(jar, "newer Java");
  }

  @Test
  void rejectsAClassThatIsNotAProvider() {
    Path jar =
        new UserJar(temp)
            .with("Other", "public class Other {}")
            .naming("Other")
            .build(temp.resolve("other.jar"));
    assertRejected(jar, "Other", "not a subtype");
  }

  @Test
  void rejectsAProviderThatCannotBeCreated() {
    String[] sources = {
      "class A implements io.github.serfhandler.handler.HandlerProvider {"
          + " public void register(io.github.serfhandler.handler.SerfHandlerProxy p) {} }",
      "public abstract class A implements io.github.serfhandler.handler.HandlerProvider {}",
      "public class A implements io.github.serfhandler.handler.HandlerProvider { public A(int i) {}"
          + " public void register(io.github.serfhandler.handler.SerfHandlerProxy p) {} }"
    };
    for (String source : sources) {
      Path jar = new UserJar(temp).with("A", source).naming("A").build(temp.resolve("a.jar"));
      assertRejected(jar, "A");
    }
  }

  @Test
  void rejectsAProviderThatThrows() {
    String head = "public class A implements io.github.serfhandler.handler.HandlerProvider { ";
    String tail = " public void register(io.github.serfhandler.handler.SerfHandlerProxy p) {} }";
    String[] sources = {
      head + "public A() { throw new IllegalStateException(\"bug\"); }" + tail,
      head + "static { if (true) throw new IllegalStateException(\"bug\"); }" + tail,
      provider("A", "throw new IllegalStateException(\"bug\");")
    };
    for (String source : sources) {
      Path jar = new UserJar(temp).with("A", source).naming("A").build(temp.resolve("a.jar"));
      assertRejected(jar, "provider A", "IllegalStateException: bug");
    }
  }

  @Test
  void rejectsAProviderWithAMissingLibrary() {
    Path jar =
        new UserJar(temp)
            .with("A", provider("A", "proxy.register(\"web\", new Own(\"own\"));"))
            .without("A$Own")
            .naming("A")
            .build(temp.resolve("a.jar"));
    assertRejected(jar, "provider A", "NoClassDefFoundError: A$Own");
  }

  @Test
  void rejectsInvalidRoles() {
    Path jar =
        new UserJar(temp)
            .with("A", provider("A", "proxy.register(\"a:b\", new Own(\"own\"));"))
            .naming("A")
            .build(temp.resolve("a.jar"));
    assertRejected(jar, "is empty or contains a colon");
  }

  @Test
  void warnsOfAProviderThatRegistersNothing() {
    Path jar =
        new UserJar(temp).with("A", provider("A", "")).naming("A").build(temp.resolve("a.jar"));
    assertThat(names(load(jar))).containsExactly("ConsumerHandler", "ConfigHandler");
    assertThat(log).singleElement().asString().contains("provider A of " + jar, "no handler");
  }

  @Test
  void warnsOfJarsWithoutAProvider() {
    Path jar = new UserJar(temp).withFile("x", "y").build(temp.resolve("lib.jar"));
    assertThat(names(load(jar))).containsExactly("ConsumerHandler", "ConfigHandler");
    assertThat(log).singleElement().asString().startsWith(Level.WARNING + " no JAR in");
  }
}
