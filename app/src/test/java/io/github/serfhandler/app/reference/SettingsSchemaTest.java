package io.github.serfhandler.app.reference;

import static org.assertj.core.api.Assertions.assertThat;

import com.networknt.schema.InputFormat;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SpecificationVersion;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsLoader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the committed schema with the program: both must accept or reject the same files. JSON
 * is YAML, so both can read the same text; {@code '} stands for {@code "} here.
 */
class SettingsSchemaTest {
  private static final Path FILE = Path.of("..", "docs", "reference", "settings.schema.json");
  private static final SchemaRegistry REGISTRY =
      SchemaRegistry.withDefaultDialect(SpecificationVersion.DRAFT_7);

  @TempDir Path folder;

  @Test
  void isAValidSchema() throws IOException {
    Schema metaschema =
        REGISTRY.getSchema(SchemaLocation.of(SpecificationVersion.DRAFT_7.getDialectId()));
    assertThat(metaschema.validate(Files.readString(FILE), InputFormat.JSON)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{}",
        "{'rpc': null}",
        "{'rpc': {}}",
        "{'guard': {'hold': '1h', 'window': '1m'}, 'hosts.slots': 8, 'products': ['a', 'b']}",
        "{'guard': {'enabled': 'on', 'fraction': 0.3}, 'events': false, 'log.level': 'warn'}",
        "{'watch': {'dir': '/x', 'deletes': true, 'rolling': 'yes'}, 'config.rolling': false}",
        "{'handlers.scripts': '/x/all.sh'}",
        "{'handlers.scripts': [{'run': '/x/a.sh', 'true': ['user', 'query']}]}",
        "{'handlers.scripts': ['query:load=uptime', {'run': ['/x/a.sh', '-v'], 'on': 'user'}]}",
        "{'config.rules': [{'match': 'a/b', 'check': ['/x'], 'run': ['/y'], 'timeout': '5s'}]}",
        "{'files.render': ['env', {'config': 'shop/db', 'path': '/etc/app.yml'}]}",
        "{'files.render': [{'format': 'nginx', 'services': ['a/b'], 'wait': '2s:10s'}]}",
        "{'files.render': [{'format': 'nginx', 'wait': {'min': '2s', 'max': '10s'}}]}",
        "{'etcd': {'prefixes': ['/config'], 'lock': 'on'}, 'config.history': 0}",
        "{'files.render': [{'format': 'haproxy', 'slots': 4, 'services': {'a/b': {'bind':"
            + " '*:8'}}}]}"
      })
  @Tag("slow")
  void acceptsTheSameFilesAsTheProgram(String document) throws IOException {
    assertThat(programAccepts(document)).as("the program accepts it").isTrue();
    assertThat(schemaAccepts(document)).as("the schema accepts it").isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'rpc.adr': 'a:1'}",
        "{'rpc': {'adr': 'a:1'}}",
        "{'config': 'conf.yml'}",
        "{'rpc': 'a:1'}",
        "['conf_dir']",
        "{'hosts': {'slots': 300}}",
        "{'hosts': {'slots': {'a': 1}}}",
        "{'guard.fraction': 1}",
        "{'events': 'maybe'}",
        "{'log.level': 'loud'}",
        "{'config.rolling': true}",
        "{'products': [['a']]}",
        "{'handlers.scripts': [{'run': '/x', 'rnu': '/y'}]}",
        "{'handlers.scripts': [{'run': []}]}",
        "{'files.render': [{'format': 'jsn'}]}",
        "{'files.render': [{'format': 'env', 'wait': {'mni': '2s'}}]}",
        "{'files.render': [{'format': 'json', 'check': 'true'}]}",
        "{'files.render': [{'format': 'haproxy', 'slots': -1}]}"
      })
  void rejectsTheSameFilesAsTheProgram(String document) throws IOException {
    assertThat(programAccepts(document)).as("the program accepts it").isFalse();
    assertThat(schemaAccepts(document)).as("the schema accepts it").isFalse();
  }

  private static boolean schemaAccepts(String document) throws IOException {
    return REGISTRY
        .getSchema(Files.readString(FILE), InputFormat.JSON)
        .validate(document.replace('\'', '"'), InputFormat.JSON)
        .isEmpty();
  }

  private boolean programAccepts(String document) throws IOException {
    Path file = Files.writeString(folder.resolve("conf.yml"), document.replace('\'', '"'));
    try {
      return SettingsLoader.load(Map.of(), Map.of("--config", file.toString())) != null;
    } catch (SettingsException e) {
      return false;
    }
  }
}
