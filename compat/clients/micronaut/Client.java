package example;

import io.micronaut.discovery.DiscoveryClient;
import io.micronaut.runtime.Micronaut;
import reactor.core.publisher.Mono;

public class Client {
  public static void main(String[] args) throws InterruptedException {
    var context = Micronaut.build(args).deduceEnvironment(false).start();
    while (true) {
      System.out.println(context.getProperty("greeting", String.class).orElse(""));
      Mono.from(context.getBean(DiscoveryClient.class).getInstances("backend"))
          .map(instances -> "instances " + instances.stream().map(i -> i.getURI()).toList())
          .subscribe(System.out::println, System.err::println);
      Thread.sleep(1000);
    }
  }
}
