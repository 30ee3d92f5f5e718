package io.github.serfhandler.network.ui;

import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.files.managed.GroupStatus;
import io.github.serfhandler.files.managed.GroupStatus.FileStatus;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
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

  private final Supplier<LocalStatus> work;
  private final LocalServices services;

  LocalSections(Supplier<LocalStatus> work, LocalServices services) {
    this.work = work;
    this.services = services;
  }

  /** Returns the current sections; {@code plainFiles} are written without a check or a reload. */
  Map<String, Section> collect(List<Path> plainFiles) {
    LocalStatus present = work.get();
    List<JsonValue> files = new ArrayList<>();

    for (GroupStatus group : present.files().get()) {
      group.files().forEach(file -> files.add(file(group, file)));
    }
    for (Path path : plainFiles) {
      files.add(file(path.toAbsolutePath().normalize().toString(), "current", "", ""));
    }

    return Map.of(
        "files", Section.of(JsonArray.of(files)),
        "checks", Section.of(checks()),
        "stores", Section.of(Json.toArray(present.sources().get(), LocalSections::source)),
        "rollouts", Section.of(present.rollouts().get(), LocalSections::json));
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

  private static JsonValue file(GroupStatus group, FileStatus file) {
    String path = file.path().toAbsolutePath().toString();
    if (file.state() != GroupStatus.State.CURRENT || !group.reloadPending()) {
      String state = file.state().name().toLowerCase(Locale.ROOT);
      return file(path, state, file.cause(), file.reason());
    }
    String state = group.problem().isEmpty() ? "reloading" : "unread";
    return file(path, state, group.cause(), group.problem());
  }

  /**
   * Returns a file as the page shows it.
   *
   * @param state a {@link GroupStatus.State}, {@code reloading}, or {@code unread} if the file's
   *     program fails to reload it
   * @param reason one line that says why the file is out of date
   * @param output the reason including the program's full output
   */
  private static JsonValue file(String path, String state, String reason, String output) {
    return JsonObject.builder()
        .put("path", path)
        .put("state", state)
        .put("reason", reason)
        .put("output", output)
        .build();
  }

  private static JsonValue source(SourceStatus source) {
    return JsonObject.builder()
        .put("name", source.name())
        .put("fails", !source.failure().isEmpty())
        .put("keys", source.keys())
        // The time is rounded down to the minute, because it changes constantly.
        .put("lastSuccess", source.lastSuccess() / MINUTE * MINUTE)
        .put("commit", source.checkout().map(Checkout::toString).orElse(""))
        .build();
  }

  private JsonArray checks() {
    Map<String, String> names = new HashMap<>();
    for (ServiceState state : services.services()) {
      names.put(state.service().id(), state.service().toString());
    }
    return Json.toArray(
        services.checks(), one -> check(names.getOrDefault(one.serviceId(), ""), one));
  }

  private static JsonValue check(String service, CheckState state) {
    String name = state.check().name();
    return JsonObject.builder()
        .put("service", service)
        .put("check", name.isEmpty() ? state.check().kind().name().toLowerCase(Locale.ROOT) : name)
        .put("status", state.status().word())
        .put("output", state.problem().isEmpty() ? state.output() : state.problem())
        .put("since", state.since().toString())
        .build();
  }
}
