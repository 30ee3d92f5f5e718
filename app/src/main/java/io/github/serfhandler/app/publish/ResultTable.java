package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.text.NodeReasons;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/** Formats the results of a change for the output of a command. Stateless. */
final class ResultTable {
  /** The result of one node. */
  interface Result {
    String word();

    String reason();
  }

  private ResultTable() {}

  /** Returns a row for each node. */
  static Rows byNode(Map<String, ? extends Result> results) {
    return grouped(results, any -> true);
  }

  /** Returns the nodes that have their own rows, followed by one row for each other result. */
  static Rows grouped(Map<String, ? extends Result> results, Predicate<Result> hasOwnRow) {
    Rows rows = new Rows("node", "result", "reason");
    Map<Result, List<String>> others = new LinkedHashMap<>();
    results.forEach((node, result) -> {
      if (hasOwnRow.test(result)) {
        rows.add(node, result.word(), result.reason());
      } else {
        others.computeIfAbsent(result, same -> new ArrayList<>()).add(node);
      }
    });
    others.forEach(
        (result, nodes) -> rows.add(NodeReasons.names(nodes), result.word(), result.reason()));
    return rows;
  }

  /** Returns the fields that every JSON result of a change has. */
  static JsonObject.Builder json(Update update, String state) {
    return JsonObject.builder()
        .put("product", update.key().product())
        .put("key", update.key().name())
        .put("version", update.version().number())
        .put("state", state);
  }

  /** Returns the line for an update that was not sent; {@code name} stands for its key. */
  static String unchanged(String name, Update update) {
    return "unchanged " + name + " " + update.version() + ": the nodes already have this content";
  }
}
