package io.github.serfhandler.service.definition;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;

class ConsulFileFuzzTest {
  private static final List<String> FRAGMENTS =
      List.of(
          ("|{|}|[|]|=|,|:|\"|\\|\n|\r|\0|#|//|/*|*/|${|<<E\n|<<-END\n|\nE\n|\\x|\\ud800|\\377"
                  + "|0x|-|.|1e9999999999|true|null|é| check {} | checks = [1] | meta = [] ")
              .split("\\|", -1));

  @Property(tries = 5000)
  @Tag("slow")
  void aDamagedFileIsReadOrRejectedWithALine(
      @ForAll boolean isHcl, @ForAll @IntRange(min = 1, max = 5) int edits, @ForAll Random random) {
    StringBuilder text =
        new StringBuilder(isHcl ? ServiceDefinitionsTest.HCL : ServiceDefinitionsTest.JSON);
    for (int i = 0; i < edits; i++) {
      int at = random.nextInt(text.length());
      text.replace(at, at + random.nextInt(6), FRAGMENTS.get(random.nextInt(FRAGMENTS.size())));
    }
    assertThat(ServiceDefinitionsTest.read(isHcl ? "a.hcl" : "a.json", text.toString()).problems())
        .as("%s", text)
        .allMatch(problem -> problem.matches("a\\.\\w+: line [1-9]\\d*[:,] .+"));
  }

  @Property
  void aServiceThatIsCutOffIsNeverReadWithoutItsChecks(@ForAll @IntRange(max = 500) int length) {
    String text = ServiceDefinitionsTest.HCL;
    String start = text.substring(0, Math.min(length, text.length()));
    assertThat(ServiceDefinitionsTest.read("a.hcl", start).services())
        .isSubsetOf(ServiceDefinitionsTest.read("a.hcl", text).services());
  }

  @Property
  void anyBytesAreReadOrRejectedWithALine(@ForAll byte[] bytes) {
    try {
      assertThat(ConsulFile.parse("a.hcl", bytes)).isNotNull();
    } catch (IllegalArgumentException e) {
      assertThat(e).hasMessageStartingWith("line ");
    }
  }

  @Property
  void anyTextSurvivesEscaping(@ForAll String value) {
    StringBuilder text = new StringBuilder("a = \"");
    value
        .codePoints()
        .forEach(c ->
            text.append(Character.isLetter(c) ? Character.toString(c) : "\\U%08x".formatted(c)));
    assertThat(ConsulFile.parse("a.hcl", (text + "\"").getBytes(UTF_8)).required("a").asText())
        .isEqualTo(value);
  }
}
