package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.util.Utf8Buffer;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Renders {@code prometheus.json}, which has a target group for each instance, for Prometheus'
 * {@code file_sd_configs}. Immutable.
 *
 * <p>The labels are {@code product}, {@code service}, {@code node}, {@code __meta_serf_status}
 * ({@code alive}, {@code down} or {@code failed}), and {@code __meta_serf_tag_NAME} for each node
 * tag that does not describe services. Data that the application has registered follows the format
 * of {@code consul_sd_configs}: {@code __meta_serf_service_tags} ({@code ,a,b,}) and {@code
 * __meta_serf_service_metadata_NAME}.
 *
 * <p>Instances on failed nodes are kept, so that an alert on {@code up == 0} can fire. They are
 * removed when Serf reaps the node, or when a live instance has the same address and port.
 */
public final class PrometheusRenderer implements Renderer {
  private static final String NEXT_LABEL = ",\n            ";
  private static final String STATUS = NEXT_LABEL + "\"__meta_serf_status\": ";
  private static final String ALIVE = STATUS + "\"alive\"";
  private static final String DOWN = STATUS + "\"down\"";
  private static final String FAILED = STATUS + "\"failed\"";
  private static final String NODE_TAG = NEXT_LABEL + "\"__meta_serf_tag_";
  private static final String TAGS = NEXT_LABEL + "\"__meta_serf_service_tags";
  private static final String METADATA = NEXT_LABEL + "\"__meta_serf_service_metadata_";
  private static final Pattern SERVICE_TAG =
      Pattern.compile(
          "svc|products|down|starting|record|.+\\.service_type|.+\\..*\\.(?:service_port|weight|check|addr)",
          Pattern.DOTALL);

  private final Scope scope;

  /** Renders all products that the node sees. */
  public PrometheusRenderer() {
    this.scope = Scope.ALL;
  }

  /** Renders one product into {@code prometheus_PRODUCT.json}. */
  public PrometheusRenderer(String product) {
    this.scope = new Scope(product);
  }

  @Override
  public String fileName() {
    return scope.fileName("prometheus", ".json");
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    List<Scope.Service> services = scope.services(snapshot.withFailed());
    Set<InetSocketAddress> used = new HashSet<>();
    boolean hasLosses =
        snapshot.catalog().failed() > 0 || !snapshot.allZones().retained().isEmpty();
    for (Scope.Service service : hasLosses ? services : List.<Scope.Service>of()) {
      for (Instance instance : service.instances()) {
        if (snapshot.verdict(instance).isAnnounced()) {
          used.add(instance.endpoint());
        }
      }
    }
    Map<String, String> names = new HashMap<>();
    List<Label> labels = new ArrayList<>();
    char before = '[';
    for (Scope.Service service : services) {
      String fixed = // Legal names need no escapes.
          "\"],\n        \"labels\": {\n            \"product\": \"%s\"%s\"service\": \"%s\"%s\"node\": "
              .formatted(service.product(), NEXT_LABEL, service.service(), NEXT_LABEL);
      for (Instance instance : service.instances()) {
        Verdict verdict = snapshot.verdict(instance);
        boolean isFailed = !verdict.isAnnounced();
        if (instance.port() == 0 || (isFailed && used.contains(instance.endpoint()))) {
          continue; // The instance has no port to scrape, or a live instance has replaced it.
        }
        out.ascii(before).ascii("\n    {\n        \"targets\": [\"");
        out.endpoint(instance.addr(), instance.port()).ascii(fixed).quoted(instance.node());
        out.ascii(isFailed ? FAILED : verdict.status() == Verdict.Status.DOWN ? DOWN : ALIVE);
        Map<String, String> tags = snapshot.node(instance.node()).map(Node::tags).orElse(Map.of());
        labels.clear();
        for (Map.Entry<String, String> tag : tags.entrySet()) {
          String name = names.computeIfAbsent(tag.getKey(), PrometheusRenderer::label);
          if (!name.isEmpty()) {
            labels.add(new Label(name, tag.getKey(), tag.getValue()));
          }
        }
        ServiceMetadata registered = instance.source().metadata().labels();
        if (!registered.tags().isEmpty()) {
          labels.add(new Label(TAGS, "", "," + String.join(",", registered.tags()) + ","));
        }
        registered
            .meta()
            .forEach((name, value) -> labels.add(new Label(label(METADATA, name), name, value)));
        if (labels.size() > 1) {
          Collections.sort(labels);
        }
        String last = "";
        for (Label label : labels) {
          if (!label.name.equals(last)) {
            last = label.name;
            out.ascii(last).ascii("\": ").quoted(label.value);
          }
        }
        out.ascii("\n        }\n    }");
        before = ',';
      }
    }
    out.ascii(before == '[' ? "[]\n" : "\n]\n");
  }

  /**
   * A label derived from a tag. If several tags map to the same label, the tag that is spelt like
   * the label sorts first, and the others sort by name.
   */
  private record Label(String name, String tag, String value) implements Comparable<Label> {
    @Override
    public int compareTo(Label other) {
      int order = name.compareTo(other.name);
      if (order == 0) {
        order = Boolean.compare(other.name.endsWith(other.tag), name.endsWith(tag));
      }
      return order == 0 ? tag.compareTo(other.tag) : order;
    }
  }

  /**
   * Returns the JSON text of a node tag's label up to the end of its name; empty if the tag
   * describes a service.
   */
  private static String label(String tag) {
    return SERVICE_TAG.matcher(tag).matches() ? "" : label(NODE_TAG, tag);
  }

  private static String label(String start, String name) {
    StringBuilder label = new StringBuilder(start);
    for (int i = 0; i < name.length(); i++) {
      char c = name.charAt(i);
      boolean legal = c == '_' || (c < 0x80 && Character.isLetterOrDigit(c));
      label.append(legal ? c : '_');
    }
    return label.toString();
  }
}
