package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class FieldEditTest {
  private static final JsonObject CONTENT =
      json(
          "{'port':5432,'zip':'06','debug':false,'none':null,'hosts':['db1','db2'],'ports':[80],'pool':{'max':5},"
              + "'spring.url':'a','spring':{'on':true},'password':'old','db1':'x'}");

  private static final Map<String, String> FILES =
      Map.of("pw", "\ufeff0815\r\n", "pem", "BEGIN\nEND\n", "json", "[1, /* two */ 2,]");

  private static JsonObject json(String text) {
    return JsonValue.parse(text.replace('\'', '"')).asObject();
  }

  private static FieldEdit.Result apply(String argument) {
    return parse(argument).applyTo(CONTENT);
  }

  private static FieldEdit parse(String argument) {
    return FieldEdit.parse(
        argument, file -> String.valueOf(FILES.get(file)).getBytes(StandardCharsets.UTF_8));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        // A string stays a string, and every other value keeps its type.
        "zip=07           | zip                      | '07'",
        "zip=1.10         | zip                      | '1.10'",
        "zip=true         | zip                      | 'true'",
        "zip=             | zip                      | ''",
        "zip=a=b@c        | zip                      | 'a=b@c'",
        "zip='07'         | zip                      | '07'",
        "new='07'         | new                      | '07'",
        "port=5433        | port                     | 5433",
        "port=9007199254740993 | port                | 9007199254740993",
        "port=1e400       | port                     | 1e400",
        "debug=true       | debug                    | true",
        "hosts=['a']      | hosts                    | ['a']",
        // The value of a new field is parsed as in YAML files.
        "new=5            | new                      | 5",
        "new=1.10         | new                      | 1.10",
        "new=07           | new                      | '07'",
        "new=6e12345      | new                      | '6e12345'",
        "new=true         | new                      | true",
        "new=True         | new                      | 'True'",
        "new=null         | new                      | null",
        "new=` 5`         | new                      | ' 5'",
        "new={'a':1}      | new                      | {'a':1}",
        "new=@daily       | new                      | '@daily'",
        "none=5           | none                     | 5",
        // Any JSON, and files.
        "port:='5433'     | port                     | '5433'",
        "password@pw      | password                 | '0815'",
        "new@pw           | new                      | '0815'",
        "new@pem          | new                      | 'BEGIN\\nEND\\n'",
        "new:@json        | new                      | [1,2]",
        // Paths.
        "pool.max=10      | pool                     | {'max':10}",
        "pool.min=1       | pool                     | {'max':5,'min':1}",
        ".pool.max=10     | pool                     | {'max':10}",
        "hosts.0=a        | hosts                    | ['a','db2']",
        "hosts[1]=a       | hosts                    | ['db1','a']",
        "hosts.2=a        | hosts                    | ['db1','db2','a']",
        "hosts+=07        | hosts                    | ['db1','db2','07']",
        "spring.url=b     | spring.url               | 'b'",
        "spring.on=false  | spring                   | {'on':false}",
        // Missing parents.
        "new.max=10       | new                      | {'max':10}",
        "new.a.'b.c'=x    | new                      | {'a':{'b.c':'x'}}",
        "pool.idle.max=1  | pool                     | {'idle':{'max':1},'max':5}",
        "hosts.2.name=a   | hosts                    | ['db1','db2',{'name':'a'}]",
        // Names with dots.
        "'a.b'=1          | a.b                      | 1",
        "pool.'a.b'=1     | pool                     | {'a.b':1,'max':5}",
      })
  void changesOneMember(String argument, String member, String value) {
    FieldEdit change = parse(argument.strip().replace('\'', '"').replace("`", ""));
    JsonObject changed = change.applyTo(CONTENT).content();
    assertThat(changed).isEqualTo(CONTENT.with(member, JsonValue.parse(value.replace('\'', '"'))));
    if (!argument.contains("+=")) {
      assertThat(change.applyTo(changed).content()).as("the same once more").isEqualTo(changed);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "port=54x         | it is a number, but the new value is not; to change the type, write 'port:=\"54x\"'",
        "port=07          | it is a number, but the new value is not",
        "port=null        | to change the type, write port:=null",
        "debug=1          | it is true or false, but the new value is not; write debug=true",
        "debug=False      | ; write debug=false",
        "debug=maybe      | to change the type, write 'debug:=\"maybe\"'",
        "pool=5           | it is an object, but the new value is not; to change one of its fields, write pool.NAME=VALUE",
        "hosts=db1,db2,db3 | to add an element, write hosts+=VALUE; to replace the array, write 'hosts:=[\"db1\",\"db2\",\"db3\"]'",
        "hosts=80         | to replace the array, write 'hosts:=[\"80\"]'",
        "ports=80         | to replace the array, write 'ports:=[80]'",
        "ports=80, 81     | to replace the array, write 'ports:=[80,81]'",
        "ports+=x         | cannot add to ports: its last element is a number, but the new element is not; write the whole array as JSON: 'ports:=[...]'",
        "new=[a,b]        | the value looks like JSON but is invalid (line 1, column 2",
        "hosts=[a,b]      | the value looks like JSON but is invalid (line 1, column 2",
        "port:=x          | port: invalid JSON",
        "new.0=a          | there is no array or object new; to create it, write 'new:=[...]' or 'new:={...}'",
        "new.list[0].a=1  | there is no array or object new.list",
        "port.a.b=10      | port is a number, not an object",
        "none.a=10        | none is null, not an object",
        "hosts.5.a=1      | hosts has 2 elements",
        "new.list+=1      | cannot add to new.list: it is missing",
        "port.max=10      | port is a number, not an object",
        "hosts.5=a        | hosts has 2 elements, numbered from hosts.0",
        "port+=1          | cannot add to port: it is a number",
        "port             | has no value; write NAME=VALUE",
        "key=$ANSIBLE_VAULT;1.1;AES256 | key: the string has data encrypted with Ansible Vault (run",
        "keys:=['ENC[AES256_GCM,data:']  | keys: /0 has data encrypted with SOPS (run sops -d)",
        "=5               | has an empty field name",
        "pool.=5          | has an empty field name",
        "'a=5             | has an unclosed quote",
        "'a'b=5           | expected a dot after the closing quote",
        "new=M\ufffdller  | LC_ALL=C.UTF-8",
      })
  void explainsWhatItDoesNotChange(String argument, String reason) {
    assertThatThrownBy(() -> apply(argument.strip().replace('\'', '"')))
        .hasMessageContaining(reason);
  }

  @Test
  void saysWhatItDoesWithoutSecrets() {
    assertThat(apply("port=5433").line()).isEqualTo("port: 5432 -> 5433");
    assertThat(apply("port=5432").line()).isEqualTo("port: already has this value");
    assertThat(apply("zip=07").line()).isEqualTo("zip: \"06\" -> \"07\"");
    assertThat(apply("prot=5433").line()).isEqualTo("prot: 5433 (new; did you mean port?)");
    assertThat(apply("pol.max=10").line()).isEqualTo("pol.max: 10 (new; did you mean pool?)");
    assertThat(apply("enabled=yes").line())
        .isEqualTo(
            "enabled: \"yes\" (new; stored as a string: for the boolean true, write enabled:=true)");
    assertThat(apply("enabled='yes'".replace('\'', '"')).line())
        .isEqualTo("enabled: \"yes\" (new)");
    assertThat(apply("db2=x").line()).isEqualTo("db2: \"x\" (new)");
    assertThat(apply("hosts+=db3").line()).isEqualTo("hosts.2: \"db3\" (new)");
    assertThat(apply("password=x").line()).isEqualTo("password: changed");
    assertThat(apply("zip@pw").line()).isEqualTo("zip: changed");
    assertThat(apply("api_key=x").line()).isEqualTo("api_key: new");
    assertThat(apply("pool:={}").line()).isEqualTo("pool: changed");
    assertThat(FieldEdit.parse("token=x", file -> new byte[0]).argument()).isEqualTo("token=...");
  }

  @ParameterizedTest
  @ValueSource(strings = {"{}", "{'port':5432}"})
  void createsAMissingParentInANewOrExistingKey(String before) {
    FieldEdit.Result result =
        parse("pool.max=10").applyTo(parse("port=5433").applyTo(json(before)).content());
    assertThat(result.content()).isEqualTo(json("{'port':5433,'pool':{'max':10}}"));
    assertThat(result.line()).isEqualTo("pool.max: 10 (new)");
  }

  @Test
  void createsNoParentBesideFieldNamesThatBeginWithItsName() {
    JsonObject flat = json("{'pool.min':1}");
    assertThatThrownBy(() -> parse("pool.max=10").applyTo(flat))
        .hasMessageContaining("there are field names that begin with \"pool.\"");
    assertThat(parse("pool.min=2").applyTo(flat).content()).isEqualTo(json("{'pool.min':2}"));
    assertThat(parse("pool.max=10").applyTo(parse("pool:={}").applyTo(flat).content()).content())
        .isEqualTo(json("{'pool.min':1,'pool':{'max':10}}"));
  }

  @Test
  void keepsTheOrderOfTheMembers() {
    JsonObject rules = json("{'z':{'d':1,'c':2},'a':'x','m':3}");
    String[] changes = {"z.d=5", "z.b=6", "a=y", "new=1"};
    for (String change : changes) {
      rules = FieldEdit.parse(change, file -> new byte[0]).applyTo(rules).content();
    }
    rules = FieldEdit.ofRemoval("m").applyTo(rules).content();
    assertThat(rules.compact().replace('"', '\''))
        .isEqualTo("{'z':{'d':5,'c':2,'b':6},'a':'y','new':1}");
  }

  @Test
  void putsNewMembersLastAlsoIfTheOthersAreSorted() {
    JsonObject rules = json("{'allow':'10.0.0.1','deny':'all','pool':{'a':1,'z':2}}");
    for (String change : new String[] {"block=x", "pool.m=3", "allow=any"}) {
      rules = parse(change).applyTo(rules).content();
    }
    assertThat(rules.compact().replace('"', '\''))
        .isEqualTo("{'allow':'any','deny':'all','pool':{'a':1,'z':2,'m':3},'block':'x'}");
  }

  @Test
  void removesMembersAndElements() {
    assertThat(FieldEdit.ofRemoval("port").applyTo(CONTENT).content())
        .isEqualTo(CONTENT.without("port"));
    assertThat(FieldEdit.ofRemoval("hosts.0").applyTo(CONTENT).content())
        .isEqualTo(CONTENT.with("hosts", JsonValue.parse("[\"db2\"]")));
    FieldEdit.Result missing = FieldEdit.ofRemoval("prot").applyTo(CONTENT);
    assertThat(missing.content()).isEqualTo(CONTENT);
    assertThat(missing.line()).isEqualTo("prot: no such field; did you mean port?");
  }
}
