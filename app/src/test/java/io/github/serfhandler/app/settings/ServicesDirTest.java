package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.settings.validation.SettingsReview;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServicesDirTest {
  @TempDir private Path folder;

  private Path write(String name, String text) throws IOException {
    Path file = folder.resolve(name);
    Files.createDirectories(file.resolveSibling(""));
    return Files.writeString(file, text);
  }

  private Settings load() {
    return SettingsLoader.load(Map.of("SERF_HANDLER_SERVICES_DIR", folder.toString()), Map.of());
  }

  @Test
  void reloadsAnHclFileAndShowsNoToken() throws IOException {
    write("web.hcl", "service { name = \"web\" port = 80 token = \"s3cret\" }");
    Settings first = load();
    assertThat(first.text(SettingsTable.SERVICES)).contains("web:80").doesNotContain("s3cret");
    assertThat(first.reload().changesSince(first)).isEmpty();
    write("web.hcl", "service { name = \"web\" port = 81 }");
    Settings second = first.reload();
    assertThat(second.changesSince(first)).containsExactly("services");
    assertThat(second.value(SettingsTable.SERVICES)).hasToString("[web:81]");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          web.conf | service { name = "web" } | true
          web.json.j2 | {"checks": [{{ checks }}]} | true
          web.yml | services: [] | true
          more/web.hcl | service = { name = "web" } | true
          ..data/web.hcl | service { name = "web" } | false
          consul.env | SERVICE=web | false
          tls/ca.pem | -----BEGIN CERTIFICATE----- | false
          README | Put each service here. | false
          """)
  void warnsOfIgnoredDefinitions(String name, String text, boolean warns) throws IOException {
    write(name, text);
    Settings settings = load();
    assertThat(settings.value(SettingsTable.SERVICES)).isEmpty();
    assertThat(settings.failures()).isEmpty();
    assertThat(SettingsReview.of(settings, List.of()).warnings())
        .filteredOn(line -> line.contains(folder.resolve(Path.of(name).getName(0)).toString()))
        .hasSize(warns ? 1 : 0);
  }

  @Test
  void refusesTheLargestFilesIfAllTogetherAreTooLarge() throws IOException {
    for (int i = 0; i < 12; i++) {
      write("data" + i + ".json", "{\"rows\": \"" + "x".repeat(1_000_000) + "\"}");
    }
    write("web.hcl", "service { name = \"web\" port = 80 }");
    Settings settings = load();
    assertThat(settings.value(SettingsTable.SERVICES)).hasToString("[web:80]");
    assertThat(settings.failures())
        .hasSize(8)
        .allMatch(line -> line.matches(".*/data\\d+.json is not read, .* exceed 4 MiB .*"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          .source.json | {"service": {"name": "web", "port": 80}}
          source | {"service": {"name": "web", "port": 80}}
          source | service { name = "web" port = 80 }
          """)
  void validatesOneTemporaryFile(String name, String text) throws IOException {
    Map<String, String> flags = Map.of("--services-dir", write(name, text).toString());
    Settings valid = SettingsLoader.load(Map.of(), flags);
    assertThat(valid.failures()).isEmpty();
    assertThat(valid.value(SettingsTable.SERVICES)).hasToString("[web:80]");
    write(name, text.replace("port", "prot"));
    assertThat(valid.reload().failures()).singleElement().asString().contains("prot: unknown key");
  }

  @Test
  void reportsAnHclFileThatCannotBeRead() throws IOException {
    Files.createSymbolicLink(folder.resolve("web.hcl"), folder.resolve("missing"));
    assertThat(load().failures()).singleElement().asString().contains("web.hcl");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          check { name = "a" args = ["id"] interval = "1s" } | 1
          check { service_id = "elsewhere" ttl = "1s" } | 1
          datacenter = "dc1" | 0
          """)
  void refusesDefinitionsThatOthersCanWrite(String text, int problems) throws IOException {
    Files.setPosixFilePermissions(
        write("a.hcl", text), PosixFilePermissions.fromString("rw-rw-rw-"));
    ServicesDir read = ServicesDir.read(List.of(), folder, /* isTrusted= */ false);
    assertThat(read.services()).isEmpty();
    assertThat(read.problems()).hasSize(problems).allMatch(line -> line.startsWith("refusing"));
  }
}
