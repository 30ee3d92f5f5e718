package io.github.serfhandler.app.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.SettingsLoader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WritableCodeCheckTest {
  private static final String CHECK = "services: [{name: a, port: 1, checks: [{run: [DIR/code]}]}]";

  @TempDir Path folder;
  @TempDir Path settings;
  private Path code;
  private int user;

  @BeforeEach
  void fill() throws IOException {
    code = Files.writeString(folder.resolve("code"), "#!/bin/sh\n");
    setMode(code, "rwxr-xr-x");
    Files.createSymbolicLink(folder.resolve("link"), code);
    user = FilePermissions.owner(code).orElseThrow();
  }

  private static void setMode(Path file, String mode) throws IOException {
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
  }

  private List<String> warnings(String yaml) throws IOException {
    Path file =
        Files.writeString(settings.resolve("a.yml"), yaml.replace("DIR", folder.toString()));
    Findings found = new Findings();
    new WritableCodeCheck(Map.of("PATH", folder.toString()), user, found)
        .check(SettingsLoader.load(Map.of(), Map.of("--config", file.toString())));
    return found.list().stream().map(one -> one.finding().replace(folder + "", "DIR")).toList();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        CHECK,
        "services: [{name: a, port: 1, checks: [{run: [DIR/link]}]}]",
        "services: [{name: a, port: 1, checks: [{run: [code, --key=s3cret]}]}]",
        "services: [{name: a, port: 1, checks: [{run: [python3, -u, DIR/code]}]}]",
        "handlers.scripts: ['user:a=cd / && DIR/code s3cret']",
        "handlers.scripts: ['user:a=exec DIR/code']",
        "handlers.scripts: [{run: [./code], dir: DIR}]",
        "handlers.jars: [DIR/code]",
        "config.rules: [{match: shop/db, check: [DIR/code]}]",
        "config.rules: [{match: shop/db, run: [DIR/code]}]",
        "files.render: [{format: env, reload: [DIR/code]}]",
        "files.render: [{format: env, check: [DIR/code, '{}']}]",
        "files.render: [{format: template, template: DIR/code, path: DIR/out}]",
        "files.render: [{format: haproxy, head: DIR/code}]"
      })
  void warnsOnlyIfOtherUsersCanChangeTheFile(String yaml) throws IOException {
    assertThat(warnings(yaml)).isEmpty();
    setMode(code, "rwxrwxrwx");
    assertThat(warnings(yaml))
        .singleElement()
        .asString()
        .contains("/code ")
        .doesNotContain("s3cret");
  }

  @Test
  void warnsAboutAHandlerSourceThatOthersCanChange() throws IOException {
    Path source = Files.writeString(folder.resolve("Web.java"), "");
    setMode(source, "rw-r--r--");
    assertThat(warnings("handlers.dir: DIR")).isEmpty();
    setMode(source, "rw-rw-rw-");
    assertThat(warnings("handlers.dir: DIR")).singleElement().asString().contains("DIR/Web.java ");
    setMode(folder, "rwxrwxrwx");
    assertThat(warnings("handlers.dir: DIR")).singleElement().asString().contains("but DIR is");
  }

  @Test
  void ignoresDataThatAProgramReads() throws IOException {
    setMode(code, "rwxrwxrwx");
    assertThat(warnings("handlers.scripts: ['user:a=grep x DIR/code']")).isEmpty();
  }

  @Test
  void warnsAboutADirectoryInWhichOthersCanReplaceTheFile() throws IOException {
    setMode(folder, "rwxrwxrwx");
    assertThat(warnings(CHECK)).singleElement().asString().contains("but DIR is writable");
  }

  @Test
  void acceptsAFileOfTheDaemonsUserButNotOfAnotherOne() throws IOException {
    assumeTrue(FilePermissions.isRoot(), "only root can give a file to another user");
    Files.setAttribute(code, "unix:uid", 65534);
    assertThat(warnings(CHECK))
        .singleElement()
        .asString()
        .contains("uses DIR/code as root, but DIR/code belongs to ");
    user = 65534;
    assertThat(warnings(CHECK)).isEmpty();
  }
}
