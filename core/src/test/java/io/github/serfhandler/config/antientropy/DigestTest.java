package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import io.github.serfhandler.config.antientropy.KeyTable.LocalKey;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DigestTest {
  private static final KeyDigest LINE =
      KeyDigest.of(KeyDigest.keyHash("security"), revision(12, "a"));
  private static final KeyDigest DELETED =
      KeyDigest.of(KeyDigest.keyHash("smtp"), Version.ofDeletion((1L << 53) - 1));

  @Property
  void parsesWhatItWrites(@ForAll long seed) {
    Digest digest = HostileDigestTest.lie(new SplittableRandom(seed));
    byte[] payload = digest.payload();
    assertThat(Digest.parse(payload)).isEqualTo(digest);
    int length = Digest.emptyLength(digest.product(), digest.node(), false);
    for (Digest.Item item : digest.items()) {
      length += item.length();
    }
    assertThat(payload).hasSize(length - 1);
  }

  @Example
  void isShortAndReadable() {
    Digest sum =
        new Digest(
            "product1",
            "node7",
            false,
            List.of(Digest.Item.ofSum(HashPrefix.ALL, new KeySum(-1, 2000))));
    assertThat(new String(sum.payload(), StandardCharsets.UTF_8))
        .isEqualTo(
            "{\"f\":1,\"i\":[[\"\",\"__________8\",2000]],\"n\":\"node7\",\"p\":\"product1\"}");
    Digest list =
        new Digest(
            "product1", "", false, List.of(Digest.Item.ofLines(HashPrefix.ALL, List.of(LINE))));
    assertThat(new String(list.payload(), StandardCharsets.UTF_8))
        .matches("\\{\"f\":1,\"i\":\\[\\[\"\",\\[\\[\"[^\"]{11}\",12,\"[^\"]{8}\"]]]],\"p\":.*");
  }

  @Example
  void distinguishesFieldOrders() {
    Optional<KeySum> orders = Optional.of(new KeySum(-1, Integer.MAX_VALUE));
    Digest digest = new Digest("a", false, orders, "", false, false, List.of());
    assertThat(Digest.parse(digest.payload())).isEqualTo(digest);
    assertThat(digest.payload()).hasSize(Digest.emptyLength("a", "", false) + Digest.ORDERS_LENGTH);
    Digest ofOrders = new Digest("a", true, Optional.empty(), "", false, false, List.of());
    assertThat(Digest.parse(ofOrders.payload())).isEqualTo(ofOrders);
  }

  @Example
  void aListHasTheSameHashAsItsKeys() {
    KeyTable keys = new KeyTable();
    keys.add(new LocalKey("security", KeyDigest.keyHash("security"), revision(12, "a"), 0));
    assertThat(Digest.Item.ofLines(HashPrefix.ALL, List.of(LINE)).sum()).isEqualTo(keys.sum());
  }

  @Example
  void ordersLinesAsRevisions() {
    long key = LINE.key();
    Version a = revision(3, "a");
    Version b = revision(3, "b");
    assertThat(KeyDigest.of(key, a).isNewerThan(KeyDigest.of(key, b))).isEqualTo(a.isNewerThan(b));
    assertThat(KeyDigest.of(key, b).isNewerThan(KeyDigest.of(key, a))).isEqualTo(b.isNewerThan(a));
    assertThat(KeyDigest.of(key, a).isNewerThan(KeyDigest.of(key, Version.ofDeletion(3)))).isTrue();
    assertThat(KeyDigest.of(key, Version.ofDeletion(4)).isNewerThan(KeyDigest.of(key, a))).isTrue();
    assertThat(KeyDigest.of(key, a).isNewerThan(KeyDigest.of(key, a))).isFalse();
  }

  @Example
  void ignoresUnknownMembers() {
    assertThat(read("{'f':1,'p':'a','i':[],'later':{'x':1}}"))
        .isEqualTo(new Digest("a", "", false, List.of()));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "[]",
        "{'p':'a','i':[]}",
        "{'f':1,'i':[]}",
        "{'f':1,'p':'../a','i':[]}",
        "{'f':1,'p':'a'}",
        "{'f':1,'p':'a','i':{}}",
        "{'f':1,'p':'a','i':[[]]}",
        "{'f':1,'p':'a','i':[['','__________8']]}",
        "{'f':1,'p':'a','i':[['','__________8',-1]]}",
        "{'f':1,'p':'a','i':[['','__________8',2147483648]]}",
        "{'f':1,'p':'a','i':[['','_______8',1]]}",
        "{'f':1,'p':'a','i':[['','=========',1]]}",
        "{'f':1,'p':'a','i':[['F','__________8',1]]}",
        "{'f':1,'p':'a','i':[['0123456789abcdef','__________8',1]]}",
        "{'f':1,'p':'a','i':[['','__________8',1],['','__________8',1]]}",
        "{'f':1,'p':'a','i':[['',[['__________8']]]]}",
        "{'f':1,'p':'a','i':[['',[['__________8',-1]]]]}",
        "{'f':1,'p':'a','i':[['',[['__________8',9007199254740992]]]]}",
        "{'f':1,'p':'a','i':[['',[['__________8',1e99999]]]]}",
        "{'f':1,'p':'a','i':[['',[['__________8',1],['__________8',1]]]]}",
        "{'f':1,'p':'a','i':[['0',[['__________8',1]]]]}",
        "{'f':1,'p':'a','n':7,'i':[]}",
        "{'f':3,'p':'a','i':[]}",
        "{'f':1,'p':'a','o':7,'i':[]}",
        "{'f':1,'p':'a','o':['__________8'],'i':[]}",
        "{'f':1,'p':'a','o':['__________8',-1],'i':[]}",
      })
  void rejectsMalformedDigests(String text) {
    assertThatThrownBy(() -> read(text)).isInstanceOf(RejectedException.class);
  }

  @Example
  void rejectsDigestsOverTheLimits() {
    StringBuilder many = new StringBuilder();
    for (int i = 0; i <= Digest.MAX_ITEMS; i++) {
      many.append("['").append(Integer.toHexString(i + 4096)).append("','__________8',1],");
    }
    many.setLength(many.length() - 1);
    assertThatThrownBy(() -> read("{'f':1,'p':'a','i':[" + many + "]}"))
        .hasMessageContaining("more than 64 items");
    assertThatThrownBy(() -> read("{'f':1,'p':'a','n':'" + "n".repeat(129) + "','i':[]}"))
        .hasMessageContaining("n is longer");
    assertThatThrownBy(() -> read("{'f':1,'p':'a','i':[]}" + " ".repeat(65536)))
        .hasMessageContaining("65536");
  }

  @Example
  void deletionsHaveNoContent() {
    Digest digest =
        new Digest("a", "", false, List.of(Digest.Item.ofLines(HashPrefix.ALL, List.of(DELETED))));
    assertThat(Digest.parse(digest.payload())).isEqualTo(digest);
  }

  private static Digest read(String text) {
    byte[] payload = text.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
    return Digest.parse(payload);
  }
}
