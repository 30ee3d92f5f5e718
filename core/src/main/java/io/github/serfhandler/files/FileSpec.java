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
 * A file to keep current, and what the programs that read it need. Use each spec in one place only:
 * its renderer and its live update may have state.
 *
 * @param path where the file is
 * @param renderer makes its content
 * @param block the name of the block that is rendered, possibly empty, if the rest of the file
 *     belongs to somebody else
 * @param inPlace whether an existing file is overwritten, so that it keeps its inode
 * @param access its mode and owner
 * @param checkFrame returns the content of a complete file that includes the new one, for a check
 *     that needs one
 * @param check checks a new file, {@link Program#FILE}, before it replaces the old one
 * @param reload makes the readers of the file read it again
 * @param live updates the running reader, so that it need not reload for each change
 * @param waits how long a change waits for more changes
 * @param logsOutput whether to log what a failed check or reload printed
 * @param spread the time over which the nodes distribute their reloads; zero to reload at once
 * @param isPlain whether each pass of discovery writes it, and waits for it: only for formats and
 *     directories of serf-handler itself, which are never slow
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

  /** Begins the spec of a file that shows what the renderer makes, without anything else. */
  public static Builder of(Path path, Renderer renderer) {
    return new Builder(path, renderer);
  }

  /** Returns {@link #isPlain} files of these formats, each with its default name in a directory. */
  public static List<FileSpec> plain(Path folder, Renderer... renderers) {
    List<FileSpec> files = new ArrayList<>(renderers.length);
    for (Renderer renderer : renderers) {
      Builder file = of(folder.resolve(renderer.fileName()), renderer);
      file.plain = true;
      files.add(file.build());
    }
    return List.copyOf(files);
  }

  /** Returns whether only one block of the file is ours. */
  public boolean isBlock() {
    return block.isPresent();
  }

  /** Returns whether changes are written at once, without a check or a reload. */
  public boolean isSimple() {
    return check.isEmpty() && reload.isEmpty() && live.isEmpty() && waits.isNone();
  }

  /** Returns whether what its programs print must not be in the log. */
  public boolean hidesOutput() {
    return !logsOutput || renderer.isSecret();
  }

  @Override
  public String toString() {
    return path.toString();
  }

  /**
   * Builds a {@link FileSpec}. By default, a change waits as {@link DebounceDelay#DEFAULT} says if
   * there is a check, a reload or a live update. Not thread-safe.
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
