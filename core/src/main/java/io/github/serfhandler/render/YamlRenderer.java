package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;

/**
 * Renders {@code services.yml}, which has the data of {@code services.json} as YAML in PyYAML's
 * layout. Every string that some YAML version could parse as another type is quoted, even IPv4
 * addresses. Immutable.
 */
public final class YamlRenderer implements Renderer {
  /**
   * Longer keys are written in the explicit {@code ?} form, because parsers limit implicit keys to
   * 1024 characters, including escapes.
   */
  private static final int MAX_PLAIN_KEY = 100;

  @Override
  public String fileName() {
    return "services.yml";
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    if (snapshot.view().products().isEmpty()) {
      out.ascii("{}\n");
    }
    for (Map.Entry<String, SortedMap<String, List<Instance>>> product :
        snapshot.view().products().entrySet()) {
      PlainScalars.write(product.getKey(), out);
      out.ascii(product.getValue().isEmpty() ? ": {}\n" : ":\n");
      for (Map.Entry<String, List<Instance>> service : product.getValue().entrySet()) {
        PlainScalars.write(service.getKey(), out.ascii("  "));
        out.ascii(":\n");
        for (Instance instance : service.getValue()) {
          out.ascii("  - addr: \"").address(instance.addr()).ascii('"');
          labels(instance.source().metadata().labels(), out);
          out.ascii("\n    name: ");
          PlainScalars.write(instance.node(), out);
          if (instance.port() > 0) {
            out.ascii("\n    port: ").number(instance.port());
          }
          out.ascii('\n');
        }
      }
    }
  }

  private static void labels(ServiceMetadata labels, Utf8Buffer out) {
    if (labels.isEmpty()) {
      return;
    }
    out.ascii(labels.tags().isEmpty() ? "" : "\n    labels:");
    for (String tag : labels.tags()) {
      PlainScalars.write(tag, out.ascii("\n    - "));
    }
    out.ascii(labels.meta().isEmpty() ? "" : "\n    meta:");
    labels
        .meta()
        .forEach((name, value) -> {
          boolean isLong = name.length() > MAX_PLAIN_KEY;
          PlainScalars.write(name, out.ascii(isLong ? "\n      ? " : "\n      "));
          PlainScalars.write(value, out.ascii(isLong ? "\n      : " : ": "));
        });
  }
}
