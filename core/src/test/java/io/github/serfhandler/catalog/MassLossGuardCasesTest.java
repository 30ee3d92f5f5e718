package io.github.serfhandler.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests which instances of the service web a node shows in situations that occur in normal
 * operation.
 *
 * <p>Each line has the time in seconds, the members, and the nodes whose instance is shown. Members
 * are written as follows:
 *
 * <pre>
 * a    alive with web                  a!   failed
 * a~   alive, has lost its tags        a-   left gracefully
 * a*   alive, web is down              a=   alive with another service instead
 * a^   alive, web was removed
 * a@b  alive with web at b's address   a@b* like a@b, but web is down
 * o8   eight other nodes               f2   two others that have failed
 * l3   three others that have left
 * </pre>
 *
 * <p>The observing node is one of the others. It does not know the nodes that a line omits.
 */
class MassLossGuardCasesTest {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
  private static final ProductSubscription P = ProductSubscription.of(List.of("p"), List.of());

  private static final String CASES =
      """
      a host with most of a service dies, most nodes are well
      0   | a b c o8   | a b c
      6   | a! b! c o8 | c

      the same in a cluster with other nodes that failed long ago
      0   | a b c o8 f20   | a b c
      6   | a! b! c o8 f20 | c

      the host dies with other virtual machines, but not with most
      0   | a b c o8       | a b c
      6   | a! b! c o5 f3  | c

      one of two nodes dies with the only instance
      0   | a o1  | a
      6   | a! o1 |

      one of two instances on two nodes dies
      0   | a b  | a b
      6   | a! b | b

      one of three nodes dies
      0   | a b o1  | a b
      6   | a! b o1 | b

      this node loses sight of both others: most of three
      0   | a b o1   | a b
      6   | a! b! o1 | a b
      599 | a! b! o1 | a b
      606 | a! b! o1 |

      half of four nodes die: not most
      0   | a b c d   | a b c d
      6   | a! b! c d | c d

      this node loses its network, which Serf notices node by node
      0   | a b c o8    | a b c
      6   | a! b c o8   | b c
      14  | a! b! c o8  | c
      22  | a! b! c! o8 | a b c
      30  | a! b! c! o5 f3 | a b c
      44  | a! b! c! o1 f7 | a b c
      300 | a! b! c! o1 f7 | a b c

      it returns, and one node has really died meanwhile
      0   | a b c o8       | a b c
      6   | a! b! c! o1 f7 | a b c
      60  | a b! c! o6 f2  | a b c
      62  | a b c! o8      | a b c
      89  | a b c! o8      | a b c
      93  | a b c! o8      | a b

      the only instance is on a node that is out of sight with most others
      0   | a o8    | a
      6   | a! o1 f7 | a

      the only instance dies
      0   | a o8  | a
      6   | a! o8 |

      its machine boots, and Serf starts there before the service
      0   | a o8  | a
      6   | a! o8 |
      40  | a~ o8 |
      43  | a* o8 |
      50  | a o8  | a

      the last instance dies some time after the others
      0   | a b o8   | a b
      6   | a! b o8  | b
      99  | a! b! o8 |

      all instances are in one rack, which fails
      0   | a b c o8    | a b c
      6   | a! b! c! o8 | a b c
      599 | a! b! c! o8 | a b c
      606 | a! b! c! o8 |

      the rack returns, one machine after the other
      0   | a b c o8    | a b c
      6   | a! b! c! o8 | a b c
      20  | a b! c! o8  | a b c
      25  | a b c! o8   | a b c
      37  | a b c! o8   | a b

      somebody starts a new instance instead of those in the rack
      0   | a b c o8       | a b c
      6   | a! b! c! o8    | a b c
      20  | a! b! c! d o8  | d
      21  | a! b! c! d o8  | d

      Serf restarts on all nodes of the service at once
      0   | a b c o8    | a b c
      1   | a- b c o8   | b c
      2   | a- b- c- o8 | a b c
      4   | a b~ c- o8  | a b c
      5   | a b c- o8   | a b c
      6   | a b c o8    | a b c

      Serf restarts on them, and one does not return
      0   | a b c o8    | a b c
      2   | a- b- c- o8 | a b c
      4   | a b c- o8   | a b c
      12  | a b c- o8   | a b

      Serf restarts on the only node of the service
      0   | a o8  | a
      1   | a- o8 | a
      3   | a~ o8 | a
      4   | a o8  | a

      Serf restarts on all nodes, one after the other
      0   | a b c o8  | a b c
      2   | a- b c o8 | b c
      5   | a b- c o8 | a c
      8   | a b c- o8 | a b
      11  | a b c o8  | a b c

      all nodes of the service read their settings again (SIGHUP)
      0   | a b c o8    | a b c
      1   | a~ b c o8   | b c
      1   | a~ b~ c~ o8 | a b c
      2   | a b~ c~ o8  | a b c
      3   | a b c o8    | a b c

      tags are lost for good
      0   | a b o8   | a b
      1   | a~ b~ o8 | a b
      10  | a~ b~ o8 | a b
      11  | a~ b~ o8 |

      tags are lost, and Serf restarts on all nodes before they return
      0   | a b o2   | a b
      1   | a~ b~ o2 | a b
      3   | o1       | a b
      15  | a~ o1    | a b
      20  | a~ b~ o2 | a b
      22  | a b o2   | a b

      one of several instances leaves in order, or is removed, or drained
      0   | a b c d o8    | a b c d
      1   | a- b~ c* d o8 | d

      the last instance is deregistered; Serf restarts on its node; it registers again
      0   | a b o8  | a b
      1   | a^ b o8 | b
      2   | a^ b^ o8 |
      3   | a~ b^ o8 |
      4   | a b^ o8 | a
      5   | a~ b^ o8 | a

      the last instance leaves in order, for good
      0   | a o8  | a
      1   | a- o8 | a
      11  | a- o8 |

      the last instance is drained, then it leaves
      0   | a o8  | a
      1   | a* o8 |
      2   | a- o8 |

      a drained instance does not return when the other one leaves
      0   | a b* o8  | a
      1   | a- b- o8 | a

      half of an elastic fleet goes in the night, without leaving
      0     | a b c d o4       | a b c d
      60    | a! b! c d o2 f2  | c d
      36000 | a! b! c d o2 f2  | c d
      36060 | a! b! c! d o2 f2 | d
      86460 | c! d o2          | d

      most of an elastic fleet leaves in order, then a host dies
      0    | a b c o12    | a b c
      10   | a b c o3 l9  | a b c
      20   | a! b! c o3 l9 | c

      the Serf agent of this node restarts, and knows only itself
      0   | a b c o8 | a b c
      3   | o1       | a b c
      4   | a b c o8 | a b c

      it restarts without an address to join
      0   | a b c o8 | a b c
      3   | o1       | a b c
      602 | o1       | a b c
      603 | o1       |

      it restarts, and has not found the only instance again
      0   | a o8 | a
      3   | o8   | a
      32  | o8   | a
      33  | o8   |

      it restarts, and finds the others one after the other
      0   | a b c o2 | a b c
      3   | a o2     | a b c
      4   | a b o2   | a b c
      5   | a b c o2 | a b c

      it restarts at the moment when a node has left
      0   | a b o8  | a b
      3   | a- b o8 | b
      3   | b o8    | b

      it restarts in a cluster of two
      0   | a o1 | a
      3   | o1   | a
      90  | o1   | a
      91  | a o1 | a

      it restarts, and a node has died meanwhile
      0   | a b c o8 | a b c
      3   | o1       | a b c
      4   | a b o8   | a b c
      35  | a b o8   | a b

      it restarts and this node's own service returns first
      0   | a b c | a b c
      3   | a~    | a b c
      4   | a     | a b c
      6   | a b   | a b c
      7   | a b c | a b c

      all machines have no power; one does not come back
      0     | a b c o3 | a b c
      28800 | o1       | a b c
      28810 | a~ o1    | a b c
      28830 | a b~ o3  | a b c
      28836 | a b o3   | a b c
      28861 | a b o3   | a b

      a node returns with another service
      0   | a b o1   | a b
      6   | a! b! o1 | a b
      60  | a= b! o1 | b

      a node returns with another service after it has left
      0   | a o8  | a
      1   | a- o8 | a
      3   | a= o8 |

      an instance moves to another node in order
      0   | a o8    | a
      1   | a- o8   | a
      2   | a- b o8 | b

      a new instance uses the address and port of a held one, and still starts
      0   | a b o1        | a b
      6   | a! b! o1      | a b
      60  | a! b! c@b* o1 | a

      a new instance elsewhere still starts: it replaces one
      0   | a b o1      | a b
      6   | a! b! o1    | a b
      60  | a! b! c* o1 | b

      somebody tells Serf that a failed node is gone (force-leave)
      0   | a b c o1    | a b c
      6   | a! b! c! o1 | a b c
      60  | a- b! c! o1 | b c
      """;

