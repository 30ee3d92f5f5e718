package io.github.serfhandler.service.replication;

import io.github.serfhandler.client.Member;
import java.util.Collection;

/** A sender that has only one way to deliver messages, and is never overloaded. */
public interface SimpleSender extends RecordExchange.Sender {
  @Override
  default void sendFirst(Collection<Member> members, byte[] message) {
    send(members, message);
  }

  @Override
  default void sendOverTcp(Collection<Member> members, byte[] message) {
    send(members, message);
  }

  @Override
  default boolean isOverloaded() {
    return false;
  }
}
