package io.github.serfhandler.events;

import io.github.serfhandler.benchmarks.Crowd;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.handler.dispatch.MemberDifference;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;

/**
 * Computes the difference between two lists of 10,000 members. In this package for access to its
 * classes.
 */
@State(Scope.Thread)
public class DifferenceBenchmark {
  private final Map<String, Member> before;
  private final Map<String, Member> same;
  private final Map<String, Member> after;

  /** Creates the members, with new objects in each list. */
  public DifferenceBenchmark() {
    Crowd crowd = new Crowd(10_000);
    before = byName(crowd.same());
    same = byName(crowd.same());
    after = byName(crowd.changed());
  }

  private static Map<String, Member> byName(List<Member> members) {
    Map<String, Member> byName = new HashMap<>();
    members.forEach(member -> byName.put(member.name(), member));
    return byName;
  }

  /** Compares two lists in which no member has changed. */
  @Benchmark
  public List<MemberEvent> none() {
    return MemberDifference.between(before, same);
  }

  /** Compares two lists between which one member has left. */
  @Benchmark
  public List<MemberEvent> oneLeft() {
    return MemberDifference.between(before, after);
  }
}
