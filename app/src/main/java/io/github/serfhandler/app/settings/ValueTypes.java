package io.github.serfhandler.app.settings;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.validation.SchemaException;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.IpNetwork;
import io.github.serfhandler.util.advice.NameSuggestions;
import io.github.serfhandler.util.advice.ValueSuggestions;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Factory methods for the types of settings and options. Stateless.
 *
 * <p>The types are classes rather than lambdas, and use no regular expressions for common values.
 * The first lambda or regular expression in a process costs milliseconds, and every command loads
 * all settings.
 */
public final class ValueTypes {
  private static final int MAX_SOCKET_BYTES = 107;

  private ValueTypes() {}

  public static ValueType<Boolean> onOff() {
    return oneOf(List.of("on", "off"), List.of(true, false));
  }

  /** Returns the type that says whether rolling updates are required. */
  static ValueType<Boolean> rolling() {
    return oneOf(List.of("off", "required"), List.of(false, true));
  }

  /** Returns the type of an option without a value. */
  static ValueType<Boolean> flagSwitch() {
    return choice("", List.of("on", "off"), List.of(true, false));
  }

  /** Returns the type of an enum constant, written in lower case. */
  public static <E extends Enum<E>> ValueType<E> oneOf(E[] values) {
    List<String> words = new ArrayList<>();
    for (E value : values) {
      words.add(value.name().toLowerCase(Locale.ROOT));
    }
    return oneOf(words, List.of(values));
  }

  /** Returns a type that accepts one of the given words; the n-th word maps to the n-th value. */
  public static <T> ValueType<T> oneOf(List<String> words, List<T> values) {
    return choice(String.join("|", words), words, values);
  }

  private static <T> ValueType<T> choice(String placeholder, List<String> words, List<T> values) {
    return new ValueType<>(placeholder) {
      @Override
      public T parse(String text) {
        for (int i = 0; i < words.size(); i++) {
          if (isWord(words.get(i), text)) {
            return values.get(i);
          }
        }
        String known = placeholder.replace("|", ", ");
        throw new InvalidValueException(
            text, "is not one of " + known + NameSuggestions.hint(text, words));
      }

      @Override
      public String format(T value) {
        return words.get(values.indexOf(value));
      }
    };
  }

  /**
   * Returns whether a text matches a word or a boolean synonym of it. Programs that write YAML 1.1
   * turn {@code on} into true.
   */
  private static boolean isWord(String word, String text) {
    return word.equalsIgnoreCase(text)
        || (word.equals("on") && (text.equalsIgnoreCase("true") || text.equalsIgnoreCase("yes")))
        || (word.equals("off") && (text.equalsIgnoreCase("false") || text.equalsIgnoreCase("no")));
  }

  /** Returns the type of an integer within inclusive bounds. */
  public static ValueType<Integer> integer(int min, int max) {
    return new ValueType<>("N") {
      @Override
      public String range() {
        return min + " to " + max;
      }

      @Override
      public Integer parse(String text) {
        long number = number(text);
        if (number < min || number > max) {
          boolean isNumber =
              number >= 0 || (text.startsWith("-") && number(text.substring(1)) >= 0);
          String reason = isNumber ? "is out of range" : "is not an integer";
          throw new InvalidValueException(text, reason + "; the allowed range is " + range());
        }
        return (int) number;
      }
    };
  }

  /** Returns the type of a configuration key's version number. */
  public static ValueType<Long> version() {
    return new ValueType<>("N") {
      @Override
      public Long parse(String text) {
        long number = Version.parseNumber(text);
        if (number < 0) {
          throw new InvalidValueException(
              text, "is not a version number; use an integer from 0 to " + Version.MAX_NUMBER);
        }
        return number;
      }
    };
  }

  /**
   * Parses a non-negative integer, capped at 10^15; returns -1 unless the text consists of digits.
   */
  private static long number(String text) {
    long number = text.isEmpty() ? -1 : 0;
    for (int i = 0; i < text.length() && number >= 0; i++) {
      int digit = text.charAt(i) - '0';
      number = digit < 0 || digit > 9 ? -1 : Math.min(number * 10 + digit, 1_000_000_000_000_000L);
    }
    return number;
  }

