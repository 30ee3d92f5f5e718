package io.github.serfhandler.handler;

import io.github.serfhandler.catalog.View;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.managed.ManagedFiles;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A handler for nodes that run a load balancer or another program that reads generated service
 * files. It updates these files in addition to those of {@link ConsumerHandler}. Each new file is
 * validated before it replaces the old one. Afterwards the program is reloaded, once for all files
 * that share a reload command.
 *
 * <p>If a check fails, the old file is kept and the call fails with the reason. A failed or
 * interrupted reload is retried at the next member event, even by the next process. Until then,
 * {@code drain --wait} reports that this node still has the service in rotation.
 *
 * <p>Each event that changes a file causes a reload. To debounce changes, use the setting {@code
 * files.render} of {@code agent}.
 */
public class BalancedConsumerHandler extends ConsumerHandler {
  private final List<FileSpec> files;

  @SuppressWarnings("deprecation")
  private final @Nullable Reload reload;

  /**
   * Creates a handler for the given files, which no other handler or setting may write.
   *
   * @throws IllegalArgumentException if two files have the same path
   */
  public BalancedConsumerHandler(FileSpec... files) {
    this.files = List.of(files);
    this.reload = null;
    ManagedFiles.requireDistinct(this.files);
  }

  /** Creates a handler without files. */
  public BalancedConsumerHandler() {
    this(new FileSpec[0]);
  }

  /**
   * Creates a handler for files.
   *
   * @deprecated Use {@link #BalancedConsumerHandler(FileSpec...)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public BalancedConsumerHandler(io.github.serfhandler.output.FileSpec... files) {
    this(
        Arrays.stream(files)
            .map(io.github.serfhandler.output.FileSpec::file)
            .toArray(FileSpec[]::new));
  }

  /**
   * Creates a handler without files that reloads a program when the visible services change.
   *
   * @deprecated Override {@link #servicesChanged}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public BalancedConsumerHandler(Reload reload) {
    this.files = List.of();
    this.reload = reload;
  }

  @Override
  protected void servicesChanged(View view) throws Exception {
    if (reload != null) {
      reload.reload(view);
    }
  }

  @Override
  boolean reactsToChanges() {
    return reload != null || super.reactsToChanges();
  }

  /** A restart of the daemon is no reason to reload a program. */
  @Override
  boolean needsFirstCall() {
    return super.needsFirstCall() && super.reactsToChanges();
  }

  @Override
  void passed(PassResult pass) throws Exception {
    ManagedFiles.Result result =
        ManagedFiles.updateOnce(files, store(node()), node().confDir(), pass.snapshot());
    List<String> failures = new ArrayList<>(result.failures());
    failures.addAll(result.warnings());
    if (!failures.isEmpty()) {
      throw new HandlerException(String.join("; ", failures));
    }
  }
}
