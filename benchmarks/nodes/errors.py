"""Measures how long an instance that returns errors or hangs stays in rotation, with default settings, beside Consul.

Each sample has its own service with three instances, and the samples of a scenario run in parallel.
"""

import asyncio
import contextlib
import itertools
import random
import resource
import socket
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

from clusters import DNS_PORT, Cluster, Consul, SerfHandler, resolve
from network import Loopback, isolate
from part import FOLDER, report, rounds

NODES, PROVIDERS = range(5), range(1, 4)
VICTIM, OBSERVER = 3, 4  # Neither is a Consul server.
SAMPLES = rounds(2, 10)
CHECK_SECONDS = 10  # This is serf-handler's default. Consul has none.
REQUESTS_PER_SECOND = 10
WARM_UP_SECONDS = 5
COUNT_FROM, COUNT_UNTIL = 10, rounds(20, 60)
TIMEOUT_SECONDS = 120
HEAD = "defaults\n mode http\n timeout connect 5s\n timeout client 50s\n timeout server 50s\n"  # As in Debian.


class Scenario(NamedTuple):
    """A fault, given as the statuses of the health page and of other requests. None means no response."""

    what: str
    health: int | None
    status: int | None
    goal: float | None = None


ERRORS = Scenario("errors -> out of DNS, with HAProxy traffic", 500, 500, goal=5)
HANG = Scenario("hang -> out of DNS, with HAProxy traffic", None, None, goal=12)
DNS_ONLY = Scenario("errors -> out of DNS, without a load balancer", 500, 500, goal=8)
CHECK = Scenario("the health page fails -> disabled in an idle HAProxy", 500, 200)
OUTLIER = Scenario("one of three instances returns 500 behind a passing check: failed requests", 200, 500, goal=2)


class Service(NamedTuple):
    name: str
    port: int
    scenario: Scenario
    phase: float  # The seconds from a check to the fault. Each sample covers its own part of the interval.


SERVICES = [
    Service(f"s{number}", 9000 + number, scenario, (sample + random.random()) / SAMPLES * CHECK_SECONDS)
    for number, (scenario, sample) in enumerate(itertools.product([ERRORS, HANG, DNS_ONLY, CHECK, OUTLIER], range(SAMPLES)))
]
WITH_TRAFFIC = [service for service in SERVICES if service.scenario in (ERRORS, HANG, OUTLIER)]


def definitions(cluster: Cluster, node: int, product: Callable[[Service], str]) -> list[dict]:
    return [
        {
            "name": product(service) + service.name,
            "port": service.port,
            "checks": [{"http": f"http://{cluster.address(node)}:{service.port}/health", "interval": f"{CHECK_SECONDS}s"}],
        }
        for service in SERVICES
        if node in PROVIDERS
    ]


class SerfHandlerErrors(SerfHandler):
    prefix = ""

    def product(self, service: Service) -> str:
        """HAProxy has backends only for the product shop."""
        return "direct" if service.scenario is DNS_ONLY else "shop"

    def dns_name(self, service: Service) -> str:
        return f"{service.name}.service.{self.product(service)}.serf"

    def tags(self, node: int) -> dict[str, str]:
        return {"products": "shop:direct"}

    def workload(self, node: int) -> dict:
        if node != OBSERVER:
            return {"services": definitions(self, node, lambda service: self.product(service) + "/")}
        self.file(node, "head.cfg").write_text(HEAD)
        pid = self.file(node, "haproxy.pid")
        haproxy = {
            "format": "haproxy",
            "path": str(self.file(node, "haproxy.cfg")),
            "head": str(self.file(node, "head.cfg")),
            "socket": str(self.file(node, "admin.sock")),
            "product": "shop",
            "protocol": "http",
            "graceful": "on",
            "bind": [f"{s.name}={self.address(node)}:{s.port}" for s in SERVICES if s.scenario is not DNS_ONLY],
            "reload": ["sh", "-c", f"test ! -s {pid} || kill -USR2 $(cat {pid})"],
        }
        return {"dns.listen": f"{self.address(node)}:{DNS_PORT}", "files.render": [haproxy]}


class ConsulErrors(Consul):
    prefix = "Consul: "

    def dns_name(self, service: Service) -> str:
        return f"{service.name}.service.consul"

    def workload(self, node: int) -> dict:
        return {"services": definitions(self, node, lambda _: "")}

    def boot(self, node: int) -> None:
        super().boot(node)
        if node == OBSERVER:
            sections = [HEAD, f"resolvers consul\n nameserver agent {self.address(node)}:{DNS_PORT}\n"] + [
                f"listen {service.name}\n bind {self.address(node)}:{service.port}\n"
                f" server-template web 3 {self.dns_name(service)}:{service.port}"
                " check resolvers consul resolve-prefer ipv4 init-addr none\n"
                for service in WITH_TRAFFIC
            ]
            self.file(node, "haproxy.cfg").write_text("".join(sections))


