package io.github.serfhandler.benchmarks.micro;

import io.github.serfhandler.benchmarks.LocalCluster;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.internal.Replies;
import io.github.serfhandler.client.internal.msgpack.MsgpackReader;
import io.github.serfhandler.testkit.MsgpackValues;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;

/** Decodes a {@code members} response with 10,000 members, and converts members to a catalog. */
@State(Scope.Thread)
public class DecodeBenchmark {
  private static final int SIZE = 10_000;

  private final byte[] answer =
      MsgpackValues.encode(
          MsgpackValues.map(
              "Members",
              IntStream.range(0, SIZE).mapToObj(i -> LocalCluster.member(i).toMap()).toList()));
  private final List<Member> members;

  /** Prepares the encoded response and the decoded members. */
  public DecodeBenchmark() {
    try {
      members = decode();
    } catch (IOException e) {
      throw new IllegalStateException("our own bytes are valid", e);
    }
  }

  /** Decodes bytes to members. */
  @Benchmark
  public final List<Member> decode() throws IOException {
    MsgpackReader reader = new MsgpackReader(new ByteArrayInputStream(answer));
    reader.beginFrame();
    return Replies.members(reader);
  }

  /** Converts members to a catalog. */
  @Benchmark
  public Catalog catalog() {
    return Catalog.of(members);
  }
}
