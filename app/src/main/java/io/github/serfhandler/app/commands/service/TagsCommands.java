package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.control.LocalInstance;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.TagProblem;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BiFunction;

/** The commands that show and change the services in the local Serf agent's tags. Stateless. */
public final class TagsCommands {
  private TagsCommands() {}

  public static Command add() {
    return new Command(
            "tags add",
            "adds services to this node's Serf tags",
            invocation ->
                change(invocation, new AgentClient(invocation.settings()), TagsCommands::add))
        .arguments("PRODUCT/SERVICE[:ADDR][:PORT] ...")
        .settings("rpc conf_dir");
  }

  public static Command remove() {
    return new Command(
            "tags remove", "removes services from this node's Serf tags", TagsCommands::remove)
        .arguments("PRODUCT/SERVICE[:PORT] ...")
        .settings("rpc conf_dir");
  }

  private static int change(
      Invocation invocation, AgentClient agent, BiFunction<ServiceTags, String, ServiceTags> change)
      throws IOException, InterruptedException {
    List<String> entries = new ArrayList<>();
    for (String argument : invocation.arguments()) {
      entries.addAll(ServiceRegistration.entries(argument));
    }
    if (entries.isEmpty()) {
      throw new UsageException("missing argument; specify a service, for example shop/web:8080");
    }
    LocalTags.Change done;
    List<String> results = new ArrayList<>();
    try (SerfClient client = Factories.client(invocation.settings())) {
      done =
          LocalTags.change(
              client,
              invocation.settings().confDir(),
              before -> {
                ServiceTags after = before;
                for (String typed : entries) {
                  String entry = withProduct(before.node(), typed);
                  ServiceTags next = change.apply(after, entry);
                  results.addAll(results(after, next, entry));
                  after = next;
                }
                return requireWithinTagLimit(after);
              },
              invocation::warn);
    }
    results.forEach(result -> invocation.print(result));
    if (!done.after().equals(done.before())) {
      explain(invocation, agent, done.before(), done.after());
    }
    return ExitStatus.DONE;
  }

  /**
   * Adds the only product that has the service or, for a new one with a port, the node's only
   * product.
   */
  static String withProduct(Node node, String entry) {
    String name = ServiceTags.withoutPort(entry);
    List<String> products =
        node.services().stream()
            .filter(one -> one.service().equals(name))
            .map(ServiceRegistration::product)
            .distinct()
            .toList();
    if (products.isEmpty() && entry.matches("[^/]+:[^/]+")) {
      products = List.copyOf(node.products());
    }
    return products.size() == 1 ? products.get(0) + "/" + entry : entry;
  }

  private static int remove(Invocation invocation) throws IOException, InterruptedException {
    AgentClient agent = new AgentClient(invocation.settings());
    return change(
        invocation,
        agent,
        (tags, entry) -> {
          requireRemovable(entry, agent);
          return remove(tags, entry);
        });
  }

  /** Fails if the daemon would announce the service again after its removal. */
  private static void requireRemovable(String entry, AgentClient agent) {
    for (LocalInstance own : LocalInstance.announced(agent)) {
      if (own.is(entry)) {
        throw new FailedException(
            "cannot remove %s: it %s"
                .formatted(
                    SafeText.escape(own.endpoint()),
                    own.source().equals("settings")
                        ? "is defined in the settings; remove it there"
                        : "was registered through the HTTP API; deregister it there"));
      }
    }
  }

  private static ServiceTags add(ServiceTags tags, String entry) {
    return UsageException.parse("", () -> tags.add(entry));
  }

  /** Removes a service; fails if it is missing, or if another tag describes it as well. */
  static ServiceTags remove(ServiceTags tags, String entry) {
    ServiceTags result = tags.remove(entry);
    for (ServiceRegistration service : result.services(entry)) {
      throw new FailedException(
          "cannot remove %s: it is defined by the tag %s; remove that tag from the Serf agent's configuration"
              .formatted(service, ServiceTags.longTag(service)));
    }
    if (result.equals(tags)) {
      List<String> names = tags.entries(ServiceTags.SVC);
      if (entry.indexOf(':') < 0) {
        names = names.stream().map(ServiceTags::withoutPort).toList();
      }
      String hint = NameSuggestions.hint(entry, names);
      throw new FailedException(
          "cannot remove %s: this node has no such service%s"
              .formatted(
                  SafeText.quote(entry),
                  hint.isEmpty() ? "; to list its services, run: serf-handler tags list" : hint));
    }
    return result;
  }

