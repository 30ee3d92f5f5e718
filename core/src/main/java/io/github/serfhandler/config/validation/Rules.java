package io.github.serfhandler.config.validation;

import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StagedFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.OutOfMemory;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Clock;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Validates configuration content against rules. All matching rules apply in order, each with its
 * schema first and its check second, and the first rejection is final. Thread-safe.
 *
 * <p>A check receives the proposed file on standard input, and also in a temporary file if an
 * argument is {@link Program#FILE}. A rejection reason never contains configuration values, since
 * it goes to the log and to the sender.
 */
public final class Rules implements UpdateValidator {
  private final List<Rule> rules;
  private final Path folder;
  private final System.Logger log;
  private final boolean forAuthor;
  private final ProgramRunner runner = new ProgramRunner();

  /**
   * Creates the rules.
   *
   * @param folder the folder {@code .serf-handler}, for temporary files
   * @param log receives why a check could not run, and its output if the rule logs that
   */
  public Rules(List<Rule> rules, Path folder, System.Logger log) {
    this(rules, folder, log, /* forAuthor= */ false);
  }

  private Rules(List<Rule> rules, Path folder, System.Logger log, boolean forAuthor) {
    this.rules = List.copyOf(rules);
    this.folder = folder;
    this.log = log;
    this.forAuthor = forAuthor;
  }

  /**
   * Returns a copy whose rejection reasons name JSON fields of the content. Those reasons must only
   * be shown to the content's author.
   */
  public Rules forAuthor() {
    return new Rules(rules, folder, log, /* forAuthor= */ true);
  }

  /**
   * Compiles all schemas. The daemon calls this at startup.
   *
   * @throws SchemaException if a schema cannot be used
   */
  public void prepare() {
    for (Rule rule : rules) {
      if (rule.schema().isPresent()) {
        rule.schema().get().prepare();
      }
    }
  }

  /**
   * Returns why the rules reject an update. Deletions are always accepted. If the thread is
   * interrupted, a running check is terminated.
   */
  @Override
  public Optional<String> rejection(Update update) throws InterruptedException {
    if (update.isDeletion()) {
      return Optional.empty();
    }
    try {
      for (Rule rule : rules) {
        if (rule.match().matches(update.key())) {
          Optional<String> reason = violation(rule, update.content().orElseThrow());
          if (reason.isEmpty() && rule.check().isPresent()) {
            reason = check(rule, rule.check().get(), update);
          }
          if (reason.isPresent()) {
            return reason;
          }
        }
      }
      return Optional.empty();
    } catch (OutOfMemoryError | StackOverflowError e) {
      OutOfMemory.record(e);
      // Only this content is rejected. If memory is short in general, the next allocation fails
      // too.
      return Optional.of("this node does not have enough memory to validate the value");
    }
  }

  /** Returns why a schema rejects a content, before it is published; runs no checks. */
  public Optional<String> violation(Key key, JsonObject content) throws InterruptedException {
    for (Rule rule : rules) {
      Optional<String> reason =
          rule.match().matches(key) ? violation(rule, content) : Optional.empty();
      if (reason.isPresent()) {
        return reason;
      }
    }
    return Optional.empty();
  }

  /**
   * Returns the {@code rolling} value of the first matching rule that has one. Service metadata
   * that serf-handler publishes never needs a rolling update, because no application reads it.
   */
  @Override
  public boolean requiresRollout(Key key) {
    for (Rule rule : rules) {
      if (rule.rolling().isPresent() && rule.match().matches(key)) {
        return rule.rolling().get() && !key.name().startsWith(SharedMetadata.KEY_PREFIX);
      }
    }
    return false;
  }

  /**
   * Returns the key with which a publisher asks the nodes about a product. It stands for an empty
   * change set, whose name is a hash of the rules that decide on the product's rolling updates.
   */
  public Key probe(String product) {
    String text =
        rollingRules(product)
            .map(rule -> rule.match() + "=" + rule.rolling().orElseThrow())
            .collect(Collectors.joining("\n"));
    return new ChangeSetId(HexFormat.of().toHexDigits(text.hashCode()), 0).key(product);
  }

  /** Returns whether these rules may require a rolling update that those of a probe do not. */
  public boolean mayRequireMore(Key probe) {
    return rollingRules(probe.product()).anyMatch(rule -> rule.rolling().orElseThrow())
        && !probe.equals(probe(probe.product()));
  }

  private Stream<Rule> rollingRules(String product) {
    return rules.stream()
        .filter(rule -> rule.rolling().isPresent() && rule.match().matchesProduct(product));
  }

  private Optional<String> violation(Rule rule, JsonObject content) throws InterruptedException {
    if (rule.schema().isEmpty()) {
      return Optional.empty();
    }
    Schema schema = rule.schema().get();
    try {
      return schema.violation(content, forAuthor).map(reason -> reason + " (" + schema + ")");
    } catch (SchemaException e) {
      log.log(Level.WARNING, "the rule for " + rule + " rejects all values: " + e.getMessage());
      return Optional.of(String.valueOf(e.getMessage()));
    }
  }

  private Optional<String> check(Rule rule, Program check, Update update)
      throws InterruptedException {
    byte[] bytes;
    try {
      bytes = update.fileBytes();
    } catch (RejectedException e) {
      return Optional.of(e.reason());
    }
    Program program =
        check.with(
            Map.of(
                "SERF_HANDLER_PRODUCT", update.key().product(),
                "SERF_HANDLER_KEY", update.key().name(),
                "SERF_HANDLER_VERSION", Long.toString(update.version().number())));
    ProgramResult result;
    if (!Program.takesFile(program.argv())) {
      result = runner.run(program, bytes);
    } else {
      // Created only when needed, because the event command starts faster without it.
      FileStore store = new FileStore(Clock.systemUTC(), text -> log.log(Level.WARNING, text));
      try (StagedFile file = store.temporary(folder.resolve("check.json"), bytes)) {
        result = runner.run(program.withFile(file.path()), bytes);
      } catch (StoreException e) {
        log.log(Level.WARNING, "the check for " + rule + " cannot run: " + e.getMessage());
        return Optional.of("check failed (cannot write its temporary file)");
      }
    }
    if (result.succeeded()) {
      return Optional.empty();
    }
    logFailure("the check for " + rule, rule, result, log);
    return Optional.of("check failed (" + result.reason() + ")");
  }

  /** Logs why a program could not be started, and its output if the rule allows that. */
  static void logFailure(String name, Rule rule, ProgramResult result, System.Logger log) {
    if (!result.problem().isEmpty()) {
      log.log(Level.WARNING, name + ": " + result.problem());
    }
    if (rule.logOutput()) {
      result.output().forEach(line -> log.log(Level.WARNING, name + ": " + line));
    }
  }
}
