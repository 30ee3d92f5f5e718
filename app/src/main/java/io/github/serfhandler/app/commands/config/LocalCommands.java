package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStore.Drift;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The commands that show and restore this node's copy of the configuration. Stateless. */
final class LocalCommands {

  private static final int SHORT_HASH = 12;

  private static final Setting<Long> VERSION =
      Setting.option(
          "--version", ValueTypes.version(), null, "version to print (default: the newest)");

  private static final Setting<Boolean> FILE =
      Setting.ofSwitch(
          "--file", "compare the newest version with the file on disk, to show local edits");

  private LocalCommands() {}

  private static Command command(String name, String summary, Command.Work work) {
    return new Command(name, summary, work).settings("conf_dir config.history config.mode");
  }

  static Command get() {
    return command("config get", "prints the content of a key", LocalCommands::get)
        .arguments("PRODUCT KEY")
        .options(VERSION, Rows.JSON_ONLY);
  }

  private static int get(Invocation invocation) throws InterruptedException {
    Key key = PairNames.key(invocation);
    LocalCopy local = new LocalCopy(invocation);
    Optional<Long> number = invocation.given(VERSION);
    if (number.isEmpty()) {
      invocation.printData(text(local.existing(key)));
      return ExitStatus.DONE;
    }
    Version version = LocalCopy.version(key, local.history(key), number.get());
    if (version.deleted()) {
      throw LocalCopy.deleted(key, version);
    }
    invocation.printData(
        text(new Update(key, version, local.content(key, version), Optional.empty())));
    return ExitStatus.DONE;
  }

  /** Formats the content with its version field, so that it can be edited and published again. */
  static String text(Update update) {
    JsonValue number = JsonValue.of(update.version().number());
    JsonObject file = update.content().orElse(JsonObject.EMPTY).with(Update.VERSION_MEMBER, number);
    // Limit the indentation, so that the text stays short enough to publish again.
    byte[] text = file.indented(Update.MAX_FILE_BYTES - 1).toByteArray();
    return new String(text, StandardCharsets.UTF_8);
  }

  static Command list() {
    return command("config list", "lists the configuration keys on this node", LocalCommands::list)
        .arguments("[PRODUCT]")
        .options(Rows.FORMAT);
  }

  private static int list(Invocation invocation) throws InterruptedException {
    LocalCopy local = new LocalCopy(invocation);
    Set<String> products = local.store().products();
    String selected = invocation.argument(0).orElse("");
    List<ListedKey> rows = new ArrayList<>();
    if (!selected.isEmpty()) {
      addKeys(ConfigCommands.legal("product", selected), local, rows);
    } else {
      for (String product : products) {
        try {
          addKeys(product, local, rows);
        } catch (RejectedException e) {
          invocation.warn(product + ": " + e.reason());
        }
      }
    }
    if (rows.isEmpty() && (selected.isEmpty() || products.isEmpty())) {
      String directory = invocation.settings().text(SettingsTable.CONF_DIR);
      invocation.note("no configuration in " + directory + "; see --conf-dir");
    } else if (rows.isEmpty()) {
      String hint = NameSuggestions.hint(selected, List.copyOf(products));
      invocation.note(
          "this node has no keys of the product %s%s"
              .formatted(selected, hint.isEmpty() ? "; see: serf-handler config list" : hint));
    }
    table(rows, invocation.value(Rows.FORMAT)).print(invocation);
    return ExitStatus.DONE;
  }

  /**
   * A row of {@code config list}.
   *
   * @param pairName the name in Consul's KV API; null for ordinary configuration
   */
  private record ListedKey(
      Key key,
      @Nullable Long version,
      long bytes,
      String updated,
      String origin,
      String state,
      @Nullable String pairName) {}

  /**
   * Builds the table, listing KV pairs after the other keys of their product. The NAME column
   * appears only if there are pairs.
   */
  private static Rows table(List<ListedKey> keys, boolean isJson) {
    Rows rows =
        new Rows("product", "key", "version", "bytes", "updated", "origin", "state", "name")
            .optional("name");
    keys.sort(
        Comparator.comparing((ListedKey row) -> row.key().product())
            .thenComparing(row -> Objects.requireNonNullElse(row.pairName(), "")));
    for (ListedKey row : keys) {
      rows.add(
          row.key().product(),
          row.key().name(),
          row.version(),
          row.bytes(),
          row.updated(),
          isJson ? row.origin() : HistoryText.origin(row.origin()),
          row.state(),
          row.pairName());
    }
    return rows;
  }

  private static void addKeys(String product, LocalCopy local, List<ListedKey> rows)
      throws InterruptedException {
    for (Map.Entry<String, KeyState> state : local.store().states(product).entrySet()) {
      String name = state.getKey();
      if (NodeMetadata.isKey(name)) {
        continue;
      }
      Key key = new Key(product, name);
      String drift = ConfigStatus.word(state.getValue().drift());
      Entry entry = state.getValue().newest().orElse(null);
      if (entry == null) {
        Optional<Update> file = local.unmanaged(key);
        Long version = file.map(update -> update.version().number()).orElse(null);
        int size = file.flatMap(Update::content).map(json -> json.canonical().length).orElse(0);
        rows.add(new ListedKey(key, version, size, "", "", drift, null));
      } else {
        String word = entry.version().deleted() ? "deleted" : "ok";
        rows.add(
            new ListedKey(
                key,
                entry.version().number(),
                entry.size(),
                entry.time(),
                entry.origin(),
                drift.isEmpty() ? word : drift,
                PlainPair.name(local.store(), key).orElse(null)));
      }
    }
  }

