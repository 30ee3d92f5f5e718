package io.github.serfhandler.exec;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScriptFileTest {
  @TempDir Path folder;

  @ParameterizedTest
  @CsvSource({"UTF-8, begins with a byte order mark", "UTF-16LE, is UTF-16", "UTF-16BE, is UTF-16"})
  void explainsAScriptThatWindowsHasSaved(Charset encoding, String reason) throws IOException {
    Path file = Files.writeString(folder.resolve("deploy"), "\ufeff#!/bin/sh\n", encoding);
    assertThat(ScriptFile.problem(file, "").orElseThrow()).startsWith(reason);
  }
}
