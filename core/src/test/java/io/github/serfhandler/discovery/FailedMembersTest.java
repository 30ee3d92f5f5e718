package io.github.serfhandler.discovery;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FailedMembersTest {
  @Test
  void fitsInAResponse() {
    List<Member> members =
        IntStream.range(0, 500).mapToObj(i -> member("\u00fcber\n" + i, FAILED)).toList();
    FailedMembers many = FailedMembers.of(Catalog.of(members));
    assertThat(many.more()).isTrue();
    assertThat(many.payload()).hasSizeBetween(600, 900);
    JsonValue answer = JsonValue.parseMessage(many.payload());
    assertThat(answer.required("failed")).isEqualTo(JsonArray.ofTexts(many.names()));
    assertThat(answer.required("more").asBoolean()).isTrue();

    FailedMembers one = FailedMembers.of(Catalog.of(List.of(member("a", ALIVE), members.get(0))));
    assertThat(one.names()).containsExactly("\u00fcber\n0");
    assertThat(one.more()).isFalse();
  }
}
