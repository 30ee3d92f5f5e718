package io.github.serfhandler.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.testkit.TestSeed;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The ways in which tests damage a state file, at positions that {@link TestSeed} determines. */
public enum Damage {
  CHANGED_BYTE,
  CHANGED_DIGIT,
  TRUNCATED,
  ZEROED_BLOCK,
  EMPTIED;

  private static final int TRIES = Integer.getInteger("damage.tries", 25);

  private byte[] apply(byte[] intact, Random random) {
    byte[] bytes = intact.clone();
    int at = random.nextInt(bytes.length);
    return switch (this) {
      case CHANGED_BYTE -> {
        bytes[at] = (byte) (bytes[at] ^ random.nextInt(1, 256));
        yield bytes;
      }
      case CHANGED_DIGIT -> {
        IntStream.range(at, at + bytes.length)
            .map(i -> i % bytes.length)
            .filter(i -> bytes[i] >= '0' && bytes[i] <= '9')
            .findFirst()
            .ifPresent(i -> bytes[i] = (byte) (bytes[i] ^ 1));
        yield bytes;
      }
      case TRUNCATED -> Arrays.copyOf(bytes, at);
      case ZEROED_BLOCK -> {
        Arrays.fill(bytes, at, Math.min(bytes.length, at + 512), (byte) 0);
        yield bytes;
      }
      case EMPTIED -> new byte[0];
    };
  }

  /**
   * Asserts that after any damage, the state is intact, or the file is reported and kept.
   *
   * @param name a file in the state directory, or a subdirectory with one file
   * @param read returns the state as a new process sees it
   */
  public static void assertIntactOrReported(Path confDir, String name, Callable<?> read)
      throws Exception {
    Path file = files(confDir.resolve(StateFile.FOLDER).resolve(name)).get(0);
    byte[] intact = Files.readAllBytes(file);
    Map<Path, byte[]> saved = new HashMap<>();
    for (Path one : files(confDir)) {
      saved.put(one, Files.readAllBytes(one));
    }
    Object expected = read.call();
    assertThat(DamagedFiles.problems(confDir)).isEmpty();
    long seed = TestSeed.get();
    Random random = new Random(seed);
    for (int i = 0; i < TRIES; i++) {
      Damage damage = values()[i % values().length];
      byte[] damaged = damage.apply(intact, random);
      String access = FileStore.access(Files.write(file, damaged));
      Object found = read.call();
      String context = "%s %s, try %d of seed %d".formatted(name, damage, i, seed);
      if (DamagedFiles.problems(confDir).isEmpty()) {
        assertThat(found).as(context).isEqualTo(expected);
      } else {
        assertThat(files(confDir.resolve(StateFile.FOLDER).resolve("damaged")))
            .as(context)
            .anySatisfy(copy -> {
              assertThat(copy).hasBinaryContent(damaged);
              assertThat(FileStore.access(copy)).isEqualTo(access);
            });
      }
      restore(confDir, saved);
    }
  }

  private static void restore(Path confDir, Map<Path, byte[]> saved) throws IOException {
    for (Path file : files(confDir)) {
      if (!saved.containsKey(file)) {
        Files.delete(file);
      }
    }
    for (Map.Entry<Path, byte[]> one : saved.entrySet()) {
      Files.write(one.getKey(), one.getValue());
    }
  }

  private static List<Path> files(Path folder) throws IOException {
    try (Stream<Path> all = Files.walk(folder)) {
      return all.filter(Files::isRegularFile).toList();
    }
  }

  /** Returns a text without its checksums, as an earlier release writes it. */
  public static String withoutChecksums(String text) {
    return text.replaceAll("\t \t[ \t]+", "");
  }
}
