package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/**
 * Reads a configuration directory as applications do, with an independent JSON parser. Immutable.
 *
 * @param folder the directory; it may not exist yet
 */
public record ConfDir(Path folder) {
  private static final List<String> FILES =
      List.of("services.json", "services.yml", "fakedhosts.txt");

  /** Returns the {@code --conf-dir} option for this directory. */
  public String option() {
    return "--conf-dir=" + folder;
  }

  public Path file(String name) {
    return folder.resolve(name);
  }

  /** Returns the text of a file. Throws an {@link UncheckedIOException} if it is missing. */
  public String text(String name) {
    try {
      return Files.readString(file(name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the contents of the three default files, by name. */
  public Map<String, String> texts() {
    Map<String, String> texts = new TreeMap<>();
    for (String name : FILES) {
      texts.put(name, text(name));
    }
    return texts;
  }

  /** Returns the nodes of a service in services.json, in order. */
  public List<String> nodes(String product, String service) {
    List<String> names = new ArrayList<>();
    if (parsed("services.json").get(product) instanceof Map<?, ?> services
        && services.get(service) instanceof List<?> instances) {
      for (Object instance : instances) {
        names.add(String.valueOf(((Map<?, ?>) instance).get("name")));
      }
    }
    return names;
  }

  /** Waits until a service has exactly these nodes in services.json. */
  public void awaitNodes(String product, String service, String... nodes) {
    Waiting.until(
        "the nodes of " + product + "/" + service,
        () -> assertThat(nodes(product, service)).containsExactly(nodes));
  }

  /** Waits until all three default files contain a text. */
  public void awaitText(String text) {
    Waiting.until(
        text + " in all files", () -> assertThat(texts().values()).allMatch(t -> t.contains(text)));
  }

  /** Returns the parsed status file of the daemon. */
  public Map<?, ?> status() {
    return parsed(".serf-handler/status.json");
  }

  /** Waits until a field of the status file has this value. */
  public void awaitStatus(String key, Object value) {
    Waiting.until(
        "the status " + key, () -> assertThat(status().get(key)).as(key).isEqualTo(value));
  }

  public Map<?, ?> parsed(String name) {
    Object value = new Load(LoadSettings.builder().build()).loadFromString(text(name));
    assertThat(value).as(name).isInstanceOf(Map.class);
    return (Map<?, ?>) value;
  }
}
