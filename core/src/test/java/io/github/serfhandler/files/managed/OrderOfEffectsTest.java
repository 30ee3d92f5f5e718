package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.validation.ChangeCommands;
import io.github.serfhandler.config.validation.KeyPattern;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.config.validation.TestRules;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;

/**
 * Checks that when the command of a rule starts, all files of the node already contain the changes
 * that are passed to it, regardless of failures, delays and thread order.
 */
class OrderOfEffectsTest {
  private static final List<String> KEYS = List.of("p/a", "p/b");

  /** Renders the versions of its keys, like a template that calls {@code config()}. */
  private static final class Versions implements Renderer {
    final World world;
    final Set<String> keys;
    Map<String, Long> read = Map.of();

    Versions(World world, Set<String> keys) {
      this.world = world;
      this.keys = keys;
    }

    @Override
    public String fileName() {
      return "versions";
    }

    @Override
    public Set<String> configuration() {
      return keys;
    }

    @Override
    public boolean isStale() {
      return keys.stream().anyMatch(key -> !world.published.get(key).equals(read.get(key)));
    }

    @Override
    public void render(Snapshot snapshot, Utf8Buffer out) {
      read = Map.copyOf(world.published);
      if (world.fails() || (world.breaks && keys.equals(Set.of("p/a")))) {
        throw new RenderException("cannot render");
      }
      if (world.waits && keys.equals(Set.of("p/a"))) {
        throw new MissingInputException("no p/c");
      }
      keys.stream().sorted().forEach(key -> out.text(key + "=" + read.get(key) + "\n"));
    }
  }

  private static final class World {
    final Random random;
    final Path folder;
    final RecordingLog log = new RecordingLog();
    final Map<String, Long> published = new HashMap<>(Map.of("p/a", 1L, "p/b", 1L));
    final Map<String, Long> delivered = new HashMap<>();
    final ChangeCommands changes;
    final ManagedFiles files;
    long now;
    boolean works;

    /** Whether rendering {@code a.env} fails. */
    boolean breaks;

    /** Whether {@code a.env} also needs a key that is missing. */
    boolean waits;

    /** Whether every command fails. */
    boolean stops;

    int runs;

    World(long seed, Path folder) {
      this.random = new Random(seed);
      this.folder = folder;
      FileStore store = new FileStore(ManualClock.create(), notice -> {});
      FileGroup.Context context =
          new FileGroup.Context(
              store,
              folder.resolve(".serf-handler"),
              new Scheduler(Clock.systemUTC(), () -> now),
              new Runner(),
              log::log,
              false,
              FileGroup.Context.twoBuffers(),
              new FileGroups(Scheduler.SYSTEM));
      changes =
          new ChangeCommands(
              List.of(rule("p/a", "restart"), rule("p/*", "reload"), rule("*/b", "restart")),
              store,
              folder,
              log);
      files =
          new ManagedFiles(specs(), changes.followUps(), KeyWatchers.NONE, context, folder, log);
    }

    private List<FileSpec> specs() {
      return List.of(
          file("a.env", Set.of("p/a")).build(),
          file("b.cfg", Set.of("p/b"))
              .check(TextRenderer.program("judge", "{}"))
              .waits(new DebounceDelay(Duration.ofSeconds(2), Duration.ofSeconds(8)))
              .build(),
          file("both.cfg", Set.copyOf(KEYS)).reload(TextRenderer.program("reload")).build());
    }

    private FileSpec.Builder file(String name, Set<String> keys) {
      return FileSpec.of(folder.resolve(name), new Versions(this, keys));
    }

    private static Rule rule(String match, String command) {
      return TestRules.of(
          KeyPattern.parse(match),
          Optional.empty(),
          Optional.empty(),
          Optional.of(TextRenderer.program(command)));
    }

    boolean fails() {
      return !works && random.nextInt(3) == 0;
    }

    /** A runner that checks the files whenever a command starts with a list of changes. */
    private final class Runner extends ProgramRunner {
      @Override
      public ProgramResult run(Program program, byte[] input) {
        return FileGroupFixture.exited(fails() ? 1 : 0);
      }

      @Override
      public ProgramResult run(
          Program program, byte[] input, Duration grace, Runnable overdue, Meanwhile meanwhile)
          throws InterruptedException {
        Map<String, Long> told = new HashMap<>();
        if (input.length > 0) {
          for (JsonValue change : JsonValue.parse(input).asArray()) {
            told.put("p/" + change.required("key").asText(), change.required("version").asLong());
          }
        }
        told.forEach(World.this::requireShown);
        if (!works && random.nextInt(3) == 0) {
          now += Duration.ofSeconds(random.nextInt(90)).toNanos();
          publish(); // A key is published while the command is running.
          meanwhile.run();
        }
        runs++;
        boolean fails = stops || fails();
        if (!fails) {
          delivered.putAll(told);
        }
        return FileGroupFixture.exited(fails ? 1 : 0);
      }
    }

    private void requireShown(String key, long version) {
      for (String name : List.of("a.env", "b.cfg", "both.cfg")) {
        Path file = folder.resolve(name);
        String text = Files.exists(file) ? FileGroupFixture.read(file) : "";
        text.lines()
            .filter(line -> line.startsWith(key + "="))
            .forEach(line ->
                assertThat(Long.parseLong(line.substring(key.length() + 1)))
                    .as("%s shows %s", name, key)
                    .isGreaterThanOrEqualTo(version));
      }
    }

