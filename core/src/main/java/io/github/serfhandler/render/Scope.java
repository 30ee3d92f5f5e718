package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.View;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The products that a file covers: all that the node sees, or a single one. Immutable.
 *
 * @param product the single product; null for all
 */
record Scope(@Nullable String product) {
  static final Scope ALL = new Scope(null);

  /** A service and its instances, as listed in a generated file. Immutable. */
  record Service(String product, String service, List<Instance> instances) {
    /** Returns {@code PRODUCT/SERVICE}. */
    String path() {
      return product + "/" + service;
    }
  }

  /**
   * Returns the default name of the file, which includes the product's name if there is a single
   * product.
   */
  String fileName(String stem, String extension) {
    return product == null ? stem + extension : stem + "_" + product + extension;
  }

  boolean has(String name) {
    return product == null || product.equals(name);
  }

  /** Returns the services of these products in order. */
  List<Service> services(View view) {
    List<Service> all = new ArrayList<>();
    for (String name : product == null ? view.products().keySet() : Set.of(product)) {
      for (Map.Entry<String, List<Instance>> service : view.services(name).entrySet()) {
        all.add(new Service(name, service.getKey(), service.getValue()));
      }
    }
    return all;
  }
}
