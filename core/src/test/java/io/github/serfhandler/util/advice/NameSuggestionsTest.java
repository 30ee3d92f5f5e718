package io.github.serfhandler.util.advice;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NameSuggestionsTest {
  private static final List<String> WORDS =
      List.of("rpc.addr", "rpc.auth", "rpc.auth_file", "observe", "members", "guard.window", "*");

  @ParameterizedTest
  @CsvSource({
    "rpc.adr,rpc.addr",
    "rpc.aht,rpc.auth",
    "rpc.auth-file,rpc.auth_file",
    "obsreve,observe",
    "membres,members",
    "member,members",
    "guard.windwo,guard.window",
    "guardWindow,guard.window",
    "RPC-ADDR,rpc.addr",
    "\uff4f\uff42\uff53\uff45\uff52\uff56\uff45,observe"
  })
  void findsASimilarWord(String typed, String meant) {
    assertThat(NameSuggestions.to(typed, WORDS)).contains(meant);
    assertThat(NameSuggestions.hint(typed, WORDS)).isEqualTo("; did you mean " + meant + "?");
  }

  @ParameterizedTest
  @CsvSource({"xyz", "x", "''", "interval", "password"})
  void suggestsNothingWithoutASimilarWord(String typed) {
    assertThat(NameSuggestions.to(typed, WORDS)).isEmpty();
    assertThat(NameSuggestions.hint(typed, WORDS)).isEmpty();
  }
}
