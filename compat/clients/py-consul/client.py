import signal
import threading
import time

import consul
import requests

client = consul.Consul("127.0.0.1")


def repeat(step):
    """Calls step with its previous result. The library leaves retries to the application."""
    def loop():
        index = None
        while True:
            try:
                index = step(index)
            except (consul.ConsulException, requests.ConnectionError) as error:
                print(error)
                time.sleep(1)
    threading.Thread(target=loop, daemon=True).start()


def heartbeat(_):
    client.agent.check.ttl_pass("service:web")
    time.sleep(2)


def instances(index):
    index, entries = client.health.service("backend", index=index, passing=True)
    print("instances " + " ".join("{Address}:{Port}".format(**entry["Service"]) for entry in entries) + "\n", end="")
    return index


def greeting(index):
    index, pair = client.kv.get("config/web/greeting", index=index)
    print(pair["Value"].decode() + "\n", end="")
    return index


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
client.agent.service.register("web", port=18080, check=consul.Check.ttl("15s"))
for step in heartbeat, instances, greeting:
    repeat(step)
signal.sigwait([signal.SIGTERM])
client.agent.service.deregister("web")
