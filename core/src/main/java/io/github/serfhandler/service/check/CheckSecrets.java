package io.github.serfhandler.service.check;

import io.github.serfhandler.service.registry.ServiceState;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Keeps the secrets of checks out of the texts about them. Every user of the node can read those
 * texts, in a file and over the HTTP API, and so can other nodes.
 *
 * <p>Of a URL, people see scheme, host and path; of a program, its name. Its output, or the answer
 * of a server, may repeat the rest ({@code Cannot GET /health?token=x}). There {@code ***} replaces
 *
 * <ul>
 *   <li>the query of the URL, and each value in it;
 *   <li>the values of headers, and the body of a request;
 *   <li>each word of the arguments that may be a secret: what follows {@code =} or an option, and
 *       all that is not written in small letters. Numbers, addresses and paths stay, since they
 *       explain the reason ({@code connect to localhost port 5432 failed});
 *   <li>what follows a word such as {@code password} in an answer.
 * </ul>
 *
 * <p>The remaining values ({@code dsn=x}) are for privileged readers: root, the user of the daemon,
 * {@code api.allow} and holders of the API token. Output is available only from {@link CheckState}
 * and {@link ServiceState}, whose {@code output()} and {@code reason()} mask these values, so a
 * consumer never masks anything itself. {@code ArchitectureTest} lists the classes that may call
 * the {@code unmasked} accessors.
 */
public final class CheckSecrets {
  static final String HIDDEN = "***";

  /** A shorter value would be found everywhere, and protects nothing. */
  private static final int MIN_LENGTH = 4;

  private static final Pattern USER = Pattern.compile("//([^/?#]*)@");
  private static final Pattern WORD = Pattern.compile("[^\\s\"';|&<>()`]+");

  /** After these words of a command comes a value. */
  private static final Pattern OPTION =
      Pattern.compile("--?(?!c$)[A-Za-z][A-Za-z-]*|(?i:bearer|basic)|.*:");

  /** Values that are no secrets: numbers, addresses and paths. */
  private static final Pattern PLAIN =
      Pattern.compile("[0-9.:,%]+|[./~][\\w./+-]*|localhost(?::[0-9]+)?|-.*");

  private static final Pattern SMALL_LETTERS =
      Pattern.compile("[a-z]+(?:[._-][a-z]+)*(?::[0-9]+)?");

  /** A text in quotes, a list or a word; also one that was cut. */
  private static final String ANY_VALUE =
      "(?:\"(?:[^\"\\\\]++|\\\\.)*+\"?|'[^']*'?|\\[[^\\]]*]?|[^\\s,;&{}\\[\\]]+)";

  private static final Pattern VALUE =
      Pattern.compile("((?:\"[^\"]*\"|'[^']*')\\s*:\\s*|[A-Za-z_][\\w.-]*=)" + ANY_VALUE);

  /** The same if the name says that it is a secret; in a sentence, only a word with a digit. */
  private static final Pattern SECRET =
      Pattern.compile(
          "(?i)((?:pass(?:word|wd|phrase)?|pwd|secret|token|credentials?|api_?-?key|private_?-?key)"
              + "(?:[\"']?\\s*[:=]\\s*| (?=[a-z]\\S*[0-9])))"
              + ANY_VALUE);

  /** The password in an address, as in {@code postgres://app:hunter2@db}, and that of a header. */
  private static final Pattern CREDENTIALS =
      Pattern.compile(
          "(://[^\\s/:@]*:)[^\\s/]+(?=@)|(\\b(?:Bearer|Authorization: Basic) )[\\w.~+/=-]{8,}");

  private static final Pattern CAPITALS = Pattern.compile("[A-Z_]+");

  private CheckSecrets() {}

  /** Returns the target of an http or tcp check, valid or not, as people may see it. */
  static String withoutSecrets(String target) {
    return USER.matcher(target.replaceFirst("[?#].*", "")).replaceFirst("//");
  }

  /** Returns whether a URL has a user, and maybe a password. */
  static boolean hasUser(String url) {
    return USER.matcher(url).find();
  }

  /** Returns the whole output of a check without its secrets. */
  static String hide(CheckSpec spec, String output) {
    String text = output;
    for (String secret : text.isEmpty() ? List.<String>of() : secrets(spec)) {
      text = text.replace(secret, HIDDEN);
    }
    return withoutPasswords(text);
  }