  static Command history() {
    return command(
            "config history", "lists the published versions of a key", LocalCommands::history)
        .arguments("PRODUCT KEY")
        .options(Rows.FORMAT);
  }

  private static int history(Invocation invocation) throws InterruptedException {
    Rows rows =
        new Rows("version", "time", "origin", "bytes", "sha256", "state", "by", "message", "set")
            .optional("set");
    Key key = PairNames.key(invocation);
    LocalCopy local = new LocalCopy(invocation);
    List<Entry> history = local.history(key);
    boolean isJson = invocation.value(Rows.FORMAT);
    for (Entry entry : history) {
      Version version = entry.version();
      String hash = version.sha256();
      boolean isShort = !isJson && !version.deleted();
      String state = isJson ? "kept" : entry.equals(history.get(0)) ? "current" : "superseded";
      rows.add(
          version.number(),
          entry.time(),
          isJson ? entry.origin() : HistoryText.origin(entry.origin()),
          entry.size(),
          isShort ? hash.substring(0, SHORT_HASH) : hash,
          version.deleted() ? "deleted" : state,
          ChangeSetId.author(entry.authorship()),
          entry.authorship().message(),
          ChangeSetId.of(entry.authorship()).map(ChangeSetId::name).orElse(null));
    }
    rows.print(invocation);
    if (!isJson) {
      invocation.out().flush();
      HistoryText.unlisted(local.store(), key, history).forEach(invocation::note);
    }
    return ExitStatus.DONE;
  }

  static Command diff() {
    return command("config diff", "compares two versions of a key", LocalCommands::diff)
        .arguments("PRODUCT KEY [V1 [V2]]")
        .options(FILE);
  }

  private static int diff(Invocation invocation) throws InterruptedException {
    Key key = PairNames.key(invocation);
    LocalCopy local = new LocalCopy(invocation);
    Optional<Long> first = invocation.argument(2).map(ValueTypes.version()::parse);
    Optional<Long> second = invocation.argument(3).map(ValueTypes.version()::parse);
    List<Entry> history = local.history(key);
    Version newest = history.get(0).version();
    if (invocation.value(FILE)) {
      if (first.isPresent()) {
        throw new UsageException(
            "--file always compares with the newest version; omit the version numbers");
      }
      invocation.printDiff(fileDiff(key, local, newest));
      return ExitStatus.DONE;
    }
    if (first.isEmpty() && history.size() < 2) {
      throw new FailedException(
          "this node has only one version of %s (version %d), so there is nothing to compare"
              .formatted(key, newest.number()));
    }
    Version old =
        first.isPresent() ? LocalCopy.version(key, history, first.get()) : history.get(1).version();
    Version next = second.isPresent() ? LocalCopy.version(key, history, second.get()) : newest;
    invocation.printDiff(
        LineDiff.of(
            key + " " + old, lines(key, local, old), key + " " + next, lines(key, local, next)));
    return ExitStatus.DONE;
  }

  private static List<String> lines(Key key, LocalCopy local, Version version)
      throws InterruptedException {
    return LocalCopy.lines(local.content(key, version));
  }

  /**
   * Compares the published version with the raw text of the file, even if that is not valid
   * configuration.
   */
  private static List<String> fileDiff(Key key, LocalCopy local, Version newest)
      throws InterruptedException {
    Optional<JsonObject> content = local.content(key, newest);
    byte[] published =
        content.isPresent()
            ? Update.of(key, newest.number(), content.get()).fileBytes()
            : new byte[0];
    byte[] file = local.store().file(key).start();
    return LineDiff.of(
        key + " " + newest,
        new String(published, StandardCharsets.UTF_8).lines().toList(),
        SafeText.escape(local.file(key).toString()),
        new String(file, StandardCharsets.UTF_8).lines().map(SafeText::escape).toList());
  }

  static Command restore() {
    return command(
            "config restore", "reverts local edits to a configuration file", LocalCommands::restore)
        .arguments("PRODUCT KEY");
  }

  private static int restore(Invocation invocation) throws InterruptedException {
    Key key = PairNames.key(invocation);
    LocalCopy local = new LocalCopy(invocation);
    List<Entry> unused = local.history(key); // Fails if the key has no history.
    if (local.store().state(key).drift().equals(Optional.of(Drift.TRYING))) {
      throw new FailedException(
          "cannot restore %s: its file holds the staged version of a rolling update, not a local edit; to abort the update, run: %s"
              .formatted(key, LocalCopy.command("rollback", key)));
    }
    UpdateResult result =
        local
            .store()
            .restore(key)
            .orElseThrow(() ->
                new FailedException(
                    "cannot restore %s: its history file is corrupt; wait for this node to fetch the key from other nodes, or publish it again"
                        .formatted(key)));
    result.notice().ifPresent(notice -> invocation.note(SafeText.escape(notice)));
    invocation.print((result.changed() ? "restored " : "unchanged ") + key + " " + result.stored());
    return ExitStatus.DONE;
  }
}
