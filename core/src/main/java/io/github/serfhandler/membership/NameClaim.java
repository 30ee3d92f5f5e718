package io.github.serfhandler.membership;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.memberlist.SerfPing;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.time.Duration;
import java.util.Optional;

/**
 * Decides whether the local Serf agent may join a member under its node name, and frees the name if
 * the member still associates it with a former address. Immutable.
 *
 * <p>Without this check, Serf would hold a vote in which a clone can defeat its original. It would
 * also reject a machine with a new address until the members have forgotten the old one.
 *
 * @param self the local Serf agent
 */
public record NameClaim(Member self, Keyring keyring) {
  private static final Duration PING_TIMEOUT = Duration.ofSeconds(1);

  /**
   * Another address at which a member lists the name as alive.
   *
   * @param responds whether an agent with the name responds there. Otherwise it may be this
   *     machine's former address, whose failure the members have yet to detect
   */
  public record Holder(InetSocketAddress address, boolean responds) {}

  /** Returns the holder of the name; empty if this agent may have it after {@link #release}. */
  public Optional<Holder> holder(RemoteMembers members) {
    return members
        .find(self.name())
        .filter(listed -> listed.status() == MemberStatus.ALIVE)
        .map(NameClaim::gossipPort)
        .filter(address -> !isOwn(address))
        .map(address -> new Holder(address, isUsedAt(address)));
  }

  /** Returns whether another Serf agent of this cluster responds to the name at an address. */
  boolean isUsedAt(InetSocketAddress address) {
    return !isOwn(address)
        && SerfPing.overUdp(address, self.name(), keyring.primary(), PING_TIMEOUT);
  }

  private boolean isOwn(InetSocketAddress address) {
    try {
      return address.equals(gossipPort(self))
          || (address.getPort() == self.port()
              && NetworkInterface.getByInetAddress(address.getAddress()) != null);
    } catch (SocketException e) {
      return false;
    }
  }

  /**
   * Frees the name, which must have no {@link #holder}. Sends nothing if the address is unchanged.
   *
   * @param former this node's last address in the cluster, for members that remember it longer than
   *     the one that was asked
   */
  public void release(RemoteMembers members, InetSocketAddress former)
      throws IOException, InterruptedException {
    Optional<Member> listed = members.find(self.name());
    InetSocketAddress address = listed.map(NameClaim::gossipPort).orElse(former);
    if (!address.equals(gossipPort(self))
        && listed.filter(member -> member.status() == MemberStatus.LEFT).isEmpty()) {
      members.release(self.name(), address, keyring.primary());
    }
  }

  /** Returns the address and port at which a member gossips. */
  public static InetSocketAddress gossipPort(Member member) {
    return new InetSocketAddress(member.addr(), member.port());
  }
}
