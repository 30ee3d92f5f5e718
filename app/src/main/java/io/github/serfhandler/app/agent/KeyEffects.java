package io.github.serfhandler.app.agent;

import io.github.serfhandler.config.BulkEffects;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.files.managed.Progress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Describes and awaits the file updates, reloads and commands of a key change. Thread-safe. */
record KeyEffects(ManagedFiles managed, List<FileSpec> specs, List<Rule> rules)
    implements BulkEffects {

  @Override
  public String await(Key key, Duration timeout) throws InterruptedException {
    return managed.await(key.toString(), timeout).reason();
  }

  @Override
  public Progress progress(List<Key> keys) {
    return managed.progress(keys.stream().map(Key::toString).toList());
  }

  @Override
  public List<Path> files() {
    return specs.stream().map(FileSpec::path).toList();
  }

  @Override
  public boolean isStuck(Key key) {
    return managed.progress(key.toString()).isStuck();
  }

  @Override
  public String describe(Key key) {
    List<String> effects = new ArrayList<>();
    for (FileSpec file : specs) {
      Set<String> keys = file.renderer().configuration();
      if (keys.contains(key.toString()) || keys.contains(key.product() + "/*")) {
        effects.add(
            "writes "
                + file.path()
                + file.reload().map(reload -> ", runs " + redacted(reload)).orElse(""));
      }
    }
    for (Rule rule : rules) {
      if (rule.run().isPresent() && rule.match().matches(key)) {
        effects.add("runs " + redacted(rule.run().get()));
      }
    }
    managed.readers(key.toString()).forEach(program -> effects.add("restarts " + program));
    return String.join("; ", effects);
  }

  /**
   * Formats a command without its arguments, which may be secret. The arguments of systemctl are
   * shown.
   */
  private static String redacted(Program program) {
    return program.argv().get(0).endsWith("systemctl")
        ? String.join(" ", program.argv())
        : program.toString();
  }
}
