package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.diagnostics.RunRecord;
import io.github.serfhandler.app.diagnostics.SnapshotWarnings;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfInterruptedException;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.NodeDistances;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.schedule.DaemonThreads;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;

/**
 * {@code members}: reads the member list and updates the generated files once. Uses no logger.
 * Stateless.
 */
public final class MembersCommand implements Command.Work {
  private MembersCommand() {}

  public static Command command() {
    return new Command("members", "updates the generated files once", new MembersCommand())
        .settings(
            "rpc conf_dir products observe fail_open prefer_zone prefer_zone_minimum files hosts guard");
  }

  @Override
  public int run(Invocation invocation) {
    boolean isManual = StandardStreams.errIsTerminal();
    terminalNote(isManual).ifPresent(invocation::note);
    try {
      List<String> failedReloads = new CopyOnWriteArrayList<>();
      int status = run(invocation, invocation.settings(), failedReloads::add);
      record(
          invocation.settings(),
          isManual,
          failedReloads.isEmpty() ? "" : "a reload command failed");
      return status;
    } catch (RuntimeException e) {
      record(invocation.settings(), isManual, String.valueOf(e.getMessage()));
      throw e;
    }
  }

  /** Records a run, unless it is from a terminal, which says nothing about the cron job. */
  private static void record(Settings settings, boolean isManual, String failure) {
    // A failed run must not create the directory, whose name may be mistyped.
    if (!isManual && Files.isDirectory(settings.confDir())) {
      RunRecord runs = RunRecord.ofMembers(settings);
      runs.addRun(System.currentTimeMillis());
      runs.setResult("run of serf-handler members", failure);
      runs.save();
    }
  }

  /** Returns a note for people who expect a list of members, as Serf and Consul print it. */
  static Optional<String> terminalNote(boolean isTerminal) {
    return isTerminal
        ? Optional.of(
            "members rewrites the generated files; to list the nodes, run: serf-handler nodes")
        : Optional.empty();
  }

  /**
   * Updates the files and prints {@code updated} or {@code unchanged}.
   *
   * @throws FailedException if a file could not be written; the others are written
   */
  public static int run(Invocation invocation, Settings settings) {
    return run(invocation, settings, reload -> {});
  }

  private static int run(Invocation invocation, Settings settings, Consumer<String> failedReloads) {
    PassResult result =
        pass(
            settings,
            invocation.configStore(),
            "",
            invocation::warn,
            failedReloads.andThen(invocation::warn));
    return report(invocation, result);
  }

  /** Prints whether a pass has updated any file, or fails if it could not write one. */
  public static int report(Invocation invocation, PassResult result) {
    List<String> failures = new ArrayList<>(result.failures());
    failures.addAll(result.withoutInput());
    if (!failures.isEmpty()) {
      throw new FailedException(String.join("; ", failures));
    }
    invocation.print(result.updated().isEmpty() ? "unchanged" : "updated");
    return ExitStatus.DONE;
  }

  /**
   * Updates the files. Warns about invalid tags only when a file has changed, since cron would
   * otherwise mail the warnings every minute.
   *
   * @param agentName the name of the local Serf agent; empty to request it
   * @param reloads receives the failed reloads, which the next pass retries
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public static PassResult pass(
      Settings settings,
      LocalStore configuration,
      String agentName,
      Consumer<String> warnings,
      Consumer<String> reloads) {
    List<FileSpec> files = FileSetting.specs(settings);
    FileStore store = Factories.store(warnings);
    boolean hasOthers = !settings.value(SettingsTable.FILES_RENDER).isEmpty();
    PassResult result;
    try (SerfClient client = Factories.client(settings)) {
      NodeDistances distances = hasOthers ? NodeDistances.once(client::coordinate) : null;
      // Read the guard's state in parallel: in a large cluster that takes as long as reading the
      // member list.
      FutureTask<Discovery> task =
          new FutureTask<>(() ->
              Factories.discovery(settings, files, store, configuration, distances, warnings));
      DaemonThreads.create("guard-memory", task).start();
      String name = agentName.isEmpty() ? client.stats().agentName() : agentName;
      List<Member> members = client.members();
      result = task.get().pass(name, members);
      if (hasOthers) {
        result = withManagedFiles(result, files, store, settings, reloads);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new SerfInterruptedException("interrupted while updating the files", true, e);
    } catch (ExecutionException e) {
      // Problems with the guard's file are warnings, so this is a bug.
      throw new IllegalStateException("cannot initialise service discovery", e.getCause());
    }
    if (!result.updated().isEmpty()) {
      PassResult.messages(result.snapshot().catalog().problems()).forEach(warnings);
      new SnapshotWarnings(settings, files).apply(result.snapshot()).forEach(warnings);
      if (result.view().products().isEmpty()) {
        warnings.accept(PassResult.NO_PRODUCTS);
      }
    }
    result.retainedMessage().ifPresent(warnings);
    return result;
  }

  /** Updates the files that have a check or a reload command, and adds them to the result. */
  private static PassResult withManagedFiles(
      PassResult result,
      List<FileSpec> files,
      FileStore store,
      Settings settings,
      Consumer<String> reloads)
      throws InterruptedException {
    ManagedFiles.Result others =
        ManagedFiles.updateOnce(
            files.stream().filter(file -> !file.isPlain()).toList(),
            store,
            settings.confDir(),
            result.snapshot());
    others.warnings().forEach(reloads);
    return result.with(others.updated(), others.failures());
  }
}
