package io.github.serfhandler.config.validation;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A test program that reads a schema and validates an update. The arguments are the schema file and
 * the product.
 */
final class RulesProbe {
  private RulesProbe() {}

  public static void main(String[] args) throws IOException, InterruptedException {
    Path file = Path.of(args[0]);
    List<Rule> rules =
        List.of(
            TestRules.of(
                KeyPattern.parse("shop/*"),
                Optional.of(Schema.parse(file, Files.readString(file))),
                Optional.empty(),
                Optional.of(Program.of(List.of("/bin/true"), Rule.DEFAULT_TIMEOUT))));
    Path own = Path.of(args[0] + ".own");
    System.Logger log = System.getLogger("probe");
    JsonObject content = JsonValue.parse("{\"port\":1}").asObject();
    Update update = Update.of(new Key(args[1], "db"), 1, content);
    Optional<String> rejection = new Rules(rules, own, log).rejection(update);
    ChangeCommands.runOnce(rules, own, log).changed(update.key(), update.version());
    System.exit(rejection.isEmpty() ? 0 : 1);
  }
}
