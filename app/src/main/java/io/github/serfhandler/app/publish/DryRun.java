package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.text.LineDiff;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.config.Preview;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;

/**
 * The {@code --dry-run} option: prints the diff of an update, which nodes would accept it, and what
 * effects it would have on them. Changes nothing. Not thread-safe.
 *
 * @param keyName the name of the key in the output
 * @param printed the results in the last table, which is not repeated for the next key of a set
 */
public record DryRun(
    Invocation invocation,
    ProductNodes cluster,
    LocalCopy local,
    String keyName,
    Map<String, Result> printed) {
  public static final Setting<Boolean> OPTION =
      Setting.ofSwitch(
          "--dry-run",
          "only print the diff, the nodes that would accept it, and what would restart");

  private static final String REJECTS = "rejects";

  /** A node's verdict: {@code accepts}, {@code rejects}, {@code unknown} or {@code absent}. */
  record Result(String word, String reason) implements ResultTable.Result {}

  /**
   * Prints what an update would do, and fails if a node would reject it.
   *
   * @param isUnchanged whether the nodes already have its content
   * @param before the responses to an earlier query; its silent nodes are not waited for again
   */
  int run(Update update, boolean isUnchanged, boolean showsDifference, ProductNodes.Answers before)
      throws InterruptedException {
    SortedMap<String, Result> results = isUnchanged ? new TreeMap<>() : ask(update, before);
    List<String> difference = showsDifference && !isUnchanged ? difference(update) : List.of();

    if (invocation.value(Rows.FORMAT)) {
      invocation.printData(
          ResultTable.json(update, isUnchanged ? "unchanged" : "dry-run")
              .put("diff", JsonArray.ofTexts(difference))
              .put("nodes", ResultTable.byNode(results).json())
              .build()
              .indented());
    } else {
      invocation.printDiff(difference);
      invocation.print(
          isUnchanged
              ? ResultTable.unchanged(keyName, update)
              : "would publish " + keyName + " " + update.version() + " (dry run)");
      if (!results.isEmpty() && !results.equals(printed)) {
        printed.clear();
        printed.putAll(results);
        ResultTable.grouped(results, any -> false).printTable(invocation.out());
      }
    }
    long rejecting = results.values().stream().filter(one -> one.word().equals(REJECTS)).count();
    if (rejecting > 0) {
      throw new FailedException(
          "%d of %d nodes would reject %s; correct the errors shown above"
              .formatted(rejecting, results.size(), update.key()));
    }
    return ExitStatus.DONE;
  }

  private List<String> difference(Update update) throws InterruptedException {
    Optional<Update> old = local.newest(update.key());
    return LineDiff.of(
        old.map(before -> keyName + " " + before.version()).orElse("/dev/null"),
        LocalCopy.lines(old.flatMap(Update::content)),
        keyName + " " + update.version(),
        LocalCopy.lines(update.content()));
  }

  private SortedMap<String, Result> ask(Update update, ProductNodes.Answers before) {
    Set<String> earlier = before.earlier();
    Publisher.Message unused = cluster.messageOf(update); // Fails if the update is too long.
    SortedMap<String, Result> results = new TreeMap<>(NaturalOrder.INSTANCE);
    SortedSet<String> asked = ProductNodes.names();
    for (String node : cluster.holders(update.key().product())) {
      if (earlier.contains(node)) {
        results.put(
            node, new Result("unknown", "the node runs an older serf-handler without dry runs"));
      } else if (cluster.isSerfOnly(node)) {
        results.put(node, new Result("absent", ProductNodes.NEVER_RAN));
      } else {
        results.put(node, new Result("unknown", "no response before the timeout"));
        asked.add(node);
      }
    }
    asked.removeAll(before.silent());
    Optional<String> signature =
        cluster
            .signer(ProductNodes.Answers.NONE)
            .map(key -> key.signBatch(update.key(), update.version(), Preview.SIGNED_TEXT));
    String name = ConfigEvent.PREVIEW.wireName();
    byte[] whole = ConfigMessage.ofPreview(update, signature, true);
    boolean fits =
        whole.length <= Factories.limits(invocation.settings()).roomInQuery(name, cluster.self());
    Payload question = Payload.of(fits ? whole : ConfigMessage.ofPreview(update, signature, false));
    if (!asked.isEmpty()) {
      cluster
          .query(Queries.Config.PREVIEW.request(question), asked, /* isForAll= */ false)
          .answers()
          .forEach((node, answer) -> results.put(node, result(node, answer, fits)));
    }
    return results;
  }

  private static Result result(String node, Payload answer, boolean isChecked) {
    Preview preview = Queries.Config.PREVIEW.response(node, answer).orElse(null);
    if (preview == null) {
      String line = ProductNodes.firstLine(answer);
      return new Result(
          "unknown", ResponseToken.ERROR.read(line).orElse("unexpected response: " + line));
    }
    if (!preview.rejection().isEmpty()) {
      return new Result(REJECTS, preview.rejection());
    }
    String effects = preview.effects().isEmpty() ? "nothing restarts" : preview.effects();
    return isChecked
        ? new Result("accepts", effects)
        : new Result(
            "unknown", "the value is too large to check against the node's rules; " + effects);
  }
}
