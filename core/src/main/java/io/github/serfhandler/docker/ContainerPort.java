package io.github.serfhandler.docker;

import io.github.serfhandler.util.Addresses;
import java.util.Comparator;
import java.util.Optional;

/** A port inside a container. Immutable. TCP ports sort before UDP ports. */
record ContainerPort(int number, boolean isUdp) implements Comparable<ContainerPort> {
  /** Stands for a service that has no port. */
  static final ContainerPort NONE = new ContainerPort(0, false);

  private static final Comparator<ContainerPort> ORDER =
      Comparator.comparing(ContainerPort::isUdp).thenComparingInt(ContainerPort::number);

  /** Parses a text such as {@code 53/udp}; empty for protocols other than TCP and UDP. */
  static Optional<ContainerPort> parse(String text) {
    int number = Addresses.port(text.replaceFirst("/(tcp|udp)$", ""));
    return number == 0
        ? Optional.empty()
        : Optional.of(new ContainerPort(number, text.endsWith("/udp")));
  }

  @Override
  public int compareTo(ContainerPort other) {
    return ORDER.compare(this, other);
  }

  /** Returns the port as the option {@code -p} expects it. */
  @Override
  public String toString() {
    return number + (isUdp ? "/udp" : "");
  }
}
