package io.github.serfhandler.util.advice;

import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Recognizes a file that is meant for another tool, and advises what to do with it. Stateless.
 *
 * <p>Recognition is heuristic, so it does not decide whether a file is valid: it only explains a
 * file that its parser has rejected, or causes a warning. For example, a JSON string may contain
 * <code> {{ .Name }}</code>, but outside of quotes these braces indicate an unrendered template.
 * The only exception is {@link #unreadable}. No result quotes the file.
 */
public final class ForeignFile {
  /**
   * Number of characters examined. The start of a file is enough, and the limit bounds the time for
   * pattern matching.
   */
  private static final int MAX_CHARS = 64 * 1024;

  private record Kind(Pattern sign, String advice) {
    Kind(String sign, String advice) {
      this(Pattern.compile(sign, Pattern.MULTILINE), advice);
    }
  }

  private static final String CONSUL_CALL =
      "-? *(?:(?:range|with|if) +(?:\\$\\w+(?:, *\\$\\w+)? *:= *)?)?\\(?"
          + "(?:key|keyOrDefault|keyExists|ls|tree|service|secret|node|env) +[\"`]";
  private static final String CONSUL_PIPE =
      "\\{\\{[^}\\n]{0,200}\\| *(?:key|service|parseJSON|toJSON|toUpper|toLower)\\b";
  private static final String CONFD_CALL =
      "\\{\\{[^}\\n]{0,80}\\b(?:getvs?|gets?|getenv|lsdir) +[\"`(]";
  private static final String GO_ACTION =
      "\\{\\{-? *(?:[.$][\\w ]|/\\*|end *-?}}|(?:range|if|with|define|template|include) +[\\w.$\"(])";
  private static final String ERB_TAG = "<%[=-]?[ @][^\\n]{0,200}%>|<%=[^\\n]{1,200}%>";
  private static final String JINJA_ONLY =
      "\\{%-? *(?:elif|raw|with|call|do)\\b|\\{[{%][^}\\n]{0,200}(?:\\.(?:items|keys|values)\\(\\)"
          + "|\\| *(?:to_?json|to_nice_\\w+|to_yaml|int|bool|selectattr|dictsort)\\b"
          + "|\\b(?:ansible_\\w+|hostvars|inventory_hostname|pillar|grains|loop\\.index0)\\b)";

  private static final String REWRITE =
      "; rewrite it in Pebble's syntax (see reference/templates.md in the manual)";
  private static final String RENDER = "; render it with its tool first, and use the result";

  private static final Kind SOPS =
      new Kind(
          "ENC\\[AES256_GCM,data:", "looks like a file that SOPS has encrypted; run sops -d first");

  private static final List<Kind> TEMPLATES =
      List.of(
          new Kind(
              "\\{\\{" + CONSUL_CALL + "|" + CONSUL_PIPE,
              "looks like a template for consul-template"
                  + REWRITE
                  + ", or keep running consul-template against the HTTP API of serf-handler"),
          new Kind(CONFD_CALL, "looks like a template for confd" + REWRITE),
          new Kind(GO_ACTION, "looks like a Go template, as for consul-template" + REWRITE),
          new Kind(JINJA_ONLY, "looks like a Jinja template, as for Ansible or Salt" + REWRITE));

  private static final String COPIED =
      ", and is copied unchanged" + REWRITE + ", or put it in {% verbatim %} if that is intended";

  private static final List<Kind> WITHOUT_OUR_TAGS =
      List.of(
          new Kind(ERB_TAG, "looks like an ERB template" + COPIED),
          new Kind("\\[\\[" + CONSUL_CALL, "looks like a template for consul-template" + COPIED),
          new Kind("%\\{~? *(?:for|if) ", "looks like a Terraform template" + COPIED));

  private static final List<Kind> UNRENDERED =
      List.of(
          new Kind(
              "\\{\\{" + CONSUL_CALL,
              "looks like an unrendered template for consul-template" + RENDER),
          new Kind(CONFD_CALL, "looks like an unrendered template for confd" + RENDER),
          new Kind(ERB_TAG, "looks like an unrendered ERB template" + RENDER));

  private static final List<Kind> TAGS =
      List.of(
          new Kind(
              "\\{\\{-? *[\\w.$(]|\\{%-? *\\w|" + ERB_TAG,
              "looks like an unrendered template" + RENDER));

  private static final String IMPORT = "; load it with: serf-handler config import FILE";

  private static final List<Kind> EXPORTS =
      List.of(
          new Kind(
              "\\A\\s*\\[\\s*\\{(?=[^}]*\"key\"\\s*:)(?=[^}]*\"(?:flags|value)\"\\s*:)(?![^}]*\"product\")",
              "looks like the output of consul kv export" + IMPORT),
          new Kind(
              "\\A\\s*\\[\\s*\\{(?=[^}]*\"product\"\\s*:)(?=[^}]*\"key\"\\s*:)",
              "looks like the output of serf-handler config export" + IMPORT));

  private static final List<Kind> OTHER_PROGRAMS =
      List.of(
          new Kind(
              field("upcase|sanitize|pristine") + "|^prefix *\\{",
              "looks like a configuration of envconsul; give that file to envconsul, or use serf-handler run"),
          new Kind(
              "^(?:template|consul|vault) *\\{|\"destination\"\\s*:",
              "looks like a configuration of consul-template; list templates under files.render in the settings of serf-handler"),
          new Kind(
              "^\\[template]",
              "looks like a template resource of confd; list templates under files.render in the settings of serf-handler"),
          new Kind(
              field("datacenter|data_dir|bootstrap_expect|client_addr|ui_config")
                  + "|^services? *\\{|\\A\\s*\\{\\s*\"service\"\\s*:",
              "looks like a configuration of a Consul agent; serf-handler has its own settings, and reads Consul's service definitions from services_dir"),
          new Kind(
              field("node_name|rpc_addr|event_handlers|encrypt_key|start_join|retry_join"),
              "looks like a configuration of the Serf agent; give that file to serf agent -config-file"));

  private static final String CONVERT = "; convert it to JSON or YAML";

  private static final List<Kind> OTHER_SYNTAX =
      List.of(
          new Kind(
              "^[a-z_]\\w*(?: +\"[^\"\\n]*\"){0,3} *(?:= *)?\\{ *\\r?$",
              "looks like HCL" + CONVERT),
          new Kind(
              "^\\[\\[?[A-Za-z][\\w. \"-]*]]? *\\r?\\n(?:[^\\n]*\\n){0,20}? *[\\w.-]+ *=",
              "looks like TOML or INI" + CONVERT));

  private static final Pattern QUOTED_OR_COMMENT =
      Pattern.compile("\"[^\"\\n]*\"|'[^'\\n]*'|(?<!\\S)#[^\\n]*");
  private static final Pattern VERBATIM =
      Pattern.compile("(?s)\\{%-? *verbatim.*?(?:endverbatim|\\z)|\\{#.*?(?:#}|\\z)");
  private static final Pattern OUR_TAG = Pattern.compile("\\{\\{|\\{%");
  private static final Pattern WHOLE_FILE =
      Pattern.compile("\\$ANSIBLE_VAULT;\\d|version https://git-lfs\\.");

  private ForeignFile() {}

  /** Returns a pattern for one of these names as a field of JSON or an attribute of HCL. */
  private static String field(String names) {
    return "\"(?:" + names + ")\"\\s*:|^ *(?:" + names + ") *[={]";
  }

  /** Explains a file that is only a placeholder: an Ansible Vault or a Git LFS pointer. */
  public static Optional<String> unreadable(String text) {
    return WHOLE_FILE.matcher(text).lookingAt()
        ? SuspectText.unprocessed(text).map(found -> "is " + found)
        : Optional.empty();
  }

  /** Explains a template that cannot be parsed or rendered. */
  public static Optional<String> rejectedTemplate(String text) {
    return first(TEMPLATES, VERBATIM.matcher(start(text)).replaceAll(""));
  }

  /** Returns a warning about a valid template whose output is probably not what its user wants. */
  public static Optional<String> acceptedTemplate(String text) {
    return OUR_TAG.matcher(text).find()
        ? Optional.empty()
        : first(List.of(SOPS), text).or(() -> first(WITHOUT_OUR_TAGS, text));
  }

  /** Explains a settings file, or a file to publish, that its parser has rejected. */
  public static Optional<String> rejectedData(String text) {
    return unreadable(text)
        .or(() -> first(EXPORTS, text))
        .or(() -> first(List.of(SOPS), text))
        .or(() -> first(OTHER_PROGRAMS, text))
        .or(() -> unquotedTags(text).map(any -> first(UNRENDERED, text).orElse(any)))
        .or(() -> first(OTHER_SYNTAX, text));
  }

  /** Returns a warning about a valid file to publish that has the tags of a template. */
  public static Optional<String> acceptedData(String text) {
    return first(UNRENDERED, text);
  }

  /** Explains a text that has the tags of a template outside of quotes and comments. */
  public static Optional<String> unquotedTags(String text) {
    return first(TAGS, QUOTED_OR_COMMENT.matcher(start(text)).replaceAll("\"\""));
  }

  private static Optional<String> first(List<Kind> kinds, String text) {
    String start = start(text);
    return kinds.stream()
        .filter(kind -> kind.sign.matcher(start).find())
        .map(Kind::advice)
        .findFirst();
  }

  private static String start(String text) {
    return text.substring(0, Math.min(text.length(), MAX_CHARS));
  }
}
