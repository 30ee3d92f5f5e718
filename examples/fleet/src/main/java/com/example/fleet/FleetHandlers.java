package com.example.fleet;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.handler.BalancedConsumerHandler;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.haproxy.HaproxyRenderer;
import io.github.serfhandler.haproxy.HaproxySettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Registers all handlers of the cluster. One jar serves all nodes: the tag {@code role} of a node
 * selects its handlers. Listed in {@code META-INF/services}, so that {@code --handlers} finds it.
 */
public final class FleetHandlers implements HandlerProvider {
  @Override
  public void register(SerfHandlerProxy proxy) {
    proxy.register("web", new WebHandler(new VersionFile()));
    proxy.register("mysql", new DatabaseHandler(new CopyBackup()));
    proxy.register("balancer", balancer());
    proxy.register(SerfHandlerProxy.DEFAULT, new MaintenanceHandler());
  }

  /** Writes the servers of the product shop to a second configuration file of HAProxy. */
  private static BalancedConsumerHandler balancer() {
    HaproxySettings haproxy =
        HaproxySettings.builder().product("shop").head(Path.of("/dev/null")).build();
    String file = "/etc/haproxy/serf.cfg";
    List<String> check = List.of("haproxy", "-c", "-f", "/etc/haproxy/haproxy.cfg", "-f", "{}");
    return new BalancedConsumerHandler(
        FileSpec.of(Path.of(file), new HaproxyRenderer(haproxy))
            .check(Program.of(check, Duration.ofSeconds(10)))
            .reload(Program.of(List.of("systemctl", "reload", "haproxy"), Duration.ofSeconds(30)))
            .build());
  }
}
