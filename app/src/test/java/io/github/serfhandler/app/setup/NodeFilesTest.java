package io.github.serfhandler.app.setup;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.setup.NetworkInterfaces.Binding;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeFilesTest {
  private static final NodeSetup SETUP =
      new NodeSetup(1, /* isFounder= */ false, "eth0", "", List.of("shop"), "fra");

  @Test
  void savesTheZoneForTheNextCommand(@TempDir Path folder) throws IOException {
    Path file = Files.writeString(folder.resolve(NodeSetup.FILE), NodeFiles.setup(SETUP).content());
    assertThat(NodeSetup.read(file)).contains(SETUP);
  }

  @Test
  void configuresTheZoneAsASerfTag() {
    Binding binding = new Binding(InetAddress.getLoopbackAddress(), Optional.empty());
    JsonValue config = JsonValue.parse(NodeFiles.serfConfig(SETUP, binding, "key").content());
    assertThat(config.required("tags").required("zone").asText()).isEqualTo("fra");
  }
}
