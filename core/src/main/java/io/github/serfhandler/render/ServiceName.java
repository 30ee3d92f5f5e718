package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.View;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * A service of a product, with its combined name for formats that allow only one name, such as
 * {@code shop_web}. An underscore in the product or the service is doubled, so that two services
 * never share a name. Immutable.
 *
 * @param product the product, a legal name
 * @param service the service, a legal name
 */
public record ServiceName(String product, String service) implements Comparable<ServiceName> {
  private static final Pattern UPPER = Pattern.compile("[A-Z]");
  private static final Pattern MARKED_UPPER = Pattern.compile("~([a-z])");

  /** Checks the names. */
  public ServiceName {
    NameRules.requireLegal("product", product);
    NameRules.requireLegal("service", service);
  }

  /** Returns the instances that have a port, grouped by service, as load balancers need them. */
  public static SortedMap<ServiceName, List<Instance>> instances(View view) {
    SortedMap<ServiceName, List<Instance>> all = new TreeMap<>();
    for (Scope.Service service : Scope.ALL.services(view)) {
      List<Instance> withPort =
          service.instances().stream().filter(instance -> instance.port() != 0).toList();
      if (!withPort.isEmpty()) {
        all.put(new ServiceName(service.product(), service.service()), withPort);
      }
    }
    return all;
  }

  /**
   * Returns the combined name, which consists of letters, digits, {@code .}, {@code _} and {@code
   * -}.
   */
  public String joined() {
    return product.replace("_", "__") + "_" + service.replace("_", "__");
  }

  /**
   * Returns the combined name for a case-insensitive format: {@code shop/Web} becomes {@code
   * shop_~web}.
   */
  String caseless() {
    return UPPER
        .matcher(joined())
        .replaceAll(match -> "~" + match.group().toLowerCase(Locale.ROOT));
  }

  /** Reads a name that {@link #joined} or {@link #caseless} returned; empty for any other text. */
  public static Optional<ServiceName> parse(String text) {
    String name =
        MARKED_UPPER.matcher(text).replaceAll(match -> match.group(1).toUpperCase(Locale.ROOT));
    int end = name.indexOf('_');
    while (end >= 0 && name.startsWith("__", end)) {
      end = name.indexOf('_', end + 2);
    }
    if (end < 0) {
      return Optional.empty();
    }
    String product = name.substring(0, end).replace("__", "_");
    String service = name.substring(end + 1).replace("__", "_");
    return NameRules.isLegal(product) && NameRules.isLegal(service)
        ? Optional.of(new ServiceName(product, service))
        : Optional.empty();
  }

  @Override
  public int compareTo(ServiceName other) {
    int order = product.compareTo(other.product);
    return order != 0 ? order : service.compareTo(other.service);
  }

  /** Returns {@code PRODUCT/SERVICE}. */
  @Override
  public String toString() {
    return product + "/" + service;
  }
}
