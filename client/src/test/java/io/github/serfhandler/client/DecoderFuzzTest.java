package io.github.serfhandler.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.internal.CommandConnection.Decoder;
import io.github.serfhandler.client.internal.Replies;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader.MalformedException;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.MsgpackValues;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.testkit.TestSeed;
import io.github.serfhandler.testkit.WireFormat;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Feeds random, mutated and truncated frames to every decoder. Only {@link MalformedException} and
 * {@link EOFException} are allowed; a failure prints its seed. For a long run: {@code ./test fuzz
 * 100000000}.
 */
class DecoderFuzzTest {
  private static final int TRIES = Integer.getInteger("fuzz.tries", 50_000);
  private static final long SEED = TestSeed.get();

  private record Named(String name, Decoder<?> decoder) {}

  private static final List<Named> DECODERS =
      List.of(
          new Named("members", Replies::members),
          new Named("event", in -> Replies.event(in, 1)),
          new Named("log", Replies::log),
          new Named("query", Replies::query),
          new Named("join", Replies::joined),
          new Named("keys", Replies::keys),
          new Named("stats", Replies::stats),
          new Named("coordinate", Replies::coordinate));

  @Test
  @Tag("slow")
  void decodersThrowOnlyTheirOwnExceptions() throws IOException {
    SplittableRandom random = new SplittableRandom(SEED);
    List<byte[]> seeds = seeds();
    int read = 0;
    int refused = 0;
    for (int i = 0; i < TRIES; i++) {
      byte[] frame = frame(random, seeds);
      Named named = DECODERS.get(random.nextInt(DECODERS.size()));
      try {
        named.decoder.read(reader(frame));
        read++;
      } catch (MalformedException | EOFException e) {
        refused++;
      } catch (RuntimeException | Error e) {
        throw new AssertionError(
            named.name + " with -Dtest.seed=" + SEED + ", frame " + Arrays.toString(frame), e);
      }
    }
    // Both must occur, otherwise the test proves nothing.
    assertThat(read).isPositive();
    assertThat(refused).isPositive();
  }

  @Test
  void decodersAcceptEverySeedFrame() throws IOException {
    for (byte[] seed : seeds()) {
      boolean known = false;
      for (Named named : DECODERS) {
        known |= reads(named.decoder, seed);
      }
      assertThat(known).isTrue();
    }
  }

  private static boolean reads(Decoder<?> decoder, byte[] frame) throws IOException {
    try {
      decoder.read(reader(frame));
      return true;
    } catch (MalformedException e) {
      return false;
    }
  }

  private static MsgpackReader reader(byte[] frame) {
    MsgpackReader reader = new MsgpackReader(new ByteArrayInputStream(frame));
    reader.beginFrame();
    return reader;
  }

  private static byte[] frame(SplittableRandom random, List<byte[]> seeds) {
    byte[] frame = seeds.get(random.nextInt(seeds.size())).clone();
    switch (random.nextInt(4)) {
      case 0 -> {
        frame = new byte[random.nextInt(200)];
        random.nextBytes(frame);
      }
      case 1 -> frame = Arrays.copyOf(frame, random.nextInt(frame.length + 1));
      case 2 -> {
        byte[] other = seeds.get(random.nextInt(seeds.size()));
        int cut = random.nextInt(frame.length);
        int from = random.nextInt(other.length);
        frame =
            MsgpackValues.concat(
                Arrays.copyOf(frame, cut), Arrays.copyOfRange(other, from, other.length));
      }
      default -> {
        // Only the bytes change, not the length.
      }
    }
    for (int changes = random.nextInt(4); changes > 0 && frame.length > 0; changes--) {
      frame[random.nextInt(frame.length)] = (byte) random.nextInt(256);
    }
    return frame;
  }

  private static List<byte[]> seeds() {
    FakeMember member =
        FakeMember.named("n1").withTag("role", "web:db").withTag("p.service_type", "web");
    List<Object> bodies =
        List.of(
            MsgpackValues.map("Members", List.of(member.toMap(), member.withAddr("::1").toMap())),
            MsgpackValues.map("Members", null),
            Records.user(7, "deploy", new byte[] {1, 2, 3}),
            Records.query(1, 9, "load", new byte[0]),
            Records.member("member-join", member),
            Records.log("2025/11/23 [INFO] hello"),
            Records.response("n1", new byte[40]),
            Records.done(),
            MsgpackValues.map("Num", 2),
            MsgpackValues.map(
                "Messages",
                Map.of("n1", "no"),
                "Keys",
                Map.of("a2V5", 2),
                "NumNodes",
                2,
                "NumErr",
                1,
                "NumResp",
                2),
            MsgpackValues.map(
                "agent", Map.of("name", "n1"), "serf", Map.of("members", "2"), "tags", null),
            MsgpackValues.map(
                "Coord", MsgpackValues.map("Vec", List.of(0.5, 1.5), "Height", 1e-5), "Ok", true));
    List<byte[]> seeds = new ArrayList<>();
    for (Object body : bodies) {
      for (WireFormat format : WireFormat.values()) {
        seeds.add(MsgpackValues.encodeAs(format, body));
      }
    }
    return seeds;
  }
}
