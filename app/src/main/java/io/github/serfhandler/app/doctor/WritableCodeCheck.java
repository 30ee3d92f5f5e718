package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.dev.Executables;
import io.github.serfhandler.app.handlers.HandlerSources;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.definition.LocalService;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Finds programs, templates and handlers named in the settings that are writable by a user other
 * than root or the daemon's user. Such a user can act with the daemon's privileges. Not
 * thread-safe.
 *
 * <p>For a command, it checks the program, and also the script if the program is a common
 * interpreter. For shell text, it checks each command that begins with a plain name. It does not
 * follow what a script calls or a template includes.
 *
 * @param user the ID of the daemon's user
 */
record WritableCodeCheck(Map<String, String> environment, int user, Findings found) {
  private static final Pattern INTERPRETER =
      Pattern.compile("(?:.*/)?(?:(?:ba|da|k|z)?sh|python[0-9.]*|perl|ruby|node|php|exec|env)");

  private static final Pattern COMMAND_END = Pattern.compile("[;&|\\n]+");
  private static final Pattern PLAIN = Pattern.compile("[\\w./+-]+");

  /** Runs the check for the running daemon's user, or else for the owner of its directory. */
  static void run(Settings settings, Map<String, String> environment, Findings found) {
    Path confDir = settings.confDir();
    int own = FilePermissions.owner(Path.of("/proc/self")).orElse(0);
    int user = PortOwner.daemonUser(confDir).orElse(FilePermissions.owner(confDir).orElse(own));
    new WritableCodeCheck(environment, user, found).check(settings);
  }

  void check(Settings settings) {
    for (LocalService service : settings.value(SettingsTable.SERVICES)) {
      for (CheckSpec check : service.checks()) {
        if (check.kind() == CheckKind.RUN) {
          command("check of the service " + service, check.target(), Optional.empty());
        }
      }
    }
    for (ScriptSpec script : settings.value(SettingsTable.HANDLERS_SCRIPTS)) {
      command("handlers.scripts", script.argv(), script.dir());
    }
    settings.value(SettingsTable.HANDLERS_JARS).forEach(jar -> file("handlers.jars", jar));
    settings.get(SettingsTable.HANDLERS_DIR).ifPresent(this::sources);
    for (Rule rule : settings.value(SettingsTable.CONFIG_RULES)) {
      program("check of the rule for " + rule, rule.check());
      program("run of the rule for " + rule, rule.run());
    }
    for (FileSetting file : settings.value(SettingsTable.FILES_RENDER)) {
      file.inputs().forEach(template -> file("template in files.render", template));
    }
    try {
      for (FileSpec file : FileSetting.specs(settings)) {
        program("check of " + file, file.check());
        program("reload of " + file, file.reload());
      }
    } catch (SettingsException e) {
      // The files check reports this error.
    }
  }

  private void sources(Path directory) {
    file("handlers.dir", directory);
    if (FilePermissions.otherWriter(directory, user).isEmpty()) {
      HandlerSources.files(directory).forEach(source -> file("handlers.dir", source));
    }
  }

  private void program(String setting, Optional<Program> program) {
    program.ifPresent(one -> command(setting, one.argv(), one.directory()));
  }

  private void command(String setting, List<String> argv, Optional<Path> directory) {
    Path folder = directory.orElse(Path.of(""));
    String name = argv.get(0);
    (name.contains("/") ? Optional.of(folder.resolve(name)) : Executables.find(name, environment))
        .ifPresent(program -> file(setting, program));
    if (Program.isShell(argv)) {
      for (String text : COMMAND_END.split(argv.get(2), -1)) {
        List<String> words = List.of(text.strip().split("\\s+", -1));
        if (PLAIN.matcher(words.get(0)).matches()) {
          command(setting, words, directory);
        }
      }
    } else if (INTERPRETER.matcher(name).matches()) {
      argv.stream()
          .skip(1)
          .filter(argument -> !argument.startsWith("-"))
          .findFirst()
          .map(folder::resolve)
          .filter(Files::isRegularFile) // Any other argument may be a secret.
          .ifPresent(script -> file(setting, script));
    }
  }

  private void file(String setting, Path file) {
    FilePermissions.otherWriter(file, user)
        .ifPresent(writer ->
            found.warn(
                "permissions",
                "%s: serf-handler uses %s as %s, but %s"
                    .formatted(setting, file, user == 0 ? "root" : "user " + user, writer),
                "make root the owner of the file and its directories, and remove write"
                    + " permission for others (chown root, chmod go-w)"));
  }
}
