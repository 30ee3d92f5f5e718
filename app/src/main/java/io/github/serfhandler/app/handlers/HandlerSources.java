package io.github.serfhandler.app.handlers;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import java.util.zip.CheckedOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Provides the classes of the Java files in {@code handlers.dir}. Stateless.
 *
 * <p>A separate process compiles them, once for each content. The result is saved in the state
 * directory. If another user can write there, as the service's user can when root runs a command,
 * it is saved in a private temporary directory instead, so that this user never runs their code.
 */
public final class HandlerSources {
  private static final int MAX_SOURCE_BYTES = 1 << 20;
  private static final long TIMEOUT_SECONDS = 120;

  private HandlerSources() {}

  /** Returns the source files of a directory, without hidden ones such as an editor's locks. */
  public static List<Path> files(Path directory) {
    List<Path> files = new ArrayList<>();
    String[] names = directory.toFile().list();
    for (String name : names == null ? new String[0] : names) {
      if (name.endsWith(".java") && !name.startsWith(".")) {
        files.add(directory.resolve(name));
      }
    }
    return files;
  }

  /**
   * The state of the sources. Immutable.
   *
   * @param errors why they cannot be used
   * @param roles the roles in {@code @Role}, by class name
   */
  public record Review(List<String> errors, List<String> warnings, Map<String, String> roles) {
    /** Returns the first error as a problem for {@code status}. */
    public Optional<Problem> problem() {
      if (errors.isEmpty()) {
        return Optional.empty();
      }
      return Optional.of(
          Problem.warning(
                  ProblemCode.SETTING_IGNORED, "the files in handlers.dir are not in effect")
              .because(errors.get(0))
              .fix("correct the file, and reload the daemon if this node runs it"));
    }
  }

  /** Compiles the sources of these settings if they have changed, and runs none of their code. */
  public static Review review(Settings settings) {
    Compilation result =
        settings.get(SettingsTable.HANDLERS_DIR).isEmpty() ? new Compilation() : load(settings);
    return new Review(result.errors, result.warnings, result.roles);
  }

  /**
   * Returns the compiled sources. If they have errors, the result has the previous classes, so that
   * a bad edit stops neither the handlers nor discovery.
   */
  static Compilation load(Settings settings) {
    Path directory = settings.value(SettingsTable.HANDLERS_DIR);
    Path file = savedFile(directory, settings.stateDir());
    Compilation saved = file == null ? new Compilation() : readSaved(file);
    Compilation result = saved;
    try {
      Compilation input = read(directory);
      if (input.sources.isEmpty()) {
        result = input;
      } else if (!saved.hasInputOf(input)) {
        result = compile(input);
        if (!result.errors.isEmpty()) {
          result.keepClassesOf(saved);
        }
        save(result, file);
      }
    } catch (SettingsException e) {
      result.errors.clear();
      result.errors.addAll(e.problems());
    }
    result.warnings.addAll(unusedFiles(directory, settings.confDir()));
    return result;
  }

  private static List<String> unusedFiles(Path directory, Path confDir) {
    List<String> found = new ArrayList<>();
    for (File other : Objects.requireNonNullElse(directory.toFile().listFiles(), new File[0])) {
      if (other.getName().endsWith(".jar") || (other.isDirectory() && !other.isHidden())) {
        found.add(
            other
                + " is ignored, because only the .java files directly in handlers.dir are read; move sources there, or name a JAR in handlers.jars");
      }
    }
    List<Path> sources = files(directory);
    if (sources.isEmpty()) {
      found.add("handlers.dir has no effect, because " + directory + " has no .java file");
    }
    for (Path source : sources) {
      if (FilePermissions.isHiddenFromOwner(source, confDir)) {
        found.add("the service's user cannot read %s; run: chmod a+r %1$s".formatted(source));
      }
    }
    return found;
  }

