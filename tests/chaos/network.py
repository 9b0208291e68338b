"""A small network of our own: the test runs in namespaces that go with it, and each node in another, behind a bridge.

Nothing here touches the machine's network: the commands run only after enter() has left it.
"""
from __future__ import annotations

import os
import shutil
import subprocess
import sys

from cluster import DIES_WITH_US, Place

MARK = "PESSOA_CHAOS_INSIDE"
PREFIX = "10.77.0."
PORT = 18880
holders: list[subprocess.Popen[bytes]] = []  # each keeps a node's namespace alive


def enter(kind: str) -> str:
    """Runs this program again in namespaces of its own (of mounts, and of the network if `kind` is net). Returns only when it is inside
    already, with nothing, or when the machine does not allow it, with the reason."""
    if os.environ.get(MARK):
        return ""
    tools = ["unshare", "setpriv"] + (["ip", "nft", "nsenter"] if kind == "net" else ["mount"])
    missing = [tool for tool in tools if shutil.which(tool) is None]
    if missing:
        return f"{', '.join(missing)} not installed (scripts/setup installs them)"
    flags = ["--mount"] + (["--net"] if kind == "net" else [])
    probe = "ip link add hub0 type bridge && nft add table inet probe" if kind == "net" else "mount -t tmpfs probe /mnt"
    why = ""
    as_user = ["--user", "--map-root-user"]
    for begin in (["unshare", *flags], ["unshare", *as_user, *flags]):
        done = subprocess.run([*begin, "sh", "-c", probe], capture_output=True, text=True, check=False)
        if done.returncode == 0:
            os.environ[MARK] = "1"
            os.execvp(begin[0], [*begin, sys.executable, "-B", *sys.argv])
        why = done.stderr.strip()
    return f"this machine gives us no namespaces of our own: {why}"


def places(count: int) -> list[Place]:
    """A namespace for each node, all on one bridge with us. Requires: enter("net")."""
    assert os.environ.get(MARK)
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "hub0", "type", "bridge")
    run("ip", "address", "add", f"{PREFIX}1/24", "dev", "hub0")
    run("ip", "link", "set", "hub0", "up")
    out = []
    for number in range(1, count + 1):
        host = f"{PREFIX}{10 + number}"
        # The holder says when its namespace is there: until then it is in ours.
        holder = subprocess.Popen([*DIES_WITH_US, "unshare", "--net", "sh", "-c", "echo inside; exec sleep infinity"],
                                  stdout=subprocess.PIPE)
        holders.append(holder)
        assert holder.stdout is not None and holder.stdout.readline() == b"inside\n"
        inside = ("nsenter", "--target", str(holder.pid), "--net")
        run("ip", "link", "add", f"port{number}", "type", "veth", "peer", "name", "wire0", "netns", str(holder.pid))
        run("ip", "link", "set", f"port{number}", "master", "hub0", "up")
        run(*inside, "ip", "link", "set", "lo", "up")
        run(*inside, "ip", "address", "add", f"{host}/24", "dev", "wire0")
        run(*inside, "ip", "link", "set", "wire0", "up")
        run(*inside, "nft", "add table inet cut; add chain inet cut from { type filter hook input priority 0; }")
        # Not the flag, which the last release lacks.
        out.append(Place(host, PORT, (*inside, "env", "PESSOA_INSECURE=true")))
    return out


def drop(place: Place, source: str) -> None:
    """What comes from `source` does not arrive at this place, and nobody is told."""
    run(*place.inside, "nft", f"add rule inet cut from ip saddr {source} drop")


def drop_calls(place: Place, port: int) -> None:
    """Connections to this port of the place carry nothing, old or new. Those that the place makes itself work."""
    run(*place.inside, "nft", f"add rule inet cut from tcp dport {port} drop")


def heal(place: Place) -> None:
    run(*place.inside, "nft", "flush chain inet cut from")


def run(*command: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()}")
