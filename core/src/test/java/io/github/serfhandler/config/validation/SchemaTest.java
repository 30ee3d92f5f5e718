package io.github.serfhandler.config.validation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests schema violation messages and the handling of invalid schemas. */
@Timeout(value = 60, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SchemaTest {
  /** This pattern takes practically forever to match a long text of a's. */
  private static final String ENDLESS = "^(a|aa)+\\\\1x$";

  private static final Path FILE = Path.of("schema.json");

  /** Patterns for the expected violation messages, by schema keyword. */
  private static final Map<String, String> SENTENCES =
      Map.of(
          "type", "(must be .+, not |violates type$)",
          "const", "(must be|violates const: ).",
          "enum", "(must be one of|violates enum: ).",
          "minimum", "must be at least .",
          "maximum", "(must be at most .|violates maximum$)",
          "required", "needs .",
          "dependentRequired", "needs .",
          "not allowed", "is not allowed");

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "{'type':'string'}|'a'|1|type",
        "{'type':['string','null']}|null|true|type",
        "{'type':'integer'}|1.0|1.5|type",
        "{'type':'integer'}|1e3|1e-3|type",
        "{'type':'number'}|1.5|'1.5'|type",
        "{'type':'boolean'}|false|0|type",
        "{'type':'null'}|null|false|type",
        "{'type':'array'}|[]|{}|type",
        "{'type':'object'}|{}|[]|type",
        "{'enum':[1,'a',null,[1],{'a':1}]}|{'a':1.0}|{'a':2}|enum",
        "{'enum':[1,2]}|1.0|3|enum",
        "{'const':{'a':[1,2]}}|{'a':[1.0,2]}|{'a':[2,1]}|const",
        "{'const':10}|1e1|11|const",
        "{'const':false}|false|0|const",
        "{'multipleOf':0.01}|4.02|4.025|multipleOf",
        "{'multipleOf':3}|9007199254740993|9007199254740994|multipleOf",
        "{'maximum':3}|3|3.01|maximum",
        "{'exclusiveMaximum':3}|2.99|3|exclusiveMaximum",
        "{'minimum':3}|3|2.99|minimum",
        "{'exclusiveMinimum':3}|3.01|3|exclusiveMinimum",
        "{'maximum':9007199254740993}|9007199254740993|9007199254740994|maximum",
        "{'maximum':18446744073709551616}|18446744073709551616|18446744073709551617|maximum",
        "{'minimum':0.1000000000000000000001}|0.1000000000000000000001|0.1|minimum",
        "{'maxLength':2}|'ab'|'abc'|maxLength",
        "{'maxLength':1}|'\\ud83d\\ude00'|'ab'|maxLength",
        "{'minLength':2}|'ab'|'a'|minLength",
        "{'pattern':'^a+$'}|'aa'|'ab'|pattern",
        "{'pattern':'b'}|'abc'|'ac'|pattern",
        "{'pattern':'b'}|1|'ac'|pattern",
        "{'maxItems':1}|[1]|[1,2]|maxItems",
        "{'minItems':1}|[1]|[]|minItems",
        "{'uniqueItems':true}|[1,2]|[1,1.0]|uniqueItems",
        "{'uniqueItems':true}|[{'a':1},{'a':2}]|[{'a':1},{'a':1.0}]|uniqueItems",
        "{'uniqueItems':true}|[1,true]|[[1],[1]]|uniqueItems",
        "{'contains':{'const':1}}|[0,1]|[0]|contains",
        "{'contains':{'const':1},'maxContains':1}|[1]|[1,1]|maxContains",
        "{'contains':{'const':1},'minContains':2}|[1,1]|[1]|minContains",
        "{'items':{'type':'string'}}|['a']|[1]|type",
        "{'prefixItems':[{'type':'string'}],'items':false}|['a']|['a',1]|not allowed",
        "{'prefixItems':[{'type':'string'}],'unevaluatedItems':false}|['a']|['a',1]|not allowed",
        "{'maxProperties':1}|{'a':1}|{'a':1,'b':2}|maxProperties",
        "{'minProperties':1}|{'a':1}|{}|minProperties",
        "{'required':['a']}|{'a':1}|{'b':1}|required",
        "{'dependentRequired':{'a':['b']}}|{'a':1,'b':1}|{'a':1}|dependentRequired",
        "{'dependentSchemas':{'a':{'required':['b']}}}|{'a':1,'b':1}|{'a':1}|required",
        "{'properties':{'a':{'type':'string'}}}|{'a':'b'}|{'a':1}|type",
        "{'patternProperties':{'^a':{'type':'string'}}}|{'ab':'b','c':1}|{'ab':1}|type",
        "{'properties':{'a':true},'additionalProperties':false}|{'a':1}|{'b':1}|not allowed",
        "{'patternProperties':{'^a':true},'additionalProperties':false}|{'a1':1}|{'b':1}"
            + "|not allowed",
        "{'allOf':[{'properties':{'a':true}}],'unevaluatedProperties':false}|{'a':1}|{'b':1}"
            + "|not allowed",
        "{'patternProperties':{'^a':true},'unevaluatedProperties':false}|{'a1':1}|{'b':1}"
            + "|not allowed",
        "{'propertyNames':{'maxLength':1}}|{'a':1}|{'ab':1}|maxLength",
        "{'propertyNames':{'enum':['a','b']}}|{'a':1}|{'c':1}|enum",
        "{'propertyNames':{'const':'a'}}|{'a':1}|{'c':1}|const",
        "{'propertyNames':{'pattern':'^a'}}|{'ab':1}|{'c':1}|pattern",
        "{'allOf':[{'minimum':1},{'maximum':2}]}|1.5|3|maximum",
        "{'anyOf':[{'type':'string'},{'minimum':2}]}|2|1|minimum",
        "{'oneOf':[{'minimum':1},{'minimum':2}]}|1|2|oneOf",
        "{'not':{'type':'string'}}|1|'a'|not",
        "{'if':{'minimum':5},'then':{'multipleOf':2},'else':{'maximum':3}}|6|7|multipleOf",
        "{'if':{'minimum':5},'then':{'multipleOf':2},'else':{'maximum':3}}|3|4|maximum",
        "{'$ref':'#/$defs/port','$defs':{'port':{'maximum':9}}}|9|10|maximum",
        "{'$ref':'#p','$defs':{'port':{'$anchor':'p','maximum':9}}}|9|10|maximum",
        "{'$ref':'urn:x:port','$defs':{'port':{'$id':'urn:x:port','maximum':9}}}|9|10|maximum",
        "{'format':'ipv4','maxLength':3}|'abc'|'abcd'|maxLength",
        "{'unknown':1,'type':'string'}|'a'|1|type",
      })
  @Tag("slow")
  void validatesAsSpecifiedByTheDraft(String schema, String fits, String not, String keyword)
      throws Exception {
    // The tested schema describes the field x and has its own $id, so that references to the root
    // resolve to it.
    Schema tested = schema("{\"$ref\":\"#/$defs/t\",\"$defs\":{\"t\":" + wrap(schema) + "}}");
    assertThat(tested.violation(object("{\"x\":" + json(fits) + "}"), false)).isEmpty();
    assertThat(tested.violation(object("{\"x\":" + json(not) + "}"), false))
        .get()
        .asString()
        .containsPattern(SENTENCES.getOrDefault(keyword, "violates " + keyword + "(: .+|$)"))
        .startsWith("/x");
  }

  private static String wrap(String schema) {
    return "{\"$id\":\"urn:t\",\"properties\":{\"x\":{\"$ref\":\"urn:x\"}},\"$defs\":{\"x\":"
        + json(schema).replaceFirst("\\{", "{\"\\$id\":\"urn:x\",")
        + "}}";
  }

  /**
   * The misspelt field name is shown only to the author of the content, because a name may be
   * secret.
   */
  @Test
  void namesAMisspeltMemberAndThoseOfTheSchema() throws Exception {
    Schema schema =
        schema("{\"properties\": {\"rate\": {}, \"burst\": {}}, \"additionalProperties\": false}");
    JsonObject content = object("{\"rat\": 1}");
    assertThat(schema.violation(content, true))
        .contains("/rat is not allowed; the schema allows burst, rate");
    assertThat(schema.violation(content, false))
        .contains("/* is not allowed; the schema allows burst, rate");
  }

  @Test
  void saysWhatIsWrongWithASchema() {
    assertThatThrownBy(() -> schema("{\"properties\": {\"a\": {\"type\": \"strin\"}}}").prepare())
        .hasMessageContaining("not a valid JSON Schema: /properties/a/type cannot be \"strin\"");
  }

  @Test
  void reportsThePathTheKeywordAndMissingMembers() throws Exception {
    Schema schema =
        schema(
            """
            {"properties": {"port": {"type": "integer"},
                            "db": {"properties": {"hosts": {"items": {"type": "string"}}}}},
             "required": ["host", "port"]}
            """);
    assertThat(schema.violation(object("{\"port\":\"x\"}"), false))
        .get()
        .asString()
        .satisfiesAnyOf(
            line ->
                assertThat(line).isEqualTo("/port must be an integer, not a string; / needs host"),
            line ->
                assertThat(line).isEqualTo("/ needs host; /port must be an integer, not a string"));
    assertThat(
            schema.violation(object("{\"db\":{\"hosts\":[\"a\",1]},\"host\":1,\"port\":1}"), false))
        .contains("/db/hosts/1 must be a string, not a number");
    assertThat(schema.violation(object("{}"), false)).contains("/ needs host, port");
  }

  @Test
  void reportsThreeErrorsAndTheNumberOfOthers() throws Exception {
    Schema schema = schema("{\"additionalProperties\":{\"items\":{\"type\":\"string\"}}}");
    assertThat(schema.violation(object("{\"a\":[1,2,3,4,5]}"), false))
        .contains(
            "/*/0 must be a string, not a number; /*/1 must be a string, not a number; /*/2 must be a string,"
                + " not a number and 2 more");
  }

  @Test
  void limitsTheErrorToTheLengthOfAResponse() throws Exception {
    String name = "n".repeat(150);
    Schema schema = schema("{\"properties\":{\"" + name + "\":{\"required\":[\"" + name + "\"]}}}");
    assertThat(schema.violation(object("{\"" + name + "\":{}}"), false).orElseThrow())
        .hasSizeLessThanOrEqualTo(200)
        .startsWith("/nnn");
  }

  @Test
  void acceptsTrueAndFalseAsSchemas() throws Exception {
    assertThat(schema("true").violation(object("{\"a\":1}"), false)).isEmpty();
    assertThat(schema("false").violation(object("{\"a\":1}"), false)).contains("/ is not allowed");
  }

  @Test
  @Tag("slow")
  void stopsAPatternWithEndlessBacktracking() throws Exception {
    // The backreference prevents Java from caching earlier attempts.
    String text = "a".repeat(100) + "!";
    Schema values = schema("{\"properties\":{\"x\":{\"pattern\":\"" + ENDLESS + "\"}}}");
    assertThat(values.violation(object("{\"x\":\"" + text + "\"}"), false))
        .contains("validation takes too long");
    Schema names = schema("{\"patternProperties\":{\"" + ENDLESS + "\":true}}");
    assertThat(names.violation(object("{\"" + text + "\":1}"), false))
        .contains("validation takes too long");
  }

  @Test
  void stopsAPatternWithTooDeepRecursion() throws Exception {
    Schema schema = schema("{\"properties\":{\"x\":{\"pattern\":\"^(a|b)*$\"}}}");
    assertThat(schema.violation(object("{\"x\":\"" + "a".repeat(900_000) + "\"}"), false))
        .contains("validation exceeds the maximum stack depth");
    assertThat(schema.violation(object("{\"x\":\"ab\"}"), false)).isEmpty();
  }

  @Test
  void stopsASchemaThatReferencesItself() throws Exception {
    assertThat(schema("{\"$ref\":\"#\"}").violation(object("{}"), false)).isPresent();
    assertThat(
            schema(
                    "{\"$defs\":{\"a\":{\"allOf\":[{\"$ref\":\"#/$defs/a\"}]}},\"$ref\":\"#/$defs/a\"}")
                .violation(object("{}"), false))
        .isPresent();
  }

  @Test
  @Tag("slow")
  void stopsASchemaThatGrowsWithoutLimit() throws Exception {
    StringBuilder defs = new StringBuilder("\"d0\":{\"minimum\":1}");
    for (int i = 1; i < 40; i++) {
      String below = "{\"$ref\":\"#/$defs/d" + (i - 1) + "\"}";
      defs.append(",\"d").append(i).append("\":{\"allOf\":[" + below + "," + below + "]}");
    }
    Schema schema = schema("{\"$defs\":{" + defs + "},\"$ref\":\"#/$defs/d39\"}");
    assertThat(schema.violation(object("{}"), false)).contains("validation takes too long");
  }

  @Test
  void acceptsDiscardedErrorsOfARecursiveSchema() throws Exception {
    String list = "\"properties\":{\"in\":{\"items\":{\"$ref\":\"#/$defs/entry\"}}}";
    Schema schema =
        schema(
            "{\"$ref\":\"#/$defs/entry\",\"$defs\":{\"entry\":{\"anyOf\":[{"
                + list
                + "},{\"required\":[\"title\"],"
                + list
                + "}]}}}");
    assertThat(schema.violation(object("{\"in\":[{\"title\":1}]}"), false)).isEmpty();
    String nested = "{\"in\":[".repeat(12) + "{\"in\":[1]}" + "]}".repeat(12);
    assertThat(schema.violation(object(nested), false)).isEmpty();
  }

  @Test
  void rejectsALongNameAroundManyMembers() throws Exception {
    Schema schema =
        schema(
            "{\"additionalProperties\":{\"propertyNames\":{\"maxLength\":9},"
                + "\"additionalProperties\":{\"type\":\"integer\"}}}");
    StringBuilder members = new StringBuilder("\"a\":0");
    for (int i = 0; i < 20_000; i++) {
      members.append(",\"a").append(i).append("\":0");
    }
    String name = "n".repeat(400_000);
    assertThat(schema.violation(object("{\"n\":{" + members + "}}"), false)).isEmpty();
    assertThat(schema.violation(object("{\"" + name + "\":{" + members + "}}"), false))
        .contains("validation needs too much memory");
  }

  @Test
  void canBeInterrupted() throws Exception {
    Schema schema = schema("{\"properties\":{\"x\":{\"pattern\":\"" + ENDLESS + "\"}}}");
    schema.prepare();
    Thread.currentThread().interrupt();
    assertThatThrownBy(
            () -> schema.violation(object("{\"x\":\"" + "a".repeat(100) + "!\"}"), false))
        .isInstanceOf(InterruptedException.class);
    assertThat(Thread.interrupted()).isFalse();
  }

  @Test
  void worksAfterAnInterruptDuringItsFirstUse() throws Exception {
    Schema schema = schema("{\"required\":[\"a\"]}");
    Thread.currentThread().interrupt();
    assertThat(schema.violation(JsonObject.EMPTY, false)).contains("/ needs a");
    assertThat(Thread.interrupted()).isTrue();
  }

  /** The test thread's stack is as small as that of a handler thread. */
  @Test
  void validatesTheDeepestSchemaOnASmallStack() throws Exception {
    int depth = 31; // Each schema level uses two of the 64 nesting levels that a file may have.
    String text =
        "{\"properties\":{\"a\":".repeat(depth) + "{\"type\":\"string\"}" + "}}".repeat(depth);
    Schema schema = schema(text);
    JsonObject content = object("{\"a\":".repeat(depth) + "1" + "}".repeat(depth));
    CompletableFuture<Optional<String>> misfit = new CompletableFuture<>();
    Thread thread =
        new Thread(
            null,
            () -> {
              try {
                misfit.complete(schema.violation(content, false));
              } catch (InterruptedException | RuntimeException e) {
                misfit.completeExceptionally(e);
              }
            },
            "small",
            512 * 1024);
    thread.start();
    assertThat(misfit.get(60, TimeUnit.SECONDS))
        .contains("/a".repeat(depth) + " must be a string, not a number");
  }

  @Test
  void isFastWithLargeNumbers() throws Exception {
    Schema schema = schema("{\"properties\":{\"x\":{\"multipleOf\":3,\"type\":\"integer\"}}}");
    assertThat(schema.violation(object("{\"x\":1e999999999}"), false))
        .contains("/x: exponent out of range");
    assertThat(schema.violation(object("{\"x\":1e-999999999}"), false))
        .contains("/x: exponent out of range");
    assertThat(schema.violation(object("{\"x\":1e99999999999}"), false))
        .contains("/x: exponent out of range");
    assertThat(schema.violation(object("{\"x\":0e999999999}"), false)).isEmpty();
    assertThat(schema.violation(object("{\"x\":" + "9".repeat(1000) + "}"), false)).isEmpty();
  }

  @Test
  void countsTheMemoryOfEachValidationSeparately() throws Exception {
    Schema schema =
        schema(
            "{\"additionalProperties\":{\"items\":{\"const\":[5],\"enum\":[[5]],\"pattern\":\"a\"}}}");
    JsonObject large = object("{\"x\":[[5]" + ",[5]".repeat(50_000) + "]}");
    for (int i = 0; i < 3; i++) {
      assertThat(schema.violation(large, false)).isEmpty();
    }
  }

  @Test
  void validatesALargeContent() throws Exception {
    Schema schema =
        schema("{\"properties\":{\"x\":{\"items\":{\"type\":\"integer\",\"maximum\":5}}}}");
    StringBuilder list = new StringBuilder("[0");
    for (int i = 0; i < 100_000; i++) {
      list.append(",5");
    }
    assertThat(schema.violation(object("{\"x\":" + list + "]}"), false)).isEmpty();
    assertThat(schema.violation(object("{\"x\":" + list + ",6]}"), false))
        .contains("/x/100001 must be at most 5");
  }

  @Test
  void reportsThePositionOfInvalidJson() {
    assertThatThrownBy(() -> schema("{\n  \"type\": oops\n}"))
        .isInstanceOf(SchemaException.class)
        .hasMessageStartingWith("schema " + FILE + ": not JSON: line 2, column ")
        .hasMessageNotContainingAny("oops", "\n");
    assertThatThrownBy(() -> schema("[]")).hasMessageContaining("an array instead of an object");
  }

  @Test
  void reportsThePositionOfAnInvalidSchema() throws Exception {
    Schema schema = schema("{\"properties\":{\"port\":{\"type\":\"strin\"}}}");
    assertThatThrownBy(schema::prepare)
        .isInstanceOf(SchemaException.class)
        .hasMessageStartingWith("schema " + FILE + ": not a valid JSON Schema: ")
        .hasMessageContaining("/properties/port/type")
        .hasMessageEndingWith("; correct the schema file");
    assertThatThrownBy(() -> schema.violation(JsonObject.EMPTY, false))
        .isInstanceOf(SchemaException.class);
    assertThatThrownBy(() -> schema("{\"pattern\":\"(\"}").prepare())
        .isInstanceOf(SchemaException.class)
        .hasMessageContaining("not a valid Java regular expression");
  }

  @Test
  void neverLoadsAReferencedFile() throws Exception {
    for (String target :
        new String[] {"http://127.0.0.1:1/x.json", "other.json", "file:///etc/hostname#/a"}) {
      assertThatThrownBy(() -> schema("{\"items\":{\"$ref\":\"" + target + "\"}}"))
          .isInstanceOf(SchemaException.class)
          .hasMessageContaining("$ref refers to \"" + target)
          .hasMessageContaining("never fetched; copy it into $defs");
    }
    // Inside an enum, $ref is data and not a reference.
    assertThat(schema("{\"enum\":[{\"$ref\":\"other.json\"}]}").file()).isEqualTo(FILE);
    assertThat(schema("{\"$ref\":\"#/$defs/none\"}").violation(JsonObject.EMPTY, false))
        .isPresent();
  }

  @Test
  void usesTheDraftThatTheSchemaNames() throws Exception {
    String items = "\"properties\":{\"x\":{\"items\":[{\"type\":\"string\"}]}}}";
    Schema old = schema("{\"$schema\":\"http://json-schema.org/draft-07/schema#\"," + items);
    assertThat(old.violation(object("{\"x\":[\"a\",1]}"), false)).isEmpty();
    assertThat(old.violation(object("{\"x\":[1]}"), false))
        .contains("/x/0 must be a string, not a number");
    assertThatThrownBy(() -> schema("{" + items).prepare()).isInstanceOf(SchemaException.class);
    assertThatThrownBy(() -> schema("{\"$schema\":\"urn:unknown\"}").prepare())
        .isInstanceOf(SchemaException.class);
  }

  @Test
  void rejectsTooDeepSchemas() {
    assertThatThrownBy(() -> schema("{\"not\":".repeat(128) + "{}" + "}".repeat(128)))
        .isInstanceOf(SchemaException.class);
  }

  private Schema schema(String text) {
    return Schema.parse(FILE, text);
  }

  private static JsonObject object(String text) {
    return JsonValue.parse(text).asObject();
  }

  private static String json(String text) {
    return text.replace('\'', '"');
  }
}
