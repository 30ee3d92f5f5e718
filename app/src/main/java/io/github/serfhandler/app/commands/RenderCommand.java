package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.agent.Daemon;
import io.github.serfhandler.app.agent.Workload;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.commands.cluster.MembersCommand;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.NodeDistances;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.FilePreview;
import io.github.serfhandler.render.RenderException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * {@code render}: keeps the generated files up to date without running handlers, writes them once,
 * or shows what would change. Stateless.
 */
final class RenderCommand {
  private static final Setting<Boolean> ONCE =
      Setting.ofSwitch(
          "--once", "update the files once, run their check and reload commands, and exit");
  private static final Setting<Boolean> DRY_RUN =
      Setting.ofSwitch(
          "--dry-run", "print what would change, without writing files or running commands");

  private RenderCommand() {}

  static Command command() {
    return new Command(
            "render",
            "keeps the generated files up to date, without running handlers",
            RenderCommand::run)
        .options(ONCE, DRY_RUN)
        .settings(
            "rpc conf_dir products observe fail_open prefer_zone prefer_zone_minimum files hosts guard poll");
  }

  private static int run(Invocation invocation) throws IOException, InterruptedException {
    if (invocation.value(DRY_RUN) && invocation.value(ONCE)) {
      throw new UsageException("--dry-run and --once are mutually exclusive; use only one");
    }
    if (invocation.value(DRY_RUN)) {
      return showChanges(invocation);
    }
    return invocation.value(ONCE)
        ? renderOnce(invocation)
        : Daemon.run(invocation, Workload::render, work -> "");
  }

  /**
   * Updates the files and prints {@code updated} or {@code unchanged}. On a terminal, it also lists
   * the files on standard error.
   *
   * @throws FailedException if a file could not be written; the others are written
   */
  private static int renderOnce(Invocation invocation) {
    PassResult result =
        MembersCommand.pass(
            invocation.settings(),
            invocation.configStore(),
            "",
            invocation::warn,
            invocation::warn);

    terminalNotes(StandardStreams.errIsTerminal(), result.updated()).forEach(invocation::note);
    return MembersCommand.report(invocation, result);
  }

  /** Returns one line for each updated file; none without a terminal, as cron would mail them. */
  static List<String> terminalNotes(boolean isTerminal, List<Path> updated) {
    if (!isTerminal) {
      return List.of();
    }
    // A file that is generated from a deleted key is removed.
    return updated.stream()
        .map(file -> (Files.exists(file) ? "wrote " : "removed ") + file.toAbsolutePath())
        .toList();
  }

  /**
   * Prints a unified diff for each file that would change, and their number on standard error.
   *
   * @throws FailedException if a file cannot be rendered or read; the other files are still shown
   */
  private static int showChanges(Invocation invocation) {
    Settings settings = invocation.settings();
    FileStore store = Factories.store(invocation::warn);
    List<FileSpec> files = FileSetting.specs(settings);
    Snapshot snapshot;
    try (SerfClient client = Factories.client(settings)) {
      NodeDistances distances = NodeDistances.once(client::coordinate);
      Discovery discovery =
          Factories.discovery(
              settings, files, store, invocation.configStore(), distances, invocation::warn);
      snapshot = discovery.preview(client.stats().agentName(), client.members());
    }
    int changed = 0;
    List<String> failures = new ArrayList<>();
    for (FileSpec file : files) {
      try {
        List<String> diff = diff(FilePreview.of(file, snapshot, store));
        file.renderer().inputWarnings().forEach(invocation::warn);
        changed += diff.isEmpty() ? 0 : 1;
        invocation.printDiff(diff);
      } catch (RenderException | StoreException e) {
        failures.add(String.valueOf(e.getMessage()));
      }
    }
    invocation.out().flush();
    invocation.note(changed + " of " + files.size() + " files would change");
    if (!failures.isEmpty()) {
      throw new FailedException(String.join("; ", failures));
    }
    return ExitStatus.DONE;
  }

  /** Returns the diff of a file; empty if the file would not change. */
  static List<String> diff(FilePreview preview) {
    if (preview.isCurrent()) {
      return List.of();
    }
    String path = SafeText.escape(preview.path().toString());
    if (preview.obsolete().isPresent()) {
      return List.of(path + " would be removed: " + preview.obsolete().get());
    }
    if (preview.hasSameContent()) {
      return List.of(path + " would get different permissions or a different owner");
    }
    if (!preview.exists() && preview.after().length == 0) {
      return List.of(path + " would be created as an empty file");
    }
    List<String> diff =
        LineDiff.of(
            preview.exists() ? path : "/dev/null",
            lines(preview.before()),
            path,
            lines(preview.after()));
    return diff.isEmpty()
        ? List.of(path + " differs, but the difference cannot be shown as text")
        : diff;
  }

  /**
   * Splits file content into lines for a diff. Tabs are kept; other unsafe characters, such as a
   * trailing CR, are escaped.
   */
  private static List<String> lines(byte[] bytes) {
    String text = new String(bytes, StandardCharsets.UTF_8);
    List<String> lines = new ArrayList<>();
    for (String line : text.split("\n", -1)) {
      lines.add(
          Stream.of(line.split("\t", -1)).map(SafeText::escape).collect(Collectors.joining("\t")));
    }
    String last = lines.remove(lines.size() - 1);
    if (!last.isEmpty()) {
      lines.add(last);
      lines.add("\\ No newline at end of file");
    }
    return lines;
  }
}
