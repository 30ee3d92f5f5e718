package example;

import io.quarkus.runtime.QuarkusApplication;
import io.quarkus.runtime.annotations.QuarkusMain;
import io.smallrye.stork.Stork;

@QuarkusMain
public class Client implements QuarkusApplication {
  @Override
  public int run(String... args) throws InterruptedException {
    while (true) {
      Stork.getInstance().getService("backend").getInstances()
          .map(instances -> "instances " + instances.stream().map(i -> i.getHost() + ":" + i.getPort()).toList())
          .subscribe().with(System.out::println, System.err::println);
      Thread.sleep(500);
    }
  }
}
