package io.github.serfhandler.app.setup;

import static java.util.stream.Collectors.joining;

import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.haproxy.Bind;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Finds what SELinux and firewalld block, both of which Red Hat's distributions enable. It changes
 * nothing. Immutable.
 */
public record AccessRestrictions(Machine machine) {
  /** Something that is blocked, and the command that allows it. Immutable. */
  public record Restriction(String text, String remedy) {}

  /** Returns a restriction if SELinux confines HAProxy to a few ports. */
  public Optional<Restriction> selinux() throws InterruptedException {
    if (!words("getenforce").contains("Enforcing")
        || words("getsebool", "haproxy_connect_any").contains("on")) {
      return Optional.empty();
    }
    return Optional.of(
        new Restriction(
            "SELinux is enforcing, and lets HAProxy listen on and connect to only a few ports",
            "run: setsebool -P haproxy_connect_any 1"));
  }

  /** Returns whether firewalld is running. */
  public boolean hasFirewalld() throws InterruptedException {
    return machine.hasSystemd() && machine.isActive("firewalld");
  }

  /**
   * Returns a restriction if the default zone of firewalld lacks a port. Needs root.
   *
   * @param others further ports, such as {@code 7946/udp}
   */
  public Optional<Restriction> firewalld(List<Bind> binds, List<String> others)
      throws InterruptedException {
    List<String> ports = new ArrayList<>(others);
    binds.stream()
        .filter(bind -> !bind.addr().startsWith("127.") && !bind.addr().equals("[::1]"))
        .forEach(bind -> ports.add(bind.port() + "/tcp"));
    if (!hasFirewalld()) {
      return Optional.empty();
    }
    for (String service : words("firewall-cmd", "--list-services")) {
      ports.removeAll(words("firewall-cmd", "--permanent", "--service=" + service, "--get-ports"));
    }
    List<String> closed = new ArrayList<>();
    for (String port : ports.stream().distinct().toList()) {
      if (!words("firewall-cmd", "--query-port=" + port).contains("yes")) {
        closed.add(port);
      }
    }
    String options = closed.stream().map(port -> " --add-port=" + port).collect(joining());
    return closed.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new Restriction(
                "firewalld is running, and its default zone does not open "
                    + String.join(", ", closed),
                "run: firewall-cmd%1$s && firewall-cmd --permanent%1$s".formatted(options)));
  }

  /** Returns the words that a program prints; empty if it is missing or fails. */
  private List<String> words(String... argv) throws InterruptedException {
    ProgramResult result = machine.programs().run(List.of(argv));
    return result.succeeded()
        ? List.of(String.join(" ", result.output()).split("\\s+"))
        : List.of();
  }
}
