package io.github.serfhandler.discovery;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.Originals;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteBatch;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.files.managed.ManagedFile;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.Utf8Buffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Writes the {@linkplain FileSpec#isPlain plain} files, and the state from which the next {@link
 * Discovery} resumes. Not thread-safe.
 *
 * <p>Every write examines every file, so it also repairs files that were edited or deleted, and
 * retries failed writes.
 */
final class DiscoveryFiles {
  private final Path confDir;
  private final FileStore store;
  private final List<ManagedFile> files = new ArrayList<>();
  private final WriteBatch batch;
  private final Utf8Buffer buffer = Utf8Buffer.compressingAbove(4 << 20);
  private final GuardStateFile guardFile;
  private GuardState savedGuard;
  private List<String> savedProducts;

  /** Loads the state that the previous process saved. */
  DiscoveryFiles(Path confDir, List<FileSpec> specs, FileStore store, Consumer<String> warnings) {
    this.confDir = confDir;
    this.store = store;
    Originals originals = store.originals(confDir.resolve(Discovery.OWN_FOLDER));
    for (FileSpec spec : specs) {
      if (spec.isPlain()) {
        files.add(new ManagedFile(spec, store, originals));
      }
    }
    this.batch = store.batch();
    this.guardFile = new GuardStateFile(store, confDir);
    this.savedGuard = guardFile.read(warnings);
    if (guardFile.isFirstFormat()) {
      specs.forEach(originals::adopt);
    }
    this.savedProducts = Discovery.lastProducts(confDir, store, warnings);
  }

  GuardState savedGuard() {
    return savedGuard;
  }

  List<String> savedProducts() {
    return savedProducts;
  }

  /** See {@link ManagedFile#needsRepair}. */
  boolean needsRepair() {
    boolean isNeeded = false;
    for (ManagedFile file : files) {
      isNeeded |= file.needsRepair();
    }
    return isNeeded;
  }

  /** Updates the files. A file that cannot be written does not affect the others. */
  PassResult write(Discovery.Pass pass) {
    PassResult result = pass.result();
    List<Path> updated = new ArrayList<>();
    List<ManagedFile> failed = new ArrayList<>();
    List<String> failures = new ArrayList<>();
    List<String> withoutInput = new ArrayList<>();
    for (ManagedFile file : files) {
      try {
        if (file.update(result.snapshot(), buffer, batch) != WriteResult.UNCHANGED) {
          updated.add(file.path());
        }
      } catch (MissingInputException e) {
        withoutInput.add(String.valueOf(e.getMessage()));
      } catch (StoreException | RenderException e) {
        failed.add(file);
        failures.add(String.valueOf(e.getMessage()));
      }
    }
    // Move failed files to the end, so that a slow failure does not delay the others in the next
    // pass.
    files.removeAll(failed);
    files.addAll(failed);
    batch.sync();
    try {
      guardFile.write(pass.guard());
      savedGuard = pass.guard();
      if (!pass.products().equals(savedProducts)) {
        String text = Checksum.add(String.join(":", pass.products()) + "\n");
        store.write(Discovery.productsFile(confDir), text.getBytes(UTF_8));
        savedProducts = pass.products();
      }
    } catch (StoreException e) {
      failures.add(String.valueOf(e.getMessage()));
    }
    return new PassResult(
        result.snapshot(), result.retained(), updated, failures, withoutInput, result.nextChange());
  }
}
