package io.github.serfhandler.app.cli;

import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.legacy.FormerNames;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Parses the flags and positional arguments that follow a command name. A flag is written as {@code
 * --flag value} or {@code --flag=value}. If a flag is repeated, the last value applies, except that
 * a list flag collects all values. {@code --} ends the flags. Confined to its caller's thread.
 */
final class Arguments {
  private final Command command;
  private final String[] args;

  /**
   * Unparsed setting values by flag. They are validated later, together with the other settings.
   */
  final Map<String, String> settings = new HashMap<>();

  /** Parsed option values. An option may have the same flag as a setting. */
  final Map<Setting<?>, Object> options = new HashMap<>();

  private final Map<String, String> optionTexts = new HashMap<>();

  /** The arguments that are not flags. */
  final List<String> rest = new ArrayList<>();

  /** The value of a {@code --config} flag that a later one overrode; empty if there is none. */
  String replacedFile = "";

  /** Whether help was requested. The arguments after the help flag are not parsed. */
  boolean help;

  /**
   * Parses the arguments, starting at index {@code from}.
   *
   * @throws UsageException if they are invalid
   */
  Arguments(Command command, String[] args, int from) {
    this.command = command;
    this.args = args;
    boolean flagsEnded = false;
    for (int i = from; i < args.length; i++) {
      String arg = args[i];
      if (flagsEnded || arg.length() < 2 || !arg.startsWith("-")) {
        rest.add(arg);
      } else if (arg.equals("--help") || arg.equals("-h")) {
        help = true;
        return;
      } else if (arg.equals("--")) {
        flagsEnded = true;
        if (command.takesProgram()) {
          rest.add(arg);
        }
      } else if (readFlag(arg, i + 1 < args.length ? args[i + 1] : null)) {
        i++;
      }
    }
    if (command.takesProgram()) {
      if (!rest.contains("--") || rest.indexOf("--") == rest.size() - 1) {
        throw new UsageException("the program is missing; write it after --");
      }
      return;
    }
    splitKey();
    checkArgumentCount();
  }

  /** Accepts {@code PRODUCT/KEY}, the form that messages use, in place of {@code PRODUCT KEY}. */
  private void splitKey() {
    if (command.arguments().matches("\\[?PRODUCT \\[?KEY.*")
        && !rest.isEmpty()
        && rest.get(0).matches("[^/]+/[^/]+")) {
      String key = rest.get(0);
      rest.set(0, key.substring(0, key.indexOf('/')));
      rest.add(1, key.substring(key.indexOf('/') + 1));
    }
  }

  /** Checks the number of arguments against the usage line. */
  private void checkArgumentCount() {
    String[] names = command.arguments().isEmpty() ? new String[0] : command.arguments().split(" ");
    boolean isOpen = command.arguments().endsWith(" ...");
    if (rest.size() > names.length && !isOpen) {
      if (takesToken()) {
        throw splitToken();
      }
      boolean isSplit = command.arguments().contains("SERVICE") && !rest.get(0).contains("/");
      throw new UsageException(
          "unexpected argument "
              + SafeText.quote(rest.get(names.length))
              + (isSplit ? "; specify one service, as PRODUCT/SERVICE" : "")
              + OtherCommands.advice(command.name()).orElse(""));
    }
    if (rest.size() < names.length && !names[rest.size()].matches("\\[.*|\\.\\.\\.")) {
      throw new UsageException(names[rest.size()] + " is missing");
    }
  }

  private boolean takesToken() {
    return command.arguments().contains("TOKEN");
  }

  private UsageException splitToken() {
    return new UsageException(
        takesToken()
            ? "expected one token or address, but found several arguments; paste the token once, without spaces or line breaks"
            : command.name() + " takes no join token");
  }

