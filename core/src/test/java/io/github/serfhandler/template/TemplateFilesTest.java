package io.github.serfhandler.template;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.PublishedConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the limits of template files, and when they are read again. */
class TemplateFilesTest {
  @TempDir Path folder;
  private Path file;
  private TemplateRenderer renderer;

  @BeforeEach
  void names() {
    file = folder.resolve("web.conf.peb");
    renderer = new TemplateRenderer(file, PublishedConfig.none());
  }

  private String text() {
    return Snapshots.text(renderer, Snapshots.cluster());
  }

  private void assertFails(String message) {
    assertThatThrownBy(this::text)
        .hasMessage("cannot render " + file + ": " + message + "; correct the template");
  }

  @Test
  void isNamedLikeItsTemplateByDefault() {
    assertThat(renderer.fileName()).isEqualTo("web.conf");
    assertThat(new TemplateRenderer(folder.resolve(".peb"), PublishedConfig.none()).fileName())
        .isEqualTo(".peb");
  }

  @Test
  void readsTheTemplateOnFirstUse() throws IOException {
    assertThat(renderer.wantsDistances()).isFalse();
    Files.writeString(file, "x");
    renderer.prepare();
    assertThat(text()).isEqualTo("x");
  }

  @Test
  void readsATemplateThatWasSavedOnWindows() throws IOException {
    Files.writeString(folder.resolve("part"), "\ufeffb\r\n");
    Files.writeString(file, "\ufeffa\r\n{% include \"part\" %}\r\n");
    assertThat(text()).isEqualTo("a\nb\n\n");
  }

  @Test
  void readsChangedTemplatesAndIncludesAgain() throws IOException {
    Path part = folder.resolve("part");
    Files.writeString(part, "1");
    Files.writeString(file, "a{% include \"part\" %}");
    assertThat(text()).isEqualTo("a1");
    Files.writeString(part, "2");
    Files.setLastModifiedTime(part, FileTime.fromMillis(1));
    assertThat(renderer.isStale()).isTrue();
    assertThat(text()).isEqualTo("a2");
    assertThat(renderer.isStale()).isFalse();
    Files.writeString(file, "b{% include \"part\" %}");
    Files.setLastModifiedTime(file, FileTime.fromMillis(1));
    assertThat(renderer.isStale()).isTrue();
    assertThat(text()).isEqualTo("b2");
  }

  @Test
  void failsWhileAFileIsMissing() throws IOException {
    assertFails("there is no file " + file);
    Files.writeString(file, "a{% include \"part\" %}");
    assertFails("there is no file " + folder.resolve("part"));
    Files.writeString(folder.resolve("part"), "1");
    assertThat(text()).isEqualTo("a1");
    Files.delete(folder.resolve("part"));
    assertThat(renderer.isStale()).isTrue();
    assertFails("there is no file " + folder.resolve("part"));
    Files.writeString(folder.resolve("part"), "1");
    assertThat(text()).isEqualTo("a1");
    Files.delete(file);
    assertThat(renderer.isStale()).isTrue();
    assertFails("there is no file " + file);
  }

  @Test
  void detectsWhetherTheTemplateUsesDistances() throws IOException {
    Files.writeString(file, "{{ nearest([]) }}");
    renderer.prepare();
    assertThat(renderer.wantsDistances()).isTrue();
    Files.writeString(file, "{{ self }}");
    renderer.prepare();
    assertThat(renderer.wantsDistances()).isFalse();
  }

  @Test
  void isSecretIfTheTemplateIsPrivate() throws IOException {
    Files.writeString(file, "x");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    assertThat(text()).isEqualTo("x");
    assertThat(renderer.isSecret()).isFalse();
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
    assertThat(text()).isEqualTo("x");
    assertThat(renderer.isSecret()).isTrue();
  }

  @Test
  void rejectsTooLargeMissingAndBinaryFiles() throws IOException {
    Files.write(file, new byte[(1 << 20) + 1]);
    assertFails(file + " is not a regular file of at most 1 MiB");
    Files.write(file, new byte[] {'a', '\n', 'b', (byte) 0xff});
    assertFails(file + ":2: is not UTF-8; save the file as UTF-8");
    Files.delete(file);
    Files.createDirectory(file);
    assertFails(file + " is not a regular file of at most 1 MiB");
  }

  @Test
  void readsTheLargestFileAndAnyText() throws IOException {
    String text = "ö😀".repeat((1 << 20) / 6);
    Files.writeString(file, text);
    assertThat(text()).isEqualTo(text);
  }

  @Test
  void extendsAndImportsEachTimeItIsRendered() throws IOException {
    Files.writeString(folder.resolve("base"), "<{% block a %}{% endblock %}>");
    Files.writeString(folder.resolve("lib"), "{% macro m(x) %}[{{ x }}]{% endmacro %}");
    Files.writeString(
        file,
        "{% extends \"base\" %}{% import \"lib\" as lib %}{% block a %}{{ lib.m(self) }}{% endblock"
            + " %}");
    assertThat(text()).isEqualTo("<[test2]>");
    assertThat(text()).isEqualTo("<[test2]>");
    Files.writeString(file, "{% from \"lib\" import m as n %}{{ n(1) }}{% set self = \"x\" %}");
    assertThat(text()).isEqualTo("[1]");
    assertThat(text()).isEqualTo("[1]");
  }

  @Test
  void followsLinksToPartsElsewhere(@TempDir Path other) throws IOException {
    Files.writeString(other.resolve("part"), "elsewhere");
    Files.createSymbolicLink(folder.resolve("part"), other.resolve("part"));
    Files.createSymbolicLink(folder.resolve("sub"), other);
    Path template =
        Files.writeString(
            other.resolve("a.peb"), "{% include \"part\" %} {% include \"sub/part\" %}");
    Path link = Files.createSymbolicLink(folder.resolve("a.peb"), template);
    assertThat(
            Snapshots.text(new TemplateRenderer(link, PublishedConfig.none()), Snapshots.cluster()))
        .isEqualTo("elsewhere elsewhere");
  }
}
