package io.github.serfhandler.app.commands.consul;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.upgrade.FrozenRelease;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the JSON of {@code from-consul} with that of a release. The wording may change, and
 * there may be more fields and findings.
 */
@ParameterizedClass
@EnumSource(value = FrozenRelease.class, from = "EIGHTH")
class FrozenConsulReportsTest {
  private final FrozenRelease release;

  FrozenConsulReportsTest(FrozenRelease release) {
    this.release = release;
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "blocked", "restricted"})
  void keepsTheFindingsAndTheirFields(String recording, @TempDir Path root) throws IOException {
    JsonValue before =
        JsonValue.parse(Files.readString(release.setup("from-consul/" + recording + ".json")));
    JsonValue now;
    try (RecordedConsul consul = new RecordedConsul(root, HttpServer.create())) {
      consul.load(recording);
      now =
          JsonValue.parse(
              consul
                  .run(
                      argv -> {
                        throw new AssertionError(argv);
                      },
                      "--format=json")
                  .out());
    }

    assertThat(now.required("ok")).isEqualTo(before.required("ok"));
    for (JsonValue old : before.required("findings").asArray()) {
      assertThat(now.required("findings").asArray().elements())
          .filteredOn(one -> one.required("topic").equals(old.required("topic")))
          .filteredOn(one -> one.required("kind").equals(old.required("kind")))
          .filteredOn(one ->
              old.member("required").isEmpty()
                  || one.member("required").equals(old.member("required")))
          .as(old.compact())
          .anyMatch(one ->
              one.asObject().members().keySet().containsAll(old.asObject().members().keySet()));
    }
  }
}
