"""Measures the memory and CPU usage of an idle node as init sets it up, and of Consul's agents.

One cluster of each product has no checks. In the other, all services are checked, and the daemons send heartbeats.
"""

import contextlib
import http.server
import os
import re
import shutil
import socket
import socketserver
import sys
import threading
import time

from clusters import LAUNCHER, Cluster, Consul, SerfHandler, family, process_stats
from network import Loopback, isolate
from part import FOLDER, report, rounds

NODES = range(rounds(4, 6))
WARM_UP_SECONDS, SECONDS = rounds(2, 90), rounds(20, 60)
RPC_KEY = "benchmark"
UNIT = LAUNCHER.parent / "packaging/serf-handler.service"

last_contact: dict[str, float] = {}  # By the URL of a check, or the socket for heartbeats.


class Installed(SerfHandler):
    """Nodes with the package's settings file and the files of the class NodeFiles, at other paths and addresses."""

    serf_settings = {"rpc_auth": RPC_KEY, "skip_leave_on_interrupt": True}

    def environment(self, node: int) -> list[str]:
        return []

    def start_daemon(self, node: int) -> None:
        key, settings = self.file(node, "rpc.key"), self.file(node, "settings.yml")
        key.touch(0o600)
        key.write_text(RPC_KEY)
        shutil.copyfile(LAUNCHER.parent / "packaging/serf-handler.yml", settings)
        drop_in = {
            "api.socket": str(self.file(node, "api.sock")),
            "rpc.addr": f"{self.address(node)}:7373",
            "rpc.auth_file": str(key),
            "keyring_file": str(self.file(node, "keyring.json")),
            "peer.listen": f"{self.address(node)}:7947",
        }
        self.write(node, "settings.yml.d/cluster.yml", drop_in | self.workload(node))
        options = [
            f"--conf-dir={self.file(node, 'conf')}",
            f"--api-socket={drop_in['api.socket']}",
            f"--api-listen={self.address(node)}:8500",
            f"--dns-listen={self.address(node)}:8600",
        ]
        self.start(node, "daemon", "env", *self.environment(node), str(LAUNCHER), "agent", f"--config={settings}", *options)


class HealthPage(http.server.BaseHTTPRequestHandler):
    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # A client may only test that the port is open.
            super().handle()

    def do_GET(self) -> None:
        last_contact[f"http://{self.headers['Host']}{self.path}"] = time.monotonic()
        self.send_response_only(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


def with_checks(workload: dict, address: str) -> dict:
    """Starts a web server for each service, and adds its check."""
    for service in workload["services"]:
        url = f"http://{address}:{service['port']}/health"
        last_contact[url] = 0
        service["checks"] = [{"http": url, "interval": "10s"}]
        server = socketserver.ThreadingTCPServer((address, service["port"]), HealthPage)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=[None], daemon=True).start()
    return workload


def receive_heartbeats(receiver: socket.socket) -> None:
    while True:
        if b"WATCHDOG=1" in receiver.recv(4096):
            last_contact[receiver.getsockname()] = time.monotonic()


class CheckedInstalled(Installed):
    def workload(self, node: int) -> dict:
        return with_checks(super().workload(node), self.address(node))

    def environment(self, node: int) -> list[str]:
        """Returns the variables of the package's unit, and receives the heartbeats in place of systemd."""
        path = str(self.file(node, "notify.sock"))
        last_contact[path] = 0
        receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        receiver.bind(path)
        threading.Thread(target=receive_heartbeats, args=[receiver], daemon=True).start()
        return [f"NOTIFY_SOCKET={path}", *re.findall(r"^Environment=(\S+)$", UNIT.read_text(), re.MULTILINE)]


class CheckedConsul(Consul):
    def workload(self, node: int) -> dict:
        return with_checks(super().workload(node), self.address(node))


def resident_mib(pid: int) -> float:
    stats = process_stats()
    return sum(int(stats[one][21]) for one in family(pid, stats)) * os.sysconf("SC_PAGE_SIZE") / 2**20


def main() -> None:
    isolate()
    kinds = [Installed, Consul, CheckedInstalled, CheckedConsul]
    clusters = [kind(FOLDER / str(subnet), Loopback(subnet)) for subnet, kind in enumerate(kinds, 1)]
    for cluster in clusters:
        for node in NODES:
            cluster.boot(node)
        cluster.converge(len(NODES))
    time.sleep(WARM_UP_SECONDS)
    begin = time.monotonic()
    before = {cluster: cluster.cpu_millis() for cluster in clusters}
    time.sleep(SECONDS)
    after = {cluster: cluster.cpu_millis() for cluster in clusters}
    if silent := [target for target, last in last_contact.items() if last < begin]:
        sys.exit(f"no check or heartbeat has arrived for {SECONDS} s at {', '.join(silent)}")

    def report_sum(name: str, suffix: str, cluster: Cluster, nodes: range, *programs: str) -> None:
        groups = [[cluster.processes[node, program].pid for program in programs] for node in nodes]
        millis = [sum(after[cluster][pid] - before[cluster][pid] for pid in pids) for pids in groups]
        report(f"{name}: memory{suffix}", [sum(map(resident_mib, pids)) for pids in groups], "MiB")
        report(f"{name}: CPU usage{suffix}", [used / SECONDS / 10 for used in millis], "%")

    for suffix, ours, consul in ("", *clusters[:2]), (" as installed", *clusters[2:]):
        report_sum("Daemon and Serf agent", suffix, ours, NODES, "daemon", "serf")
        report_sum("Daemon alone", suffix, ours, NODES, "daemon")
        report_sum("Consul client", suffix, consul, NODES[3:], "consul")
        report_sum("Consul server", suffix, consul, NODES[:3], "consul")


if __name__ == "__main__":
    main()
