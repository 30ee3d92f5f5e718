package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;

/**
 * Renders {@code services.json} in the format of Python's {@code json.dumps(indent=4,
 * sort_keys=True)}, but in unescaped UTF-8 and with a trailing newline. An instance has {@code
 * labels} and {@code meta} only if its application has registered tags and metadata. Immutable.
 */
public final class JsonRenderer implements Renderer {
  private static final String NEXT_FIELD = ",\n                ";
  private static final String NEXT_ENTRY = "\n                    ";

  @Override
  public String fileName() {
    return "services.json";
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    char beforeProduct = '{';
    for (Map.Entry<String, SortedMap<String, List<Instance>>> product :
        snapshot.view().products().entrySet()) {
      out.ascii(beforeProduct).ascii("\n    ").quoted(product.getKey()).ascii(": ");
      char beforeService = '{';
      for (Map.Entry<String, List<Instance>> service : product.getValue().entrySet()) {
        out.ascii(beforeService).ascii("\n        ").quoted(service.getKey()).ascii(": ");
        char beforeInstance = '[';
        for (Instance instance : service.getValue()) {
          out.ascii(beforeInstance).ascii("\n            {\n                \"addr\": \"");
          out.address(instance.addr()).ascii('"');
          labels(instance.source().metadata().labels(), out);
          out.ascii(NEXT_FIELD + "\"name\": ").quoted(instance.node());
          if (instance.port() > 0) {
            out.ascii(NEXT_FIELD + "\"port\": ").number(instance.port());
          }
          out.ascii("\n            }");
          beforeInstance = ',';
        }
        out.ascii("\n        ]");
        beforeService = ',';
      }
      out.ascii(beforeService == '{' ? "{}" : "\n    }");
      beforeProduct = ',';
    }
    out.ascii(beforeProduct == '{' ? "{}\n" : "\n}\n");
  }

  private static void labels(ServiceMetadata labels, Utf8Buffer out) {
    if (labels.isEmpty()) {
      return;
    }
    String before = NEXT_FIELD + "\"labels\": [";
    for (String tag : labels.tags()) {
      out.ascii(before).ascii(NEXT_ENTRY).quoted(tag);
      before = ",";
    }
    out.ascii(labels.tags().isEmpty() ? "" : "\n                ]");
    before = NEXT_FIELD + "\"meta\": {";
    for (Map.Entry<String, String> entry : labels.meta().entrySet()) {
      out.ascii(before).ascii(NEXT_ENTRY).quoted(entry.getKey()).ascii(": ");
      out.quoted(entry.getValue());
      before = ",";
    }
    out.ascii(labels.meta().isEmpty() ? "" : "\n                }");
  }
}
