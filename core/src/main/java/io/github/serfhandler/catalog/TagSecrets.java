package io.github.serfhandler.catalog;

import java.util.List;
import java.util.regex.Pattern;

/** Masks the credentials in service tags for Traefik where people read them. Stateless. */
public final class TagSecrets {
  private static final String MASK = "***";

  /** The options of plugins are unknown, so all of them are masked. */
  private static final Pattern SECRET_KEY =
      Pattern.compile(
          "(?is)\\s*traefik\\..*\\.(users(\\[\\d+])?|key|token|password|secret|(custom(request|response)headers|healthcheck\\.headers|plugin)\\..*)\\s*");

  private static final Pattern USER_INFO = Pattern.compile("://[^/\\s]*@");

  /** The value that a router's rule requires of a header or query parameter. */
  private static final Pattern RULE_VALUE =
      Pattern.compile("((?:Header|Query)\\w*\\(\\s*[`\"][^`\"=]*(?:=|[`\"]\\s*,\\s*[`\"]))[^`\"]*");

  /** An entry of htpasswd. An unescaped comma in a list of tags makes it a tag of its own. */
  private static final Pattern PASSWORD_HASH = Pattern.compile(":(\\$\\w{1,4}\\$|\\{SHA})\\S+");

  private TagSecrets() {}

  public static List<String> masked(List<String> tags) {
    return tags.stream().map(TagSecrets::masked).toList();
  }

  public static String masked(String tag) {
    int equals = tag.indexOf('=');
    if (equals < 0 || !tag.strip().regionMatches(true, 0, "traefik.", 0, "traefik.".length())) {
      return PASSWORD_HASH.matcher(tag).replaceAll(":" + MASK);
    } else if (SECRET_KEY.matcher(tag.substring(0, equals)).matches()) {
      return tag.substring(0, equals + 1) + MASK;
    }
    String withoutUser = USER_INFO.matcher(tag).replaceAll("://" + MASK + "@");
    return RULE_VALUE.matcher(withoutUser).replaceAll("$1" + MASK);
  }
}
