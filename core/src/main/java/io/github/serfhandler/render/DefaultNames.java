package io.github.serfhandler.render;

import java.util.regex.Pattern;

/**
 * The default names of rendered files. These files share the configuration directory with the
 * directories of the products. Stateless.
 */
public final class DefaultNames {
  private static final Pattern NAMES =
      Pattern.compile(
          "services\\.(json|yml|env)|services_.+\\.env|fakedhosts\\.txt|prometheus(_.+)?\\.json"
              + "|nginx_upstreams(_.+)?\\.conf|haproxy(_.+)?\\.cfg(\\.state)?",
          Pattern.CASE_INSENSITIVE);

  private DefaultNames() {}

  /**
   * Returns whether the directory of a product with this name would collide with a rendered file.
   */
  public static boolean contains(String product) {
    return NAMES.matcher(product).matches();
  }
}
