package example;

import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.event.HeartbeatEvent;
import org.springframework.cloud.client.discovery.event.HeartbeatMonitor;
import org.springframework.context.event.EventListener;

@SpringBootApplication
public class Client {
  private final HeartbeatMonitor catalogIndex = new HeartbeatMonitor();
  private final DiscoveryClient discovery;

  Client(DiscoveryClient discovery) {
    this.discovery = discovery;
  }

  /** Reads the instances only when the catalog watch reports a new index, as the gateway does. */
  @EventListener
  void catalogWatched(HeartbeatEvent event) {
    if (catalogIndex.update(event.getValue())) {
      List<?> uris = discovery.getInstances("backend").stream().map(i -> i.getUri()).toList();
      System.out.println("instances " + uris);
    }
  }

  public static void main(String[] args) throws InterruptedException {
    var environment = SpringApplication.run(Client.class, args).getEnvironment();
    while (true) {
      System.out.println(environment.getProperty("greeting"));
      Thread.sleep(500);
    }
  }
}
