package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.control.RelayClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.cluster.SerfReader;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** The hidden command that lists service or node names for shell completion. Stateless. */
public final class NamesCommand {
  /** Members choose their own names, so those that a shell could interpret are omitted. */
  private static final String PLAIN = "(?U)\\w[\\w./@+-]*";

  private NamesCommand() {}

  public static Command command() {
    return new Command("__names", "lists names for completion", NamesCommand::run)
        .arguments("COMMAND PLACEHOLDER PREFIX")
        .settings("rpc conf_dir")
        .ifSettingsAreWrong(Command.WrongSettings.WARN);
  }

  private static int run(Invocation invocation) {
    List<String> args = invocation.arguments();
    try (SerfReader client = RelayClient.reader(invocation.settings())) {
      Catalog all = Factories.catalog(invocation.settings(), client.members());
      boolean isLocal = Set.of("drain", "undrain", "tags remove").contains(args.get(0));
      List<Node> nodes = isLocal ? all.node(client.agentName()).stream().toList() : all.nodes();
      names(nodes, args.get(1), args.get(2)).forEach(invocation::print);
    }
    return ExitStatus.DONE;
  }

  /** Returns the completions of a name, or of the last name in a comma-separated list. */
  static List<String> names(List<Node> nodes, String placeholder, String typed) {
    Set<String> names = new TreeSet<>();
    for (Node node : nodes) {
      if (placeholder.contains("NODE")) {
        names.add(node.name());
      } else if (placeholder.contains("SERVICE")) {
        node.services().forEach(one -> names.add(one.product() + "/" + one.service()));
        if (!typed.isEmpty() && !placeholder.startsWith("PRODUCT/")) {
          node.services().forEach(one -> names.add(one.service()));
        }
      }
    }
    String head = typed.substring(0, typed.lastIndexOf(',') + 1);
    names.removeIf(name -> !(head + name).startsWith(typed) || !name.matches(PLAIN));
    return names.stream().map(head::concat).toList();
  }
}
