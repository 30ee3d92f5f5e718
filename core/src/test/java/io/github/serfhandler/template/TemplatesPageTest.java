package io.github.serfhandler.template;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.PublishedConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the examples in docs/reference/templates.md. */
class TemplatesPageTest {
  private static final Path PAGE = Path.of("..", "docs", "reference", "templates.md");
  private static final Pattern EXAMPLE =
      Pattern.compile("```jinja\n(.*?)```\n\ngives\n\n```text\n(.*?)```\n", Pattern.DOTALL);

  @TempDir Path folder;

  private TemplateRenderer renderer(String template) throws IOException {
    return new TemplateRenderer(
        Files.writeString(folder.resolve("x.peb"), template), PublishedConfig.none());
  }

  @Test
  void showsTheRenderedText() throws IOException {
    Matcher example = EXAMPLE.matcher(Files.readString(PAGE));
    int examples = 0;
    while (example.find()) {
      assertThat(Snapshots.text(renderer(example.group(1)), Snapshots.cluster()))
          .isEqualTo(example.group(2));
      examples++;
    }
    assertThat(examples).isEqualTo(3);
  }

  @Test
  void namesEveryFunctionAndFilter() throws IOException {
    String page = Files.readString(PAGE);
    Functions functions =
        new Functions(
            new KvReader(PublishedConfig.none()),
            new Model(Snapshot.of(View.EMPTY)),
            new RenderTime(Duration.ZERO));
    for (String function : functions.getFunctions().keySet()) {
      assertThat(page).contains("`" + function + "(");
    }
    for (String filter : functions.getFilters().keySet()) {
      assertThat(page).containsPattern("`" + filter + "[`(]");
    }
  }
}