  /**
   * Returns the type of a duration within inclusive bounds, which are written as a user would:
   * {@code 10ms}, {@code 1h}.
   */
  public static ValueType<Duration> duration(String min, String max) {
    return new ValueType<>("DURATION") {
      @Override
      public String range() {
        return min + " to " + max;
      }

      @Override
      public Duration parse(String text) {
        Duration value = durationOf(text);
        if (value == null) {
          throw new InvalidValueException(
              text,
              ValueSuggestions.duration(text)
                  .map(meant -> "is not a duration; write " + format(meant))
                  .orElse("is not a duration; use, for example, " + min + ", 30s, 10m or 1h"));
        }
        Duration shortest = durationOf(min);
        Duration longest = durationOf(max);
        if ((shortest != null && value.compareTo(shortest) < 0)
            || (longest != null && value.compareTo(longest) > 0)) {
          throw new InvalidValueException(text, "is out of range; the allowed range is " + range());
        }
        return value;
      }

      @Override
      public String format(Duration value) {
        long millis = value.toMillis();
        if (millis % 1000 != 0) {
          return millis + "ms";
        }
        long seconds = millis / 1000;
        if (seconds == 0 || seconds % 60 != 0) {
          return seconds + "s";
        }
        return seconds % 3600 == 0 ? seconds / 3600 + "h" : seconds / 60 + "m";
      }
    };
  }

  private static @Nullable Duration durationOf(String text) {
    int unit = 0;
    while (unit < text.length() && text.charAt(unit) >= '0' && text.charAt(unit) <= '9') {
      unit++;
    }
    long number = number(text.substring(0, unit));
    if (number < 0) {
      return null;
    }
    return switch (text.substring(unit).strip()) {
      case "ms" -> Duration.ofMillis(number);
      case "s" -> Duration.ofSeconds(number);
      case "m" -> Duration.ofMinutes(number);
      case "h" -> Duration.ofHours(number);
      default -> null;
    };
  }

  /** Returns the type of a number from 0 (inclusive) to 1 (exclusive). */
  static ValueType<Double> fraction() {
    return new ValueType<>("FRACTION") {
      @Override
      public String range() {
        return "0 to below 1";
      }

      @Override
      public Double parse(String text) {
        try {
          double value = Double.parseDouble(text);
          if (value >= 0 && value < 1) {
            return value;
          }
        } catch (NumberFormatException e) {
          // Reported below.
        }
        throw new InvalidValueException(
            text,
            "is not a fraction; write a number from 0 to below 1, for example "
                + ValueSuggestions.fraction(text).orElse("0.5"));
      }
    };
  }

  /**
   * Returns the type of a single non-blank line of at most 512 characters, such as a name or
   * address.
   */
  public static ValueType<String> text(String placeholder) {
    return text(placeholder, 512);
  }

  /** Returns a type that accepts any text, including an empty or multi-line one. */
  public static ValueType<String> freeText(String placeholder) {
    return new ValueType<>(placeholder) {
      @Override
      public String parse(String text) {
        return text;
      }

      @Override
      public boolean isFreeText() {
        return true;
      }
    };
  }

  private static ValueType<String> text(String placeholder, int max) {
    return new ValueType<>(placeholder) {
      @Override
      public String parse(String text) {
        if (text.isBlank()) {
          throw new InvalidValueException(text, "is empty; specify a value");
        }
        if (text.length() > max || !SafeText.isSafe(text)) {
          throw new InvalidValueException(
              text,
              "has more than %d characters, or contains a control or invisible character"
                  .formatted(max));
        }
        return text;
      }
    };
  }

  /**
   * Returns a type that parses with a function. Do not use it in {@link SettingsTable}, because
   * every command loads that class and lambdas slow startup.
   */
  static <T> ValueType<T> converted(String placeholder, Function<String, T> function) {
    return new ValueType<>(placeholder) {
      @Override
      public T parse(String text) {
        try {
          return function.apply(text);
        } catch (RejectedException | SchemaException e) {
          throw new IllegalArgumentException(e.getMessage(), e);
        }
      }
    };
  }

  public static ValueType<Path> path(String placeholder) {
    return new ValueType<>(placeholder) {
      @Override
      public Path parse(String text) {
        if (text.isBlank()) {
          throw new InvalidValueException(
              text, "is not a path; use, for example, /etc/serf-handler");
        }
        Path path = Path.of(text);
        String problem = ValueSuggestions.problem(path);
        if (!problem.isEmpty()) {
          throw new InvalidValueException(text, problem);
        }
        return path;
      }
    };
  }

  /** Returns the type of a Unix socket path, whose length Linux limits. */
  static ValueType<Path> socket() {
    ValueType<Path> path = path("SOCKET");
    return new ValueType<>(path.placeholder()) {
      @Override
      public Path parse(String text) {
        if (text.getBytes(StandardCharsets.UTF_8).length > MAX_SOCKET_BYTES) {
          throw new InvalidValueException(
              text, "is too long for a socket; use at most " + MAX_SOCKET_BYTES + " bytes");
        }
        return path.parse(text);
      }
    };
  }

