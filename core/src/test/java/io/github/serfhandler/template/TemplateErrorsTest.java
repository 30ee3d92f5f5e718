package io.github.serfhandler.template;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.render.RenderException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a template error is one line with the file, line number, cause and remedy. */
class TemplateErrorsTest {
  @TempDir Path folder;

  private TemplateRenderer renderer(String template) throws IOException {
    Path file = Files.writeString(folder.resolve("x.peb"), template);
    return new TemplateRenderer(file, PublishedConfig.none(), Duration.ofMinutes(10));
  }

  private void fails(TemplateRenderer renderer, String message) {
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .isInstanceOf(RenderException.class)
        .hasMessage("cannot render " + folder.resolve("x.peb") + ": " + message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '§',
      quoteCharacter = '`',
      value = {
        "{{ range service \"web\" }}{{ .Address }}{{ end }}§a template for consul-template",
        "{{- key \"shop/db\" -}}§a template for consul-template",
        "{{ \"shop/db\" | key }}§a template for consul-template",
        "port {{getv \"/shop/port\"}}§a template for confd",
        "host {{ .Values.host }}§a Go template",
        "{% if true %}a{% elif false %}b{% endif %}§a Jinja template",
        "# {{ ansible_managed }}§a Jinja template",
        "{{ self | to_json }}§a Jinja template",
        "$ANSIBLE_VAULT;1.1;AES256§ansible-vault decrypt",
        "version https://git-lfs.github.com/spec/v1§git lfs pull",
      })
  void recognisesAFileForAnotherTool(String template, String advice) throws IOException {
    TemplateRenderer renderer = renderer(template);
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .isInstanceOf(RenderException.class)
        .hasMessageContaining(advice);
  }

  @ParameterizedTest
  @ValueSource(strings = {"<%= @port %>", "[[ key \"a\" ]]", "a: ENC[AES256_GCM,data:eA==]"})
  void copiesForeignTagsWithAWarning(String template) throws IOException {
    TemplateRenderer renderer = renderer(template);
    assertThat(Snapshots.text(renderer, Snapshots.cluster())).isEqualTo(template);
    assertThat(renderer.inputWarnings()).singleElement().asString().contains("x.peb looks like");
  }

  @Test
  void acceptsForeignTagsThatAreMeantAsOutput() throws IOException {
    String output = "{{ .Name }} <%= name %>";
    TemplateRenderer renderer = renderer("{% verbatim %}" + output + "{% endverbatim %}");
    assertThat(Snapshots.text(renderer, Snapshots.cluster())).isEqualTo(output);
    assertThat(renderer.inputWarnings()).isEmpty();
    fails(
        renderer("{% verbatim %}" + output + "{% endverbatim %}{{ 1 / 0 }}"),
        "line 1: / by zero; correct the template");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '§',
      quoteCharacter = '`',
      value = {
        "{{ prodcuts() }}§line 2: Function or Macro [prodcuts] does not exist",
        "{{ self | jsn }}§line 2: Filter [jsn] does not exist",
        "{% fro x %}§line 2: Unexpected tag name \"fro\"",
        "{% for i in products() %}§line 2: Unexpected end of template. Pebble was looking for the"
            + " \"endfor\" tag",
        "{{ 1 / 0 }}§line 2: / by zero",
        "{{ instances(\"p\") }}§line 2: the argument \"service\" is missing",
        "{{ nodes() | sort }}§a function, filter or operator got a value of the wrong type",
        "{{ nodes() | shell }}§line 2: the filter shell takes a string or a number",
        "{% for i in self %}{% endfor %}§line 2: Not an iterable object. Value = [test2]",
        "{% macro m(x) %}{{ m(x) }}{% endmacro %}{{ m(1) }}§its macros or includes recurse endlessly",
        "{% include \"x.peb\" %}§its macros or includes recurse endlessly",
        "{% for i in 1..90000 %}{{ \"0123456789\" | json | json | json | json | json | json | json"
            + " | json | json | json }}{% endfor %}§Tried to write more than 16777216 chars",
      })
  @Tag("slow")
  void reportsLineCauseAndFix(String template, String cause) throws IOException {
    fails(renderer("\n" + template), cause + "; correct the template");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '§',
      value = {
        "{{ prodcut }}§Root attribute [prodcut]",
        "{{ template.prodcut }}§Attribute [prodcut]",
        "{% if tags(self).rack == 1 %}{% endif %}§Attribute [rack]",
      })
  void suggestsADefaultForAMissingValue(String template, String cause) throws IOException {
    fails(
        renderer(template),
        "line 1: "
            + cause
            + " does not exist or can not be accessed; correct the name, or append | default(\"\")"
            + " if the value is optional");
  }

  @Test
  void stopsRenderingAfterATimeout() throws IOException {
    Path file =
        Files.writeString(
            folder.resolve("x.peb"),
            "{% for i in 1..90000 %}{% for j in 1..90000 %}{{ self }}{% endfor %}{% endfor %}");
    fails(
        new TemplateRenderer(file, PublishedConfig.none(), Duration.ZERO),
        "rendering takes longer than 0 s; look for nested loops, or for a "
            + "macro that calls itself");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/etc/passwd", "../x", "a/../../x", ".."})
  void includesNoFilesOutsideOfItsFolder(String name) throws IOException {
    Path inner = Files.createDirectory(folder.resolve("inner"));
    Files.writeString(folder.resolve("x"), "secret");
    for (String tag : new String[] {"include \"%s\"", "import \"%s\" as a", "extends \"%s\""}) {
      Path file = inner.resolve("x.peb");
      Files.writeString(file, "\n{% " + tag.replace("%s", name) + " %}");
      assertThatThrownBy(() ->
              Snapshots.text(
                  new TemplateRenderer(file, PublishedConfig.none()), Snapshots.cluster()))
          .hasMessageStartingWith("cannot render " + file + ": ");
    }
  }

  @Test
  void saysWhichSignIsMissing() {
    assertThatThrownBy(() -> Snapshots.text(renderer("{{ services()"), Snapshots.cluster()))
        .hasMessageEndingWith(
            "line 1: found the end of the file where }} is expected; correct the template");
  }

  @Test
  void namesTheIncludedFileWithTheError() throws IOException {
    Files.createDirectory(folder.resolve("parts"));
    Path part = folder.resolve("parts/bad.peb");
    Files.writeString(part, "one\n\n{% if %}\n");
    assertThatThrownBy(() ->
            Snapshots.text(renderer("{% include \"./parts//bad.peb\" %}"), Snapshots.cluster()))
        .hasMessageStartingWith(
            "cannot render " + part + ": line 3: found %} where a value is expected;");
  }

  @Test
  void endsLoopsThatDoNothing() throws IOException {
    Path file =
        Files.writeString(
            folder.resolve("a.peb"),
            "{% for a in range(1, 9999) %}{% for b in range(1, 9999) %}{% for c in range(1, 9999)"
                + " %}{% endfor %}{% endfor %}{% endfor %}");
    TemplateRenderer renderer =
        new TemplateRenderer(file, PublishedConfig.none(), Duration.ofMillis(200));
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .hasMessageStartingWith("cannot render " + file)
        .hasMessageContaining("rendering takes longer than 0 s; look for nested loops");
    Files.writeString(file, "{% for a in range(1, 999999999) %}{% endfor %}");
    assertThatThrownBy(() -> Snapshots.text(renderer, Snapshots.cluster()))
        .hasMessageContaining("line 1: range has more than a million numbers");
  }

  /** Each of several endless templates must be stopped, even if they share one CPU. */
  @Test
  @Tag("slow")
  void endsSeveralEndlessTemplates() throws Exception {
    Path file =
        Files.writeString(
            folder.resolve("a.peb"),
            "{% macro m() %}{% for a in range(1, 99999) %}{{ services() }}{% endfor %}{{ m() }}"
                + "{% endmacro %}{{ m() }}");
    List<Thread> threads = new ArrayList<>();
    Queue<String> errors = new ConcurrentLinkedQueue<>();
    for (int i = 0; i < 3; i++) {
      TemplateRenderer renderer =
          new TemplateRenderer(file, PublishedConfig.none(), Duration.ofMillis(300));
      Thread thread =
          new Thread(() -> {
            try {
              errors.add(Snapshots.text(renderer, Snapshots.cluster()));
            } catch (RenderException e) {
              errors.add(String.valueOf(e.getMessage()));
            }
          });
      thread.start();
      threads.add(thread);
    }
    for (Thread thread : threads) {
      thread.join();
    }
    assertThat(errors).hasSize(3).allMatch(text -> text.contains("takes longer than"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{% set s = 'x' %}{% for i in 1..40 %}{% set s = s ~ s %}{% endfor %}",
        "{% set s = 'x' %}{% for i in 1..40 %}{% set s = s + s %}{% endfor %}",
        "{% set s = 'x' %}{% for i in 1..99 %}{% set s = s | base64encode %}{% endfor %}",
        "{% set s = [1] %}{% for i in 1..40 %}{% set s = s | merge(s) %}{% endfor %}",
        "{% set s = [1] %}{% for i in 1..40 %}{% set s = [s, s] %}{% endfor %}{{ s | json }}",
        "{% set s = range(1, 99999) | join %}{{ range(1, 99999) | join(s) }}",
        "{% set s = range(1, 99999) | join %}{{ s | replace({'1': s}) }}",
      })
  @Tag("slow")
  void limitsComputedValues(String template) {
    assertThatThrownBy(() -> Snapshots.text(renderer(template), Snapshots.cluster()))
        .isInstanceOf(RenderException.class)
        .hasMessageEndingWith("; use smaller values");
  }
}
