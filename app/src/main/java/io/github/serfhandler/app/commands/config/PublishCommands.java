package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.commands.config.input.InputFile;
import io.github.serfhandler.app.publish.DryRun;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.publish.OutdatedException;
import io.github.serfhandler.app.publish.Publication;
import io.github.serfhandler.app.publish.Purge;
import io.github.serfhandler.app.publish.RollingPublication;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.settings.validation.UnusableKeys;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** The commands that change a key on all nodes: publish, delete and rollback. Stateless. */
public final class PublishCommands {
  private static final String STANDARD_INPUT = "-";

  private static final Setting<Long> TO =
      Setting.option(
          "--to",
          ValueTypes.version(),
          null,
          "version to roll back to (default: the newest with different content)");

  private PublishCommands() {}

  /** Creates a command with the settings needed for publishing. */
  public static Command command(String name, String summary, Command.Work work) {
    return new Command(
            name,
            summary,
            invocation -> {
              UnusableKeys.rejectOption(invocation.settings());
              return work.run(invocation);
            })
        .settings(
            "rpc conf_dir products config.trusted config.fleet config.signing_key_file"
                + " config.event_limit config.query_limit");
  }

  static Command publish() {
    return command("config publish", "publishes a new version of a key", PublishCommands::publish)
        .options(DryRun.OPTION)
        .options(Publication.ROLLING_OPTIONS)
        .arguments("PRODUCT KEY [FILE]");
  }

  private static int publish(Invocation invocation) throws IOException, InterruptedException {
    Key key = ConfigCommands.key(invocation);
    JsonObject json = read(invocation.argument(2).orElse(STANDARD_INPUT), invocation);
    JsonObject content = json.without(Update.VERSION_MEMBER);
    LocalCopy local = new LocalCopy(invocation);
    Optional<Version> base =
        json.member(Update.VERSION_MEMBER).isPresent()
            ? Optional.of(local.ofNumber(key, Update.number(Update.VERSION_MEMBER, json)))
            : Optional.empty();
    String name = LocalCopy.withoutExtension(key);
    if (!name.equals(key.name()) && local.store().newest(key).isEmpty()) {
      invocation.warn(
          "the file of %s is %s.json%s"
              .formatted(key, key.name(), NameSuggestions.suggestion(name)));
    }
    local.checkSchemas(key, content);
    warnOfChangedNumbers(invocation, key, local.store(), base, content);
    String command =
        LocalCopy.command("publish", key)
            + invocation.argument(2).map(file -> " " + file).orElse("");
    return Publication.run(invocation, command, key, Optional.of(content), base);
  }

  /**
   * Warns about rounded numbers by comparing the content with its base version, or else with the
   * newest version.
   */
  private static void warnOfChangedNumbers(
      Invocation invocation, Key key, LocalStore store, Optional<Version> base, JsonObject content)
      throws InterruptedException {
    Optional<Version> before = base.isPresent() ? base : store.newest(key);
    Optional<JsonObject> old =
        before.isPresent() ? store.content(key, before.get()) : Optional.empty();
    List<String> paths = old.map(json -> ChangedNumbers.of(json, content)).orElse(List.of());
    if (!paths.isEmpty()) {
      invocation.warn(
          "%s: some numbers have different digits than in %s: %s. Programs such as jq may round numbers; compare with: %s"
              .formatted(
                  key,
                  before.orElseThrow(),
                  SafeText.escape(Names.of(paths)),
                  LocalCopy.command("diff", key)));
    }
  }

  private static JsonObject read(String file, Invocation invocation) {
    String name = file.equals(STANDARD_INPUT) ? "standard input" : SafeText.escape(file);
    byte[] bytes = bytes(file, Update.MAX_FILE_BYTES, invocation);
    try {
      return InputFile.parse(file, bytes, note -> invocation.warn(name + ": " + note));
    } catch (RejectedException e) {
      if (bytes.length == 0 && invocation.argument(2).isEmpty()) {
        requireKey(invocation.arguments().get(0), invocation.arguments().get(1));
      }
      throw new FailedException(name + ": " + e.reason(), e);
    }
  }

