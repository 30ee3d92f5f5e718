package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that programs find services through the system resolver, on a machine or a bridge. */
@Timeout(600)
class DnsIT {
  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  /** Runs a script with a separate network and {@code /etc/resolv.conf}. */
  private PackagedProgram runEnclosed(String script) {
    PackagedProgram program =
        programs.shell(
            child -> {
              // Everything that runs in a process namespace has ended when unshare ends.
              List<String> command =
                  new ArrayList<>(List.of("unshare", "-m", "-n", "-p", "-f", "--mount-proc"));
              command.addAll(child.command());
              child.directory(temp.toFile()).command(command);
            },
            script);
    int ignored = program.status();
    return program;
  }

  @BeforeEach
  void needNamespaces() throws IOException {
    assumeTrue(
        runEnclosed("ip link set lo up; mount -t tmpfs none /mnt").status() == 0,
        "needs root and the right to mount in a namespace of its own");
    Programs.writeLauncher(temp);
  }

  @Test
  void servesABridgeThatAppearsLaterAndLeavesOtherNamesToTheNextServer() throws IOException {
    Files.writeString(temp.resolve("resolv.conf"), "nameserver 172.17.0.1\nnameserver 127.0.0.2\n");

    PackagedProgram program =
        runEnclosed(
            """
            ip link set lo up
            mount --bind resolv.conf /etc/resolv.conf
            dnsmasq --conf-file=/dev/null --no-resolv --pid-file= --user=root --bind-interfaces \\
              --listen-address=127.0.0.2 --host-record=outside.example,192.0.2.7
            ./serf-handler agent --dev --dns-bridge=172.17.0.1:53 >agent.log 2>&1 &
            agent=$!
            await() { until "$@"; do kill -0 $agent || exit 1; sleep 0.2; done; }
            has_service() { dig +short "$@" web.service.shop.serf | grep -q '^127'; }
            await grep -q 'cannot listen at 172.17.0.1:53' agent.log
            await has_service @127.0.0.1 -p 8600
            ip address add 172.17.0.1/32 dev lo
            await getent hosts web.service.shop.serf
            has_service @172.17.0.1 +tcp && has_service @127.0.0.1 -p 8600 && echo both respond
            echo forward $(getent hosts outside.example)
            echo reverse $(getent hosts 192.0.2.7)
            kill $agent
            wait
            """);

    String log = Files.readString(temp.resolve("agent.log"));
    assertThat(program.out())
        .as("%s%n%s", program, log)
        .contains("web.service.shop.serf\n", "both respond")
        .contains("forward 192.0.2.7 outside.example", "reverse 192.0.2.7 outside.example");
    assertThat(log).containsOnlyOnce("start Docker");
  }

  /** glibc prefers the address that shares the longest prefix with the client's. */
  @Test
  void spreadsTheClientsOfGlibcAfterAReloadWithALimit() throws IOException {
    Files.writeString(temp.resolve("resolv.conf"), "nameserver 127.0.0.1\n");
    Files.writeString(temp.resolve("settings.yml"), "dns.listen: 127.0.0.1:53\nuses: []\n");

    PackagedProgram program =
        runEnclosed(
            """
            ip link set lo up
            ip link add eth0 up type veth peer name eth1
            ip link set eth1 up
            ip address add 192.0.2.17/24 dev eth0
            ip address add 2001:db8::17/64 dev eth0 nodad
            mount --bind resolv.conf /etc/resolv.conf
            serf agent -bind 127.0.0.1 -tag products=shop \\
              -tag svc=shop/web:192.0.2.23:81,shop/web:192.0.2.58:82,shop/web:192.0.2.141:83 >serf.log &
            ./serf-handler agent --config=settings.yml --conf-dir=conf >agent.log 2>&1 &
            agent=$!
            await() { until "$@"; do kill -0 $agent || exit 1; sleep 0.2; done; }
            has_records() { [ "$(dig +short web.service.serf | grep -c ^192)" = $1 ]; }
            first() { getent ahostsv4 web.service.serf | sed 's/ .*//; q'; }
            used() { for i in $(seq 60); do first; done | sort -u | wc -l; }
            await has_records 3
            echo without a limit $(used)
            echo 'dns.a_record_limit: 1' >>settings.yml
            kill -HUP $agent
            await has_records 1
            echo with a limit $(used)
            """);

    assertThat(program.out())
        .as("%s%n%s", program, Files.readString(temp.resolve("agent.log")))
        .contains("without a limit 1", "with a limit 3");
  }

  @Test
  void namesTheCapabilityThatPort53Needs() throws IOException {
    PackagedProgram program =
        runEnclosed(
            """
            ip link set lo up
            setpriv --bounding-set=-net_bind_service --inh-caps=-net_bind_service \\
              ./serf-handler agent --dev --dns-bridge=127.0.0.1:53 >agent.log 2>&1 &
            until grep -s 'cannot listen at 127.0.0.1:53' agent.log; do kill -0 $! || exit 1; sleep 0.2; done
            kill $!
            wait
            """);

    assertThat(program.out())
        .contains("lacks CAP_NET_BIND_SERVICE")
        .doesNotContain("stop the program");
  }

  @Test
  void theResolverOfTheMachineFindsServices() throws IOException {
    Files.writeString(temp.resolve("resolv.conf"), "nameserver 127.0.0.1\n");

    PackagedProgram program =
        runEnclosed(
            """
            ip link set lo up
            mount --bind resolv.conf /etc/resolv.conf
            ./serf-handler agent --dev >agent.log 2>&1 &
            agent=$!
            ./serf-handler dns setup dnsmasq --dns-listen=127.0.0.1:8600 >dnsmasq.conf
            dnsmasq --keep-in-foreground --conf-file=dnsmasq.conf --no-resolv --pid-file= \\
              --user=root --listen-address=127.0.0.1 --bind-interfaces >dnsmasq.log 2>&1 &
            dnsmasq=$!
            until getent hosts web.service.shop.serf; do kill -0 $agent; sleep 0.2; done
            ./serf-handler doctor --rpc-addr=127.0.0.1:17373 --dns-listen=127.0.0.1:8600
            kill $dnsmasq
            ./serf-handler doctor --rpc-addr=127.0.0.1:17373 --dns-listen=127.0.0.1:8600
            kill $agent
            wait
            """);

    assertThat(program.out())
        .as("%s%n%s", program, Files.readString(temp.resolve("agent.log")))
        .contains("web.service.shop.serf\n")
        .contains("responds at 127.0.0.1:8600, also through the resolver")
        .contains("cannot resolve ns.serf", "serf-handler dns setup");
    assertThat(Files.readString(temp.resolve("agent.log")))
        .contains("dig @127.0.0.1 -p 8600 +short web.service.serf");
  }
}