  /** Returns a text without what looks like a password, which no reader may see. */
  static String withoutPasswords(String text) {
    return CREDENTIALS
        .matcher(SECRET.matcher(text).replaceAll("$1" + HIDDEN))
        .replaceAll("$1$2" + HIDDEN);
  }

  /**
   * Returns a text for other nodes and all users of this one: names and words stay, and the values
   * of JSON and of {@code NAME=VALUE} do not.
   */
  public static String withoutValues(String text) {
    return VALUE.matcher(withoutPasswords(text)).replaceAll("$1" + HIDDEN);
  }

  /** Returns what must not be shown, the longest first. */
  private static List<String> secrets(CheckSpec spec) {
    Set<String> found = new TreeSet<>();
    if (spec.kind() == CheckKind.RUN) {
      addArguments(found, spec.target().subList(1, spec.target().size()));
    } else {
      spec.target().forEach(url -> addQuery(found, url));
      spec.target().forEach(url -> addQuery(found, HttpCheck.escaped(url))); // As it is sent.
      CheckOptions.Request request = spec.options().request();
      request.header().values().forEach(values -> values.forEach(one -> addHeader(found, one)));
      addArguments(found, List.of(request.body()));
    }
    List<String> secrets = new ArrayList<>(found);
    secrets.removeIf(secret -> secret.length() < MIN_LENGTH);
    secrets.sort(Comparator.comparingInt(String::length).reversed());
    return secrets;
  }

  private static void addQuery(Set<String> secrets, String url) {
    int start = url.indexOf('?') + 1;
    if (start == 0) {
      return;
    }
    String query = url.substring(start);
    secrets.add(query);
    secrets.add(decoded(query));
    for (String part : query.split("&", -1)) {
      String value = part.substring(part.indexOf('=') + 1);
      secrets.add(value);
      secrets.add(decoded(value));
    }
  }

  /** Adds the value of a header, which may be a kind and the secret: {@code Bearer x}. */
  private static void addHeader(Set<String> secrets, String value) {
    secrets.add(value);
    String[] words = value.split(" ", 2);
    secrets.add(words[words.length - 1]);
    if (words[0].equalsIgnoreCase("basic") && words.length > 1) {
      try {
        addPair(secrets, new String(Base64.getDecoder().decode(words[1]), StandardCharsets.UTF_8));
      } catch (IllegalArgumentException e) {
        secrets.add(words[1]); // It is no base64, but a secret all the same.
      }
    }
  }

  private static String decoded(String text) {
    try {
      return URLDecoder.decode(text, StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      return text;
    }
  }

  /** Adds the secrets of arguments; each of them may be a whole script. */
  private static void addArguments(Set<String> secrets, List<String> arguments) {
    String previous = "";
    for (String argument : arguments) {
      boolean isScript = argument.chars().anyMatch(Character::isWhitespace);
      if (isScript) {
        secrets.add(argument.strip());
      }
      for (String word : WORD.matcher(argument).results().map(MatchResult::group).toList()) {
        boolean isValue = OPTION.matcher(previous).matches();
        boolean isKnown =
            SMALL_LETTERS.matcher(word).matches() || (isScript && CAPITALS.matcher(word).matches());
        addWord(secrets, word, isValue || !isKnown);
        previous = word;
      }
    }
  }

  private static void addWord(Set<String> secrets, String word, boolean mayBeSecret) {
    if (word.contains("://")) {
      USER.matcher(word)
          .results()
          .map(user -> user.group(1))
          .forEach(user -> addPair(secrets, user));
      addQuery(secrets, word);
    } else if (word.indexOf('=') >= 0) {
      addPair(secrets, word.substring(word.indexOf('=') + 1));
    } else if (word.matches("-[A-Za-z][^-].*")) {
      secrets.add(word.substring(2)); // As -pPASSWORD of mysql.
    } else if (mayBeSecret) {
      addPair(secrets, word);
    }
  }

  /** Adds a value that may consist of a user and a password. */
  private static void addPair(Set<String> secrets, String value) {
    if (!PLAIN.matcher(value).matches()) {
      secrets.add(value);
      secrets.add(value.substring(value.indexOf(':') + 1));
    }
  }
}
