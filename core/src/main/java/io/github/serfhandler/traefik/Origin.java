package io.github.serfhandler.traefik;

/**
 * The parts of the metadata value {@link Variant#ORIGIN}. Immutable. An unknown origin differs from
 * no other.
 *
 * @param text the whole value; empty if the origin is unknown
 * @param project the Compose project; empty if it is unknown
 */
record Origin(String text, String image, String project) {
  static Origin of(String text) {
    return new Origin(text, text.split(" ", 2)[0], text.replaceAll("^\\S*\\s?|/.*", ""));
  }

  boolean isKnown() {
    return !text.isEmpty();
  }

  boolean differsFrom(Origin other) {
    return isKnown() && other.isKnown() && !text.equals(other.text);
  }

  boolean hasOtherImage(Origin other) {
    return isKnown() && other.isKnown() && !image.equals(other.image);
  }

  boolean hasOtherImageOrProject(Origin other) {
    return hasOtherImage(other) || (differsFrom(other) && !project.equals(other.project));
  }
}