  /**
   * Returns the type of a list of users and groups. As in sudoers, a group is prefixed with {@code
   * %}.
   */
  static ValueType<List<String>> users() {
    ValueType<String> user =
        new ValueType<>("USER") {
          @Override
          @SuppressWarnings("OrphanedFormatString") // %deploy is the name of a group.
          public String parse(String text) {
            String name = text.startsWith("%") ? text.substring(1) : text;
            if (name.isEmpty() || !SafeText.isSafe(name) || name.matches(".*[\\s:@%].*")) {
              throw new InvalidValueException(
                  text, "is not a user name; use, for example, www-data, or '%wheel' for a group");
            }
            return text;
          }
        };
    return new ListType<>(user, "USER[,%GROUP...]", ",");
  }

  /** Returns the type of a list of IP networks and addresses. */
  static ValueType<List<IpNetwork>> networks() {
    ValueType<IpNetwork> network =
        new ValueType<>("CIDR") {
          @Override
          public IpNetwork parse(String text) {
            IpNetwork parsed = IpNetwork.parse(text);
            if (parsed == null) {
              throw new InvalidValueException(
                  text, "is not a network or a host's IP address; use, for example, 10.0.0.0/24");
            }
            return parsed;
          }
        };
    return new ListType<>(network, "CIDR[,...]", ", \t");
  }

  /** Returns the type of a {@code HOST:PORT} address. The host is not resolved. */
  public static ValueType<InetSocketAddress> address() {
    return new ValueType<>("HOST:PORT") {
      @Override
      public InetSocketAddress parse(String text) {
        int colon = text.lastIndexOf(':');
        String host = text.substring(0, Math.max(0, colon));
        long port = number(text.substring(colon + 1));
        boolean isBracketed = host.startsWith("[") && host.endsWith("]");
        String name = isBracketed ? host.substring(1, host.length() - 1) : host;
        if (port < 1 || port > Addresses.MAX_PORT || !isHost(name, isBracketed)) {
          String example = "an address such as 127.0.0.1:7373 or [::1]:7373";
          boolean isPortTooHigh = port > Addresses.MAX_PORT && colon > 0;
          throw new InvalidValueException(
              text,
              isPortTooHigh
                  ? "has a port above " + Addresses.MAX_PORT + "; write " + example
                  : "is not HOST:PORT; write "
                      + ValueSuggestions.address(text, this::isValid).orElse(example));
        }
        return InetSocketAddress.createUnresolved(name, (int) port);
      }

      private boolean isValid(String text) {
        try {
          return parse(text).getPort() > 0;
        } catch (InvalidValueException e) {
          return false;
        }
      }

      @Override
      public String format(InetSocketAddress value) {
        String host = value.getHostString();
        return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + value.getPort();
      }
    };
  }

  private static boolean isHost(String host, boolean isIpv6) {
    int zone = host.indexOf('%');
    boolean hasZone = isIpv6 && zone > 0 && zone < host.length() - 1;
    boolean isAddress = Addresses.parse(hasZone ? host.substring(0, zone) : host) != null;
    boolean hasColon = host.indexOf(':') >= 0;
    return (isIpv6 || hasColon)
        ? isIpv6 && hasColon && isAddress
        : isAddress || host.matches("(?!-)(?=.{0,253}$)(?=.*[A-Za-z_-])[\\w-]+(\\.[\\w-]+)*");
  }

  /** Returns the type of an octal file mode, as accepted by {@code chmod}. */
  static ValueType<Integer> mode() {
    return new ValueType<>("MODE") {
      @Override
      public Integer parse(String text) {
        try {
          if (text.length() == 3 || text.length() == 4) {
            return Integer.parseUnsignedInt(text, 8);
          }
        } catch (NumberFormatException e) {
          // Reported below.
        }
        throw new InvalidValueException(
            text,
            "is not a mode; write three or four octal digits in quotes, for example \"0640\"");
      }

      @Override
      public String format(Integer value) {
        return String.format(Locale.ROOT, "%04o", value);
      }
    };
  }

  /**
   * Returns the type of a list of key patterns for a configuration source. A flag can give only one
   * pattern.
   */
  static ValueType<List<KeyLayout>> keyLayouts() {
    ValueType<KeyLayout> layout =
        new ValueType<>("PATTERN") {
          @Override
          public KeyLayout parse(String text) {
            return KeyLayout.parse(text);
          }
        };
    return new ListType<>(layout) {
      @Override
      public boolean isList() {
        return false;
      }
    };
  }

