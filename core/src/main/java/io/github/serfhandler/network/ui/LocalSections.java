package io.github.serfhandler.network.ui;

import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.files.managed.GroupStatus;
import io.github.serfhandler.files.managed.GroupStatus.FileStatus;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.ui.Overview.Section;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.source.Checkout;
import io.github.serfhandler.source.watch.SourceStatus;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Builds the dashboard sections with data that only this node has: the state of its files, checks,
 * configuration sources and handlers. Not thread-safe.
 */
final class LocalSections {
  private static final long MINUTE = 60_000;

  /**
   * A file as the page shows it.
   *
   * @param state a {@link GroupStatus.State}, {@code reloading}, or {@code unread} if the file's
   *     program fails to reload it
   * @param reason one line that says why the file is out of date
   * @param output the reason including the program's full output
   */
  private record ShownFile(String path, String state, String reason, String output) {
    JsonValue json() {
      return JsonObject.builder()
          .put("path", path)
          .put("state", state)
          .put("reason", reason)
          .put("output", output)
          .build();
    }
  }

  private record ShownCheck(
      String service, String name, String status, String output, String since) {
    ShownCheck(String service, CheckState state) {
      this(
          service,
          state.check().name().isEmpty()
              ? state.check().kind().name().toLowerCase(Locale.ROOT)
              : state.check().name(),
          state.status().word(),
          state.problem().isEmpty() ? state.output() : state.problem(),
          state.since().toString());
    }

    JsonValue json() {
      return JsonObject.builder()
          .put("service", service)
          .put("check", name)
          .put("status", status)
          .put("output", output)
          .put("since", since)
          .build();
    }
  }

  /**
   * A configuration source as the page shows it.
   *
   * @param lastSuccess the time of the last successful sync, rounded down to the minute because it
   *     changes constantly
   */
  private record ShownStore(String name, boolean fails, int keys, long lastSuccess, String commit) {
    ShownStore(SourceStatus store) {
      this(
          store.name(),
          !store.failure().isEmpty(),
          store.keys(),
          store.lastSuccess() / MINUTE * MINUTE,
          store.checkout().map(Checkout::toString).orElse(""));
    }

    JsonValue json() {
      return JsonObject.builder()
          .put("name", name)
          .put("fails", fails)
          .put("keys", keys)
          .put("lastSuccess", lastSuccess)
          .put("commit", commit)
          .build();
    }
  }

  private final Supplier<LocalStatus> work;
  private final LocalServices services;
  private final List<ShownFile> plainFiles;

  /**
   * Creates an instance. {@code plainFiles} are the files that are written without a check or a
   * reload.
   */
  LocalSections(Supplier<LocalStatus> work, LocalServices services, List<Path> plainFiles) {
    this.work = work;
    this.services = services;
    this.plainFiles =
        plainFiles.stream()
            .map(
                path ->
                    new ShownFile(path.toAbsolutePath().normalize().toString(), "current", "", ""))
            .toList();
  }

  /** Returns the current sections. */
  Map<String, Section> collect() {
    LocalStatus present = work.get();
    List<ShownFile> files = new ArrayList<>();

    for (GroupStatus group : present.files().get()) {
      group.files().forEach(file -> files.add(file(group, file)));
    }
    files.addAll(plainFiles);

    return Map.of(
        "files",
        Section.of(files, ShownFile::json),
        "checks",
        Section.of(checks(), ShownCheck::json),
        "stores",
        Section.of(
            present.sources().get().stream().map(ShownStore::new).toList(), ShownStore::json),
        "rollouts",
        Section.of(present.rollouts().get(), LocalSections::json));
  }

  private static JsonValue json(RolloutProgress rollout) {
    return JsonObject.builder()
        .put("about", rollout.key().toString())
        .put("text", rollout.toString())
        .put("version", rollout.version())
        .put("having", rollout.having())
        .put("nodes", rollout.nodes())
        .put("from", rollout.from())
        .put("isReturn", rollout.isReturn())
        .build();
  }

  private static ShownFile file(GroupStatus group, FileStatus file) {
    String path = file.path().toAbsolutePath().toString();
    if (file.state() != GroupStatus.State.CURRENT || !group.reloadPending()) {
      String state = file.state().name().toLowerCase(Locale.ROOT);
      return new ShownFile(path, state, file.cause(), file.reason());
    }
    String state = group.problem().isEmpty() ? "reloading" : "unread";
    return new ShownFile(path, state, group.cause(), group.problem());
  }

  private List<ShownCheck> checks() {
    Map<String, String> names = new HashMap<>();
    for (ServiceState state : services.services()) {
      names.put(state.service().id(), state.service().toString());
    }
    return services.checks().stream()
        .map(check -> new ShownCheck(names.getOrDefault(check.serviceId(), ""), check))
        .toList();
  }
}