  private static Compilation read(Path directory) {
    if (directory.toFile().list() == null) {
      throw new SettingsException(
          List.of(
              directory
                  + " (in handlers.dir) is not a directory that this user can read; correct the setting"));
    }
    Compilation input = new Compilation();
    input.compiler = System.getProperty("java.version");
    for (String jar : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
      input.compiler += " " + new File(jar).lastModified();
    }
    for (Path file : files(directory)) {
      try {
        if (!Files.isRegularFile(file) || Files.size(file) > MAX_SOURCE_BYTES) {
          throw new IOException("it is not a regular file of at most 1 MiB");
        }
        input.sources.put(file.toAbsolutePath().normalize().toString(), Files.readAllBytes(file));
      } catch (IOException e) {
        throw new SettingsException(
            "cannot read " + file + " (in handlers.dir): " + FailedException.describe(e), e);
      }
    }
    return input;
  }

  /** Returns a path that no other user can change; null if there is none. */
  private static @Nullable Path savedFile(Path directory, Path stateDir) {
    Path file = stateDir.resolve("compiled-handlers");
    if (Files.isWritable(stateDir) && FilePermissions.otherWriter(file).isEmpty()) {
      return file;
    }
    int user = FilePermissions.owner(Path.of("/proc/self")).orElse(0);
    Path own = Path.of(System.getProperty("java.io.tmpdir"), "serf-handler-compiled-" + user);
    try {
      if (Files.notExists(own)) {
        Files.createDirectories(
            own,
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      }
    } catch (IOException e) {
      return null;
    }
    file = own.resolve(Integer.toHexString(directory.toAbsolutePath().hashCode()));
    return FilePermissions.otherWriter(file).isEmpty() ? file : null;
  }

  private static Compilation readSaved(Path file) {
    try (CheckedInputStream in =
        new CheckedInputStream(new BufferedInputStream(Files.newInputStream(file)), new CRC32())) {
      Compilation saved = Compilation.read(in);
      boolean isIntact = in.getChecksum().getValue() == new DataInputStream(in).readLong();
      return isIntact ? saved : new Compilation();
    } catch (IOException e) {
      return new Compilation(); // The file is missing or damaged.
    }
  }

  private static void save(Compilation result, @Nullable Path file) {
    try {
      if (file == null) {
        throw new IOException("other users can write to the state and temporary directories");
      }
      Path next = Files.createTempFile(file.getParent(), ".compiled-", ".tmp");
      try {
        try (CheckedOutputStream out =
            new CheckedOutputStream(
                new BufferedOutputStream(Files.newOutputStream(next)), new CRC32())) {
          result.write(out);
          new DataOutputStream(out).writeLong(out.getChecksum().getValue());
        }
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
      } finally {
        Files.deleteIfExists(next);
      }
    } catch (IOException e) {
      result.warnings.add(
          "cannot save the compiled handlers, so each start compiles them again: "
              + FailedException.describe(e));
    }
  }

  private static Compilation compile(Compilation input) {
    String home = System.getProperty("java.home");
    if (ModuleLayer.boot().findModule("jdk.compiler").isEmpty()) {
      throw new SettingsException(
          List.of(
              "cannot compile the files in handlers.dir: the Java runtime in %s has no compiler; install a JDK and set SERF_HANDLER_JAVA_HOME, or use handlers.jars"
                  .formatted(home)));
    }
    ProcessBuilder command =
        new ProcessBuilder(
            home + "/bin/java",
            "-Xmx256m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-XX:-UsePerfData",
            "-Xlog:disable",
            "-cp",
            System.getProperty("java.class.path"),
            HandlerCompiler.class.getName());
    // An option such as -verbose would write to standard output.
    command.environment().keySet().removeIf(name -> name.matches("_?(JDK_)?JAVA_\\w*OPTIONS"));
    try {
      return run(command.redirectError(Redirect.DISCARD).start(), input);
    } catch (IOException e) {
      throw new SettingsException(
          "cannot compile the files in handlers.dir: the compiler failed or timed out (%s); check the free memory"
              .formatted(FailedException.describe(e)),
          e);
    }
  }

  private static Compilation run(Process compiler, Compilation input) throws IOException {
    var unused =
        compiler
            .onExit()
            .orTimeout(TIMEOUT_SECONDS, TimeUnit.SECONDS)
            .whenComplete((ended, timeout) -> compiler.toHandle().destroyForcibly());
    try (OutputStream in = compiler.getOutputStream();
        InputStream out = compiler.getInputStream()) {
      input.write(in);
      return Compilation.read(out);
    }
  }
}
