package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.publish.LocalCopy;
import io.github.serfhandler.app.publish.OutdatedException;
import io.github.serfhandler.app.publish.Publication;
import io.github.serfhandler.app.text.ShellWord;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.TooLongException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.TextDecoder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * {@code config edit}: opens the newest content of a key in an editor and publishes the saved text.
 * Confined to one thread.
 *
 * <p>The file contains the output of {@code config get} after a comment line, so {@code config
 * publish} accepts it too. If publishing fails, the file is kept, and its {@code _version} field
 * still prevents it from overwriting a newer version. If the content is invalid, the editor opens
 * again with the reason in the first line.
 */
record EditCommand(Invocation invocation, Key key, Update base) {
  /** Prefix of the comment in the first line. */
  private static final String COMMENT = "// serf-handler: ";

  /** An editor that exits within this time probably did not wait for the user. */
  private static final Duration MIN_EDIT_TIME = Duration.ofSeconds(1);

  static Command command(Map<String, String> environment) {
    return PublishCommands.command(
            "config edit",
            "opens a key in an editor and publishes the result",
            invocation -> edit(invocation, environment))
        .arguments("PRODUCT KEY")
        .options(Publication.ROLLING_OPTIONS);
  }

  private static int edit(Invocation invocation, Map<String, String> environment)
      throws IOException, InterruptedException {
    Key key = ConfigCommands.key(invocation);
    String editor = EditedFile.editor(environment);
    LocalCopy local = new LocalCopy(invocation);
    Update base = base(key, local, invocation);
    try (EditedFile file = new EditedFile(key.name() + ".json", invocation)) {
      return new EditCommand(invocation, key, base).edit(editor, file, local);
    }
  }

  /** Returns the newest version to edit. Fails early if an edit of it could not be published. */
  private static Update base(Key key, LocalCopy local, Invocation invocation)
      throws InterruptedException {
    while (true) {
      Update base = local.newest(key).orElse(Update.ofDeletion(key, 0));
      Version version = base.version();
      try {
        Publication.check(invocation, LocalCopy.command("edit", key), key, version);
        return base;
      } catch (OutdatedException e) {
        if (!local.awaitNewer(key, version, Optional.empty())) {
          throw local.outdatedError(key, version, e);
        }
      }
    }
  }

  private int edit(String editor, EditedFile file, LocalCopy local)
      throws IOException, InterruptedException {
    boolean isNew = base.isDeletion() && base.version().number() == 0;
    String near = isNew ? local.keyHint(key) : "";
    byte[] text =
        withComment(
            "%s%s Save and close this file to publish it; comments are not published"
                .formatted(isNew ? key + " is a new key" : base, near.isEmpty() ? "." : near),
            latin(LocalCommands.text(base) + "\n"));
    while (true) {
      long start = System.nanoTime();
      try {
        text = file.edit(editor, text);
        boolean isQuick = System.nanoTime() - start < MIN_EDIT_TIME.toNanos();
        if (withoutComment(text).isBlank()) {
          invocation.report("nothing was published: the file is empty");
          return ExitStatus.FAILED;
        }
        Optional<JsonObject> content = Optional.of(content(text));
        boolean isSame =
            content.map(JsonObject::compact).equals(base.content().map(JsonObject::compact));
        if (isSame || (base.isDeletion() && !file.isChanged())) {
          invocation.print("nothing was published: the content is unchanged");
          if (isQuick) {
            invocation.note(
                "if the editor is still open, add its option to wait, as in EDITOR=\"code --wait\"");
          }
          return ExitStatus.DONE;
        }
        local.checkRules(base, content);
        String command = LocalCopy.command("publish", key) + " " + file.path();
        return Publication.run(invocation, command, key, content, Optional.of(base.version()));
      } catch (RejectedException e) {
        if (!StandardStreams.inIsTerminal() || !file.isChanged()) {
          throw kept(file, "nothing was published: " + e.reason(), e);
        }
        text = withReason(text, e.reason());
      } catch (Publication.UnconfirmedException e) {
        throw e;
      } catch (OutdatedException e) {
        String reason =
            "nothing was published: %s was published while you were editing; compare with: %s"
                .formatted(e.newest(), LocalCopy.command("diff", key));
        throw kept(file, reason + " " + base.version().number(), e);
      } catch (FailedException | SerfException | TooLongException | StoreException e) {
        throw file.isChanged() ? kept(file, String.valueOf(e.getMessage()), e) : e;
      }
    }
  }

  private JsonObject content(byte[] text) {
    JsonObject json = Update.readObject(text);
    long number = base.version().number();
    if (json.member(Update.VERSION_MEMBER).isPresent()
        && Update.number(Update.VERSION_MEMBER, json) != number) {
      throw new RejectedException(
          "%s must remain %d, the version that you are editing"
              .formatted(Update.VERSION_MEMBER, number));
    }
    return json.without(Update.VERSION_MEMBER);
  }

  private static FailedException kept(EditedFile file, String message, Exception e) {
    return new FailedException(
        message + "; your changes are saved in " + ShellWord.of(file.keep().toString()), e);
  }

  /**
   * Puts the rejection reason into the first line. The text is parsed again, so that line numbers
   * in the reason are correct.
   */
  private byte[] withReason(byte[] text, String reason) {
    String rest = withoutComment(text);
    String now = reason;
    try {
      JsonObject unused = content(withComment("", rest));
    } catch (RejectedException e) {
      now = e.reason();
    }
    return withComment("not published: " + now + ". Close this file unchanged to cancel", rest);
  }

  /**
   * Returns the user's text without the comment line. It has one character for each byte, so
   * nothing is lost if it is not UTF-8.
   */
  private static String withoutComment(byte[] text) {
    String all = TextDecoder.withUnixLines(new String(text, StandardCharsets.ISO_8859_1));
    int end = all.indexOf('\n') + 1;
    return all.startsWith(COMMENT) ? all.substring(end == 0 ? all.length() : end) : all;
  }

  /** Encodes a text as UTF-8, with one character for each byte. */
  private static String latin(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }

  private static byte[] withComment(String comment, String rest) {
    return (latin(COMMENT + SafeText.escape(comment) + "\n") + rest)
        .getBytes(StandardCharsets.ISO_8859_1);
  }
}
