package io.github.serfhandler.discovery.legacy;

import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.GuardState.Cause;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.GuardState.Wave;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.discovery.GuardStateFile;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads version 1 of the {@link GuardStateFile} format, written by commit 67d2ff01. Addresses are
 * hexadecimal, and special characters in node names are escaped as in JSON:
 *
 * <pre>
 * serf-handler-guard 1
 * service  shop  web
 * alive    test3  7f000024  8080
 * held     test4  7f000025  8080  1767225600000
 * wave     1  1767225600000  1767225600000  0
 * end      5
 * </pre>
 */
public final class LegacyGuardFormat {
  private static final String HEADER = "serf-handler-guard 1";

  private static final Pattern ESCAPE = Pattern.compile("\\\\u(\\p{XDigit}{4})");

  private LegacyGuardFormat() {}

  public static boolean isOf(String text) {
    return text.startsWith(HEADER + "\n");
  }

  public static GuardState parse(String text) {
    SortedMap<String, SortedMap<String, List<Instance>>> alive = new TreeMap<>();
    List<Loss> losses = new ArrayList<>();
    Map<String, Integer> sizes = new HashMap<>(); // Instances per service, including lost ones.
    Wave wave = GuardState.EMPTY.wave();
    String product = "";
    String service = "";
    int end = text.lastIndexOf("\nend\t");
    if (end < 0) {
      throw new IllegalArgumentException("it is incomplete");
    }
    for (String line : text.substring(0, end).split("\n", -1)) {
      String[] field = line.split("\t", -1);
      switch (field[0]) {
        case HEADER -> {}
        case "service" -> {
          product = field[1];
          service = field[2];
        }
        case "alive" -> {
          sizes.merge(product + "/" + service, 1, Integer::sum);
          alive
              .computeIfAbsent(product, name -> new TreeMap<>())
              .computeIfAbsent(service, name -> new ArrayList<>())
              .add(instance(field, product, service));
        }
        case "failed", "held", "vanished", "vanished-held" -> {
          sizes.merge(product + "/" + service, 1, Integer::sum);
          boolean isForgotten = field[0].startsWith("vanished");
          losses.add(
              new Loss(
                  product,
                  service,
                  instance(field, product, service),
                  isForgotten ? Cause.FORGOTTEN : Cause.FAILED,
                  time(field[4]),
                  /* before= */ 0,
                  field[0].endsWith("held"),
                  /* down= */ false));
        }
        case "wave" ->
            wave =
                new Wave(
                    Integer.parseInt(field[1]),
                    time(field[2]),
                    time(field[3]),
                    field[4].equals("1"),
                    /* alive= */ -1,
                    /* left= */ 0,
                    /* lost= */ 0,
                    /* forgotten= */ 0);
        default -> throw new IllegalArgumentException("unknown line");
      }
    }
    losses.replaceAll(
        loss -> withSize(loss, sizes.getOrDefault(loss.product() + "/" + loss.service(), 0)));
    return new GuardState(new View(alive, List.of()), losses, List.of(), wave);
  }

  private static Loss withSize(Loss loss, int before) {
    return new Loss(
        loss.product(),
        loss.service(),
        loss.instance(),
        loss.cause(),
        loss.at(),
        before,
        loss.retained(),
        loss.down());
  }

  private static Instance instance(String[] field, String product, String service) {
    String node =
        ESCAPE
            .matcher(field[1])
            .replaceAll(found ->
                Matcher.quoteReplacement(
                    Character.toString(HexFormat.fromHexDigits(found.group(1)))));
    int port = Integer.parseInt(field[3]);
    try {
      InetAddress addr = InetAddress.getByAddress(HexFormat.of().parseHex(field[2]));
      return new Instance(node, addr, port, new ServiceRegistration(product, service, port));
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException("not an address", e);
    }
  }

  private static Instant time(String millis) {
    return Instant.ofEpochMilli(Long.parseLong(millis));
  }
}
