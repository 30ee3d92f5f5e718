package io.github.serfhandler.docker;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.traefik.TraefikTag;
import io.github.serfhandler.traefik.TraefikTags;
import io.github.serfhandler.util.Addresses;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.ToIntBiFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The labels of a container for Traefik, and their translation into the tags that Traefik's
 * provider {@code consulCatalog} reads. Immutable.
 *
 * @param tags the labels as {@code key=value}, which are not translated yet
 */
record TraefikLabels(List<String> tags) {
  private static final Pattern SERVER_PORT = key(".*\\.loadbalancer\\.server\\.port");
  private static final Pattern CHECK_PORT = key(".*\\.loadbalancer\\.healthcheck\\.port");
  private static final Pattern OTHER_PROVIDER = key("(docker|swarm)\\..*");

  /** The keys that would send requests to any address. */
  private static final Pattern SERVER_ADDRESS =
      key(".*\\.loadbalancer\\.(server\\.(url|address)|servers\\b.*)");

  /** The keys whose values name other objects, possibly with their provider. */
  private static final Pattern REFERENCE =
      key(".*\\.(middlewares|service|fallback|serverstransport|options|name)");

  /** The spellings that the Docker provider accepts. The catalog is searched for only one. */
  private static final Pattern ENABLED = Pattern.compile("traefik\\.(?i)enable=\\s*(true|t|1)\\s*");

  /** The options of middlewares that can name a server to which Traefik connects. */
  private static final Pattern CONNECTS =
      key(
          ".*\\.middlewares\\..*\\.(forwardauth\\.address|redis\\.endpoints|plugin\\..*(url|host|address))");

  /** An address whose host is loopback, or is known only to Docker's DNS server. */
  private static final Pattern LOCAL_HOST =
      Pattern.compile(
          "(?is)(?:\\w+://)?+(?:[^/@]*@)?+(127[.\\d]+|\\[::1]|[a-z][\\w-]*(?:\\.(?:(?:docker|containers)\\.internal|[\\w-]*_[\\w-]*))?)(?:[:/?].*)?");

  private static Pattern key(String pattern) {
    return Pattern.compile("traefik\\." + pattern, Pattern.DOTALL);
  }

  static TraefikLabels of(Map<String, String> labels) {
    return new TraefikLabels(
        labels.entrySet().stream()
            .filter(label -> label.getKey().toLowerCase(Locale.ROOT).startsWith("traefik."))
            .map(label -> label.getKey() + "=" + label.getValue())
            .map(tag -> ENABLED.matcher(tag).matches() ? TraefikTags.ENABLE : tag)
            .toList());
  }

  /** Returns the key of a tag as Traefik reads it, in lower case. */
  private static String keyOf(String tag) {
    return TraefikTag.fold(tag.split("=", 2)[0]);
  }

  private static String valueOf(String tag) {
    return tag.substring(tag.indexOf('=') + 1).strip();
  }

  boolean isEnabled() {
    return tags.contains(TraefikTags.ENABLE);
  }

  /** Returns the value of {@code traefik.docker.network}. */
  Optional<String> network() {
    return tags.stream()
        .filter(tag -> keyOf(tag).equals("traefik.docker.network") && !valueOf(tag).isEmpty())
        .map(TraefikLabels::valueOf)
        .findFirst();
  }

  /** Returns a label that has no effect, because the container has neither opted in nor out. */
  Optional<String> unusedLabel() {
    boolean isDisabled =
        tags.stream()
            .anyMatch(tag ->
                keyOf(tag).equals("traefik.enable") && valueOf(tag).matches("(?i)false|f|0"));
    return isEnabled() || isDisabled
        ? Optional.empty()
        : new TraefikTags(tags).options().map(TraefikTag::key).findFirst();
  }

  /** Returns the hosts that have a meaning only on this machine, by the key of their label. */
  Map<String, String> localHosts() {
    Map<String, String> hosts = new TreeMap<>();
    for (String tag : tags) {
      Matcher address = LOCAL_HOST.matcher(valueOf(tag));
      if (CONNECTS.matcher(keyOf(tag)).matches() && tag.contains(":") && address.matches()) {
        hosts.put(keyOf(tag), address.group(1));
      }
    }
    return hosts;
  }

  /** Returns the port that a label names, and rejects an invalid one. */
  @CanIgnoreReturnValue
  static ContainerPort portOf(String tag) {
    int number = Addresses.port(valueOf(tag));
    if (number == 0) {
      throw new LabelException(
          "%s must be a port from 1 to 65535, not %s"
              .formatted(SafeText.quote(keyOf(tag), 200), SafeText.quote(valueOf(tag))));
    }
    return new ContainerPort(number, keyOf(tag).startsWith("traefik.udp."));
  }

  /** Returns the port of the service to which the port of a health check belongs. */
  private static Optional<ContainerPort> serverPort(List<String> tags, String checkKey) {
    String key = checkKey.replace(TraefikTag.CHECK_PORT, TraefikTag.SERVER_PORT);
    return tags.stream()
        .filter(tag -> keyOf(tag).equals(key))
        .findFirst()
        .map(TraefikLabels::portOf);
  }

  /**
   * Translates the tags for Traefik among a service's tags, and leaves the others as they are.
   *
   * @param own the port of the service inside the container
   * @param published returns the published port for a port of the container and its label
   */
  static List<String> translate(
      List<String> tags, ContainerPort own, ToIntBiFunction<ContainerPort, String> published) {
    List<String> translated = new ArrayList<>();
    for (String tag : tags) {
      String key = keyOf(tag);
      boolean isCheckPort = CHECK_PORT.matcher(key).matches();
      if (SERVER_ADDRESS.matcher(key).matches()) {
        throw new LabelException(
            SafeText.quote(key, 200) + " could name another machine; use loadbalancer.server.port");
      }
      // The service's own port is the default, and Traefik drops a service whose instances differ
      // in it.
      boolean isDefault = isCheckPort && portOf(tag).equals(serverPort(tags, key).orElse(own));
      if (isDefault || OTHER_PROVIDER.matcher(key).matches()) {
        continue;
      }
      if (isCheckPort || (SERVER_PORT.matcher(key).matches() && !TraefikTags.isPlaceholder(tag))) {
        translated.add(tag.split("=", 2)[0] + "=" + published.applyAsInt(portOf(tag), key));
      } else if (REFERENCE.matcher(key).matches()) {
        translated.add(tag.replaceAll("@docker(?=\\s*(,|$))", "@consulcatalog"));
      } else {
        translated.add(tag);
      }
    }
    return translated;
  }
}
