"""Compares etcdctl exec-watch and serf-handler etcd with serf event, on three nodes without the daemon."""

import json
import os
import shlex
import subprocess
import time
import urllib.request
from collections.abc import Callable

from clusters import LAUNCHER, wait_for
from network import isolate
from part import FOLDER, report, rounds

NODES = [FOLDER / f"node{i}" for i in range(3)]
CHANGES = rounds(10, 100)
RESULTS = FOLDER / "exec-watch.log"


def start(log: str, *command: str, **variables: str) -> None:
    with (FOLDER / f"{log}.log").open("a") as out, (FOLDER / f"{log}.err").open("a") as err:
        subprocess.Popen(command, stdout=out, stderr=err, cwd=FOLDER, env=os.environ | variables)


def run(*command: str) -> bytes:
    return subprocess.run(command, capture_output=True, check=True).stdout


def boot() -> None:
    start("etcd", "etcd", "--enable-v2")
    start("coordinator", "serf", "agent", "-node=coordinator", "-bind=127.0.0.1")
    wait_for("Serf and etcd", lambda: run("serf", "members") and run("etcdctl", "cluster-health"))
    for i, node in enumerate(NODES):
        address = f"127.0.1.{i + 1}"
        options = [f"-node={node.name}", f"-bind={address}", f"-rpc-addr={address}:7373", "-join=127.0.0.1", "-tag=products=shop"]
        handler = f"-event-handler=*=echo $SERF_EVENT >>{node.name}.starts; exec {shlex.quote(str(LAUNCHER))} event"
        start(node.name, "serf", "agent", *options, handler, SERF_RPC_ADDR=f"{address}:7373", SERF_HANDLER_CONF_DIR=str(node))
    start("exec-watch", "etcdctl", "exec-watch", "--recursive", "/", "--", str(LAUNCHER), "etcd")
    wait_for("etcdctl", lambda: json.load(urllib.request.urlopen("http://127.0.0.1:2379/v2/stats/store"))["watchers"])
    wait_for("the nodes", lambda: all((node / "services.json").exists() for node in NODES))


def send_event(key: str, number: int) -> None:
    run("serf", "event", "-coalesce=false", "config_updated", json.dumps({"p": "shop", "k": key, "v": number, "c": {"n": number}}))


def set_in_etcd(key: str, number: int) -> None:
    run("etcdctl", "set", f"/shop/{key}", json.dumps({"n": number}))


def measure(send: Callable[[str, int], None], prefix: str) -> float:
    """Returns the seconds until all nodes have the final values. Every fifth change is to the same key."""
    changes = [(f"{prefix}-{number if number % 5 else 0}", number) for number in range(1, CHANGES + 1)]
    begin = time.monotonic()
    for key, number in changes:
        send(key, number)
    for key, number in dict(changes).items():
        wait_for(key, lambda: all(json.loads((node / f"shop/{key}.json").read_text())["n"] == number for node in NODES))
    return time.monotonic() - begin


def take_starts() -> int:
    """Waits until the nodes are idle, and returns the most starts of event on one node since the last call."""
    files = [node.with_suffix(".starts") for node in NODES]
    wait_for("idle nodes", lambda: all(time.time() - file.stat().st_mtime > 3 for file in files))
    most = max(len(file.read_text().split()) for file in files)
    for file in files:
        file.unlink()
    return most


def main() -> None:
    isolate()
    os.environ.update(ETCDCTL_API="2", SERF_HANDLER_CONFIG="/dev/null")
    boot()
    direct = measure(send_event, "event")
    take_starts()
    piped = measure(set_in_etcd, "etcd")
    wait_for("all commands", lambda: len(RESULTS.read_text().split()) == CHANGES)
    report("pipeline: serf event", [direct], "s")
    report("pipeline: exec-watch", [piped], "s")
    report("pipeline: ratio of the times", [piped / direct], "", goal=3)
    report("pipeline: starts of event per change and node", [take_starts() / CHANGES], "")


if __name__ == "__main__":
    main()
