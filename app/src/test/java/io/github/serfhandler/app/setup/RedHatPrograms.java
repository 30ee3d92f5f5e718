package io.github.serfhandler.app.setup;

import io.github.serfhandler.exec.ProgramResult;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Stands in for the programs that query SELinux and firewalld, and fails at any other command.
 * Confined to one thread.
 */
public final class RedHatPrograms implements Machine.Programs {
  public String selinux = "Disabled";
  public String connectAny = "off";
  public String firewalld = "inactive";

  /** The ports of the default zone, which also has the services ssh and http. */
  public final Set<String> ports = new HashSet<>();

  @Override
  public ProgramResult run(List<String> argv) {
    String command = String.join(" ", argv);
    String line =
        switch (command.replaceFirst("(--query-port)=.*", "$1")) {
          case "getenforce" -> selinux;
          case "getsebool haproxy_connect_any" -> "haproxy_connect_any --> " + connectAny;
          case "systemctl is-active firewalld" -> firewalld;
          case "firewall-cmd --list-services" -> "http ssh";
          case "firewall-cmd --permanent --service=http --get-ports" -> "80/tcp";
          case "firewall-cmd --permanent --service=ssh --get-ports" -> "22/tcp";
          case "firewall-cmd --query-port" ->
              ports.contains(command.replaceFirst(".*=", "")) ? "yes" : "no";
          default -> throw new AssertionError(command);
        };
    int status = line.matches("no|inactive") ? 1 : 0;
    return new ProgramResult(ProgramResult.End.EXITED, status, Duration.ZERO, List.of(line), "");
  }
}
