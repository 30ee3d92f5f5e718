package io.github.serfhandler.network.api.filter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.http.HttpException;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests expressions from the documentation and the clients of Consul. */
class FilterTest {
  private record Check(String status) {}

  private record Service(
      String name,
      long port,
      List<String> tags,
      Map<String, String> meta,
      List<Check> checks,
      Map<String, Check> named) {}

  private static final FilterFields<Check> CHECK =
      new FilterFields<Check>().text("Status", Check::status);

  private static final FilterFields<Service> FIELDS =
      new FilterFields<Service>()
          .text("Name", Service::name)
          .number("Port", Service::port)
          .texts("Tags", Service::tags)
          .map("Meta", Service::meta)
          .anyOf("Checks", Service::checks, CHECK)
          .object("First", service -> service.checks().get(0), CHECK)
          .objects("Named", Service::named, CHECK);

  private static final Service WEB =
      new Service(
          "web",
          8080,
          List.of("v1", "a b"),
          Map.of("env", "prod", "x y", "1", "empty", "", "my-key", "a-b"),
          List.of(new Check("passing"), new Check("warning")),
          Map.of("lan", new Check("passing")));

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Name == web",
        "Name==\"web\"",
        "(Name == `web`)",
        "Port == 8080 and Port != 80",
        "v1 in Tags",
        "\"a b\" in Tags",
        "Tags contains v1 and Tags not contains v2",
        "v2 not in Tags",
        "Tags is not empty",
        "Meta.env == prod",
        "Meta[\"x y\"] == 1",
        "Meta[ `x y` ] != 2",
        "env in Meta and Meta contains env and none not in Meta",
        "Meta.none is empty and Meta.empty is empty and Meta.env is not empty",
        "Meta.none != prod and not Meta.none == prod",
        "Meta.none not matches \".*\" and Meta.none not contains x",
        "Name contains eb and \"we\" in Name",
        "Name matches \"^w.b$\" and Name not matches \"^e\"",
        "Name matches `\\w+` and Name matches \"\\\\w+\"",
        "Checks.Status == warning and Checks.Status != warning and Checks is not empty",
        "First.Status == passing",
        "Named.lan.Status == passing and lan in Named and Named.wan.Status != passing",
        "Name == db or Name == web and Port == 8080",
        "not Name == db and not not (Name == web)",
        "not (Name == db or Port == 80)",
        " \tName == web\r\n",
        "Name != web-1 and Name != 10.0.0.1:80 and 1-a not in Tags",
        "Meta.my-key == a-b and Meta[\"my-key\"] == \"a-b\"",
      })
  void matches(String expression) {
    assertThat(Filter.parse(expression, FIELDS, "")).accepts(WEB);
    assertThat(Filter.parse("not (" + expression + ")", FIELDS, "")).rejects(WEB);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "Name = web | 6: expected ==, !=,",
        "Name == | 8: expected a value, found the end",
        "Name == web@1 | 12: a value that contains the character \"@\" must be quoted",
        "\"Name == web\" | 1: expected a comparison; remove the quotes around the whole filter",
        "Name == \"web | 9: unterminated string",
        "Name matches \"\\d\" | 15: write a backslash as",
        "Name matches \"(\" | 1: invalid pattern \"(\"",
        "Service == web | 1: unknown field \"Service\"; use one of Name, Port, Tags,",
        "Name.x == web | 1: the field has no subfield \"x\"",
        "Named.lan == x | 1: missing subfield; use one of Status",
        "web in \"Tags\" | 8: expected a field name",
        "Port == web | 1: expected a number, found \"web\"",
        "Port matches 8 | 1: matches cannot be applied to a field that is a number",
        "Tags == v1 | 1: == cannot be applied to a field that is a list; use \"in\"",
        "Meta == prod | 1: == cannot be applied to a field that is a map;",
        "Meta[x] == prod | 6: expected a name in quotes",
        "Name is web | 9: expected \"empty\" or \"not empty\"",
        "Name not == web | 10: expected \"in\", \"contains\" or \"matches\"",
        "(Name == web | 13: expected \")\", found the end",
        "Name == web Port == 1 | 13: expected \"and\", \"or\" or the end, found \"P\"",
        "Name == web) | 12: expected \"and\", \"or\" or the end, found \")\"",
        "Name == web and | 16: expected a field, found the end",
        "Name == web or 😀 | 16: expected a field, found \"😀\"",
      })
  void saysWhereAnExpressionIsInvalid(String expression, String problem) {
    assertThatThrownBy(() -> Filter.parse(expression, FIELDS, ""))
        .isInstanceOf(HttpException.class)
        .hasMessageStartingWith("invalid filter at character " + problem)
        .extracting("status")
        .isEqualTo(400);
  }

  @Test
  void rejectsLongAndDeepExpressions() {
    String or = " or Name == web";
    String longest = "Name == db" + or.repeat((Filter.MAX_LENGTH - 10) / or.length());
    assertThat(Filter.parse(longest, FIELDS, "")).accepts(WEB);
    assertThatThrownBy(() -> Filter.parse(longest + or, FIELDS, ""))
        .hasMessageContaining("the limit is 4096");
    int depth = Filter.MAX_DEPTH - 1;
    String deepest = "(".repeat(depth) + "Name == web" + ")".repeat(depth);
    assertThat(Filter.parse(deepest, FIELDS, "")).accepts(WEB);
    for (String more : List.of("(" + deepest + ")", "(".repeat(2000), "not ".repeat(1000))) {
      assertThatThrownBy(() -> Filter.parse(more, FIELDS, ""))
          .hasMessageContaining("nested more than 50 levels deep");
    }
  }

  @Test
  void endsPatternsThatWouldTakeForEver() {
    Service service =
        new Service("a".repeat(5000) + "!", 0, List.of(), Map.of(), List.of(), Map.of());
    // Many fast patterns take as long as one slow pattern.
    String fast = " or Name matches `a{4000}.*b`";
    for (String text : List.of("Name matches `.*.*.*.*x$`", "Name == b" + fast.repeat(130))) {
      Predicate<Service> filter = Filter.parse(text, FIELDS, "");
      assertThatThrownBy(() -> filter.test(service))
          .isInstanceOf(HttpException.class)
          .hasMessageContaining("take too long to evaluate; simplify them");
    }
  }
}
