package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;

/**
 * Checks that the files are eventually up to date and that each program has reloaded them, whatever
 * fails in between.
 */
class ConvergingTest {
  private static final List<String> NAMES = List.of("a.cfg", "b.cfg");

  private static final class World {
    final Random random;
    final Path folder;
    FileGroupFixture fixture;
    boolean works;
    long reloadsFailed;
    long reloads;
    String atLastReload = "";
    String text = "0";
    long updates;

    World(long seed, Path folder) {
      this.random = new Random(seed);
      this.folder = folder;
      this.fixture = start();
    }

    private FileGroupFixture start() {
      FileSpec[] files = new FileSpec[NAMES.size()];
      for (int i = 0; i < files.length; i++) {
        files[i] =
            TextRenderer.file(folder.resolve(NAMES.get(i)))
                .check(TextRenderer.program("judge", "{}"))
                .reload(TextRenderer.program("control", "reload"))
                .build();
      }
      FileGroupFixture fresh = new FileGroupFixture(folder, files);
      fresh.outcome = this::outcome;
      return fresh;
    }

    private ProgramResult outcome(String what) {
      boolean fails = !works && random.nextInt(3) == 0;
      if (what.equals("reload")) {
        if (fails) {
          reloadsFailed++;
        } else {
          reloads++;
          atLastReload = files();
        }
      }
      return FileGroupFixture.exited(fails ? 1 : 0);
    }

    String files() {
      StringBuilder all = new StringBuilder();
      for (String name : NAMES) {
        Path file = folder.resolve(name);
        all.append(Files.exists(file) ? FileGroupFixture.read(file) : "none").append(' ');
      }
      return all.toString();
    }

    void act() throws IOException {
      Path file = folder.resolve(NAMES.get(random.nextInt(NAMES.size())));
      switch (random.nextInt(6)) {
        case 0, 1 -> {
          text = random.nextInt(8) == 0 ? "impossible" : Integer.toString(random.nextInt(4));
          fixture.offer(text);
        }
        case 2 -> Files.writeString(file, "edited " + random.nextInt(10));
        case 3 -> Files.deleteIfExists(file);
        case 4 -> fixture.offer(text);
        default -> {
          if (random.nextInt(5) == 0) {
            updates += fixture.group.status().counters().updates();
            fixture = start(); // As after a crash: only the files on disk are kept.
            fixture.offer(text);
          }
        }
      }
      fixture.pass(Duration.ofMillis(random.nextInt(1500)));
    }
  }

  @Property(tries = 25)
  @Tag("slow")
  void filesAreCurrentAndReloadedInTheEnd(
      @ForAll long seed, @ForAll @IntRange(min = 1, max = 40) int actions) throws IOException {
    Path folder = Files.createTempDirectory("converging");
    try {
      World world = new World(seed, folder);
      world.fixture.offer("0");
      for (int i = 0; i < actions; i++) {
        world.act();
      }
      world.works = true;
      world.fixture.offer("end");
      world.fixture.offer("end");
      world.fixture.pass(Duration.ofMinutes(3));
      assertThat(world.files()).isEqualTo("end end ");
      assertThat(world.atLastReload).isEqualTo("end end ");
      assertThat(world.fixture.group.status().reloadPending()).isFalse();
      assertThat(folder.resolve(".serf-handler"))
          .isDirectoryNotContaining(file -> !file.endsWith("written"));
      long updates = world.updates + world.fixture.group.status().counters().updates();
      assertThat(world.reloads + world.reloadsFailed)
          .isLessThanOrEqualTo(updates + world.reloadsFailed);
      assertThat(world.fixture.step()).isEqualTo(WorkerThread.NEVER);
    } finally {
      remove(folder);
    }
  }

  private static void remove(Path folder) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(folder)) {
      all = walk.sorted((a, b) -> b.compareTo(a)).toList();
    }
    for (Path path : all) {
      Files.delete(path);
    }
  }
}
