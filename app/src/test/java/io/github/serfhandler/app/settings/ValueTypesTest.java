package io.github.serfhandler.app.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.source.KeyLayout;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ValueTypesTest {
  private static final ValueType<InetSocketAddress> ADDRESS = ValueTypes.address();
  private static final ValueType<Duration> DURATION = ValueTypes.duration("10ms", "24h");

  @ParameterizedTest
  @CsvSource({"10ms,10", "250ms,250", "30s,30000", "10m,600000", "1h,3600000", "30 s,30000"})
  void readsDurations(String text, long millis) throws Exception {
    assertThat(DURATION.parse(text)).isEqualTo(Duration.ofMillis(millis));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "s", "30 parsecs", "-1s", "٣s", "p1x", "1 2 x"})
  void rejectsInvalidDurationsWithAnExample(String text) {
    assertThatThrownBy(() -> DURATION.parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is not a duration; use, for example, 10ms, 30s, 10m or 1h");
  }

  @ParameterizedTest
  @CsvSource({
    "30,30s",
    "10sec,10s",
    "10S,10s",
    "1.5s,1500ms",
    "1m30s,90s",
    "30 minutes,30m",
    "2 hours,2h",
    "1d,24h",
    "PT30M,30m",
    "' 30s',30s"
  })
  void namesTheDurationThatIsMeant(String text, String meant) {
    assertThatThrownBy(() -> DURATION.parse(text))
        .hasMessage("\"%s\" is not a duration; write %s", text, meant);
  }

  @ParameterizedTest
  @ValueSource(strings = {"9ms", "0s", "25h", "99999999999999999999h"})
  void rejectsDurationsOutOfRangeAndShowsTheRange(String text) {
    assertThatThrownBy(() -> DURATION.parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is out of range; the allowed range is 10ms to 24h");
  }

  @Property
  void readsFormattedDurations(@ForAll @IntRange(min = 10, max = 86_400_000) int ms)
      throws Exception {
    Duration value = Duration.ofMillis(ms);
    assertThat(DURATION.parse(DURATION.format(value))).isEqualTo(value);
  }

  @Test
  void readsListsWithEitherSeparator() throws Exception {
    ValueType<List<String>> type = ValueTypes.products();
    assertThat(type.parse("product1:product2,p-3"))
        .isEqualTo(List.of("product1", "product2", "p-3"));
    assertThat(type.parse(" a , b :a::")).isEqualTo(List.of("a", "b"));
    assertThat(type.parse("shop crm\tweb")).isEqualTo(List.of("shop", "crm", "web"));
    assertThat(type.parse("")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"../etc", "a..b", ".hidden", "-x", "a/b", "ä"})
  void rejectsInvalidProductNames(String name) {
    assertThatThrownBy(() -> ValueTypes.products().parse("good:" + name))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageContaining("\"" + name + "\" is " + NameRules.RULE);
  }

  @Test
  void rejectsTooLongProductNames() {
    assertThatThrownBy(() -> ValueTypes.products().parse("x".repeat(64)))
        .isInstanceOf(InvalidValueException.class);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "4.0", "four", "-", "+4", "0x4", "٤"})
  void rejectsInvalidIntegers(String text) {
    assertThatThrownBy(() -> ValueTypes.integer(1, 256).parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is not an integer; the allowed range is 1 to 256");
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "-1", "257", "99999999999999999999"})
  void rejectsNumbersOutOfRange(String text) {
    assertThatThrownBy(() -> ValueTypes.integer(1, 256).parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is out of range; the allowed range is 1 to 256");
  }

  @Test
  void acceptsNumbersAtTheLimits() throws Exception {
    assertThat(ValueTypes.integer(1, 256).parse("1")).isEqualTo(1);
    assertThat(ValueTypes.integer(1, 256).parse("256")).isEqualTo(256);
  }

  @ParameterizedTest
  @CsvSource({"0,0", "0.99,0.99", "0.5,0.5", ".25,0.25", "00.50,0.5"})
  void readsFractions(String text, double value) throws Exception {
    assertThat(ValueTypes.fraction().parse(text)).isEqualTo(value);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", ".", "1", "1.1", "-0.1", "50%", "NaN", "0.5.5"})
  void rejectsInvalidFractions(String text) {
    assertThatThrownBy(() -> ValueTypes.fraction().parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageContaining("for example 0.5");
  }

  @ParameterizedTest
  @CsvSource({
    "on,true",
    "true,true",
    "off,false",
    "FALSE,false",
    "True,true",
    "Yes,true",
    "no,false"
  })
  void readsSwitches(String text, boolean value) throws Exception {
    assertThat(ValueTypes.onOff().parse(text)).isEqualTo(value);
  }

  @Test
  void readsSwitchesAmongOtherWords() {
    ValueType<Integer> type = ValueTypes.oneOf(List.of("off", "on", "all"), List.of(0, 1, 2));
    assertThat(Stream.of("true", "Yes", "false", "NO", "all").map(type::parse))
        .containsExactly(1, 1, 0, 0, 2);
    assertThat(ValueTypes.rolling().parse("false")).isFalse();
    assertThatThrownBy(() -> ValueTypes.rolling().parse("true"))
        .hasMessage("\"true\" is not one of off, required");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "1", "enabled"})
  void rejectsInvalidSwitches(String text) {
    assertThatThrownBy(() -> ValueTypes.onOff().parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is not one of on, off");
  }

  @Test
  void suggestsTheMostSimilarWord() {
    ValueType<Integer> type = ValueTypes.oneOf(List.of("error", "debug"), List.of(1, 2));
    assertThatThrownBy(() -> type.parse("debgu"))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is not one of error, debug; did you mean debug?");
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1:2379,127.0.0.1:2379",
    "HTTP://etcd1:2379/,http://etcd1:2379",
    "https://etcd1.example:1,https://etcd1.example:1",
    "[::1]:2379,[::1]:2379"
  })
  void readsEndpoints(String text, String endpoint) throws Exception {
    assertThat(ValueTypes.endpoints().parse(text)).containsExactly(endpoint);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "etcd1",
        "http://etcd1",
        "ftp://etcd1:21",
        "http://me:hunter2@etcd1:2379",
        "etcd1:0",
        "etcd1:65536",
        "etcd1:2379/v3",
        "etcd1:2379?a",
        "http://:2379",
        "http://a b:2379",
        "a:1,b"
      })
  void rejectsInvalidEndpointsWithAnExample(String text) {
    assertThatThrownBy(() -> ValueTypes.endpoints().parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("for example, http://127.0.0.1:2379")
        .hasMessageNotContaining("hunter2");
  }

  @Test
  void readsListsInOrderWithoutDuplicates() throws Exception {
    assertThat(ValueTypes.texts("PREFIX", ",").parse("/b, /a,\n/b,,")).containsExactly("/b", "/a");
    assertThat(ValueTypes.texts("PREFIX", ",").parse("")).isEmpty();
    assertThat(ValueTypes.pairs("NAME=VALUE").parse("a=1,2\nb=x=y\na="))
        .containsExactly("a=1,2", "b=x=y", "a=");
  }

  @ParameterizedTest
  @ValueSource(strings = {"x", "=x", "a=1\nb"})
  void rejectsInvalidOptions(String text) {
    assertThatThrownBy(() -> ValueTypes.pairs("NAME=VALUE").parse(text))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith("is not NAME=VALUE");
  }

  @Test
  void rejectsListsWithControlCharactersOrLongTexts() {
    assertThatThrownBy(() -> ValueTypes.texts("PREFIX", ",").parse("/a\0b"))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageContaining("a control or invisible character");
    assertThatThrownBy(() -> ValueTypes.texts("PREFIX", ",").parse("x".repeat(513)))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageContaining("has more than 512 characters");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "/a,/b", "/config of/x"})
  void readsFormattedPrefixes(String text) throws Exception {
    assertThat(ValueTypes.texts("PREFIX", ",").format(ValueTypes.texts("PREFIX", ",").parse(text)))
        .isEqualTo(text);
  }

  @Test
  void readsFormattedOptionsAndEndpoints() throws Exception {
    List<String> options = List.of("url=http://a/?x=1,2", "b=");
    assertThat(ValueTypes.pairs("NAME=VALUE").parse(ValueTypes.pairs("NAME=VALUE").format(options)))
        .isEqualTo(options);
    List<String> endpoints = List.of("http://a:1", "https://[::1]:2");
    assertThat(ValueTypes.endpoints().parse(ValueTypes.endpoints().format(endpoints)))
        .isEqualTo(endpoints);
  }

  @Test
  void readsTextsUnchanged() throws Exception {
    ValueType<String> type = ValueTypes.text("NAME");
    for (String text : List.of("consul", " a b ", "é", "x".repeat(256))) {
      assertThat(type.format(type.parse(text))).isEqualTo(text);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " ", "a\nb", "a\0", "a\u0085"})
  void rejectsTextsThatAreNotOneLine(String text) {
    assertThatThrownBy(() -> ValueTypes.text("NAME").parse(text))
        .isInstanceOf(InvalidValueException.class);
  }

  @Test
  void rejectsTooLongTexts() {
    assertThatThrownBy(() -> ValueTypes.text("NAME").parse("x".repeat(513)))
        .isInstanceOf(InvalidValueException.class)
        .hasMessageEndingWith(
            "has more than 512 characters, or contains a control or invisible character");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/PRODUCT/KEY",
        "PRODUCT/KEY",
        "KEY@PRODUCT",
        "/config/PRODUCT/KEY.json",
        "/a/KEY/of/PRODUCT/b"
      })
  void readsFormattedKeyPatterns(String text) throws Exception {
    ValueType<List<KeyLayout>> type = ValueTypes.keyLayouts();
    assertThat(type.format(type.parse(text))).isEqualTo(text);
    assertThat(type.parse(type.format(type.parse(text)))).isEqualTo(type.parse(text));
  }

  @ParameterizedTest
  @ValueSource(strings = {"/", "/PRODUCT", "/KEY", "/PRODUCT/PRODUCT/KEY", "/KEY/PRODUCT/KEY"})
  void requiresEachPlaceholderOfAPatternOnce(String text) {
    assertThatThrownBy(() -> ValueTypes.keyLayouts().parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("must contain PRODUCT and KEY exactly once each");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/PRODUCTKEY", "PRODUCT-KEY", "PRODUCT.KEY", "KEYxPRODUCT"})
  void rejectsAmbiguousPatterns(String text) {
    assertThatThrownBy(() -> ValueTypes.keyLayouts().parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("must separate PRODUCT and KEY");
  }

  @Test
  void hidesSecrets() {
    assertThat(new Secret("hunter2").toString()).doesNotContain("hunter2");
    assertThat(new Secret.Type(1, 1).format(new Secret("hunter2"))).isEqualTo("(hidden)");
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1:7373,127.0.0.1,7373",
    "localhost:1,localhost,1",
    "serf-1.example.org:65535,serf-1.example.org,65535",
    "[::1]:7373,::1,7373",
    "[fe80::1%eth0]:7373,fe80::1%eth0,7373",
    "[::ffff:1.2.3.4]:80,::ffff:1.2.3.4,80"
  })
  void readsAddressesWithoutDns(String text, String host, int port) throws Exception {
    InetSocketAddress address = ADDRESS.parse(text);
    assertThat(address.isUnresolved()).isTrue();
    assertThat(address.getHostString()).isEqualTo(host);
    assertThat(address.getPort()).isEqualTo(port);
    assertThat(ADDRESS.format(address)).isEqualTo(text);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "127.0.0.1",
        "[::1]",
        "",
        ":7373",
        "ho st:1",
        "http://h:1",
        "::1:7373",
        "[1.2.3.4]:1",
        "[::zz]:1",
        "[::1%]:1",
        "[1:2:3]:1",
        "1.2.3:1",
        "1.2.3.256:1",
        "1..2.3:1",
        "7373:7373",
        "a:0",
        "a:65536",
        "a:99999999999",
        "a:-1",
        "a:",
        "a:80x"
      })
  void rejectsInvalidAddressesWithAnExample(String text) {
    assertThatThrownBy(() -> ADDRESS.parse(text))
        .isInstanceOf(InvalidValueException.class)
        .message()
        .containsAnyOf("is not HOST:PORT; write ", "has a port above 65535; write ");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "8500|127.0.0.1:8500, or 0.0.0.0:8500 for all addresses",
        "*:53|127.0.0.1:53, or 0.0.0.0:53 for all addresses",
        "http://h:1/|h:1",
        "::1:7373|[::1]:7373",
        "h|an address such as 127.0.0.1:7373 or [::1]:7373"
      })
  void namesTheAddressThatIsMeant(String text, String meant) {
    assertThatThrownBy(() -> ADDRESS.parse(text))
        .hasMessage("\"%s\" is not HOST:PORT; write %s", text, meant);
  }

  @Property
  void returnsAValueOrAnErrorForAnyText(@ForAll String text) {
    try {
      InetSocketAddress address = ADDRESS.parse(text);
      assertThat(ADDRESS.format(address)).isNotEmpty();
    } catch (InvalidValueException e) {
      assertThat(e).hasMessageContaining("; write ");
    }
  }

  @Test
  void readsPublicKeysAsKeygenPrintsThem() throws Exception {
    String ops = SigningKey.generate("ops").publicKey().text();
    String ci = SigningKey.generate("ci").publicKey().text();
    ValueType<List<PublicKey>> type = ValueTypes.publicKeys();
    assertThat(type.format(type.parse(ops + "\n" + ci))).isEqualTo(ops + "\n" + ci);
    assertThat(type.parse("")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"ops", "ops:", ":", "a b:c", "ops:ä"})
  void rejectsInvalidPublicKeys(String text) {
    assertThatThrownBy(() -> ValueTypes.publicKeys().parse(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("NAME:KEY, as printed by `config keygen`");
  }

  @Test
  void dropsDuplicatesFromAListWithoutComparingAllPairs() {
    AtomicInteger comparisons = new AtomicInteger();
    record Entry(String text, AtomicInteger comparisons) {
      @Override
      public boolean equals(Object other) {
        comparisons.incrementAndGet();
        return other instanceof Entry that && text.equals(that.text);
      }

      @Override
      public int hashCode() {
        return text.hashCode();
      }
    }
    ListType<Entry> type =
        new ListType<>(ValueTypes.converted("TEXT", text -> new Entry(text, comparisons)));
    List<String> texts = IntStream.range(0, 1000).mapToObj(i -> "s" + i).toList();

    List<Entry> entries = type.parse(String.join("\n", texts) + "\ns0");

    assertThat(comparisons).hasValueLessThan(texts.size());
    assertThat(entries).map(Entry::text).isEqualTo(texts);
  }
}