  /** Parses one flag and returns whether it consumed the next argument as its value. */
  private boolean readFlag(String arg, @Nullable String next) {
    if (arg.equals("--json") && find("--format", command.options()) != null) {
      return readFlag("--format=json", null);
    }
    int equals = arg.indexOf('=');
    String name = equals < 0 ? arg : arg.substring(0, equals);
    String value = equals < 0 ? null : arg.substring(equals + 1);
    if (name.equals("-m") && find("--message", command.options()) != null) {
      name = "--message"; // As in git.
    }
    Setting<?> option = find(name, command.options());
    Setting<?> flag = option != null ? option : find(name, command.settings());
    if (flag == null) {
      flag = find(name, FormerNames.flags(command.name()));
    }
    if (flag == null) {
      throw unknown(name);
    }
    if (!flag.takesValue()) {
      if (value != null) {
        throw new UsageException(name + " takes no value; write " + name + " alone");
      }
      options.put(flag, true);
      return false;
    }
    boolean usesNext = value == null && next != null && isValueOf(flag, next);
    String text = usesNext ? next : value;
    if (text == null) {
      throw new UsageException(name + " requires a value; write " + flag.usage());
    }
    if (flag.type().isList() && text.indexOf('\n') >= 0) {
      throw new UsageException(name + " contains a line break; repeat the option for each line");
    }
    Map<String, String> texts = option == null ? settings : optionTexts;
    String before = flag.type().isList() ? texts.get(name) : null;
    String all = before == null ? text : before + "\n" + text;
    String replaced = texts.put(name, all);
    if (replaced != null && !flag.type().isReplaceable()) {
      throw new UsageException(name + " is given twice; combine both values in one option");
    }
    if (flag.equals(SettingsTable.CONFIG) && replaced != null && !replaced.equals(all)) {
      replacedFile = replaced;
    }
    if (option != null) {
      try {
        options.put(option, option.type().parse(all));
      } catch (IllegalArgumentException e) {
        throw new UsageException(name + ": " + e.getMessage());
      }
    }
    return usesNext;
  }

  /**
   * Returns whether the argument after a flag is that flag's value. Free text may start with
   * dashes, but a known flag is never a value: the shell turns {@code -m $EMPTY --wait} into {@code
   * -m --wait}.
   */
  private boolean isValueOf(Setting<?> flag, String next) {
    if (!next.startsWith("--")) {
      return true;
    }
    String name = next.split("=", 2)[0];
    return flag.type().isFreeText()
        && !name.equals("--help")
        && !name.equals("--json")
        && find(name, command.options()) == null
        && find(name, command.settings()) == null;
  }

  private static @Nullable Setting<?> find(String flag, List<Setting<?>> settings) {
    for (Setting<?> setting : settings) {
      if (setting.flag().equals(flag)) {
        return setting;
      }
    }
    return null;
  }

  private UsageException unknown(String flag) {
    if (new TokenRedactor(args).isSecret(flag)) {
      return splitToken();
    }
    if (find(flag, SettingsTable.ALL) != null) {
      return new UsageException(flag + " is not an option of " + command.name());
    }
    List<String> known = new ArrayList<>(List.of("--help"));
    command.options().forEach(option -> known.add(option.flag()));
    command.settings().forEach(setting -> known.add(setting.flag()));
    // Serf's own flags have one dash: -rpc-addr means --rpc-addr.
    String typed = flag.startsWith("--") ? flag : "-" + flag;
    String hint = NameSuggestions.hint(typed, known);
    return new UsageException(
        "unknown option "
            + SafeText.escape(flag)
            + (hint.isEmpty() && command.takesProgram() ? "; write -- before the program" : hint));
  }

  /**
   * Translates {@code __complete WORD...}, whose last word is being typed, to the command that
   * lists names. For example, {@code why web n} becomes {@code __names -- why [NODE] n}. Flags that
   * select the node are kept.
   */
  static Optional<String[]> forCompletion(CommandTable table, String[] args) {
    int last = args.length - 1;
    int from = last > 2 && table.group(args[1]).isPresent() ? 3 : 2;
    String name = last < 2 ? "" : String.join(" ", List.of(args).subList(1, from));
    Command command = table.find(name).orElse(null);
    if (command == null) {
      return Optional.empty();
    }
    List<Setting<?>> flags = new ArrayList<>(command.options());
    flags.addAll(command.settings());
    List<String> usage = new ArrayList<>(List.of(command.arguments().split(" ")));
    List<String> result = new ArrayList<>(List.of("__names"));
    for (int i = from; i <= last; i++) {
      String[] parts = args[i].split("=", 2);
      Setting<?> flag = find(parts[0], flags);
      String placeholder = "";
      if (flag != null && flag.takesValue()) {
        placeholder = flag.type().placeholder();
        i += parts.length == 1 && i < last ? 1 : 0;
      } else if (!args[i].startsWith("-") && !usage.isEmpty()) {
        placeholder = usage.indexOf("...") == 1 ? usage.get(0) : usage.remove(0);
      }
      String value = parts.length == 2 ? parts[1] : args[i];
      if (i == last) {
        result.addAll(List.of("--", name, placeholder, value));
      } else if (parts[0].matches("--(rpc-.*|config|conf-dir)")) {
        result.add(parts[0] + "=" + value);
      }
    }
    return Optional.of(result.toArray(String[]::new));
  }
}
