"""Measures what DNS clients see when nodes are cut off.

Each of 12 nodes runs a web server. Nine are in one zone, including Consul's servers, and three in another.
"""

import concurrent.futures
import contextlib
import http.client
import random
import subprocess
import sys
import time
from collections.abc import Iterable
from typing import NamedTuple

from clusters import DNS_PORT, Cluster, Consul, SerfHandler, resolve
from network import Routed, isolate
from part import FOLDER, report, rounds

NODES, LARGE_SITE, SMALL_SITE = range(12), range(9), range(9, 12)
WEB_NAME, WEB_PORT = "web.service.serf", 8080
CHECKS = [{"http": f"http://127.0.0.1:{WEB_PORT}/", "interval": "10s"}]
FAULT_SECONDS = rounds(15, 30)
SETTLE_SECONDS = 8
CONVERGENCE_SECONDS = 120
TIMEOUT_SECONDS = 2
REQUESTS_PER_SECOND = 10
CRASHES = rounds(1, 5)
LOST_MACHINES = LARGE_SITE[3 : rounds(4, 8)]  # None of them is a Consul server.


class SerfHandlerSites(SerfHandler):
    prefer_zone = False

    def tags(self, node: int) -> dict[str, str]:
        return super().tags(node) | {"zone": "small" if node in SMALL_SITE else "large"}

    def workload(self, node: int) -> dict:
        return {
            "services": [{"name": "shop/web", "port": WEB_PORT, "checks": CHECKS}],
            "api.listen": "127.0.0.1:8500",
            "dns.listen": f"{self.address(node)}:{DNS_PORT}",
        } | ({"prefer_zone": ["shop/web"]} if self.prefer_zone else {})


class ConsulSites(Consul):
    def workload(self, node: int) -> dict:
        return {
            "services": [{"name": "web", "port": WEB_PORT, "checks": CHECKS}],
            "domain": "serf",
            # The cache lets an agent respond while it cannot reach any server.
            "dns_config": {"allow_stale": True, "use_cache": True},
        }


def responds(address: str) -> bool:
    try:
        with contextlib.closing(http.client.HTTPConnection(address, WEB_PORT, TIMEOUT_SECONDS)) as connection:
            connection.request("HEAD", "/")
            return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False


class Request(NamedTuple):
    seconds_after_cut: float
    addresses: set[str]
    succeeded: bool


