package io.github.serfhandler.files;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.render.Renderer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Describes a generated file and how the programs that read it are updated. Use each instance in
 * one place only, because its renderer and its live update may be stateful.
 *
 * @param path the location of the file
 * @param renderer produces the content
 * @param block present if serf-handler manages only one block of the file; the value is the block's
 *     name, which may be empty
 * @param inPlace whether an existing file is overwritten in place, so that it keeps its inode
 * @param access the file's mode and owner
 * @param checkFrame given the path of the new file, returns the content of a wrapper file that
 *     includes it, for a check that cannot validate a fragment
 * @param check validates the new file, passed as {@link Program#FILE}, before it replaces the old
 *     one
 * @param reload makes the programs that read the file reload it
 * @param live updates the running program directly, so that it need not reload for each change
 * @param waits the debounce delay for changes
 * @param logsOutput whether to log the output of a failed check or reload
 * @param spread the period over which the nodes stagger their reloads; zero to reload immediately
 * @param isPlain whether each discovery pass writes the file synchronously; only for serf-handler's
 *     own formats and directories, which are never slow
 */
public record FileSpec(
    Path path,
    Renderer renderer,
    Optional<String> block,
    boolean inPlace,
    FileAccess access,
    Optional<Function<Path, String>> checkFrame,
    Optional<Program> check,
    Optional<Program> reload,
    Optional<LiveUpdate> live,
    DebounceDelay waits,
    boolean logsOutput,
    Duration spread,
    boolean isPlain) {
  /**
   * @deprecated Use {@link Program#FILE}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public static final String NEW_FILE = Program.FILE;

  /** Returns a builder for a file with the renderer's output and no other options. */
  public static Builder of(Path path, Renderer renderer) {
    return new Builder(path, renderer);
  }

  /**
   * Returns a {@link #isPlain plain} file for each renderer, with the renderer's default file name
   * in the given directory.
   */
  public static List<FileSpec> plain(Path folder, Renderer... renderers) {
    List<FileSpec> files = new ArrayList<>(renderers.length);
    for (Renderer renderer : renderers) {
      Builder file = of(folder.resolve(renderer.fileName()), renderer);
      file.plain = true;
      files.add(file.build());
    }
    return List.copyOf(files);
  }

  /** Returns whether serf-handler manages only one block of the file. */
  public boolean isBlock() {
    return block.isPresent();
  }

  /**
   * Returns whether changes are written immediately, without a check, a reload or a live update.
   */
  public boolean isSimple() {
    return check.isEmpty() && reload.isEmpty() && live.isEmpty() && waits.isNone();
  }

  /** Returns whether the output of the check and reload commands must be kept out of the log. */
  public boolean hidesOutput() {
    return !logsOutput || renderer.isSecret();
  }

  @Override
  public String toString() {
    return path.toString();
  }

  /**
   * Builds a {@link FileSpec}. If the file has a check, a reload or a live update, the debounce
   * delay defaults to {@link DebounceDelay#DEFAULT}. Not thread-safe.
   */
  public static final class Builder {
    private final Path path;
    private final Renderer renderer;
    private Optional<String> block = Optional.empty();
    private boolean inPlace;
    private FileAccess access = FileAccess.AS_IT_IS;
    private Optional<Function<Path, String>> checkFrame = Optional.empty();
    private Optional<Program> check = Optional.empty();
    private Optional<Program> reload = Optional.empty();
    private Optional<LiveUpdate> live = Optional.empty();
    private Optional<DebounceDelay> waits = Optional.empty();
    private boolean logsOutput = true;
    private Duration spread = Duration.ZERO;
    private boolean plain;

    private Builder(Path path, Renderer renderer) {
      this.path = path;
      this.renderer = renderer.at(path);
    }

    public Builder block() {
      return block("");
    }

    public Builder block(String name) {
      block = Optional.of(name);
      return this;
    }

    public Builder inPlace() {
      inPlace = true;
      return this;
    }

    public Builder access(FileAccess value) {
      access = value;
      return this;
    }

    public Builder checkFrame(Function<Path, String> value) {
      checkFrame = Optional.of(value);
      return this;
    }

    public Builder check(Program value) {
      check = Optional.of(value);
      return this;
    }

    public Builder reload(Program value) {
      reload = Optional.of(value);
      return this;
    }

    public Builder live(LiveUpdate value) {
      live = Optional.of(value.at(path));
      return this;
    }

    public Builder waits(DebounceDelay value) {
      waits = Optional.of(value);
      return this;
    }

    public Builder logsOutput(boolean value) {
      logsOutput = value;
      return this;
    }

    public Builder spread(Duration value) {
      spread = value;
      return this;
    }

    /** Returns the spec. */
    public FileSpec build() {
      boolean simple = check.isEmpty() && reload.isEmpty() && live.isEmpty();
      return new FileSpec(
          path,
          renderer,
          block,
          inPlace,
          access,
          checkFrame,
          check,
          reload,
          live,
          waits.orElse(simple ? DebounceDelay.NONE : DebounceDelay.DEFAULT),
          logsOutput,
          spread,
          plain);
    }
  }
}
