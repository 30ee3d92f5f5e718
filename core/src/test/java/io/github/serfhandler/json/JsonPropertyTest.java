package io.github.serfhandler.json;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.util.Utf8Buffer;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.constraints.Size;

/** Compares our parser with Jackson for valid, damaged and random input. */
class JsonPropertyTest {
  private static final String SPECIAL =
      "{}[]\",:\\/ \n\t\r-+.eE0123456789abcdefnrtulsU'#*\0\u0001\u007f\u00e9\u2028\ufeff\uFF11";

  private static final Pattern NO_DIGIT_IN_ESCAPE =
      Pattern.compile("\\\\u[0-9A-Fa-f]{0,3}[^\\x00-\\x7f]");

  private static Optional<JsonValue> read(String text) {
    try {
      return Optional.of(JsonValue.parse(text));
    } catch (JsonException e) {
      assertThat(e.getMessage()).hasSizeLessThan(120).doesNotContain("\n");
      return Optional.empty();
    }
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void readsWhatItWrites(@ForAll("values") JsonValue value) {
    for (String text : List.of(value.compact(), value.indented(), canonical(value))) {
      assertThat(JsonValue.parse(text)).isEqualTo(value).hasSameHashCodeAs(value);
      assertThat(JsonValue.parse(text.getBytes(UTF_8))).isEqualTo(value);
      assertThat(JacksonReader.read(text)).contains(JacksonReader.plain(value));
    }
    assertThat(value.compact()).hasLineCount(1).matches("\\P{Cntrl}*");
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void writesEqualObjectsIdentically(
      @ForAll("nameLists") List<String> names, @ForAll Random random) {
    Map<String, JsonValue> members = new LinkedHashMap<>();
    names.forEach(name -> members.put(name, JsonValue.of(name)));
    List<String> shuffled = new ArrayList<>(members.keySet());
    Collections.shuffle(shuffled, random);
    StringBuilder text = new StringBuilder("{");
    for (String name : shuffled) {
      text.append(text.length() == 1 ? " " : " ,\n").append(JsonValue.of(name).compact());
      text.append("\t: ").append(canonical(JsonValue.of(name)));
    }
    JsonValue read = JsonValue.parse(text.append('}').toString());
    JsonObject built = JsonObject.of(members);
    assertThat(read).isEqualTo(built);
    assertThat(read.canonical()).isEqualTo(built.canonical());
    assertThat(read.sha256()).isEqualTo(built.sha256()).matches("[0-9a-f]{64}");
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void membersBehaveLikeATreeMap(
      @ForAll("nameLists") List<String> names, @ForAll("names") String other) {
    Map<String, JsonValue> written = new LinkedHashMap<>();
    names.forEach(name -> written.put(name, JsonValue.of(name)));
    JsonObject object = JsonObject.ofWritten(written);
    SortedMap<String, JsonValue> expected = new TreeMap<>(written);
    SortedMap<String, JsonValue> members = object.members();
    assertThat(members).isEqualTo(expected).hasSameHashCodeAs(expected);
    assertThat(expected).isEqualTo(members);
    assertThat(members.keySet()).containsExactlyElementsOf(expected.keySet());
    assertThat(members.containsKey(other)).isEqualTo(expected.containsKey(other));
    assertThat(members.headMap(other)).isEqualTo(expected.headMap(other));
    assertThat(members.tailMap(other)).isEqualTo(expected.tailMap(other));
    assertThat(members.subMap("", other)).isEqualTo(expected.subMap("", other));

    boolean isSorted = object.order().isEmpty();
    Map<String, JsonValue> changed = isSorted ? expected : written;
    changed.put(other, JsonNull.NULL);
    assertThat(object.with(other, JsonNull.NULL).written()).containsExactlyEntriesOf(changed);
    changed.remove(other);
    assertThat(object.without(other).line()).isEqualTo(JsonObject.ofWritten(changed).line());
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void acceptsDamagedTextExactlyIfJacksonDoes(
      @ForAll("values") JsonValue value, @ForAll Random random) {
    StringBuilder text =
        new StringBuilder(random.nextBoolean() ? value.compact() : value.indented());
    for (int i = random.nextInt(3); i >= 0; i--) {
      char c = SPECIAL.charAt(random.nextInt(SPECIAL.length()));
      int at = random.nextInt(text.length() + 1);
      switch (random.nextInt(3)) {
        case 0 -> text.insert(at, c);
        case 1 -> text.replace(at, Math.min(at + 1, text.length()), String.valueOf(c));
        default -> text.delete(at, Math.min(at + 1 + random.nextInt(3), text.length()));
      }
    }
    assertAgrees(text.toString());
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void acceptsRandomTextExactlyIfJacksonDoes(@ForAll("soup") String text) {
    assertAgrees(text);
  }

  private static void assertAgrees(String text) {
    Optional<JsonValue> ours = read(text);
    Optional<Object> theirs = JacksonReader.read(text);
    if (ours.isPresent()) {
      assertThat(theirs).contains(JacksonReader.plain(ours.get()));
    } else if (theirs.isPresent()) {
      // Jackson accepts unpaired surrogates, drops a byte order mark, and reads only the low byte
      // of a hexadecimal digit (CharTypes.charToHex, 2.22.1).
      boolean stated =
          hasHalfAPair(theirs.get())
              || text.startsWith("\ufeff")
              || NO_DIGIT_IN_ESCAPE.matcher(text).find();
      assertThat(stated).as(() -> "Jackson takes, and we do not: " + text).isTrue();
    }
  }

  private static boolean hasHalfAPair(Object value) {
    return !UTF_8.newEncoder().canEncode(String.valueOf(value));
  }

  @Property
  void parsesOrExplainsTheErrorForAnyBytes(@ForAll @Size(max = 60) byte[] bytes) {
    survives(bytes);
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void parsesOrExplainsTheErrorForDamagedBytes(
      @ForAll("values") JsonValue value, @ForAll byte damage, @ForAll Random random) {
    byte[] bytes = value.canonical();
    bytes[random.nextInt(bytes.length)] = damage;
    survives(bytes);
  }

  private static void survives(byte[] bytes) {
    boolean utf8;
    try {
      UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes));
      utf8 = true;
    } catch (CharacterCodingException e) {
      utf8 = false;
    }
    try {
      JsonValue value = JsonValue.parse(bytes);
      assertThat(utf8).as(() -> new String(bytes, ISO_8859_1)).isTrue();
      assertThat(JsonValue.parse(value.canonical())).isEqualTo(value);
    } catch (JsonException e) {
      assertThat(e.getMessage()).startsWith("line ");
    }
  }

  @Property(edgeCases = EdgeCasesMode.NONE)
  void neverWritesMoreThanTheLimit(@ForAll("values") JsonValue value) {
    Utf8Buffer whole = new Utf8Buffer();
    value.writeIndented(whole, Integer.MAX_VALUE);
    Utf8Buffer exact = new Utf8Buffer();
    value.writeIndented(exact, whole.length());
    assertThat(exact.length()).isEqualTo(whole.length());
    Utf8Buffer less = new Utf8Buffer();
    assertThatThrownBy(() -> value.writeIndented(less, whole.length() - 1))
        .isInstanceOf(JsonException.class);
  }

  private static String canonical(JsonValue value) {
    return new String(value.canonical(), UTF_8);
  }

  @Provide
  Arbitrary<String> soup() {
    return Arbitraries.strings()
        .withChars("{}[]\",:\\u-+.eE019 atrue\n".toCharArray())
        .ofMaxLength(12);
  }

  @Provide
  Arbitrary<String> names() {
    return Arbitraries.oneOf(
            Arbitraries.strings().ofMaxLength(6),
            Arbitraries.strings()
                .withChars(
                    "ab\"\\/\n\r\t\b\f\0\u001f\u007f\u0085\u2028\ufeff\uffffé€".toCharArray())
                .ofMaxLength(6),
            Arbitraries.of("", "\uD83D\uDE00", "\uFB33", "_version", "a", "b"))
        .filter(text -> UTF_8.newEncoder().canEncode(text));
  }

  @Provide
  Arbitrary<List<String>> nameLists() {
    return names().list().ofMaxSize(8);
  }

  @Provide
  Arbitrary<JsonValue> values() {
    Arbitrary<JsonValue> numbers =
        Arbitraries.oneOf(
            Arbitraries.longs().map(JsonNumber::of),
            Arbitraries.bigDecimals().map(number -> JsonNumber.of(number.toString())),
            Arbitraries.of("-0", "1.0", "1E400", "1e-7", "0.10").map(JsonNumber::of));
    Arbitrary<JsonValue> scalars =
        Arbitraries.oneOf(
            names().map(JsonValue::of),
            numbers,
            Arbitraries.of(JsonBool.TRUE, JsonBool.FALSE, JsonNull.NULL));
    return Arbitraries.recursive(
        () -> scalars,
        inner ->
            Arbitraries.oneOf(
                scalars,
                inner.list().ofMaxSize(3).map(JsonArray::of),
                Arbitraries.maps(names(), inner).ofMaxSize(3).map(JsonObject::of)),
        0,
        3);
  }
}
