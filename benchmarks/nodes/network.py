"""The networks on which clusters run. All of them exist only in private namespaces."""

import ctypes
import os
import subprocess
import sys
from collections.abc import Iterable


def isolate() -> None:
    """Restarts this script in private namespaces, so that all processes and interfaces end with it."""
    if os.getpid() != 1:
        isolated = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
        os.execvp("unshare", [*isolated, sys.executable, "-B", *sys.argv])
    shell("ip link set lo up")


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True)


class Loopback:
    """All nodes share the network namespace of this process."""

    def __init__(self, subnet: int = 1) -> None:
        self.subnet = subnet

    def address(self, node: int) -> str:
        return f"127.{self.subnet}.{node // 200}.{node % 200 + 1}"

    def command(self, node: int, *command: str) -> list[str]:
        return list(command)


class Routed:
    """Each node has its own network namespace. The namespace of this process is their router, and reaches all of them."""

    ROUTER = "10.98.0.254"

    def __init__(self, size: int) -> None:
        shell("mount -t tmpfs none /run; echo 1 >/proc/sys/net/ipv4/ip_forward")
        for node in range(size):
            shell(f"""
                ip netns add n{node}
                ip link add to{node} up type veth peer name eth0 netns n{node}
                ip addr add {self.ROUTER} peer {self.address(node)} dev to{node}
                ip -n n{node} link set lo up
                ip -n n{node} link set eth0 up
                ip -n n{node} addr add {self.address(node)} peer {self.ROUTER} dev eth0
                ip -n n{node} route add 10.98.0.0/24 via {self.ROUTER}
            """)

    def address(self, node: int) -> str:
        return f"10.98.0.{node + 1}"

    def command(self, node: int, *command: str) -> list[str]:
        return ["nsenter", f"--net=/run/netns/n{node}", *command]

    def enter(self, node: int) -> None:
        """Moves the calling thread to the network of a node."""
        with open(f"/run/netns/n{node}") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                raise OSError(ctypes.get_errno(), f"cannot enter the network of n{node}")

    def cut_off(self, nodes: Iterable[int]) -> None:
        """Drops all packets between these nodes and the others."""
        side = "{ " + ", ".join(map(self.address, nodes)) + " }"
        shell(f"""nft 'table ip cut {{ chain forward {{
            type filter hook forward priority 0
            ip saddr {side} ip daddr != {side} drop
            ip daddr {side} ip saddr != {side} drop
        }}; }}'""")

    def heal(self) -> None:
        shell("nft delete table ip cut")