class Application:
    """One instance, which is healthy until it is given a fault."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.fault = Scenario("", 200, 200)
        self.checked_at = 0.0
        self.requests = 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
            request = (await reader.readuntil(b"\r\n\r\n")).decode()
            is_check = " /health " in request
            self.requests += not is_check
            if is_check and self.address in request:  # HAProxy's checks have the host name localhost.
                self.checked_at = time.monotonic()
            if status := self.fault.health if is_check else self.fault.status:
                writer.write(b"HTTP/1.1 %d Status\r\nContent-Length: 0\r\nConnection: close\r\n\r\n" % status)
            else:
                await reader.read()


class Run:
    """The applications and clients of one cluster."""

    def __init__(self, cluster: SerfHandlerErrors | ConsulErrors) -> None:
        self.cluster = cluster
        self.applications = {(s, node): Application(cluster.address(node)) for s in SERVICES for node in PROVIDERS}

    async def until(self, what: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not await asyncio.to_thread(condition):
            if time.monotonic() > deadline:
                sys.exit(f"{self.cluster.prefix}waited {TIMEOUT_SECONDS} s for {what}")
            await asyncio.sleep(0.1)

    async def await_dns(self, service: Service, nodes: set[int]) -> None:
        name, expected = self.cluster.dns_name(service), set(map(self.cluster.address, nodes))
        server = self.cluster.address(OBSERVER)
        await self.until(f"{name} to resolve to {sorted(expected)}", lambda: set(resolve(server, name)) == expected)

    def is_enabled(self, service: Service) -> bool:
        """Returns whether the victim has a weight in HAProxy. The daemon sets it to 0, and HAProxy's checks do not."""
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as stream:
            connection.settimeout(TIMEOUT_SECONDS)
            connection.connect(str(self.cluster.file(OBSERVER, "admin.sock")))
            connection.sendall(f"show servers state shop_{service.name}\n".encode())
            _, header, *rows = map(str.split, stream)
        servers = [dict(zip(header[1:], row)) for row in rows if row]
        return any(one["srv_addr"] == self.cluster.address(VICTIM) and one["srv_uweight"] != "0" for one in servers)

    async def start(self) -> None:
        for (service, _), application in self.applications.items():
            await asyncio.start_server(application.serve, application.address, service.port)
        for node in NODES:
            self.cluster.boot(node)
        for service in SERVICES:
            await self.await_dns(service, set(PROVIDERS))
        config, pid = (self.cluster.file(OBSERVER, name) for name in ("haproxy.cfg", "haproxy.pid"))
        await self.until(str(config), config.exists)
        self.cluster.start(OBSERVER, "haproxy", "/usr/sbin/haproxy", "-W", "-f", str(config), "-p", str(pid))
        await asyncio.sleep(WARM_UP_SECONDS)

    async def succeeds(self, service: Service) -> bool:
        try:
            reader, writer = await asyncio.open_connection(self.cluster.address(OBSERVER), service.port)
            with contextlib.closing(writer):
                writer.write(b"GET / HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n\r\n")
                return (await reader.read()).startswith(b"HTTP/1.1 200")
        except OSError:
            return False

    async def send(self, service: Service, requests: list[asyncio.Task]) -> None:
        """Sends requests through HAProxy at a steady rate, whether or not earlier ones have ended."""
        while service in WITH_TRAFFIC:
            requests.append(asyncio.create_task(self.succeeds(service)))
            await asyncio.sleep(1 / REQUESTS_PER_SECOND)

    async def cause_fault(self, service: Service) -> None:
        victim = self.applications[service, VICTIM]
        if service in WITH_TRAFFIC:
            await self.until(f"requests to {service.name}", lambda: all(self.applications[service, n].requests for n in PROVIDERS))
            await asyncio.sleep(WARM_UP_SECONDS)
        elif service.scenario is CHECK:
            await self.until(f"HAProxy to enable {service.name}", lambda: self.is_enabled(service))
        await self.await_dns(service, set(PROVIDERS))
        await asyncio.sleep((victim.checked_at + service.phase - time.monotonic()) % CHECK_SECONDS)
        victim.fault = service.scenario

    async def sample(self, service: Service) -> float:
        requests: list[asyncio.Task] = []
        load = asyncio.create_task(self.send(service, requests))
        try:
            await self.cause_fault(service)
            begin = time.monotonic()
            if service.scenario is OUTLIER:
                await asyncio.sleep(COUNT_FROM)
                first = len(requests)
                await asyncio.sleep(COUNT_UNTIL - COUNT_FROM)
                results = await asyncio.gather(*requests[first:])
                return 100 * results.count(False) / len(results)
            if service.scenario is CHECK:
                await self.until(f"HAProxy to disable {service.name}", lambda: not self.is_enabled(service))
            else:
                await self.await_dns(service, set(PROVIDERS) - {VICTIM})
            return time.monotonic() - begin
        finally:
            for task in [load, *requests]:
                task.cancel()

    async def measure(self, *scenarios: Scenario) -> None:
        prefix = self.cluster.prefix
        for scenario in scenarios:
            values = await asyncio.gather(*(self.sample(service) for service in SERVICES if service.scenario is scenario))
            report(prefix + scenario.what, values, "%" if scenario is OUTLIER else "s", None if prefix else scenario.goal)


async def main() -> None:
    ours = Run(SerfHandlerErrors(FOLDER / "serf-handler", Loopback(1)))
    consul = Run(ConsulErrors(FOLDER / "consul", Loopback(2)))
    await asyncio.gather(ours.start(), consul.start())
    # These run first, so that no request of the load balancer for a check can shorten them.
    await asyncio.gather(ours.measure(DNS_ONLY, CHECK), consul.measure(DNS_ONLY))
    await asyncio.gather(*(run.measure(ERRORS, HANG, OUTLIER) for run in (ours, consul)))


if __name__ == "__main__":
    isolate()
    # Every request to a hanging instance keeps two sockets open.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    asyncio.run(main())
