import io.github.serfhandler.membership.JoinClient;
import io.github.serfhandler.membership.JoinToken;
import io.github.serfhandler.membership.Keyring;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;

/**
 * Requests the keys for make-setup with a token that lists two members, once in each order. The
 * first member asks its peers for absent nodes, and the second receives a lookup of the name. The
 * arguments are a token, the keyring file and the addresses of the members.
 */
class JoinLookup {
  public static void main(String[] args) throws Exception {
    JoinToken token = JoinToken.parse(args[0]);
    Keyring keyring = Keyring.parse(Files.readString(Path.of(args[1])));
    InetSocketAddress one = new InetSocketAddress(args[2], 7947);
    InetSocketAddress other = new InetSocketAddress(args[3], 7947);
    for (var members : List.of(List.of(one, other), List.of(other, one))) {
      JoinToken both =
          JoinToken.issue(keyring, token.clusterId(), token.expiry(), members, token.products());
      new JoinClient(both, Clock.systemUTC()).requestKeys("third");
    }
  }
}
