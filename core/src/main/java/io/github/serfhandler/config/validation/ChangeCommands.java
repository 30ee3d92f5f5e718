package io.github.serfhandler.config.validation;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.managed.FollowUp;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Deferral;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Tracks the pending changes for the {@code run} commands of rules: the last change of each key
 * since the command's last successful run. {@link ManagedFiles} runs the commands. Thread-safe;
 * {@link #changed} never blocks.
 *
 * <p>Rules with the same command share one run. Pending changes are saved in {@code
 * pending-commands.json} and delivered after a restart, as are those that {@link NoticedKeys}
 * reveals.
 */
public final class ChangeCommands implements KeyChange.Listener, AutoCloseable {
  /** The name of the file in {@link StateFile#FOLDER} that lists the commands that fail. */
  public static final String STATUS_FILE = "commands.json";

  /** The maximum number of keys in one run; older ones are dropped. */
  static final int MAX_KEYS = 1000;

  /** The maximum size of the changes in a variable, in bytes; Linux allows 128 KiB. */
  private static final int MAX_VARIABLE = 64 * 1024;

  private static final String MORE_CHANGES = "SERF_HANDLER_MORE_CHANGES";

  private final List<RuleCommand> commands = new ArrayList<>();
  private final Path confDir;
  private final StateFile pendingFile;
  private final StateFile statusFile;
  private final StateFile noticedFile;
  private final NoticedKeys noticed;

  /**
   * The last reported version of each key, used to ignore duplicate reports from different threads.
   */
  private final Map<Key, Reported> reported = new ConcurrentHashMap<>();

  /** A version and its JSON field order, as passed to {@link Replica.Listener#changed}. */
  private record Reported(Version version, String order) {}

  /** Creates the commands and restores the pending changes that an earlier process left behind. */
  public ChangeCommands(List<Rule> rules, FileStore store, Path confDir, System.Logger log) {
    this.confDir = confDir;
    this.pendingFile = new StateFile(store, confDir, "pending-commands.json", log);
    this.statusFile = new StateFile(store, confDir, STATUS_FILE, log);
    Map<Program, RuleCommand> byProgram = new LinkedHashMap<>();
    Set<String> names = ConcurrentHashMap.newKeySet();
    for (Rule rule : rules) {
      if (rule.run().isPresent()) {
        String name = rule.toString();
        for (int i = 2; !names.add(name); i++) {
          name = rule + " #" + i;
        }
        byProgram
            .computeIfAbsent(ManagedFiles.command(rule.run().get()), same -> new RuleCommand())
            .rules
            .put(name, rule);
      }
    }
    commands.addAll(byProgram.values());
    this.noticedFile = new StateFile(store, confDir, "noticed-keys.json", log);
    this.noticed =
        new NoticedKeys(
            rules.stream().filter(rule -> rule.run().isPresent()).map(Rule::match).toList(),
            noticedFile);
    // Without commands, leave the files alone: they may belong to another process.
    if (!commands.isEmpty()) {
      boolean unused =
          pendingFile.read(
              false,
              saved -> {
                saved.asObject().members().forEach(this::restore);
                return true;
              });
      writeStatus();
    }
  }

  /** Returns the distinct commands. */
  public List<FollowUp> followUps() {
    return List.copyOf(commands);
  }

  /** Reports a change of a key whose JSON fields are sorted. */
  @Override
  public void changed(Key key, Version version) {
    changed(key, version, "");
  }

  /** Reports a change. Changes of the same key must be reported in order. */
  @Override
  public void changed(Key key, Version version, String order) {
    changedTogether(List.of(new KeyChange(key, version, order, false, Authorship.UNKNOWN)));
  }

  /** Reports changes so that no run of a command receives only some of them. */
  @Override
  public void changedTogether(List<KeyChange> changes) {
    List<KeyChange> news = new ArrayList<>();
    for (KeyChange one : commands.isEmpty() ? List.<KeyChange>of() : changes) {
      Reported now = new Reported(one.version(), one.order());
      if (one.isRenewal()) {
        renewed(one.key(), one.version());
      } else if (!now.equals(reported.put(one.key(), now))) {
        news.add(one);
      }
    }
    for (RuleCommand command : commands) {
      List<JsonObject> matching =
          news.stream()
              .filter(one -> command.matches(one.key()))
              .map(one -> change(one.key(), one.version()))
              .toList();
      if (!matching.isEmpty()) {
        command.addAll(matching);
        command.signal.run();
      }
    }
    changes.forEach(one -> noticed.notice(one.key(), one.version()));
  }

  @Override
  public void found(String product, Map<String, KeyState> keys) {
    if (commands.isEmpty()) {
      return;
    }
    List<KeyChange> missed = new ArrayList<>();
    noticed
        .missed(product, keys)
        .forEach((key, version) -> {
          if (!reported.containsKey(key)) {
            missed.add(new KeyChange(key, version, "", false, Authorship.UNKNOWN));
          }
        });
    changedTogether(missed);
    noticed.found(product, keys);
    save(/* withStatus= */ false);
  }

  /** Records a new version with unchanged content. No command runs. */
  @Override
  public void renewed(Key key, Version version) {
    Reported before = reported.get(key);
    reported.put(key, new Reported(version, before == null ? "" : before.order));
  }

  /**
   * Makes the next report of the same version count as a change, because an application may have
   * read the edited file.
   */
  @Override
  public void edited(Key key) {
    reported.remove(key);
  }

  @Override
  public void removed(Key key) {
    reported.remove(key); // If the node rejoins the product, its files count as new.
  }

  /** Returns a change as the commands receive it. */
  private static JsonObject change(Key key, Version version) {
    return JsonObject.builder()
        .put("change", version.deleted() ? "deleted" : "updated")
        .put("key", key.name())
        .put("product", key.product())
        .put("version", version.number())
        .build();
  }

  /** Saves the pending changes for the next process. Must be called after all runs have ended. */
  @Override
  public void close() {
    if (!commands.isEmpty()) {
      save(/* withStatus= */ false);
      statusFile.remove();
    }
  }

  /** Writes the list of failing commands to the status file. */
  private void writeStatus() {
    List<JsonObject> failing = new ArrayList<>();
    for (RuleCommand command : commands) {
      if (!command.failure.isEmpty()) {
        failing.add(
            JsonObject.builder()
                .put("name", command.toString())
                .put("problem", command.failure)
                .build());
      }
    }
    statusFile.writeStatus(JsonObject.builder().put("failing", JsonArray.of(failing)));
  }

  /**
   * Restores the saved changes of a rule. If the rule has been removed, each change goes to the
   * commands that match its key.
   */
  private void restore(String name, JsonValue changes) {
    boolean exists = commands.stream().anyMatch(command -> command.rules.containsKey(name));
    for (JsonValue change : changes.asArray()) {
      for (RuleCommand command : commands) {
        if (exists ? command.rules.containsKey(name) : command.matches(key(change.asObject()))) {
          command.addAll(List.of(change.asObject()));
        }
      }
    }
  }

  @SuppressWarnings("try") // The body does not reference the deferral.
  private void save(boolean withStatus) {
    try (Deferral unused = Deferral.begin()) {
      synchronized (this) { // An older state must not overwrite a newer one.
        if (withStatus) {
          writeStatus();
        }
        writePending();
      }
    }
  }

  /** Writes the pending changes by rule, or removes the file if there are none. */
  private void writePending() {
    String keys = noticed.text(); // These must not get ahead of the pending changes.
    JsonObject.Builder all = JsonObject.builder();
    for (RuleCommand command : commands) {
      List<JsonObject> changes = command.changes();
      if (!changes.isEmpty()) {
        all.put(command.rules.keySet().iterator().next(), JsonArray.of(changes));
      }
    }
    JsonObject pending = all.build();
    if (pending.size() == 0) {
      pendingFile.remove();
    } else {
      pendingFile.write(pending.compact() + "\n");
    }
    if (pendingFile.isWritten()) {
      noticedFile.write(keys);
    }
  }

  /**
   * Returns a listener for a short-lived process, which runs the commands sequentially, once for
   * each change.
   */
  public static Replica.Listener runOnce(List<Rule> rules, Path confDir, System.Logger log) {
    return new Replica.Listener() {
      @Override
      public void changed(Key key, Version version) {
        try {
          for (Rule rule : rules) {
            if (rule.run().isPresent() && rule.match().matches(key)) {
              runOnce(rule, List.of(change(key, version)), confDir, log);
            }
          }
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt(); // The caller reports the timeout of the handler.
        }
      }
    };
  }

  private static void runOnce(Rule rule, List<JsonObject> changes, Path confDir, System.Logger log)
      throws InterruptedException {
    FollowUp.Changes input = input(changes, confDir, false);
    Program program = rule.run().orElseThrow().with(input.variables());
    ProgramResult result =
        new ProgramRunner().runWithoutKilling(program, input.input(), rule.logOutput());
    String name = "the run command of the rule for " + rule;
    if (result.end() == ProgramResult.End.TIMED_OUT) {
      log.log(
          Level.WARNING,
          name
              + " has exceeded its timeout; it continues in the background and is not retried if it fails");
    } else if (!result.succeeded()) {
      log.log(Level.WARNING, name + " failed: " + result.reason(program));
      if (rule.logOutput()) {
        result.output().forEach(line -> log.log(Level.WARNING, name + ": " + line));
      }
    }
  }

  private static FollowUp.Changes input(List<JsonObject> changes, Path confDir, boolean more) {
    JsonObject last = changes.get(changes.size() - 1);
    Key key = key(last);
    String json = JsonArray.of(changes).compact();
    byte[] bytes = (json + "\n").getBytes(StandardCharsets.UTF_8);
    Map<String, String> variables = new TreeMap<>();
    variables.put("SERF_HANDLER_PRODUCT", key.product());
    variables.put("SERF_HANDLER_KEY", key.name());
    variables.put("SERF_HANDLER_VERSION", last.required("version").compact());
    variables.put("SERF_HANDLER_FILE", key.file(confDir).toAbsolutePath().toString());
    variables.put("SERF_HANDLER_CHANGE", last.required("change").asText());
    if (bytes.length <= MAX_VARIABLE) {
      variables.put("SERF_HANDLER_CHANGES", json);
    }
    if (more) {
      variables.put(MORE_CHANGES, "true");
    }
    Set<String> keys =
        changes.stream().map(change -> key(change).toString()).collect(Collectors.toSet());
    return new FollowUp.Changes(keys, variables, bytes);
  }

  private static Key key(JsonObject change) {
    return new Key(change.required("product").asText(), change.required("key").asText());
  }

  /** The command of one rule, or of several rules that share the same command. */
  private final class RuleCommand implements FollowUp {
    /** The rules by their unique names. */
    private final Map<String, Rule> rules = new LinkedHashMap<>();

    private volatile Runnable signal = () -> {};
    private volatile String failure = "";

    /** The last change of each key by {@code PRODUCT/KEY}, the newest last. */
    @GuardedBy("this")
    private final Map<String, JsonObject> pending = new LinkedHashMap<>();

    @GuardedBy("this")
    private boolean dropped;

    boolean matches(Key key) {
      return rules.values().stream().anyMatch(rule -> rule.match().matches(key));
    }

    synchronized void addAll(List<JsonObject> changes) {
      for (JsonObject change : changes) {
        String key = key(change).toString();
        pending.remove(key); // Remove the key first, so that it becomes the newest entry.
        pending.put(key, change);
        if (pending.size() > MAX_KEYS) {
          pending.remove(pending.keySet().iterator().next());
          dropped = true;
        }
      }
    }

    synchronized List<JsonObject> changes() {
      return List.copyOf(pending.values());
    }

    private Duration longest(Function<Rule, Duration> time) {
      return rules.values().stream().map(time).max(Duration::compareTo).orElseThrow();
    }

    @Override
    public Program program() {
      Program any = rules.values().iterator().next().run().orElseThrow();
      return any.with(longest(rule -> rule.run().orElseThrow().timeout()));
    }

    @Override
    public Duration quiet() {
      return longest(Rule::quiet);
    }

    @Override
    public Duration spread() {
      return longest(Rule::spread);
    }

    @Override
    public boolean logsOutput() {
      return rules.values().stream().allMatch(Rule::logOutput);
    }

    @Override
    public void onChange(Runnable next) {
      signal = next;
    }

    @Override
    public synchronized boolean isPending() {
      return !pending.isEmpty();
    }

    @Override
    public synchronized boolean isPending(String key) {
      return pending.containsKey(key);
    }

    @Override
    public Changes pending() {
      save(/* withStatus= */ false);
      synchronized (this) {
        return pending.isEmpty()
            ? Changes.NONE
            : input(List.copyOf(pending.values()), confDir, dropped);
      }
    }

    @Override
    public Changes without(Set<String> keys, Changes all) {
      List<JsonObject> left = new ArrayList<>();
      for (JsonValue each : JsonValue.parse(all.input()).asArray()) {
        JsonObject change = each.asObject();
        if (!keys.contains(key(change).toString())) {
          left.add(change);
        }
      }
      return left.isEmpty()
          ? Changes.NONE
          : input(left, confDir, all.variables().containsKey(MORE_CHANGES));
    }

    @Override
    public void ended(Changes handled, String why) {
      failure = why;
      if (why.isEmpty()) {
        forget(handled);
      }
      save(/* withStatus= */ true);
    }

    /** Discards the changes that a run has handled. Later changes of the same keys are kept. */
    private synchronized void forget(Changes handled) {
      if (!handled.isEmpty()) {
        JsonValue.parse(handled.input())
            .asArray()
            .forEach(change -> pending.remove(key(change.asObject()).toString(), change));
        dropped = false;
      }
    }

    @Override
    public String toString() {
      return String.join(", ", rules.keySet());
    }
  }
}