  /** Fails if the user omitted the key, so that the file name took its place. */
  private static void requireKey(String product, String key) {
    if (key.contains(".") && Files.isRegularFile(Path.of(key))) {
      throw new FailedException(
          "the KEY argument is missing before the file; use: serf-handler config publish %s KEY %s"
              .formatted(product, key));
    }
  }

  /** Reads at most {@code max + 1} bytes from a file, or from standard input for {@code -}. */
  public static byte[] bytes(String file, int max, Invocation invocation) {
    boolean isStandardInput = file.equals(STANDARD_INPUT);
    String name = isStandardInput ? "standard input" : SafeText.escape(file);
    if (isStandardInput && StandardStreams.inIsTerminal()) {
      String hint = "Type the content and press Ctrl-D, or press Ctrl-C and specify a FILE";
      invocation.note(hint);
    }
    try (InputStream in =
        isStandardInput ? StandardStreams.in() : Files.newInputStream(Path.of(file))) {
      return in.readNBytes(max + 1);
    } catch (IOException | InvalidPathException e) {
      boolean namesFile = e instanceof FileSystemException known && name.equals(known.getFile());
      String what = namesFile ? "" : name + ": ";
      throw new FailedException("cannot read " + what + FailedException.describe(e), e);
    }
  }

  static Command delete() {
    return command(
            "config delete", "deletes a key on the nodes of a product", PublishCommands::delete)
        .options(DryRun.OPTION, Purge.OPTION)
        .options(Publication.OPTIONS)
        .arguments("PRODUCT KEY");
  }

  private static int delete(Invocation invocation) throws IOException, InterruptedException {
    Key key = PairNames.key(invocation);
    if (invocation.value(Purge.OPTION)) {
      return Purge.run(invocation, key);
    }
    return Publication.run(
        invocation, LocalCopy.command("delete", key), key, Optional.empty(), Optional.empty());
  }

  static Command rollback() {

    return command(
            "config rollback",
            "republishes an earlier version of a key or change set, or aborts a rolling update",
            PublishCommands::rollback)
        .arguments("PRODUCT [KEY]")
        .options(TO, SetRollback.OPTION, Publication.FORCE, DryRun.OPTION)
        .options(Publication.ROLLING_OPTIONS);
  }

  private static int rollback(Invocation invocation) throws IOException, InterruptedException {
    Optional<String> set = invocation.given(SetRollback.OPTION);
    if (set.isPresent() == invocation.argument(1).isPresent()) {
      throw new UsageException(
          set.isPresent()
              ? "--set undoes all keys of a change set; omit the KEY"
              : "missing argument KEY; specify a key, or --set=ID");
    }
    for (Setting<?> option :
        set.isPresent() ? List.of(TO, Publication.VERSION) : List.of(Publication.FORCE)) {
      if (invocation.given(option).isPresent()) {
        throw new UsageException(
            option + (set.isPresent() ? " needs a KEY" : " needs --set") + "; omit the option");
      }
    }
    if (set.isPresent()) {
      return new SetRollback(invocation, set.get()).run();
    }
    Key key = PairNames.key(invocation);
    Optional<Long> to = invocation.given(TO);
    if (to.isEmpty() && RollingPublication.end(invocation, key)) {
      // A rolling update was aborted, so the previous version is still the published one.
      return ExitStatus.DONE;
    }
    LocalCopy local = new LocalCopy(invocation);
    List<Entry> history = local.history(key);
    String command = LocalCopy.command("rollback", key);
    if (to.isPresent()) {
      Version version = LocalCopy.version(key, history, to.get());
      return Publication.run(
          invocation,
          command + " --to=" + to.get(),
          key,
          local.content(key, version),
          Optional.empty());
    }
    Version newest = history.get(0).version();
    Optional<Version> previous = local.store().previous(key);
    if (previous.isPresent()) {
      // Pass the base version: "previous" is correct only if this node has the newest version.
      Optional<JsonObject> content = local.content(key, previous.get());
      try {
        return Publication.run(invocation, command, key, content, Optional.of(newest));
      } catch (OutdatedException e) {
        throw new FailedException(
            "cannot roll back %s: this node has %s, but %s exists; run the command on a node that has that version, or specify --to"
                .formatted(key, newest, e.newest()),
            e);
      }
    }
    throw new FailedException(
        "cannot roll back %s: this node's history has no content that differs from %s; publish the content that you want"
            .formatted(key, newest));
  }
}
