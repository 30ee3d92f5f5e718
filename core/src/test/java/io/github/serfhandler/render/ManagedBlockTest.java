package io.github.serfhandler.render;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Snapshot;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ManagedBlockTest {
  private static final String NOTE =
      "# written by serf-handler; changes between these two lines are lost\n";
  private static final String BEGIN = "# BEGIN serf-handler\n";
  private static final String END = "# END serf-handler\n";

  /** Converts each char to one byte, so that the tests can use any bytes. */
  private static String merge(String existing, String block) {
    byte[] merged =
        ManagedBlock.merge(
            existing.getBytes(ISO_8859_1), ByteBuffer.wrap(block.getBytes(ISO_8859_1)), "");
    return new String(merged, ISO_8859_1);
  }

  @Test
  void appendsTheBlockAndAMissingNewline() {
    assertThat(merge("", "a\n")).isEqualTo(BEGIN + NOTE + "a\n" + END);
    assertThat(merge("x\n", "a\n")).isEqualTo("x\n" + BEGIN + NOTE + "a\n" + END);
    assertThat(merge("x", "a")).isEqualTo("x\n" + BEGIN + NOTE + "a\n" + END);
    assertThat(merge("x\n\n", "")).isEqualTo("x\n\n" + BEGIN + NOTE + END);
  }

  @Test
  void replacesTheBlockInPlace() {
    assertThat(merge("x\n" + BEGIN + "old\nolder\n" + END + "y", "new\n"))
        .isEqualTo("x\n" + BEGIN + NOTE + "new\n" + END + "y");
    assertThat(merge(BEGIN + "# END serf-handler", "new\n"))
        .isEqualTo(BEGIN + NOTE + "new\n" + "# END serf-handler");
  }

  @Test
  void keepsMarkersWithOtherLineEnds() {
    assertThat(merge("x\r\n# BEGIN serf-handler\r\nold\r\n# END serf-handler\r\ny\r\n", "new\n"))
        .isEqualTo("x\r\n# BEGIN serf-handler\r\n" + NOTE + "new\n# END serf-handler\r\ny\r\n");
  }

  @Test
  void acceptsOnlyWholeLinesAsMarkers() {
    String text = " " + BEGIN + "x # END serf-handler\n# BEGIN serf-handlers\n#END serf-handler\n";
    assertThat(merge(text, "a\n")).isEqualTo(text + BEGIN + NOTE + "a\n" + END);
  }

  @ParameterizedTest
  @ValueSource(strings = {"xB", "xxE", "BExB", "BEE", "xEB", "BEBE"})
  void rejectsBrokenMarkers(String lines) {
    String text = lines.replace("x", "x\n").replace("B", "b").replace("E", END).replace("b", BEGIN);
    assertThatThrownBy(() -> merge(text, "a\n"))
        .isInstanceOf(RenderException.class)
        .hasMessage(
            "a marker of the block is missing, duplicated or misplaced; leave one line "
                + "\"# BEGIN serf-handler\" and one \"# END serf-handler\" after it, or delete "
                + "all of them");
  }

  @Test
  void keepsBlocksOfOtherNames() {
    byte[] first = ManagedBlock.merge(new byte[0], ByteBuffer.wrap(new byte[] {'a'}), "");
    byte[] both = ManagedBlock.merge(first, ByteBuffer.wrap(new byte[] {'b'}), "east");
    byte[] again = ManagedBlock.merge(both, ByteBuffer.wrap(new byte[] {'c'}), "");
    assertThat(new String(again, UTF_8))
        .isEqualTo(
            BEGIN
                + NOTE
                + "c\n"
                + END
                + "# BEGIN serf-handler east\n"
                + NOTE
                + "b\n# END serf-handler east\n");
  }

  @Test
  void doesNotChangeTheBufferOfTheBlock() {
    ByteBuffer block = ByteBuffer.wrap("a\n".getBytes(UTF_8));
    byte[] once = ManagedBlock.merge(new byte[0], block, "");
    assertThat(ManagedBlock.merge(new byte[0], block, "")).isEqualTo(once);
  }

  @Property
  void isIdempotent(@ForAll("bytes") String existing, @ForAll("bytes") String block) {
    String once = merge(existing, block);
    assertThat(merge(once, block)).isEqualTo(once);
  }

  @Property
  void keepsTheTextOutsideOfTheBlock(
      @ForAll("bytes") String before,
      @ForAll("bytes") String after,
      @ForAll("bytes") String old,
      @ForAll("bytes") String block) {
    String head = before.isEmpty() || before.endsWith("\n") ? before : before + "\n";
    String inside = old.isEmpty() || old.endsWith("\n") ? old : old + "\n";
    String lines = block.isEmpty() || block.endsWith("\n") ? block : block + "\n";
    String merged = merge(head + BEGIN + inside + END + after, block);
    assertThat(merged).isEqualTo(head + BEGIN + NOTE + lines + END + after);
    assertThat(merge(before, block)).isEqualTo(head + BEGIN + NOTE + lines + END);
  }

  @Property
  void acceptsTheHostsOfAnyCluster(@ForAll(supplier = HostileSnapshots.class) Snapshot snapshot) {
    String hosts = "127.0.0.1\tlocalhost\r\n\0\u00ff # é";
    HostsRenderer renderer = HostsRenderer.block(2);
    assertThat(renderer.fileName()).isEqualTo("hosts");
    String merged = merge(hosts, HostileSnapshots.text(renderer, snapshot));
    assertThat(merged).startsWith(hosts + "\n" + BEGIN + NOTE).endsWith(END);
    int services = snapshot.view().products().values().stream().mapToInt(s -> s.size()).sum();
    List<String> lines =
        merged
            .substring(
                hosts.length() + 1 + BEGIN.length() + NOTE.length(), merged.length() - END.length())
            .lines()
            .toList();
    List<String> names = new ArrayList<>();
    for (String line : lines) {
      if (!line.startsWith("# ")) {
        assertThat(line)
            .matches("[0-9a-f.:]+\tsvc-[A-Za-z0-9.-]+-[01](\tsvc-[A-Za-z0-9._-]+-[01])?");
        names.add(line.substring(line.indexOf('\t')).toLowerCase(Locale.ROOT));
      }
    }
    assertThat(names).doesNotHaveDuplicates();
    // A service has two names or a comment.
    assertThat(names.size() / 2 + lines.size() - names.size()).isEqualTo(services);
  }

  @Provide
  Arbitrary<String> bytes() {
    Arbitrary<String> lines =
        Arbitraries.oneOf(
            Arbitraries.of(
                "", "#", "# BEGIN", " # BEGIN serf-handler", "# END serf-handler ", "x\r", "\r"),
            Arbitraries.strings().withCharRange('\0', '\u00ff').excludeChars('\n').ofMaxLength(9));
    return Combinators.combine(lines.list().ofMaxSize(6), Arbitraries.of("", "\n"))
        .as((all, end) -> String.join("\n", all) + end);
  }
}
