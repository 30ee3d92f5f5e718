package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeySelector;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.run.Child;
import io.github.serfhandler.run.CommandLine;
import io.github.serfhandler.run.Launcher;
import io.github.serfhandler.run.StartException;
import io.github.serfhandler.run.Supervisor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * {@code run}: runs a program with configuration and services in its environment variables.
 * Stateless.
 */
final class RunCommand {
  private static final List<String> SIGNALS =
      List.of("HUP", "INT", "QUIT", "USR1", "USR2", "TERM", "WINCH");

  private static final Setting<Boolean> ONCE =
      Setting.ofSwitch("--once", "replace this process with the program, and never restart it");
  private static final Setting<String> SIGNAL =
      Setting.option(
          "--signal",
          ValueTypes.text("NAME"),
          null,
          "send this signal, such as HUP, instead of restarting the program");
  private static final Setting<Duration> SPREAD =
      Setting.option(
          "--spread",
          ValueTypes.duration("1s", "24h"),
          null,
          "stagger the restarts of all nodes over this period");
  private static final Setting<List<String>> SERVICES =
      Setting.option(
          "--services",
          ValueTypes.texts("NAME[,NAME...]", ","),
          null,
          "services to pass to the program, or none (default: all that this node sees)");

  /** How long a program has to exit after SIGTERM before it is killed. */
  static final Setting<Duration> KILL_TIMEOUT =
      Setting.option(
          "--kill-timeout",
          ValueTypes.duration("100ms", "24h"),
          "30s",
          "grace period between SIGTERM and SIGKILL");

  private RunCommand() {}

  static Command command() {
    return new Command(
            "run",
            "runs a program with configuration and services in its environment",
            RunCommand::run)
        .arguments("PRODUCT/KEY ... -- PROGRAM [ARGUMENT ...]")
        .options(ONCE, SIGNAL, SPREAD, SERVICES, KILL_TIMEOUT)
        .settings("conf_dir");
  }

  private static int run(Invocation invocation) throws IOException, InterruptedException {
    Supervisor.Options options = options(invocation);
    Path confDir = invocation.settings().confDir();
    return withChild(
        invocation,
        child -> {
          if (!Files.isDirectory(confDir)) {
            throw new FailedException(
                "the directory %s does not exist; set --conf-dir to the directory that the daemon uses"
                    .formatted(confDir.toAbsolutePath()));
          }
          try {
            return new Supervisor(
                    confDir, Factories.store(invocation::warn), child, options, invocation::report)
                .run();
          } catch (RenderException e) {
            throw new FailedException(String.valueOf(e.getMessage()), e);
          } catch (StoreException e) {
            throw e.isDenied()
                ? new FailedException(
                    "cannot read the configuration in %s: permission denied; assign the files to this user's group and set config.mode to \"0640\", or run this as their owner"
                        .formatted(confDir.toAbsolutePath()),
                    e)
                : e;
          }
        });
  }

  private static Supervisor.Options options(Invocation invocation) {
    List<KeySelector> keys = names(invocation, "KEY", KeySelector::parse);
    for (Setting<?> option : List.of(SIGNAL, SPREAD)) {
      if (invocation.value(ONCE) && invocation.given(option).isPresent()) {
        throw new UsageException("--once and " + option + " are mutually exclusive; use only one");
      }
    }
    Optional<String> signal =
        invocation
            .given(SIGNAL)
            .map(name -> name.toUpperCase(Locale.ROOT).replaceFirst("^SIG", ""));
    if (signal.isPresent() && !SIGNALS.contains(signal.get())) {
      throw new UsageException(
          "--signal: %s is not one of %s"
              .formatted(SafeText.quote(signal.get()), String.join(", ", SIGNALS)));
    }
    Optional<Set<ServiceName>> services =
        invocation
            .given(SERVICES)
            .map(names ->
                names.equals(List.of("none"))
                    ? Set.of()
                    : names.stream()
                        .map(name -> service(name, keys.get(0)))
                        .collect(Collectors.toSet()));
    return new Supervisor.Options(
        keys,
        services,
        signal,
        invocation.given(SPREAD).orElse(Duration.ZERO),
        invocation.value(ONCE));
  }

  /** Parses an entry of {@code --services}. Without a product, that of the first key applies. */
  static ServiceName service(String name, KeySelector first) {
    String full =
        !name.contains("/") && first instanceof Key key ? key.product() + "/" + name : name;
    String[] parts = full.split("/", -1);
    if (parts.length == 2 && NameRules.isLegal(parts[0]) && NameRules.isLegal(parts[1])) {
      return new ServiceName(parts[0], parts[1]);
    }
    // Earlier releases accepted the form shop_web.
    return ServiceName.parse(full)
        .orElseThrow(() ->
            new UsageException(
                "--services: %s is not PRODUCT/SERVICE".formatted(SafeText.quote(name))));
  }

  /**
   * Parses the {@code PRODUCT/NAME} arguments before {@code --}. At least one is required; a single
   * one may be written as {@code PRODUCT NAME}.
   *
   * @param what the placeholder for the name in error messages
   */
  static <T> List<T> names(Invocation invocation, String what, Function<String, T> parser) {
    List<String> words = invocation.arguments().subList(0, invocation.arguments().indexOf("--"));
    if (words.size() == 2 && !String.join("", words).contains("/")) {
      words = List.of(String.join("/", words));
    }
    if (words.isEmpty() || !words.stream().allMatch(word -> word.contains("/"))) {
      throw new UsageException(
          "write PRODUCT/"
              + what
              + " before --, such as shop/app"
              + (what.equals("KEY") ? ", or a Consul key prefix, such as mail/" : ""));
    }
    try {
      return words.stream().map(parser).toList();
    } catch (RejectedException e) {
      throw new UsageException(e.reason());
    }
  }

  /** An action that a command performs with its child program. */
  interface ChildWork {
    int run(Child child) throws IOException, InterruptedException;
  }

  /**
   * Runs an action with the program given after {@code --}. Signals to this process are forwarded
   * to the program.
   */
  static int withChild(Invocation invocation, ChildWork work)
      throws IOException, InterruptedException {
    List<String> all = invocation.arguments();
    List<Runnable> handlers = new ArrayList<>();
    try {
      CommandLine command = new CommandLine(all.subList(all.indexOf("--") + 1, all.size()));
      Child child = new Child(command, invocation.value(KILL_TIMEOUT), invocation::report);
      if (!Launcher.canExec()) {
        Consumer<String> handler =
            Launcher.relaySignals(child::relayed) ? child::receivedBesideLauncher : child::received;
        for (String signal : Child.SIGNALS) {
          handlers.add(StopSignal.intercept(signal, () -> handler.accept(signal)));
        }
      }
      return work.run(child);
    } catch (StartException e) {
      invocation.report(String.valueOf(e.getMessage()));
      return e.status();
    } finally {
      handlers.forEach(Runnable::run);
    }
  }
}