  private static List<String> results(ServiceTags before, ServiceTags after, String entry) {
    List<String> results = new ArrayList<>();
    after.entriesWithout(before).forEach(added -> results.add("added " + added));
    before.entriesWithout(after).forEach(removed -> results.add("removed " + removed));
    return results.isEmpty() ? List.of("unchanged " + entry) : results;
  }

  private static ServiceTags requireWithinTagLimit(ServiceTags tags) {
    int size = Node.encodedSize(tags.all());
    if (size > Node.MAX_TAG_BYTES) {
      throw new FailedException(
          "cannot change the tags: together they would take %d bytes, and Serf allows %d; %s"
              .formatted(size, Node.MAX_TAG_BYTES, tags.spaceRemedy()));
    }
    return tags;
  }

  /** Prints notes about side effects of the change, and about how to make it persistent. */
  private static void explain(
      Invocation invocation, AgentClient agent, ServiceTags before, ServiceTags after) {
    for (String added : after.entriesWithout(before)) {
      for (String old : before.entriesOf(added)) {
        invocation.note(
            "%1$s is still announced; if the service has moved, run: serf-handler tags remove %1$s"
                .formatted(SafeText.escape(old)));
      }
    }
    String products = after.all().getOrDefault(ServiceTags.PRODUCTS, "");
    if (!products.equals(before.all().getOrDefault(ServiceTags.PRODUCTS, ""))) {
      invocation.note("This node now belongs to these products: " + SafeText.escape(products));
    }
    ServiceTags kept = after;
    for (LocalInstance own : LocalInstance.announced(agent)) {
      kept = kept.remove(own.endpoint());
    }
    JsonObject.Builder tags = JsonObject.builder();
    kept.with(ServiceTags.SVC, String.join(",", kept.entries(ServiceTags.SVC)))
        .all()
        .forEach((tag, value) -> {
          if (!Set.of(ServiceTags.DOWN, ServiceTags.STARTING, Node.RECORD, Publisher.PEER_TAG)
              .contains(tag)) {
            tags.put(tag, value);
          }
        });
    invocation.note(
        "This change is lost when the Serf agent restarts, unless it runs with"
            + " -tags-file. To make the change permanent, add this to the Serf agent's"
            + " configuration:");
    invocation.note("  \"tags\": " + SafeText.escape(tags.build().compact()));
  }

  public static Command list() {
    return new Command(
            "tags list", "lists the services in this node's Serf tags", TagsCommands::list)
        .options(Rows.FORMAT)
        .settings("rpc");
  }

  private static int list(Invocation invocation) {
    AgentStats stats;
    try (SerfClient client = Factories.client(invocation.settings())) {
      stats = client.stats();
    }
    ServiceTags tags = new ServiceTags(stats.tags());
    Node node = tags.node();
    List<ServiceRegistration> inShortForm = tags.inShortForm();
    Rows rows = new Rows("product", "service", "port", "tag");
    for (ServiceRegistration service : node.services()) {
      rows.add(
          service.product(),
          service.service(),
          service.port() == 0 ? null : service.port(),
          inShortForm.contains(service) ? ServiceTags.SVC : ServiceTags.longTag(service));
    }
    rows.print(invocation);
    if (rows.isEmpty()) {
      invocation.note(
          "this node announces no services; add one with: serf-handler tags add shop/web:8080");
    }
    for (TagProblem one : node.problems()) {
      TagProblem problem = new TagProblem(stats.agentName(), one.tag(), one.value(), one.reason());
      invocation.note(problem.message());
    }
    return ExitStatus.DONE;
  }
}
