package io.github.serfhandler.output;

import io.github.serfhandler.process.Program;
import io.github.serfhandler.render.Renderer;
import java.nio.file.Path;

/**
 * A file that a handler keeps up to date.
 *
 * @param file the equivalent object of the current API
 * @deprecated Use {@link io.github.serfhandler.files.FileSpec}.
 */
@Deprecated(since = "0.1", forRemoval = false)
public record FileSpec(io.github.serfhandler.files.FileSpec file) {
  /** Returns a builder for a file. */
  public static Builder of(Path path, Renderer renderer) {
    return new Builder(io.github.serfhandler.files.FileSpec.of(path, renderer));
  }

  /** Builds a spec. */
  public static final class Builder {
    private io.github.serfhandler.files.FileSpec.Builder file;

    private Builder(io.github.serfhandler.files.FileSpec.Builder file) {
      this.file = file;
    }

    /** Manages only one block of the file. */
    public Builder block() {
      file = file.block();
      return this;
    }

    /** Checks the new file before it replaces the old one. */
    public Builder check(Program program) {
      file = file.check(convert(program));
      return this;
    }

    /** Sets the command that runs after the file has changed. */
    public Builder reload(Program program) {
      file = file.reload(convert(program));
      return this;
    }

    /** Updates the running program directly when that avoids a reload. */
    public Builder live(Live live) {
      file = file.live(live);
      return this;
    }

    /** Returns the spec. */
    public FileSpec build() {
      return new FileSpec(file.build());
    }

    private static io.github.serfhandler.exec.Program convert(Program program) {
      return new io.github.serfhandler.exec.Program(
          program.argv(), program.timeout(), program.environment(), program.directory());
    }
  }
}