    void publish() {
      publish(KEYS.get(random.nextInt(KEYS.size())));
    }

    void publish(String key) {
      long version = published.merge(key, 1L, Long::sum);
      changes.changed(Key.parse(key), Version.of(version, JsonObject.EMPTY));
      files.configurationChanged(key);
    }

    /** Steps the file groups in random order for the given time, simulating their threads. */
    void pass(Duration time) throws InterruptedException {
      long end = now + time.toNanos();
      List<FileGroup> groups = new ArrayList<>(files.groups());
      while (now - end < 0) {
        Collections.shuffle(groups, random);
        long next = end - now;
        for (FileGroup group : groups) {
          next = Math.min(next, group.step());
        }
        now += Math.max(next, 1_000_000);
      }
    }
  }

  @Property(tries = 20)
  @Tag("slow")
  void commandsStartWhenAllFilesShowTheirChanges(@ForAll long seed) throws Exception {
    Path folder = Files.createTempDirectory("effects");
    try {
      World world = new World(seed, folder);
      if (world.random.nextBoolean()) {
        world.publish(); // The key is published before the first snapshot of the cluster arrives.
        world.pass(Duration.ofSeconds(1));
      }
      world.files.submit(TextRenderer.snapshot("n1"));
      for (int i = 0; i < 20; i++) {
        if (world.random.nextInt(3) > 0) {
          world.publish();
        } else {
          world.files.submit(TextRenderer.snapshot("n" + world.random.nextInt(3)));
        }
        world.pass(Duration.ofMillis(world.random.nextInt(3000)));
      }
      world.works = true;
      world.publish();
      world.pass(Duration.ofMinutes(5));
      for (String key : KEYS) {
        assertThat(world.files.progress(key).reason()).isEmpty();
      }
      assertThat(world.delivered).isEqualTo(world.published);
    } finally {
      remove(folder);
    }
  }

  /**
   * The reload does not wait for the broken file, and the rule does; both need the same command.
   */
  @Example
  void repeatsAFailingReloadBesideABrokenFileMoreAndMoreRarely() throws Exception {
    Path folder = Files.createTempDirectory("effects");
    try {
      World world = new World(1, folder);
      world.works = true;
      world.files.submit(TextRenderer.snapshot("n1"));
      world.pass(Duration.ofMinutes(1));
      world.breaks = true;
      world.stops = true;
      world.runs = 0;
      world.publish("p/a");
      world.pass(Duration.ofMinutes(10));
      assertThat(world.runs).isBetween(10, 40);
    } finally {
      remove(folder);
    }
  }

  @Example
  void aBrokenFileHoldsUpOnlyTheChangesThatItShows() throws Exception {
    Path folder = Files.createTempDirectory("effects");
    try {
      World world = new World(1, folder);
      world.works = true;
      world.files.submit(TextRenderer.snapshot("n1"));
      world.pass(Duration.ofMinutes(1));
      world.breaks = true;
      KEYS.forEach(world::publish);
      world.pass(Duration.ofMinutes(1));
      assertThat(world.delivered).isEqualTo(Map.of("p/b", 2L));
      assertThat(world.files.progress("p/b").reason()).isEmpty();
      assertThat(world.files.progress("p/a").reason()).contains("cannot render");
      assertThat(KEYS)
          .filteredOn(key -> world.files.progress(key).isStuck())
          .containsExactly("p/a");
      world.breaks = false;
      world.pass(Duration.ofMinutes(2));
      assertThat(world.delivered).isEqualTo(world.published);
      assertThat(KEYS).noneMatch(key -> world.files.progress(key).isStuck());
      // A caller that waits for this node must not be blocked until a user publishes p/c.
      world.waits = true;
      world.publish("p/a");
      world.pass(Duration.ofMinutes(1));
      assertThat(KEYS)
          .filteredOn(key -> world.files.progress(key).isStuck())
          .containsExactly("p/a");
    } finally {
      remove(folder);
    }
  }

  private static void remove(Path folder) throws IOException {
    try (var walk = Files.walk(folder)) {
      for (Path path : walk.sorted((a, b) -> b.compareTo(a)).toList()) {
        Files.delete(path);
      }
    }
  }

  /** A slow disk separates the renames of a change set's two files by seconds. */
  @Example
  void keysThatChangeTogetherRunEachCommandOnce() throws Exception {
    Path folder = Files.createTempDirectory("effects");
    try {
      World world = new World(1, folder);
      world.works = true;
      world.files.submit(TextRenderer.snapshot("n1"));
      world.pass(Duration.ofMinutes(1));
      world.runs = 0;
      Path journal = Files.createDirectories(folder.resolve(".serf-handler")).resolve("change-set");
      Files.writeString(journal, "incomplete");
      for (String key : KEYS) {
        world.publish(key);
        world.pass(Duration.ofSeconds(20));
      }
      assertThat(world.runs).isZero();
      Files.writeString(journal, "");
      world.pass(Duration.ofMinutes(1));
      assertThat(world.runs).as("one restart and one reload").isEqualTo(2);
      assertThat(world.delivered).isEqualTo(world.published);

      for (String key : KEYS) { // The staged versions are published.
        world.changes.changed(Key.parse(key), Version.of(2, JsonObject.EMPTY));
        world.files.configurationChanged(key);
      }
      world.pass(Duration.ofMinutes(1));
      assertThat(world.runs).isEqualTo(2);
    } finally {
      remove(folder);
    }
  }
}
