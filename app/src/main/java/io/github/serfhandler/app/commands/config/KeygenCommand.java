package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.config.sync.PeerSecret;
import io.github.serfhandler.files.Directories;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** {@code config keygen}: creates a signing key pair for a publisher, or a peer secret. */
final class KeygenCommand {
  private static final Setting<Path> OUT =
      Setting.option(
          "--out", ValueTypes.path("FILE"), null, "output file (default: NAME.key or peer.secret)");

  private static final Setting<Boolean> PEER =
      Setting.ofSwitch(
          "--peer", "generate a peer secret (peer.secret_file) instead of a signing key");

  private KeygenCommand() {}

  static Command command() {
    return new Command(
            "config keygen", "generates a signing key or a peer secret", KeygenCommand::run)
        .arguments("[NAME]")
        .options(OUT, PEER)
        .settings("");
  }

  private static int run(Invocation invocation) {
    if (invocation.value(PEER)) {
      if (!invocation.arguments().isEmpty()) {
        throw new UsageException("--peer takes no name; use: config keygen --peer");
      }
      Path file = invocation.given(OUT).orElse(Path.of("peer.secret"));
      write(file, PeerSecret.generate() + "\n");
      invocation.note(
          "The peer secret was written to "
              + SafeText.escape(file.toString())
              + "; keep it private");
      invocation.note("Copy the file to all nodes and set peer.secret_file to its path");
      return ExitStatus.DONE;
    }
    if (invocation.arguments().isEmpty()) {
      throw new UsageException("the key name is missing; for example: config keygen ops");
    }
    String name = ConfigCommands.legal("name", invocation.arguments().get(0));
    Path file = invocation.given(OUT).orElse(Path.of(name + ".key"));
    SigningKey.Pair pair = SigningKey.generate(name);
    write(file, pair.text());
    invocation.print(pair.publicKey().text());
    invocation.note("The private key is in " + file + ": keep it secret, and a copy of it safe");
    invocation.note(
        "Pass the printed line to serf-handler init --trust, or on each existing member to serf-handler join --trust");
    invocation.note(
        "If you configured Serf yourself, add it to config.trusted on every node and run: systemctl reload serf-handler");
    invocation.note(
        "Then publish with: serf-handler config publish --signing-key=" + file + " ...");
    return ExitStatus.DONE;
  }

  private static void write(Path file, String text) {
    try (FileChannel channel =
        FileChannel.open(
            file,
            Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))) {
      try {
        Channels.newOutputStream(channel).write(text.getBytes(StandardCharsets.UTF_8));
        channel.force(true);
        Directories.sync(file.toAbsolutePath().resolveSibling("."));
      } catch (IOException e) {
        Files.delete(file); // Otherwise the next attempt would fail because the file exists.
        throw e;
      }
    } catch (FileAlreadyExistsException e) {
      throw new FailedException(
          SafeText.escape(file.toString())
              + ": the file already exists, and keys are never overwritten; choose another file with --out",
          e);
    } catch (IOException e) {
      throw new FailedException(
          "cannot write the secret: " + SafeText.escape(FailedException.describe(e)), e);
    }
  }
}
