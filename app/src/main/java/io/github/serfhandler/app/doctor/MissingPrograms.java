package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.dev.Executables;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ScriptFile;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds scripts and commands in the settings that cannot be run. For shell text it checks only the
 * first command, and only if that is a plain path. Not thread-safe.
 */
public final class MissingPrograms {
  private static final Pattern VARIABLE =
      Pattern.compile("[^ ]*?(\\$\\{?SERF_\\w*\\}?).*", Pattern.DOTALL);

  private final Map<String, String> environment;
  private final List<String> problems = new ArrayList<>();

  private MissingPrograms(Map<String, String> environment) {
    this.environment = environment;
  }

  /** Returns one line for each problem: the setting, the value and the remedy. */
  public static List<String> of(Settings settings, Map<String, String> environment) {
    MissingPrograms missing = new MissingPrograms(environment);
    for (LocalService service : settings.value(SettingsTable.SERVICES)) {
      for (CheckSpec check : service.checks()) {
        if (check.kind() == CheckKind.RUN) {
          missing.check("check of the service " + service + ": ", check.target(), Optional.empty());
        }
      }
    }
    missing.problems.addAll(excludingServiceChecks(settings, environment));
    return missing.problems;
  }

  /**
   * Returns the problems like {@link #of}, except those of service checks, which report their own
   * errors when they run.
   */
  public static List<String> excludingServiceChecks(
      Settings settings, Map<String, String> environment) {
    MissingPrograms missing = new MissingPrograms(environment);
    for (ScriptSpec script : settings.value(SettingsTable.HANDLERS_SCRIPTS)) {
      missing.check("handlers.scripts: ", script.argv(), script.dir());
    }
    for (Rule rule : settings.value(SettingsTable.CONFIG_RULES)) {
      missing.check("check of the rule for " + rule, rule.check());
      missing.check("run command of the rule for " + rule, rule.run());
    }
    try {
      for (FileSpec file : FileSetting.specs(settings)) {
        missing.check("check of " + file, file.check());
        missing.check("reload of " + file, file.reload());
        missing.checkPlaceholders("check of " + file, file.check(), Program.FILE);
        missing.checkPlaceholders("reload of " + file, file.reload(), "");
      }
    } catch (SettingsException e) {
      // The files check reports this error.
    }
    return missing.problems;
  }

  private void check(String prefix, Optional<Program> program) {
    program.ifPresent(command -> check(prefix + ": ", command.argv(), command.directory()));
  }

  private void check(String prefix, List<String> argv, Optional<Path> directory) {
    Path folder = directory.orElse(Path.of(""));
    if (Files.notExists(folder)) {
      problems.add(prefix + "the directory " + folder + " does not exist" + fileHint(folder));
    } else if (Program.isShell(argv)) {
      String name = ScriptFile.firstWord(argv.get(2));
      if (name.matches("(user|query):.*|member-.*")) {
        problems.add(prefix + "write = between " + name + " and the script");
      } else if (name.indexOf('/') >= 0) {
        checkProgram(prefix, name, folder);
      }
    } else {
      checkProgram(prefix, argv.get(0), folder);
      for (String argument : argv) {
        Matcher variable = VARIABLE.matcher(argument);
        // Print only the variable, because the rest of the argument may be a secret.
        if (variable.matches()) {
          problems.add(
              "%s%s in an argument is passed unchanged; to use a variable, write [/bin/sh, -c, \"...\"]"
                  .formatted(prefix, variable.group(1)));
        }
      }
    }
  }

  /**
   * Finds placeholder arguments that nothing will replace. Commands with {@code find}'s {@code
   * -exec} are exempt.
   */
  private void checkPlaceholders(String prefix, Optional<Program> program, String known) {
    List<String> argv = program.map(Program::argv).orElse(List.of());
    for (String argument : argv) {
      if (argument.matches("\\{\\w*}") && !argument.equals(known) && !argv.contains("-exec")) {
        problems.add(
            prefix + ": " + argument + " is passed unchanged; write the path of the file instead");
      }
    }
  }

  private void checkProgram(String prefix, String name, Path folder) {
    Path file = folder.resolve(name);
    if (name.indexOf('/') < 0) {
      if (Executables.find(name, environment).isEmpty()) {
        problems.add(
            prefix + "there is no program " + name + " in PATH; install it, or give its full path");
      }
    } else if (Files.notExists(file)) {
      problems.add(prefix + name + " does not exist" + fileHint(file));
    } else if (Files.exists(file) && !Files.isExecutable(file)) {
      problems.add(prefix + name + " is not executable; run: chmod +x " + name);
    } else {
      ScriptFile.problem(file, environment.getOrDefault("PATH", ""))
          .ifPresent(problem -> problems.add(prefix + name + " " + problem));
    }
  }

  private static String fileHint(Path file) {
    Path folder = file.toAbsolutePath().getParent();
    String[] names = folder == null ? null : new File(folder.toString()).list();
    String name = String.valueOf(file.getFileName());
    String hint = names == null ? "" : NameSuggestions.hint(name, List.of(names));
    return hint.isEmpty() ? "; check the path" : hint;
  }
}
