"""Measures the memory and CPU usage of an idle node as init sets it up, and of Consul's agents."""

import pathlib
import shutil
import time

from clusters import LAUNCHER, Cluster, Consul, SerfHandler
from network import Loopback, isolate
from part import FOLDER, report, rounds

NODES = range(rounds(4, 6))
WARM_UP_SECONDS, SECONDS = rounds(2, 90), rounds(3, 30)
RPC_KEY = "benchmark"


class Installed(SerfHandler):
    """Nodes with the package's settings file and the files of the class NodeFiles, at other paths and addresses."""

    serf_settings = {"rpc_auth": RPC_KEY, "skip_leave_on_interrupt": True}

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
        self.start(node, "daemon", str(LAUNCHER), "agent", f"--config={settings}", *options)


def resident_mib(pid: int) -> float:
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().partition("VmRSS:")[2].split()[0]) / 1024


def main() -> None:
    isolate()
    ours, consul = Installed(FOLDER / "serf-handler", Loopback(1)), Consul(FOLDER / "consul", Loopback(2))
    for cluster in ours, consul:
        for node in NODES:
            cluster.boot(node)
        cluster.converge(len(NODES))
    time.sleep(WARM_UP_SECONDS)
    before = ours.cpu_millis() | consul.cpu_millis()
    time.sleep(SECONDS)
    after = ours.cpu_millis() | consul.cpu_millis()

    def report_sum(name: str, cluster: Cluster, nodes: range, *programs: str) -> None:
        groups = [[cluster.processes[node, program].pid for program in programs] for node in nodes]
        report(f"{name}: memory", [sum(map(resident_mib, pids)) for pids in groups], "MiB")
        report(f"{name}: CPU usage", [sum(after[pid] - before[pid] for pid in pids) / SECONDS / 10 for pids in groups], "%")

    report_sum("Daemon and Serf agent", ours, NODES, "daemon", "serf")
    report_sum("Daemon alone", ours, NODES, "daemon")
    report_sum("Consul client", consul, NODES[3:], "consul")
    report_sum("Consul server", consul, NODES[:3], "consul")


if __name__ == "__main__":
    main()
