package io.github.serfhandler.traefik;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceMetadata;
import java.util.Collection;
import java.util.List;

/**
 * What true replicas have in common: their service, their origin, and their tags for Traefik apart
 * from the published port. Immutable.
 *
 * @param origin the value of the metadata key {@link #ORIGIN}; empty if there is none
 * @param tags empty if Traefik does not select the instance
 */
public record Variant(String service, String origin, boolean isContainer, List<String> tags) {
  /**
   * The metadata key that says what runs in a container whose service no label has named: the
   * image, and for Compose a space and {@code PROJECT/SERVICE}.
   */
  public static final String ORIGIN = "container_origin";

  private static final String PORT = TraefikTag.SERVER_PORT + "=";

  /** Returns the variant of a registration, whose ID is empty if it was generated. */
  public static Variant of(String service, String id, ServiceMetadata labels) {
    return new Variant(
        service,
        labels.meta().getOrDefault(ORIGIN, ""),
        !Listing.nameOf(id).equals(id),
        isEnabled(labels.tags())
            ? labels.tags().stream()
                .filter(tag -> tag.startsWith("traefik."))
                .map(Variant::withoutPort)
                .toList()
            : List.of());
  }

  /** Returns whether Traefik selects an instance with these tags. */
  public static boolean isEnabled(Collection<String> tags) {
    return !tags.isEmpty() && tags.stream().anyMatch(TraefikTags.ENABLE::equalsIgnoreCase);
  }

  private static String withoutPort(String tag) {
    int value = tag.indexOf('=') + 1;
    return tag.regionMatches(true, value - PORT.length(), PORT, 0, PORT.length())
        ? tag.substring(0, value) + 0
        : tag;
  }
}