  /** Returns the type of a product, service or block name. */
  static ValueType<String> name() {
    return new ValueType<>("NAME") {
      @Override
      public String parse(String text) {
        if (!NameRules.isLegal(text)) {
          throw new InvalidValueException(text, "is " + NameRules.RULE);
        }
        return text;
      }
    };
  }

  /** Returns the type of a list of product names. */
  static ValueType<List<String>> productNames() {
    return new ListType<>(name(), "NAME[:NAME...]", ":, \t");
  }

  /** Returns the type of a list of product names, in which {@code *} stands for all. */
  static ValueType<List<String>> products() {
    ValueType<String> name = name();
    ValueType<String> nameOrAll =
        new ValueType<>("NAME") {
          @Override
          public String parse(String text) {
            return text.equals(ProductSubscription.ALL) ? text : name.parse(text);
          }
        };
    return new ListType<>(nameOrAll, "NAME[:NAME...]", ":, \t");
  }

  /** Returns the type of a list of {@code PRODUCT/SERVICE} names. */
  static ValueType<List<ServiceName>> serviceNames() {
    return services(ValueTypes::serviceName);
  }

  /** Returns the type of a list of {@code PRODUCT/SERVICE} names, or {@code *}. */
  static ValueType<List<String>> serviceNamesOrAll() {
    return services(text -> text.equals(ZonePreference.ALL) ? text : serviceName(text).toString());
  }

  private static <T> ValueType<List<T>> services(Function<String, T> parser) {
    return new ListType<>(converted("PRODUCT/SERVICE", parser), "PRODUCT/SERVICE[,...]", ", \t");
  }

  private static ServiceName serviceName(String text) {
    String[] names = text.split("/", -1);
    if (names.length != 2 || !NameRules.isLegal(names[0]) || !NameRules.isLegal(names[1])) {
      throw new InvalidValueException(text, "is not PRODUCT/SERVICE; use, for example, shop/db");
    }
    return new ServiceName(names[0], names[1]);
  }

  static ValueType<List<Path>> paths(String placeholder) {
    return new ListType<>(path(placeholder), placeholder + "[:" + placeholder + "...]", ":,");
  }

  public static ValueType<List<String>> texts(String placeholder, String separators) {
    return new ListType<>(text(placeholder), placeholder, separators);
  }

  /**
   * Returns the type of a list of strings, one per line, each with at most {@code max} characters.
   */
  static ValueType<List<String>> longTexts(String placeholder, int max) {
    return new ListType<>(text(placeholder, max), placeholder, "\n");
  }

  /**
   * Returns the type of a list of {@code NAME=VALUE} pairs. The placeholder may name the two parts
   * differently.
   */
  public static ValueType<List<String>> pairs(String placeholder) {
    ValueType<String> line = text(placeholder);
    ValueType<String> pair =
        new ValueType<>(placeholder) {
          @Override
          public String parse(String text) {
            if (text.indexOf('=') < 1) {
              throw new InvalidValueException(text, "is not " + placeholder);
            }
            return line.parse(text);
          }
        };
    return new ListType<>(pair);
  }

  /**
   * Returns the type of a list of server URLs. If a URL has no scheme, the TLS settings determine
   * it, as in etcdctl.
   */
  static ValueType<List<String>> endpoints() {
    ValueType<InetSocketAddress> address = address();
    ValueType<String> endpoint =
        new ValueType<>("URL") {
          @Override
          public String parse(String text) {
            int at = text.indexOf("://");
            String scheme = at < 0 ? "" : text.substring(0, at + 3).toLowerCase(Locale.ROOT);
            String rest = text.substring(scheme.length());
            try {
              if (List.of("", "http://", "https://").contains(scheme)) {
                int end = rest.endsWith("/") ? rest.length() - 1 : rest.length();
                return scheme + address.format(address.parse(rest.substring(0, end)));
              }
            } catch (InvalidValueException e) {
              // Reported below, without the value, which may contain a password.
            }
            throw new IllegalArgumentException(
                "an entry is not the address of a server; use, for example, http://127.0.0.1:2379 or https://etcd1.example:2379");
          }
        };
    return new ListType<>(endpoint, "URL[,URL...]", ",");
  }

  static ValueType<List<PublicKey>> publicKeys() {
    ValueType<PublicKey> key =
        new ValueType<>("NAME:KEY") {
          @Override
          public PublicKey parse(String text) {
            return PublicKey.parse(text);
          }

          @Override
          public String format(PublicKey value) {
            return value.text();
          }
        };
    return new ListType<>(key);
  }
}
