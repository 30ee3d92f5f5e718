package io.github.serfhandler.app.cli;

import static java.util.Objects.requireNonNull;

import io.github.serfhandler.app.reference.HelpText;
import io.github.serfhandler.app.settings.Setting;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Generates the committed completion scripts of bash, zsh and fish: fills the commands and flags
 * into the files {@code completion-SHELL.txt}.
 */
public final class Completion {
  /** The result of {@link #words} for a placeholder that stands for a file name. */
  private static final String FILE = "FILE";

  /** The result of {@link #words} for service or node names, which the program lists. */
  private static final String NAMES = "NAMES";

  /** Each suggestion with the commands that it can follow. */
  private final Map<Suggestion, List<String>> suggestions = new LinkedHashMap<>();

  private final Set<String> groups = new LinkedHashSet<>(List.of("help"));

  /**
   * A flag, subcommand or argument that can follow a command.
   *
   * @param word a flag, or the next word of the command; empty for an argument
   * @param value the placeholder of the value of a flag; empty for none
   */
  private record Suggestion(String word, String value, String summary) {
    boolean isFlag() {
      return word.startsWith("-") && !(word.equals("--version") && value.isEmpty());
    }
  }

  private Completion(CommandTable table) {
    for (String name : table.names()) {
      Command command = table.find(name).orElseThrow();
      int blank = name.indexOf(' ');
      String group = name.substring(0, Math.max(0, blank));
      if (blank > 0 && groups.add(group)) {
        suggestCommand("", group, table.group(group).orElseThrow());
      }
      suggestCommand(group, name.substring(blank + 1), command.summary());
      for (List<Setting<?>> flags : List.of(command.options(), command.settings())) {
        flags.forEach(
            flag -> suggest(name, flag.flag(), flag.type().placeholder(), HelpText.help(flag)));
      }
      if (command.options().contains(Rows.FORMAT)) {
        suggest(name, "--json", "", "short for --format=json");
      }
      suggest(name, "--help", "", "shows the options, with examples");
      if (!words(command.arguments()).isEmpty()) {
        suggest(name, "", command.arguments(), command.arguments());
      }
    }
    suggest("", "help", "", "shows the options of a command, with examples");
    suggest("help", "settings", "", "lists the settings that commands accept as options");
    suggest("", "--version", "", "shows the version");
  }

  /** Suggests a command of a group, also after {@code help}. */
  private void suggestCommand(String group, String word, String summary) {
    suggest(group, word, "", summary);
    suggest(("help " + group).strip(), word, "", summary);
  }

  private void suggest(String after, String word, String value, String summary) {
    suggestions
        .computeIfAbsent(new Suggestion(word, value, summary), key -> new ArrayList<>())
        .add(after);
  }

  /**
   * Returns the alternatives of a placeholder such as {@code on|off}, or {@link #FILE} if it stands
   * for a file name.
   */
  private static String words(String placeholder) {
    if (placeholder.matches(".*\\b(SERVICE|NODE)\\b.*")) {
      return NAMES;
    }
    return placeholder.matches("\\[?(FILE|DIR|JAR)\\b.*|.*\\[FILE]")
        ? FILE
        : placeholder.matches("[a-z]+(\\|[a-z]+)+") ? placeholder.replace('|', ' ') : "";
  }

  /** Returns the script of a shell. */
  public static String script(String shell, CommandTable table) {
    Completion completion = new Completion(table);
    StringBuilder lines = new StringBuilder(32768);
    completion.suggestions.forEach((suggestion, commands) ->
        lines.append(
            switch (shell) {
              case "bash" -> bash(suggestion, commands);
              case "zsh" -> zsh(suggestion, commands);
              default -> fish(suggestion, commands);
            }));
    String separator = shell.equals("bash") ? " | " : shell.equals("zsh") ? "|" : " ";
    try (InputStream in = Completion.class.getResourceAsStream("completion-" + shell + ".txt")) {
      return new String(requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8)
          .replace("@GROUPS@", String.join(separator, completion.groups))
          .replace("@SUGGESTIONS@\n", lines);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String bash(Suggestion suggestion, List<String> commands) {
    String equals = suggestion.isFlag() && !suggestion.value().isEmpty() ? "=" : "";
    return "|%s|;%s;%s\n"
        .formatted(
            String.join("|", commands), suggestion.word() + equals, words(suggestion.value()));
  }

  /**
   * Returns a zsh line that adds a command, or a flag or argument in the syntax of {@code
   * _arguments}.
   */
  private static String zsh(Suggestion suggestion, List<String> commands) {
    String words = words(suggestion.value());
    String action =
        words.equals(FILE)
            ? "_files"
            : words.equals(NAMES) ? "_serf_handler_names" : "(" + words + ")";
    String value =
        suggestion.value().isEmpty() ? "" : ":" + zshEscaped(suggestion.value()) + ":" + action;
    String flag =
        suggestion.word() + (value.isEmpty() ? "" : "=") + "[" + zshEscaped(suggestion.summary());
    String spec =
        suggestion.word().isEmpty()
            ? "*" + value
            : suggestion.isFlag()
                ? "*" + flag + "]" + value
                : suggestion.word() + ":" + suggestion.summary();
    return "  [[ $command == ('%s') ]] &&\n    %s+=('%s')\n"
        .formatted(
            String.join("'|'", commands),
            suggestion.word().isEmpty() || suggestion.isFlag() ? "flags" : "choices",
            spec.replace("'", "'\\''"));
  }

  private static String zshEscaped(String text) {
    return text.replaceAll("[\\\\\\[\\]:]", "\\\\$0");
  }

  private static String fish(Suggestion suggestion, List<String> commands) {
    String words = words(suggestion.value()).replace(NAMES, "(__serf_handler_names)");
    String option = suggestion.isFlag() ? " -l " + suggestion.word().substring(2) : "";
    String what =
        suggestion.word().isEmpty() || suggestion.isFlag()
            ? option
                + (words.equals(FILE)
                    ? " -r -F"
                    : !words.isEmpty()
                        ? " -x -a '" + words + "'"
                        : suggestion.value().isEmpty() ? "" : " -x")
            : " -a " + suggestion.word();
    return "complete -c serf-handler -n '__serf_handler_typed \"%s\"'%s -d '%s'\n"
        .formatted(
            String.join("\" \"", commands),
            what,
            suggestion.summary().replace("\\", "\\\\").replace("'", "\\'"));
  }
}
