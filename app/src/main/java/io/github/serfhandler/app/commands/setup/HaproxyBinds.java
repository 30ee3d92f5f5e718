package io.github.serfhandler.app.commands.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.setup.Machine;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.haproxy.Bind;
import io.github.serfhandler.haproxy.HaproxyArguments;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses and validates the {@code --bind} values of {@code haproxy setup}. Stateless. */
final class HaproxyBinds {
  /** Matches the first address and port of a {@code bind} line in HAProxy's configuration. */
  private static final Pattern BIND_LINE =
      Pattern.compile("(?m)^[ \t]*bind[ \t]+([0-9.*]*|::|\\[::]):([0-9]+)(?![0-9-])");

  private HaproxyBinds() {}

  /** Fails unless each text is a valid bind, whatever the products of this node are. */
  static void requireSyntax(List<String> texts) {
    if (texts.isEmpty()) {
      throw new UsageException("--bind is required, for example --bind 'web=*:80'");
    }
    for (String text : texts) {
      Bind unused = parse(text, "product");
    }
  }

  /** Returns the binds in a fixed order, and fails unless this node sees their services. */
  static List<Bind> resolve(List<String> texts, ProductSubscription subscription, Catalog catalog) {
    if (subscription.products().isEmpty() && subscription.observed().isEmpty()) {
      throw new FailedException(
          "this node has no product, so it sees no services; run serf-handler init or join first, or set products in "
              + HaproxySetup.SETTINGS_FILE);
    }
    Set<String> products = new TreeSet<>(subscription.products());
    String own = products.isEmpty() ? "none" : String.join(", ", products);
    List<Bind> binds = new ArrayList<>();
    for (String text : texts) {
      Set<String> owners = new TreeSet<>(products);
      if (owners.size() > 1) {
        owners.removeIf(product -> !catalog.services(product).contains(text.split("=", 2)[0]));
      }
      if (!hasProduct(text) && owners.size() != 1) {
        throw new FailedException(
            "--bind %s needs a product, because this node does not have exactly one with this service (it has: %s); write PRODUCT/%1$s"
                .formatted(text, own));
      }
      Bind bind = parse(text, owners.stream().findFirst().orElse(""));
      ServiceName name = bind.service();
      if (!subscription.sees(name.product(), name.service())) {
        throw new FailedException(
            "--bind %s: this node does not subscribe to the product %s (it has: %s); correct the name, or add the product to this node"
                .formatted(text, name.product(), own));
      }
      for (Bind other : binds) {
        if (!other.equals(bind) && other.overlaps(bind)) {
          throw new UsageException(
              "the binds %s and %s overlap; use another address or port for one of them"
                  .formatted(other, bind));
        }
      }
      binds.add(bind);
    }
    return binds.stream().distinct().sorted(Comparator.comparing(Bind::toString)).toList();
  }

  private static boolean hasProduct(String text) {
    return text.matches("[^=]*/.*");
  }

  private static Bind parse(String text, String defaultProduct) {
    return UsageException.parse(
        "--bind: ",
        () -> Bind.parse(text, hasProduct(text) ? Optional.empty() : Optional.of(defaultProduct)));
  }

  /** Returns one warning for each service that has no instance. */
  static List<String> warnings(List<Bind> binds, Snapshot snapshot) {
    List<String> warnings = new ArrayList<>();
    for (ServiceName name : binds.stream().map(Bind::service).distinct().toList()) {
      List<String> known = List.copyOf(snapshot.catalog().services(name.product()));
      if (!known.contains(name.service())) {
        String hint = NameSuggestions.hint(name.service(), known);
        warnings.add(
            "%s has no instance yet, so its requests fail until a node declares the service%s"
                .formatted(name, hint.isEmpty() ? "; see: serf-handler services" : hint));
      }
    }
    return warnings;
  }

  /**
   * Fails if one of the user's HAProxy files has the same port or backend name. HAProxy may accept
   * both, and then divides the connections between two frontends or updates the wrong backend.
   */
  static void requireNotConfigured(Bind bind, Machine machine, List<String> configuration)
      throws IOException {
    List<String> files =
        configuration.stream()
            .filter(path -> path.startsWith("/"))
            .flatMap(path -> HaproxyArguments.filesAt(machine.path(path)).stream())
            .map(file -> "/" + machine.root().relativize(file))
            .toList();
    for (String file : files) {
      String text = machine.read(file).orElse("");
      String backend = "backend " + bind.service().joined();
      if (text.lines().anyMatch(line -> line.strip().replaceAll("\\s+", " ").equals(backend))) {
        throw new FailedException(
            "cannot bind %s: %s already has \"%s\"; remove or rename that section"
                .formatted(bind, file, backend));
      }
      Matcher line = BIND_LINE.matcher(text);
      while (line.find()) {
        String addr = line.group(1).isEmpty() ? "*" : line.group(1).replaceFirst("^::$", "[::]");
        if (line.group(2).equals(String.valueOf(bind.port()))
            && bind.overlaps(new Bind(bind.service(), addr, bind.port()))) {
          throw new FailedException(
              "cannot bind %s: %s already has \"%s\"; remove that frontend, or choose another port"
                  .formatted(bind, file, line.group().strip()));
        }
      }
    }
  }

  /** Fails if the address does not belong to this machine, or if a program listens on the port. */
  static void requireFree(Bind bind) throws IOException {
    InetAddress address = InetAddress.getByName(bind.addr().replace("*", "0.0.0.0"));
    if (!canBind(address, 0)) {
      throw new FailedException(
          "cannot bind %s: this machine does not have the address %s; use one of its addresses, or * for all"
              .formatted(bind, bind.addr()));
    }
    if (!canBind(address, bind.port())) {
      throw new FailedException(
          "cannot bind %s: port %d is in use; choose another port, or stop the program that this command shows: ss -ltnp sport = :%2$d"
              .formatted(bind, bind.port()));
    }
  }

  private static boolean canBind(InetAddress address, int port) {
    StandardProtocolFamily family =
        address instanceof Inet4Address
            ? StandardProtocolFamily.INET
            : StandardProtocolFamily.INET6;
    try (SocketChannel socket = SocketChannel.open(family)) {
      socket.setOption(StandardSocketOptions.SO_REUSEADDR, true);
      socket.bind(new InetSocketAddress(address, port));
      return true;
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }
}
