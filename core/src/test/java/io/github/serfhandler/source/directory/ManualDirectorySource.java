package io.github.serfhandler.source.directory;

import java.nio.file.Path;
import java.util.function.LongSupplier;

/** Creates a {@link DirectorySource} with a manual clock, for tests in other packages. */
public final class ManualDirectorySource {
  private ManualDirectorySource() {}

  public static DirectorySource of(Path root, LongSupplier nanoTime) {
    return new DirectorySource(root, DirectorySource.SETTLE_TIME, 100, nanoTime);
  }
}