class Run:
    """The steps that both systems can take."""

    def __init__(self, cluster: Cluster, network: Routed, prefix: str) -> None:
        self.cluster, self.network, self.prefix = cluster, network, prefix

    def report(self, what: str, values: list[float], unit: str, goal: float | None = None) -> None:
        report(f"{self.prefix}{what}, 12 real nodes", values, unit, None if self.prefix else goal)

    def start_web(self, node: int) -> None:
        empty = self.cluster.file(node, "www")
        empty.mkdir(parents=True, exist_ok=True)
        self.cluster.start(node, "web", sys.executable, "-m", "http.server", "-d", str(empty), str(WEB_PORT))

    def await_dns(self, observer: int, nodes: Iterable[int]) -> None:
        expected, deadline = set(map(self.network.address, nodes)), time.monotonic() + CONVERGENCE_SECONDS
        while (found := set(resolve(self.network.address(observer), WEB_NAME))) != expected:
            if time.monotonic() > deadline:
                sys.exit(f"{self.prefix}DNS on n{observer} returns {sorted(found)} instead of {sorted(expected)}")
            time.sleep(0.01)

    def settle(self) -> None:
        for node in NODES:
            self.await_dns(node, NODES)
        time.sleep(SETTLE_SECONDS)

    def request(self, node: int, cut: float) -> Request:
        """Resolves the service on a node and tries the first address, without a cache or a retry."""
        self.network.enter(node)
        sent, addresses = time.monotonic(), resolve(self.network.address(node), WEB_NAME)
        return Request(sent - cut, set(addresses), bool(addresses) and responds(addresses[0]))

    def partition(self, clients: range) -> list[Request]:
        """Cuts off nodes and sends requests from them at a steady rate, whether or not earlier ones have ended."""
        self.settle()
        self.network.cut_off(clients)
        cut, requests = time.monotonic(), []
        with concurrent.futures.ThreadPoolExecutor(2 * TIMEOUT_SECONDS * REQUESTS_PER_SECOND * len(clients)) as pool:
            for tick in range(FAULT_SECONDS * REQUESTS_PER_SECOND):
                time.sleep(max(0, cut + tick / REQUESTS_PER_SECOND - time.monotonic()))
                requests += [pool.submit(self.request, node, cut) for node in clients]
        self.heal(clients)
        return [request.result() for request in requests]

    def heal(self, cut_off: Iterable[int]) -> None:
        self.network.heal()
        for node in cut_off:  # Without this, the nodes try to reconnect only every 30 s.
            subprocess.run(self.cluster.join_command(node), stdout=subprocess.DEVNULL, timeout=60, check=True)

    def lose(self, lost: int) -> float:
        """Cuts off a node, and returns the seconds until it has left the DNS of three other nodes."""
        self.settle()
        self.network.cut_off([lost])
        begin = time.monotonic()
        for observer in SMALL_SITE:
            self.await_dns(observer, set(NODES) - {lost})
        seconds = time.monotonic() - begin
        self.heal([lost])
        return seconds

    def report_side(self, name: str, side: range, goal: float | None = None) -> None:
        """Cuts off a side and reports what its clients see. The time is FAULT_SECONDS if DNS is wrong until the end."""
        reachable = set(map(self.network.address, side))
        own = self.partition(side)
        wrong = [r.seconds_after_cut for r in own if not r.addresses or r.addresses - reachable]
        seconds = min(FAULT_SECONDS, max(wrong, default=0) + 1 / REQUESTS_PER_SECOND)
        self.report(f"{name}: until DNS has only reachable instances", [seconds], "s", goal)
        self.report(f"{name}: failed requests", [100 * sum(not r.succeeded for r in own) / len(own)], "%")

    def common_steps(self) -> None:
        for node in NODES:
            self.start_web(node)
            self.cluster.boot(node)
            time.sleep(0.7)
        self.report("A machine is lost: until DNS has only reachable instances", list(map(self.lose, LOST_MACHINES)), "s")
        self.report_side("One node is cut off", NODES[-1:])
        self.report_side("Three nodes are cut off", SMALL_SITE, goal=30)


def zone_failover(run: Run, cluster: SerfHandlerSites) -> None:
    observer, *others = SMALL_SITE
    run.settle()
    cluster.prefer_zone = True
    cluster.restart_daemon(observer)
    run.await_dns(observer, SMALL_SITE)
    for node in SMALL_SITE:
        cluster.processes[node, "web"].kill()
    run.await_dns(observer, LARGE_SITE)
    millis = []
    for crash in range(CRASHES):
        node = others[crash % len(others)]
        run.start_web(node)
        run.await_dns(observer, [node])
        time.sleep(random.uniform(2, 3))
        begin = time.monotonic()
        cluster.processes[node, "web"].kill()
        run.await_dns(observer, LARGE_SITE)
        millis.append((time.monotonic() - begin) * 1000)
    run.report("last local instance crashes -> DNS returns the other zone", millis, "ms", goal=1000)


def main() -> None:
    isolate()
    network = Routed(len(NODES))
    cluster = SerfHandlerSites(FOLDER / "serf-handler", network)
    run = Run(cluster, network, "")
    run.report("duration of a partition", [FAULT_SECONDS], "s")
    run.common_steps()
    zone_failover(run, cluster)
    cluster.kill(NODES)
    Run(ConsulSites(FOLDER / "consul", network), network, "Consul: ").common_steps()


if __name__ == "__main__":
    main()
