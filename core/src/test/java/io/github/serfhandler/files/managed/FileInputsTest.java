package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.config.ConfigRenderer;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.template.TemplateRenderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that managed files follow their inputs without a further snapshot. */
class FileInputsTest {
  @TempDir Path folder;
  private final FileStore store = new FileStore(Clock.systemUTC(), notice -> {});

  private void expect(String name, String text) {
    await()
        .atMost(Reactions.COMPARISON.dividedBy(2))
        .untilAsserted(() -> assertThat(folder.resolve(name)).content().contains(text));
  }

  @Test
  @Tag("slow")
  void followsTemplatesValuesAndEditsAndReportsAFailure() throws IOException {
    Path template = Files.writeString(folder.resolve("a.peb"), "one");
    Path value = Files.createDirectory(folder.resolve("shop")).resolve("db.json");
    ConfigRenderer config =
        new ConfigRenderer(
            new PublishedConfig(List.of(folder), store), "shop", "db", ConfigRenderer.Format.ENV);
    Files.writeString(value, "{\"_version\":1,\"a\":1}");
    List<FileSpec> specs =
        List.of(
            FileSpec.of(folder.resolve("a"), new TemplateRenderer(template, PublishedConfig.none()))
                .waits(DebounceDelay.DEFAULT)
                .build(),
            FileSpec.of(folder.resolve("b"), config).waits(DebounceDelay.DEFAULT).build());
    try (ManagedFiles files =
        FilesWithoutRules.start(specs, store, folder, System.getLogger("test"))) {
      files.offer(Snapshot.of(View.EMPTY));
      expect("a", "one");
      expect("b", "a=1");
      Files.writeString(template, "second");
      Files.writeString(value, "{\"_version\":2,\"a\":22}");
      expect("a", "second");
      expect("b", "a=22");

      AtomicInteger problems = new AtomicInteger();
      Reactions tasks = new Reactions(() -> 0, () -> {});
      tasks.add("problems", Duration.ZERO, () -> problems.set(files.problems().size()));
      tasks.run();
      Files.writeString(template, "{% broken");
      Files.writeString(folder.resolve("b"), "edited");
      expect("b", "a=22");
      await()
          .pollInSameThread()
          .untilAsserted(() -> {
            tasks.run();
            assertThat(problems).hasValue(1);
          });
    }
  }

  @Test
  void wakesTheReadersOfRequestedNamesOnlyForANewName() throws IOException {
    Path template = Files.writeString(folder.resolve("a.peb"), "text");
    TemplateRenderer renderer = new TemplateRenderer(template, PublishedConfig.none());
    List<Set<String>> seen = new ArrayList<>();
    Reactions tasks = new Reactions(() -> 0, () -> {});
    tasks.add("names", Duration.ZERO, () -> seen.add(renderer.requested()));
    for (String text : List.of("a", "b", "{{ instances('shop', 'web') | length }}")) {
      Files.writeString(template, text);
      renderer.render(Snapshot.of(View.EMPTY), new Utf8Buffer());
      tasks.run();
    }
    assertThat(seen).containsExactly(Set.of(), Set.of("shop/web"));
  }
}
