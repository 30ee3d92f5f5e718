package io.github.serfhandler.handlertest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import io.github.serfhandler.handler.HandlerProvider;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.ServiceLoader;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** Compiles the files of "Write a handler in Java", and runs the test that the page shows. */
@Timeout(600)
@Tag("slow")
class HandlerPageTest {
  private static final Path PAGE = Path.of("../docs/how-to/write-a-handler.md");

  /** A block whose first line is a comment with its path. */
  private static final Pattern FILE =
      Pattern.compile("(?ms)^```\\w+\n((?://|#) (?:src/\\w+/\\w+|handlers)/(\\S+)\n.*?)^```");

  @TempDir static Path project;

  @BeforeAll
  static void compile() throws IOException {
    List<String> arguments = new ArrayList<>(List.of("--release", "17", "-proc:none"));
    arguments.addAll(List.of("-cp", System.getProperty("java.class.path")));
    for (MatchResult block : FILE.matcher(Files.readString(PAGE)).results().toList()) {
      Path file = project.resolve(block.group(2));
      Files.createDirectories(file.getParent());
      Files.writeString(file, block.group(1));
      if (file.toString().endsWith(".java")) {
        arguments.add(file.toString());
      }
    }
    ByteArrayOutputStream messages = new ByteArrayOutputStream();
    int status =
        ToolProvider.getSystemJavaCompiler()
            .run(null, messages, messages, arguments.toArray(String[]::new));
    assertThat(status).as(messages.toString(StandardCharsets.UTF_8)).isZero();
  }

  @Test
  void theTestOfThePagePasses() throws Exception {
    try (URLClassLoader loader = loader()) {
      SummaryGeneratingListener results = new SummaryGeneratingListener();
      LauncherFactory.create()
          .execute(
              LauncherDiscoveryRequestBuilder.request()
                  .selectors(selectClass(loader.loadClass("HandlersTest")))
                  .build(),
              results);

      assertThat(results.getSummary().getFailures())
          .extracting(failure -> failure.getException().toString())
          .isEmpty();
      assertThat(results.getSummary().getTestsSucceededCount()).isPositive();
    }
  }

  @Test
  void theServiceFileNamesTheProvider() throws IOException {
    try (URLClassLoader loader = loader()) {
      assertThat(ServiceLoader.load(HandlerProvider.class, loader))
          .extracting(provider -> provider.getClass().getName())
          .contains("Handlers");
    }
  }

  private static URLClassLoader loader() throws IOException {
    return new URLClassLoader(new URL[] {project.toUri().toURL()});
  }
}
