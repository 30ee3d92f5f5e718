package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.publish.ImportedKey;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.publish.Publication;
import io.github.serfhandler.app.publish.SetPublication;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ChangeSetId.Membership;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * {@code config rollback --set}: publishes the values that a change set has replaced, as another
 * set, and deletes the keys that it has added. Used once, by one thread.
 */
final class SetRollback {
  static final Setting<String> OPTION =
      Setting.option(
          "--set",
          ValueTypes.freeText("ID"),
          null,
          "undo the change set with this ID, which history shows");

  private final Invocation invocation;
  private final LocalCopy local;
  private final String product;
  private final String id;

  /** The version that each key is to get back. */
  private final Map<Key, Version> targets = new TreeMap<>();

  /** The keys whose earlier version this node lacks. */
  private final List<String> missing = new ArrayList<>();

  private final List<String> changedLater = new ArrayList<>();
  private int size;
  private int found;

  SetRollback(Invocation invocation, String id) {
    this.invocation = invocation;
    this.local = new LocalCopy(invocation);
    this.product = ConfigCommands.legal("product", invocation.arguments().get(0));
    this.id = id;
  }

  int run() throws InterruptedException {
    String command =
        "serf-handler config rollback %s --set=%s".formatted(product, SafeText.escape(id));
    try (SerfClient client = Factories.client(invocation.settings());
        SetPublication publication = new SetPublication(invocation, client, command, product)) {
      for (String name : local.store().names(product)) {
        examine(new Key(product, name));
      }
      check();
      for (Map.Entry<Key, Version> target : targets.entrySet()) {
        Key key = target.getKey();
        Optional<JsonObject> content = local.content(key, target.getValue());
        String name = shown(key);
        try {
          publication.add(ImportedKey.replacing(name, key, content));
        } catch (FailedException e) {
          throw new FailedException("cannot roll back %s: %s".formatted(name, e.getMessage()), e);
        }
      }
      List<String> failed = new ArrayList<>();
      publication.publish((name, reason) -> failed.add(name + ": " + reason));
      if (!failed.isEmpty()) {
        throw new FailedException("these keys were not rolled back: " + Names.of(failed, "; ", 10));
      }
    }
    return ExitStatus.DONE;
  }

  private void examine(Key key) throws InterruptedException {
    List<Entry> history = local.store().history(key);
    for (Entry entry : history) {
      Membership member = ChangeSetId.membership(entry.authorship()).orElse(null);
      if (member == null || !member.set().name().equals(id)) {
        continue;
      }
      if (member.isFromSource() && !invocation.value(Publication.FORCE)) {
        throw new FailedException(
            "nothing was rolled back: change set %s comes from a configuration source, which would overwrite a rollback; revert the change there, as with git revert, or stop watching the source and add --force"
                .formatted(id));
      }
      found++;
      size = member.set().size();
      Version newest = history.get(0).version();
      Optional<Version> before =
          member.replaced() < 0
              ? Optional.of(Version.ofDeletion(0))
              : history.stream()
                  .map(Entry::version)
                  .filter(one -> one.number() == member.replaced())
                  .findFirst();
      boolean isUndone = before.filter(newest::hasContentOf).isPresent();
      if (!isUndone
          && !newest.hasContentOf(entry.version())
          && !invocation.value(Publication.FORCE)) {
        changedLater.add(shown(key));
      } else if (before.isPresent()) {
        targets.put(key, before.get());
      } else {
        missing.add(shown(key));
      }
      return;
    }
  }

  private String shown(Key key) throws InterruptedException {
    return PlainPair.name(local.store(), key).orElse(key.toString());
  }

  private void check() {
    if (found == 0 && !local.store().products().contains(product)) {
      throw new FailedException(
          "cannot roll back %s: this node does not have its keys; %s"
              .formatted(product, LocalCopy.SEE_LIST));
    } else if (found == 0) {
      throw new FailedException(
          "this node's history has no change set %s of %s; see: serf-handler history %2$s"
              .formatted(SafeText.quote(id), product));
    }
    if (!missing.isEmpty()) {
      throw new FailedException(
          "nothing was rolled back: this node lacks the earlier values of %s; run the command on the node that published the set, or import a backup"
              .formatted(Names.of(missing)));
    }
    if (!changedLater.isEmpty()) {
      invocation.warn(
          "keeping the later changes of %s; to undo them too, add --force"
              .formatted(Names.of(changedLater)));
    }
    if (found < size) {
      invocation.warn(
          "%d of the %d keys are not rolled back, because this node's history does not have their versions from the set"
              .formatted(size - found, size));
    }
  }
}
