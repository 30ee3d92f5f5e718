const Consul = require("consul");
const consul = new Consul({ host: "127.0.0.1" });

function watch(method, options, format) {
  consul.watch({ method, options }).on("change", (data) => console.log(format(data))).on("error", console.error);
}

require("http").createServer((request, response) => response.end()).listen(18080);
consul.agent.service.register({
  name: "web",
  port: 18080,
  check: { name: "http", http: "http://127.0.0.1:18080/", interval: "2s", timeout: "1s" },
});
process.on("SIGTERM", () => consul.agent.service.deregister("web").then(() => process.exit()));
watch(consul.health.service, { service: "backend", passing: true },
  (entries) => "instances " + entries.map(({ Service }) => `${Service.Address}:${Service.Port}`));
watch(consul.kv.get, { key: "config/web/greeting" }, (pair) => pair.Value);
