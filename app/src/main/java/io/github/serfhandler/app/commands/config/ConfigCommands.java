package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.commands.config.backup.ExportCommand;
import io.github.serfhandler.app.commands.config.backup.ImportCommand;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Key;
import org.jspecify.annotations.Nullable;

/** The commands of the group {@code config}, and the arguments that they share. Stateless. */
public final class ConfigCommands {

  private ConfigCommands() {}

  /** Creates the command with that name; null if the group does not have it. */
  public static @Nullable Command find(String name) {
    return switch (name) {
      case "config publish" -> PublishCommands.publish();
      case "config set" -> SetCommand.command();
      case "config edit" -> EditCommand.command(System.getenv());
      case "config delete" -> PublishCommands.delete();
      case "config rollback" -> PublishCommands.rollback();
      case "config get" -> LocalCommands.get();
      case "config list" -> LocalCommands.list();
      case "config history" -> LocalCommands.history();
      case "config diff" -> LocalCommands.diff();
      case "config restore" -> LocalCommands.restore();
      case "config export" -> ExportCommand.command();
      case "config import" -> ImportCommand.command();
      case "config status" -> StatusCommand.command();
      case "config keygen" -> KeygenCommand.command();
      case "config resign" -> ResignCommand.command();
      default -> null;
    };
  }

  /** Returns the key that the first two arguments name. */
  static Key key(Invocation invocation) {
    return new Key(
        legal("product", invocation.arguments().get(0)),
        legal("key", invocation.arguments().get(1)));
  }

  /** Returns the name, or throws a {@link UsageException} if it is not legal. */
  public static String legal(String what, String name) {
    return UsageException.parse("", () -> NameRules.requireLegal(what, name));
  }
}
