package example;

import io.vertx.core.Vertx;
import io.vertx.ext.consul.CheckOptions;
import io.vertx.ext.consul.ConsulClient;
import io.vertx.ext.consul.ConsulClientOptions;
import io.vertx.ext.consul.ServiceEntry;
import io.vertx.ext.consul.ServiceOptions;
import io.vertx.ext.consul.Watch;

public class Client {
  public static void main(String[] args) {
    Vertx vertx = Vertx.vertx();
    var options = new ConsulClientOptions().setHost("127.0.0.1");
    var consul = ConsulClient.create(vertx, options);
    vertx.createHttpServer().requestHandler(request -> request.response().end()).listen(18080).await();
    var check = new CheckOptions().setHttp("http://127.0.0.1:18080/").setInterval("2s");
    consul.registerService(new ServiceOptions().setName("web").setPort(18080).setCheckOptions(check)).await();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> consul.deregisterService("web").await()));

    Watch.service("backend", vertx, options)
        .setHandler(result -> System.out.println(result.failed() ? result.cause()
            : "instances " + result.nextResult().getList().stream().map(Client::address).toList()))
        .start();
    Watch.key("config/web/greeting", vertx, options)
        .setHandler(result -> System.out.println(result.failed() ? result.cause() : result.nextResult().getValue()))
        .start();
  }

  private static String address(ServiceEntry entry) {
    return entry.getService().getAddress() + ":" + entry.getService().getPort();
  }
}
