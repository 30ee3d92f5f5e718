package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.github.serfhandler.config.publish.SigningKey;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class JoinTokenTest {
  private static final Keyring KEYRING =
      new Keyring(List.of("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="));
  private static final Instant EXPIRY = Instant.parse("2030-01-01T00:00:00Z");
  private static final List<InetSocketAddress> MEMBERS =
      List.of(new InetSocketAddress("10.0.0.1", 7947), new InetSocketAddress("fd00::2", 65_000));

  private final JoinToken token =
      JoinToken.issue(KEYRING, -7, EXPIRY, MEMBERS, List.of("shop", "blog"));

  @Test
  void isFoundInTheOutputOfInvite() {
    JoinToken read = JoinToken.parse("  serf-handler join " + token.text() + "\r\n\nKeep it.");
    assertThat(read.clusterId()).isEqualTo(-7);
    assertThat(read.expiry()).isEqualTo(EXPIRY);
    assertThat(read.members()).isEqualTo(MEMBERS);
    assertThat(read.products()).containsExactly("shop", "blog");
    assertThat(read.isIssuedBy(KEYRING)).isTrue();
    assertThat(read.isIssuedBy(Keyring.generate())).isFalse();
  }

  @Test
  void isFoundIfItWasWrappedOrPastedTwice() {
    String text = token.text();
    for (int i = JoinToken.PREFIX.length(); i < text.length(); i++) {
      for (String gap : List.of(" ", "\r\n  ", "\u00a0")) {
        String pasted = text.substring(0, i) + gap + text.substring(i) + "\nKeep the token";
        assertThat(JoinToken.parse(pasted).text()).isEqualTo(text);
      }
    }
    assertThat(JoinToken.parse(("serf-handler join " + text).repeat(2)).text()).isEqualTo(text);
  }

  /** Tokens are stored in launch templates for up to a year, so upgrades must accept them. */
  @Test
  void keepsItsFormat() {
    assertThat(token.text())
        .isEqualTo(
            "shj1.__________kAAAAAcNvYgASWhlLYvKWcuqy9hhBiGqACBAoAAAEfCxD9AAAAAAAAAAAAAAAAAAAC_egACXNob3A6YmxvZxNKaFI");
  }

  @Test
  void revealsNeitherTheGossipKeyNorItself() {
    byte[] bytes = Base64.getUrlDecoder().decode(token.text().substring(JoinToken.PREFIX.length()));
    assertThat(new String(bytes, ISO_8859_1))
        .doesNotContain(new String(KEYRING.primary(), 0, 8, ISO_8859_1));
    assertThat(token + " " + KEYRING).doesNotContain(JoinToken.PREFIX, KEYRING.keys().get(0));
  }

  @Test
  void detectsEveryMistypedOrMissingCharacter() {
    String text = token.text();
    // The last character has unused bits.
    for (int i = JoinToken.PREFIX.length(); i < text.length() - 1; i++) {
      String other = text.charAt(i) == 'A' ? "B" : "A";
      for (String damaged :
          List.of(
              text.substring(0, i),
              text.substring(0, i) + text.substring(i + 1),
              text.substring(0, i) + other + text.substring(i + 1))) {
        assertThatIllegalArgumentException()
            .isThrownBy(() -> JoinToken.parse(damaged))
            .withMessage("the token is incomplete or mistyped");
      }
    }
  }

  @Test
  void rejectsTheTokensOfOtherPrograms() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> JoinToken.parse("SWMTKN-1-3jvb5ap29wizrxnm5wd4xe99"))
        .withMessage("a join token starts with shj1.");
  }

  @Test
  void hasAtMostFiveMembers() {
    List<InetSocketAddress> many =
        IntStream.range(1, 300).mapToObj(port -> new InetSocketAddress("10.0.0.1", port)).toList();
    String text = JoinToken.issue(KEYRING, 1, EXPIRY, many, List.of()).text();
    assertThat(JoinToken.parse(text).members()).isEqualTo(many.subList(0, 5));
  }

  @Test
  void appendsDnsNamesWhereEarlierReleasesIgnoreThem() {
    List<JoinHost> hosts = List.of(JoinHost.parse("serf.example."), JoinHost.parse("lb:443"));
    JoinToken named = JoinToken.parse(token.withHosts(hosts).text());
    assertThat(named.hosts())
        .containsExactly(new JoinHost("serf.example.", 7947), new JoinHost("lb", 443));
    assertThat(content(named)).startsWith(content(token));
  }

  /** Returns the bytes before the checksum. */
  private static byte[] content(JoinToken token) {
    byte[] bytes = Base64.getUrlDecoder().decode(token.text().substring(JoinToken.PREFIX.length()));
    return Arrays.copyOf(bytes, bytes.length - Integer.BYTES);
  }

  @Test
  void rejectsInvalidDnsNames() {
    for (String text :
        List.of(
            "",
            "a b",
            "a..b",
            "-a",
            "a:",
            "a:0",
            "a:65536",
            "http://a",
            "::1",
            "a".repeat(64),
            "a.".repeat(128))) {
      assertThatIllegalArgumentException().as(text).isThrownBy(() -> JoinHost.parse(text));
    }
  }

  @Test
  void carriesASigningPolicyInAFormThatEarlierReleasesReject() {
    Optional<SigningPolicy> policy =
        Optional.of(new SigningPolicy(List.of(SigningKey.generate("ops").publicKey()), "prod"));
    List<JoinHost> hosts = List.of(JoinHost.parse("lb"));
    JoinToken read = JoinToken.parse(token.withSigning(policy).withHosts(hosts).text());
    assertThat(read.signing()).isEqualTo(policy);
    assertThat(read.members()).isEqualTo(MEMBERS);
    assertThat(read.hosts()).isEqualTo(hosts);
    // Earlier releases read the number of members here, and require at least one.
    assertThat(content(read)[32]).isZero();
    assertThat(content(token)[32]).isEqualTo((byte) MEMBERS.size());
  }
}
