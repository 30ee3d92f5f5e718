package io.github.serfhandler.app.setup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Reads real interfaces, in a network namespace. */
class NetworkInterfacesIT {
  private static final String SETUP =
      """
      ip link add eth0 type veth peer name eth1
      ip link set eth0 up
      ip link set eth1 up
      ip address add 10.0.0.1/24 dev eth0
      ip address add 10.0.0.2/24 dev eth0 label eth0:1
      ip address add 10.0.0.3/24 dev eth0 label eth0-vip
      ip address add 10.0.0.4/24 dev eth0 label eth0-vip:1
      """;

  /** Prints what the test asserts. */
  static final class Probe {
    private Probe() {}

    @SuppressWarnings("SystemOut")
    public static void main(String[] args) throws IOException {
      NetworkInterfaces machine = NetworkInterfaces.local();
      System.out.println(machine.addresses().size() + " " + machine.permanent().toList());
    }
  }

  private static Process inNamespace(String script) throws IOException {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    ProcessBuilder shell = new ProcessBuilder("unshare", "-n", "sh", "-ec", script, java);
    shell.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    return shell.redirectErrorStream(true).start();
  }

  @Test
  void listsAddressesWithAnyLabelButNotAsPermanent() throws Exception {
    assumeTrue(inNamespace(SETUP).waitFor() == 0, "needs root, ip and network namespaces");

    Process probe = inNamespace(SETUP + "exec \"$0\" '" + Probe.class.getName() + "'");

    assertThat(new String(probe.getInputStream().readAllBytes(), UTF_8))
        .contains("4 [10.0.0.1 on eth0]");
  }
}
