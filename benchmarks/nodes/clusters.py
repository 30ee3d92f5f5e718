"""Clusters of real processes. By default, each node has five services."""

import base64
import contextlib
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterable

from network import Loopback, Routed

LAUNCHER = pathlib.Path(__file__).resolve().parents[2] / "serf-handler"
SERVICES_PER_NODE = 5
SERVICE_NAMES = 20
CONVERGENCE_SECONDS = 300
DNS_PORT = 8600
DNS_TIMEOUT_SECONDS = 2


def services(node: int, prefix: str) -> list[dict]:
    return [
        {"name": f"{prefix}s{(node + i) % SERVICE_NAMES}", "port": 9000 + i, "tags": ["v1"], "meta": {"team": "a"}}
        for i in range(SERVICES_PER_NODE)
    ]


def resolve(server: str, name: str) -> list[str]:
    """Returns the addresses of a name, or none on an error. Over UDP, Consul would return only three."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in [*name.split("."), ""])
    query = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack(">2H", 1, 1)
    try:
        with socket.create_connection((server, DNS_PORT), DNS_TIMEOUT_SECONDS) as connection, connection.makefile("rb") as stream:
            connection.sendall(struct.pack(">H", len(query)) + query)
            response = stream.read(int.from_bytes(stream.read(2), "big"))
    except OSError:
        return []
    # An A record with a compressed name has 16 bytes, and ends with the address.
    records = response[len(query) :][: 16 * int.from_bytes(response[6:8], "big")]
    return [socket.inet_ntoa(address) for (address,) in struct.iter_unpack("12x4s", records)]


def wait_for(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + CONVERGENCE_SECONDS
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except (OSError, subprocess.CalledProcessError):
            pass  # A file or port does not exist yet.
        time.sleep(0.1)
    sys.exit(f"timed out waiting for {what}")


def process_stats() -> dict[int, list[str]]:
    """Returns the fields of /proc/PID/stat that follow the name, for each process."""
    stats = {}
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # The process has ended.
            stats[int(path.name)] = (path / "stat").read_text().rpartition(")")[2].split()
    return stats


def family(pid: int, stats: dict[int, list[str]]) -> list[int]:
    """Returns a process and its descendants."""
    return [pid, *(one for child, fields in stats.items() if int(fields[1]) == pid for one in family(child, stats))]


class Cluster:
    """The processes and files of all nodes."""

    def __init__(self, folder: pathlib.Path, network: Loopback | Routed) -> None:
        self.folder, self.network = folder, network
        self.key = base64.b64encode(os.urandom(32)).decode()
        self.processes: dict[tuple[int, str], subprocess.Popen] = {}

    def boot(self, node: int) -> None:
        raise NotImplementedError

    def workload(self, node: int) -> dict:
        """Returns the settings that depend on the benchmark, such as the services of a node."""
        raise NotImplementedError

    def join_command(self, node: int) -> list[str]:
        """Returns the command that makes a node contact the first one."""
        raise NotImplementedError

    def shows(self, observer: int, nodes: int) -> bool:
        """Returns whether a node has the instances of exactly this many nodes in rotation."""
        raise NotImplementedError

    def broadcasts(self) -> int | None:
        """Returns the number of events and queries so far, if it is known."""
        return None

    def address(self, node: int) -> str:
        return self.network.address(node)

    def file(self, node: int, name: str) -> pathlib.Path:
        return self.folder / f"n{node}" / name

    def write(self, node: int, name: str, content: object) -> str:
        path = self.file(node, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(0o600)
        path.write_text(json.dumps(content))
        return str(path)

    def start(self, node: int, name: str, *command: str) -> None:
        with self.file(node, name + ".log").open("a") as log:
            self.processes[node, name] = subprocess.Popen(self.network.command(node, *command), stdout=log, stderr=log)

    def of(self, nodes: Iterable[int]) -> list[subprocess.Popen]:
        wanted = set(nodes)
        return [process for (node, _), process in self.processes.items() if node in wanted]

    def cpu_millis(self) -> dict[int, int]:
        """Returns the CPU time of each running process and its descendants, by its ID."""
        stats = process_stats()
        return {
            pid: sum(int(ticks) for one in family(pid, stats) for ticks in stats[one][11:15]) * 1000 // os.sysconf("SC_CLK_TCK")
            for pid in (process.pid for process in self.processes.values() if process.poll() is None)
        }

    def converge(self, nodes: int) -> None:
        """Waits until each of the first nodes shows the instances of exactly those nodes."""
        deadline = time.monotonic() + CONVERGENCE_SECONDS
        waiting = list(range(nodes))
        while waiting:
            with contextlib.suppress(OSError):  # The node has not started yet.
                if self.shows(waiting[-1], nodes):
                    waiting.pop()
                    continue
            if time.monotonic() > deadline:
                sys.exit(f"n{waiting[-1]} does not show the instances of {nodes} nodes after {CONVERGENCE_SECONDS} s")
            time.sleep(0.2)

    def kill(self, nodes: Iterable[int]) -> None:
        for process in self.of(nodes):
            process.kill()
            process.wait()


class SerfHandler(Cluster):
    """Serf agents and daemons with encryption, the peer port and the HTTP API."""

    serf_settings: dict[str, object] = {}

    def tags(self, node: int) -> dict[str, str]:
        return {"products": "shop"}

    def workload(self, node: int) -> dict:
        return {"services": services(node, "shop/")}

    def join_command(self, node: int) -> list[str]:
        return ["serf", "join", f"-rpc-addr={self.address(node)}:7373", self.address(0)]

    def start_serf(self, node: int) -> None:
        settings = {
            "node_name": f"n{node}",
            "bind": self.address(node),
            "rpc_addr": f"{self.address(node)}:7373",
            "keyring_file": self.write(node, "keyring.json", [self.key]),
            "retry_join": [self.address(0)] if node else [],
            "retry_interval": "1s",
            "tags": self.tags(node),
            **self.serf_settings,
        }
        priority = ["nice", "-n", "-10"]  # As in the unit that init writes.
        self.start(node, "serf", *priority, "serf", "agent", "-config-file", self.write(node, "serf.json", settings))

    def start_daemon(self, node: int) -> None:
        settings = {
            "conf_dir": str(self.file(node, "conf")),
            "keyring_file": str(self.file(node, "keyring.json")),
            "rpc.addr": f"{self.address(node)}:7373",
            "peer.listen": f"{self.address(node)}:7947",
            "api.listen": f"{self.address(node)}:8500",
            **self.workload(node),
        }
        self.start(node, "daemon", str(LAUNCHER), "agent", "--config", self.write(node, "settings.yml", settings))

    def restart_daemon(self, node: int) -> None:
        self.processes[node, "daemon"].terminate()
        self.processes[node, "daemon"].wait()
        self.start_daemon(node)

    def boot(self, node: int) -> None:
        self.start_serf(node)
        self.start_daemon(node)

    def shows(self, observer: int, nodes: int) -> bool:
        found = json.loads(self.file(observer, "conf/services.json").read_text()).get("shop", {})
        return sum(map(len, found.values())) == nodes * SERVICES_PER_NODE

    def broadcasts(self) -> int:
        if not self.processes:
            return 0
        info = subprocess.check_output(["serf", "info", "-format=json", f"-rpc-addr={self.address(0)}:7373"], timeout=60)
        clocks = json.loads(info)["serf"]
        return int(clocks["event_time"]) + int(clocks["query_time"]) - 2  # Both start at 1.

    def run(self, *arguments: str, stdin: str = "") -> None:
        """Runs a command on the first node, and exits if it fails."""
        command = [str(LAUNCHER), *arguments, "--config", str(self.file(0, "settings.yml"))]
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=600, check=False)
        if result.returncode:
            sys.exit(f"serf-handler {' '.join(arguments)} failed:\n{result.stdout}{result.stderr}")


class Consul(Cluster):
    """Consul agents, of which three are servers."""

    def workload(self, node: int) -> dict:
        return {"services": services(node, "")}

    def join_command(self, node: int) -> list[str]:
        return ["consul", "join", f"-http-addr={self.address(node)}:8500", self.address(0)]

    def boot(self, node: int) -> None:
        settings = {
            "node_name": f"n{node}",
            "bind_addr": self.address(node),
            "client_addr": self.address(node),
            "data_dir": str(self.file(node, "data")),
            "encrypt": self.key,
            "retry_join": [self.address(0)],
            "retry_interval": "1s",
            "disable_update_check": True,
            "disable_host_node_id": True,
            "log_level": "err",
            **self.workload(node),
        } | ({"server": True, "bootstrap_expect": 3} if node < 3 else {})
        self.start(node, "consul", "consul", "agent", "-config-file", self.write(node, "consul.json", settings))

    def shows(self, observer: int, nodes: int) -> bool:
        if observer:  # All nodes read the servers' catalog.
            return True
        url = f"http://{self.address(0)}:8500/v1/health/service/s%d?passing"
        found = sum(len(json.load(urllib.request.urlopen(url % i, timeout=20))) for i in range(SERVICE_NAMES))
        return found == nodes * SERVICES_PER_NODE
