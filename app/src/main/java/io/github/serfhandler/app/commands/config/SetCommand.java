package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.publish.DryRun;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.publish.OutdatedException;
import io.github.serfhandler.app.publish.Publication;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * {@code config set}: applies {@link FieldEdit}s to the newest content of a key, or to a new key,
 * and publishes the result. Stateless.
 *
 * <p>If another publisher changes the key concurrently, the edits are reapplied to the new version,
 * so that both changes survive. The command fails only if the other publisher changed the same
 * fields.
 */
final class SetCommand {
  private static final Setting<List<String>> REMOVE =
      Setting.option(
          "--remove", ValueTypes.texts("NAME", "\n"), null, "remove a field; may be repeated");

  /** Maximum number of attempts. In each round, one of the concurrent publishers succeeds. */
  private static final int MAX_ATTEMPTS = 20;

  private SetCommand() {}

  static Command command() {

    return PublishCommands.command(
            "config set", "sets fields of a key, creating the key if necessary", SetCommand::set)
        .arguments("PRODUCT KEY [NAME=VALUE] ...")
        .options(DryRun.OPTION, REMOVE)
        .options(Publication.ROLLING_OPTIONS);
  }

  private static int set(Invocation invocation) throws InterruptedException {
    Key key = ConfigCommands.key(invocation);
    List<FieldEdit> changes = changes(invocation);
    StringBuilder command = new StringBuilder(LocalCopy.command("set", key));
    changes.forEach(change -> command.append(' ').append(ShellWord.of(change.argument())));
    LocalCopy local = new LocalCopy(invocation);
    boolean onlyRemoves = invocation.arguments().size() == 2;
    List<FieldEdit.Result> first = List.of();
    for (int attempt = 1; ; attempt++) {
      Update base =
          onlyRemoves ? local.existing(key) : local.newest(key).orElse(Update.ofDeletion(key, 0));
      List<FieldEdit.Result> results = apply(changes, base.content().orElse(JsonObject.EMPTY));
      Optional<JsonObject> content = Optional.of(results.get(results.size() - 1).content());
      try {
        local.checkRules(base, content);
        if (attempt == 1) {
          first = results;
        } else {
          requireNoConflict(first, results, base);
        }
        List<String> lines = new ArrayList<>();
        if (base.isDeletion()) {
          lines.add(
              key + " is a new key" + (base.version().number() == 0 ? local.keyHint(key) : ""));
        }
        results.forEach(result -> lines.add(result.line()));
        return Publication.run(
            invocation, command.toString(), key, content, Optional.of(base.version()), lines);
      } catch (RejectedException e) {
        throw new FailedException(
            "%s was not changed: the new content is rejected: %s".formatted(key, e.reason()), e);
      } catch (OutdatedException e) {
        if (attempt == MAX_ATTEMPTS) {
          throw new FailedException(
              "%s was not changed: another publisher came first %d times; try again, or see: %s"
                  .formatted(key, attempt, LocalCopy.command("history", key)),
              e);
        }
        if (!local.awaitNewer(key, base.version(), content)) {
          throw local.outdatedError(key, base.version(), e);
        }
        invocation.note(
            "%s %s was published concurrently; applying the change to that version"
                .formatted(key, e.newest()));
      }
    }
  }

  private static List<FieldEdit> changes(Invocation invocation) {
    List<String> arguments = invocation.arguments().subList(2, invocation.arguments().size());
    List<FieldEdit> changes = new ArrayList<>();
    if (arguments.size() == 2 && arguments.stream().noneMatch(one -> one.matches(".*[=@].*"))) {
      throw new UsageException(
          "write the assignment as one argument: " + ShellWord.of(String.join("=", arguments)));
    }
    Function<String, byte[]> files =
        file -> PublishCommands.bytes(file, Update.MAX_FILE_BYTES, invocation);
    for (String argument : arguments) {
      changes.add(FieldEdit.parse(argument, files));
    }
    invocation.given(REMOVE).orElse(List.of()).stream()
        .map(FieldEdit::ofRemoval)
        .forEach(changes::add);
    if (changes.isEmpty()) {
      throw new UsageException("missing argument NAME=VALUE, such as port=5433");
    }
    return changes;
  }

  /** Applies the edits in order. */
  private static List<FieldEdit.Result> apply(List<FieldEdit> changes, JsonObject base) {
    List<FieldEdit.Result> results = new ArrayList<>();
    JsonObject content = base;
    for (FieldEdit change : changes) {
      FieldEdit.Result result = change.applyTo(content);
      results.add(result);
      content = result.content();
    }
    return results;
  }

  /** Fails if a concurrent publisher has set one of the edited fields to a different value. */
  private static void requireNoConflict(
      List<FieldEdit.Result> first, List<FieldEdit.Result> now, Update base) {
    for (int i = 0; i < first.size(); i++) {
      Optional<?> before = now.get(i).before();
      if (!before.equals(first.get(i).before()) && !before.equals(first.get(i).after())) {
        throw new FailedException(
            "%s was not changed: the same field was changed concurrently in %s; your change would now be: %s. To apply it, run the command again"
                .formatted(base.key(), base.version(), now.get(i).line()));
      }
    }
  }
}
