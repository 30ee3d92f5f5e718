package io.github.serfhandler.app.handlers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.UserJar;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.source.ConfigSource;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class ConfigSourcesTest {
  private static final String OPEN = "return new Own(options + \" \" + format + \" \" + layout);";

  @TempDir Path temp;

  private final List<String> log = new ArrayList<>();

  private Settings settings(String options, Object... jars) {
    StringBuilder paths = new StringBuilder();
    for (Object jar : jars) {
      paths.append(':').append(jar);
    }
    return SettingsLoader.load(
        Map.of(), Map.of("--handlers", paths.toString(), "--option", options, "--values", "yaml"));
  }

  private ConfigSource open(String name, String options, Object... jars) {
    return ConfigSources.custom(settings(options, jars), name);
  }

  private void assertRejected(String name, String options, List<Path> jars, String... texts) {
    assertThatThrownBy(() -> open(name, options, jars.toArray()))
        .isInstanceOf(SettingsException.class)
        .hasMessageContainingAll(texts)
        .message()
        .doesNotContain("\n", "hunter2");
  }

  /** Creates a provider whose methods {@code name} and {@code open} have these bodies. */
  private static String provider(String type, String name, String open) {
    return """
    import io.github.serfhandler.source.*;
    import java.util.*;
    public class %s implements ConfigSourceProvider {
      public static class Own implements ConfigSource {
        private final String name;
        public Own(String name) { this.name = name; }
        @Override public String name() { return name; }
        @Override public SourceListing list(SourceFeed feed) {
          return SourceListing.COMPLETE;
        }
      }
      @Override public String name() { %s }
      @Override public ConfigSource open(
          Map<String, String> options, ValueFormat format, KeyLayout layout) { %s }
    }
    """
        .formatted(type, name, open);
  }

  private UserJar userJar(String type, String name, String open) {
    return new UserJar(temp).with(type, provider(type, name, open)).namingStores(type);
  }

  private Path jar(String type, String store) {
    return userJar(type, "return \"" + store + "\";", OPEN).build(temp.resolve(type + ".jar"));
  }

  private Path jar(String name, String open, String file) {
    return userJar("A", name, open).build(temp.resolve(file));
  }

  @Test
  void opensAStoreByNameWithItsOptions() {
    Path consul = jar("Consul", "consul");
    Path other = jar("Other", "other");
    try (ConfigSource source = open("consul", "url=http://127.0.0.1:1/?a=b,c", other, consul)) {
      assertThat(source.name()).isEqualTo("{url=http://127.0.0.1:1/?a=b,c} YAML /PRODUCT/KEY");
    }
  }

  @Test
  void acceptsSeveralAndEmptyOptions() {
    try (ConfigSource source = open("a", "one=1\ntwo=", jar("A", "a"))) {
      assertThat(source.name()).startsWith("{").contains("one=1", "two=").endsWith("/PRODUCT/KEY");
    }
  }

  @Test
  void librariesOfAStoreFindTheirClasses() {
    String open =
        "return new Own(\"\" + (Thread.currentThread().getContextClassLoader()"
            + " == Own.class.getClassLoader()));";
    try (ConfigSource source = open("a", "", jar("return \"a\";", open, "a.jar"))) {
      assertThat(source.name()).isEqualTo("true");
    }
  }

  @Test
  void listsTheAvailableStores() {
    assertRejected(
        "consul",
        "",
        List.of(jar("A", "a"), jar("B", "b")),
        "provides the configuration source \"consul\"",
        "available sources: a, b");
  }

  @Test
  void explainsWhereToListAProvider() {
    Path library = new UserJar(temp).withFile("x", "y").build(temp.resolve("lib.jar"));
    assertRejected(
        "consul",
        "",
        List.of(library),
        "provides the configuration source \"consul\"",
        "--handlers");
    assertRejected(
        "consul", "", List.of(), "provides the configuration source \"consul\"", "--handlers");
  }

  @Test
  void reportsAProviderThatThrowsInOneLine() {
    String bug = "throw new IllegalStateException(\"bug\\nhere\");";
    Path jar = jar(bug, OPEN, "a.jar");
    assertRejected("a", "", List.of(jar), "provider A of " + jar, "bug\\nhere", "fix it");
    jar = jar("return \"a\";", bug, "b.jar");
    assertRejected("a", "", List.of(jar), "provider A of " + jar, "failed to open", "bug\\nhere");
    jar = jar("return \"a\";", "return null;", "c.jar");
    assertRejected("a", "", List.of(jar), "the provider returned null");
  }

  @Test
  void showsTheErrorOfTheProviderForItsOptions() {
    Path jar = jar("return \"a\";", "throw new IllegalArgumentException(\"needs url\");", "a.jar");
    assertThatThrownBy(() -> open("a", "", jar))
        .isInstanceOf(SettingsException.class)
        .hasMessage("cannot open the configuration source a: needs url");
  }

  @Test
  void rejectsAClassThatIsNotAProvider() {
    Path jar =
        new UserJar(temp)
            .with("Other", "public class Other {}")
            .namingStores("Other")
            .build(temp.resolve("other.jar"));
    assertRejected("a", "", List.of(jar), "not a subtype");
    Path gone = new UserJar(temp).namingStores("Gone").build(temp.resolve("gone.jar"));
    assertRejected("a", "", List.of(gone), "Gone", "not found");
  }

  @Test
  void rejectsAProviderWithAMissingLibrary() {
    Path jar = userJar("A", "return \"a\";", OPEN).without("A$Own").build(temp.resolve("a.jar"));
    assertRejected("a", "", List.of(jar), "NoClassDefFoundError");
  }

  @Test
  void aJarCanContainHandlersAndStores() {
    Path jar =
        userJar("A", "return \"a\";", OPEN)
            .with(
                "H",
                "import io.github.serfhandler.handler.*;\n"
                    + "public class H implements HandlerProvider {\n"
                    + "  public void register(SerfHandlerProxy proxy) {\n"
                    + "    proxy.register(\"web\", new SerfHandler() {});\n"
                    + "  }\n"
                    + "}\n")
            .naming("H")
            .build(temp.resolve("both.jar"));
    try (ConfigSource source = open("a", "", jar)) {
      assertThat(source.name()).startsWith("{}");
    }
    assertThat(
            Handlers.load(settings("", jar), List.of(), true, (level, text) -> log.add(text))
                .roles())
        .contains("web");
    assertThat(log).noneMatch(line -> line.contains("no JAR in"));
  }

  @Test
  void doesNotWarnOfJarsWithOnlyStores() {
    Path jar = jar("A", "a");
    assertThat(
            Handlers.load(settings("", jar), List.of(), true, (level, text) -> log.add(text))
                .roles())
        .containsExactly("default");
    assertThat(log).isEmpty();
  }
}
