package io.github.serfhandler.app.commands.setup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.Cli;
import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.CommandTable;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.setup.AddressChoice;
import io.github.serfhandler.app.setup.NodeFiles;
import io.github.serfhandler.app.setup.NodeSetup;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.membership.SigningPolicy;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests how the options, the token and the earlier choices of a member are combined. */
class SetupOptionsTest {
  private static final SigningPolicy OLD = policy("old");
  private static final SigningPolicy NEW = policy("new");
  private static final String TRUST_NEW = "--trust=" + NEW.keysText();

  private final ByteArrayOutputStream output = new ByteArrayOutputStream();
  private Optional<NodeSetup> earlier = Optional.empty();
  private Settings settings = Settings.defaults();

  private static SigningPolicy policy(String name) {
    return new SigningPolicy(List.of(SigningKey.generate(name).publicKey()), name);
  }

  private void becomeEphemeralMember(Optional<SigningPolicy> signing) {
    AddressChoice address = new AddressChoice("eth0", /* isAutomatic= */ false, Optional.empty());
    earlier =
        Optional.of(
            new NodeSetup(
                1,
                /* isFounder= */ false,
                address,
                "",
                List.of("shop"),
                "",
                /* role= */ "",
                /* isEphemeral= */ true,
                signing,
                List.of(),
                List.of()));
  }

  private SetupOptions options(String... arguments) {
    List<SetupOptions> parsed = new ArrayList<>();
    Command command =
        new Command(
                "join",
                "",
                invocation -> {
                  parsed.add(new SetupOptions(invocation, earlier));
                  return 0;
                })
            .options(SetupOptions.TRUST, SetupOptions.EPHEMERAL, SetupOptions.NO_EPHEMERAL);
    CommandTable table =
        new CommandTable() {
          @Override
          public List<String> names() {
            return List.of("join");
          }

          @Override
          public Optional<String> group(String name) {
            return Optional.empty();
          }

          @Override
          public Optional<Command> find(String name) {
            return Optional.of(command);
          }
        };
    PrintStream stream = new PrintStream(output, true, UTF_8);
    String[] all = Stream.concat(Stream.of("join"), Stream.of(arguments)).toArray(String[]::new);
    assertThat(new Cli(table, Map.of(), stream, stream, Path.of("/dev/null")).run(all)).isZero();
    return parsed.get(0);
  }

  private Optional<SigningPolicy> signing(Optional<SigningPolicy> token, String... arguments) {
    return options(arguments).signing(1, token, settings);
  }

  @Test
  void aNodeStaysEphemeralUntilTheChoiceIsCleared() {
    assertThat(options().isEphemeral()).isFalse();
    assertThat(options("--ephemeral").isEphemeral()).isTrue();
    becomeEphemeralMember(Optional.empty());
    assertThat(options().isEphemeral()).isTrue();
    assertThat(options("--no-ephemeral").isEphemeral()).isFalse();
  }

  @Test
  void theClusterNameIsTheClusterIdUnlessTheSettingsHaveOne() {
    assertThat(signing(Optional.empty())).isEmpty();
    assertThat(signing(Optional.empty(), TRUST_NEW))
        .contains(new SigningPolicy(NEW.keys(), "0000000000000001"));
    settings = settings.with(SettingsTable.CONFIG_FLEET, "prod", "test");
    assertThat(signing(Optional.empty(), TRUST_NEW))
        .contains(new SigningPolicy(NEW.keys(), "prod"));
  }

  @Test
  void aMachineWithoutKeysTakesThoseOfTheToken() {
    assertThat(signing(Optional.of(NEW))).contains(NEW);
    becomeEphemeralMember(Optional.empty());
    assertThat(signing(Optional.of(NEW))).contains(NEW);
    assertThat(output.toString(UTF_8)).isEmpty();
  }

  @Test
  void aTokenNeitherRemovesNorReplacesTheKeysOfAMember() {
    becomeEphemeralMember(Optional.of(NEW));
    assertThat(signing(Optional.empty())).contains(NEW);
    assertThat(signing(Optional.of(OLD))).contains(NEW);
    assertThat(output.toString(UTF_8)).contains("join --trust");
  }

  @Test
  void theOptionReplacesTheKeysAndKeepsTheClusterName() {
    becomeEphemeralMember(Optional.of(OLD));
    assertThat(signing(Optional.empty(), TRUST_NEW))
        .contains(new SigningPolicy(NEW.keys(), OLD.clusterName()));
  }

  @Test
  void theDropInKeepsTheKeysIfTheSavedChoicesAreLost() {
    String dropIn = NodeFiles.SETTINGS + ".d/cluster.yml:8";
    settings =
        settings
            .with(SettingsTable.CONFIG_TRUSTED, NEW.keys(), dropIn)
            .with(SettingsTable.CONFIG_FLEET, NEW.clusterName(), dropIn);
    assertThat(signing(Optional.empty())).contains(NEW);
  }

  @Test
  void anUnusableKeyIsNeverInstalled() {
    String bad = "bad:" + "A".repeat(43);
    assertThatThrownBy(() -> signing(Optional.empty(), TRUST_NEW, "--trust=" + bad))
        .hasMessageContaining("bad is not a valid");
    Optional<SigningPolicy> token = Optional.of(SigningPolicy.parse(bad, "new"));
    assertThatThrownBy(() -> signing(token)).hasMessageContaining("in the token");
    assertThat(signing(token, TRUST_NEW)).contains(NEW);
    assertThat(signing(Optional.of(SigningPolicy.parse(bad + "," + NEW.keysText(), "new"))))
        .contains(NEW);
  }
}