  static Stream<Arguments> cases() {
    return Stream.of(CASES.split("\n\n"))
        .map(text -> text.strip().split("\n", 2))
        .map(parts -> Arguments.of(parts[0], parts[1]));
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("cases")
  void shows(String situation, String steps) {
    MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    for (String step : steps.split("\n")) {
      String[] column = step.split("\\|", -1);
      Catalog catalog = Catalog.of(members(column[1].strip()));
      Instant now = START.plusSeconds(Long.parseLong(column[0].strip()));
      View view = guard.pass(catalog, P, MassLossGuard.Own.UNKNOWN, false, now);
      assertThat(view.instances("p", "web").stream().map(Instance::node))
          .as("%s: %s", situation, step)
          .containsExactly(
              Stream.of(column[2].strip().split(" "))
                  .filter(s -> !s.isEmpty())
                  .toArray(String[]::new));
      // A new process that resumes from the saved state must get the same result.
      guard = new MassLossGuard(GuardSettings.DEFAULT, guard.state());
      assertThat(guard.pass(catalog, P, MassLossGuard.Own.UNKNOWN, false, now).products())
          .as("again, %s: %s", situation, step)
          .isEqualTo(view.products());
    }
  }

  private static List<Member> members(String text) {
    List<Member> members = new ArrayList<>();
    int others = 0;
    for (String part : text.split(" ")) {
      if (part.matches("[ofl][0-9]+")) {
        MemberStatus status =
            switch (part.charAt(0)) {
              case 'o' -> MemberStatus.ALIVE;
              case 'f' -> MemberStatus.FAILED;
              default -> MemberStatus.LEFT;
            };
        for (int i = Integer.parseInt(part.substring(1)); i > 0; i--) {
          members.add(Fixtures.member("other" + others, "10.0.1." + others, status));
          others++;
        }
      } else {
        members.add(member(part));
      }
    }
    return members;
  }

  private static Member member(String text) {
    String name = text.substring(0, 1);
    String host = text.length() > 2 && text.charAt(1) == '@' ? text.substring(2, 3) : name;
    String addr = "10.0.0." + (int) host.charAt(0);
    return switch (text.charAt(text.length() - 1)) {
      case '!' -> Fixtures.member(name, addr, MemberStatus.FAILED, "svc=p/web:80");
      case '-' -> Fixtures.member(name, addr, MemberStatus.LEFT, "svc=p/web:80");
      case '~' -> Fixtures.member(name, addr, MemberStatus.ALIVE, "products=p");
      case '*' -> Fixtures.member(name, addr, MemberStatus.ALIVE, "svc=p/web:80", "down=p/web");
      case '^' -> Fixtures.member(name, addr, MemberStatus.ALIVE, "products=p", "svc=,");
      case '=' -> Fixtures.member(name, addr, MemberStatus.ALIVE, "svc=p/api:81");
      default -> Fixtures.member(name, addr, MemberStatus.ALIVE, "svc=p/web:80");
    };
  }
}
