package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.LiveUpdate.DeniedException;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.FilePreview;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.Addresses;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * How a generated file on this node, and the running program that reads it, treat the instances of
 * a service. Immutable.
 *
 * @param name the path of the file, or only its name for a default file
 * @param isNamed whether the file is configured in the settings rather than a default file
 * @param hasService whether the file includes the service at all
 * @param isCurrent whether the file reflects the current state of the cluster
 * @param shown the instances that are in rotation in the file on disk
 * @param isCertain whether {@code shown} is reliable, since an outdated file is only searched for
 *     addresses
 * @param problem why the file is outdated or its program has not loaded it; empty if neither is the
 *     case
 * @param unused what the running program reports about the instances that it has out of rotation;
 *     empty if it cannot be queried
 */
record WhyFile(
    String name,
    boolean isNamed,
    boolean hasService,
    boolean isCurrent,
    Set<Instance> shown,
    boolean isCertain,
    String problem,
    Optional<Map<Instance, Problem>> unused) {
  private static final Pattern ENDPOINT =
      Pattern.compile("(?:[0-9]+(?:\\.[0-9]+){3}|\\[[0-9a-f:.]+]):[0-9]+");

  /**
   * Compares a file with what it should contain. Writes nothing.
   *
   * @param instances all instances of the service, in any state
   * @param problem the problem that the daemon reports for the file; may be empty
   * @param warnings receives a warning if this user may not query the running program
   * @throws StoreException if this user may not read the file
   */
  static WhyFile of(
      FileSpec spec,
      Snapshot snapshot,
      ServiceRegistration service,
      List<Instance> instances,
      FileStore store,
      String problem,
      Consumer<String> warnings)
      throws InterruptedException {
    boolean isNamed = !spec.isPlain();
    String name = String.valueOf(isNamed ? spec.path() : spec.path().getFileName());
    try {
      byte[] with = render(spec, with(snapshot, service, instances), store);
      byte[] without = render(spec, with(snapshot, service, List.of()), store);
      if (Arrays.equals(with, without)) {
        return new WhyFile(name, isNamed, false, true, Set.of(), true, "", Optional.empty());
      }
      FilePreview preview = FilePreview.of(spec, snapshot, store);
      Set<Instance> wanted =
          Set.copyOf(snapshot.view().instances(service.product(), service.service()));
      // Distances are not measured here, so the order of the instances may differ.
      boolean isCurrent = preview.hasSameContent() || spec.renderer().wantsDistances();
      Set<String> endpoints = isCurrent ? Set.of() : endpoints(preview.before());
      Set<Instance> found = new HashSet<>(instances);
      found.removeIf(one -> !endpoints.contains(Addresses.text(one.endpoint())));
      boolean hasEndpoints =
          isCurrent || endpoints(with).contains(Addresses.text(instances.get(0).endpoint()));
      Optional<Map<Instance, Problem>> unused = Optional.empty();
      String reason = problem;
      if (spec.live().isPresent()) {
        try {
          unused =
              Optional.of(
                  spec.live().get().unused(service.product(), service.service(), instances));
        } catch (DeniedException e) {
          // If the daemon cannot use the socket either, it reports that as its problem.
          warnings.accept(
              "this user may not query HAProxy, so the result is based on %s; to query it, run the command with sudo"
                  .formatted(name));
        } catch (LiveUpdateException e) {
          reason = String.valueOf(e.getMessage());
        }
      }
      return new WhyFile(
          name,
          isNamed,
          true,
          isCurrent,
          isCurrent ? wanted : found,
          hasEndpoints || !preview.exists(),
          reason,
          unused);
    } catch (StoreException | RenderException e) {
      if (e instanceof StoreException denied && denied.isDenied()) {
        throw denied;
      }
      return new WhyFile(
          name,
          isNamed,
          true,
          false,
          Set.of(),
          false,
          String.valueOf(e.getMessage()),
          Optional.empty());
    }
  }

  /**
   * Returns the daemon's problems with updating files or reloading their programs, by absolute file
   * path.
   */
  static Map<String, String> problems(AgentClient agent) {
    return agent.status(ManagedFiles.STATUS_FILE, Map.of(), WhyFile::problemsIn);
  }

  private static Map<String, String> problemsIn(JsonValue status) {
    Map<String, String> problems = new HashMap<>();
    for (JsonValue group : status.required("groups").asArray()) {
      String program = cause(group, "problem");
      for (JsonValue file : group.required("files").asArray()) {
        String own = cause(file, "reason");
        String text = own.isEmpty() ? program : own;
        if (!text.isEmpty()) {
          problems.put(file.required("path").asText(), text);
        }
      }
    }
    return problems;
  }

  /**
   * Returns the one-line cause, falling back to the full text, which is all that an older release
   * writes.
   */
  private static String cause(JsonValue state, String whole) {
    return state.member("cause").orElseGet(() -> state.required(whole)).asText();
  }

  private static byte[] render(FileSpec spec, Snapshot snapshot, FileStore store) {
    return FilePreview.of(spec, snapshot, store).after();
  }

  /** Returns a snapshot in which exactly these instances of a service are in rotation. */
  private static Snapshot with(
      Snapshot snapshot, ServiceRegistration service, List<Instance> instances) {
    SortedMap<String, SortedMap<String, List<Instance>>> products =
        new TreeMap<>(snapshot.view().products());
    SortedMap<String, List<Instance>> services =
        new TreeMap<>(snapshot.view().services(service.product()));
    services.put(service.service(), instances);
    products.put(service.product(), services);
    return new Snapshot(
        snapshot.self(),
        snapshot.catalog(),
        new View(products, List.of()),
        snapshot.distances(),
        snapshot.lost(),
        snapshot.subscription());
  }

  /** Returns the addresses in a file, except those of disabled servers. */
  private static Set<String> endpoints(byte[] file) {
    Set<String> endpoints = new HashSet<>();
    for (String line : new String(file, StandardCharsets.ISO_8859_1).split("\n", -1)) {
      if (!line.endsWith(" disabled")) {
        ENDPOINT.matcher(line).results().forEach(endpoint -> endpoints.add(endpoint.group()));
      }
    }
    return endpoints;
  }
}
