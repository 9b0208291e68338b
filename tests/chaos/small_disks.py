"""A file system for each node, in memory or with ext4, which a test can fill.

Requires: network.enter(), so that the machine sees no mount.
"""
from __future__ import annotations

import errno
import os
import shutil
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import network
from cluster import Node, Place

MIB = 1 << 20
SIZE = 512 * MIB
RESERVE = 16 * MIB
PAGE = 4096


def image_of(disk: Path) -> Path:
    """Only a disk with ext4 has one."""
    return disk.with_suffix(".ext4")


def why_no_ext4() -> str:
    if not shutil.which("mkfs.ext4"):
        return "mkfs.ext4 is not installed (scripts/setup installs it)"
    return "" if os.access("/dev/loop-control", os.W_OK) else "only root can mount a file as a disk, and only where there are loop devices"


def mount(root: str, places: Sequence[Place], cleanup: ExitStack, size: int = SIZE, has_ext4: bool = False) -> list[Place]:
    """The places, with their data on these disks and with RESERVE as their reserve."""
    assert os.environ.get(network.MARK)
    mounted = []
    for number, place in enumerate(places, 1):
        disk = os.path.join(root, f"disk-{number}")
        os.mkdir(disk)
        if has_ext4:
            network.run("mkfs.ext4", "-q", "-m", "0", "-b", str(PAGE), str(image_of(Path(disk))), f"{size // 1024}k")
            network.run("mount", "-o", "loop", str(image_of(Path(disk))), disk)
        else:
            network.run("mount", "-t", "tmpfs", "-o", f"size={size}", "pessoa-chaos", disk)
        cleanup.callback(network.run, "umount", "--lazy", disk)
        mounted.append(replace(place, data=os.path.join(disk, "data"), inside=(*place.inside, "env", f"PESSOA_DISK_RESERVE={RESERVE}")))
    return mounted


def fill(node: Node, free: int) -> None:
    """Leaves so many bytes. A disk in memory shrinks first, so that the file that fills it needs little memory."""
    disk = Path(node.data).parent
    if image_of(disk).exists():
        with (disk / "filler").open("ab") as filler:
            os.posix_fallocate(filler.fileno(), filler.tell(), max(PAGE, shutil.disk_usage(disk).free - free - 32 * MIB))
    else:
        network.run("mount", "-o", f"remount,size={shutil.disk_usage(disk).used + free + 4 * MIB}", str(disk))
    with (disk / "filler").open("ab", buffering=0) as filler:
        try:
            while (excess := shutil.disk_usage(disk).free - free) > 0:
                filler.write(bytes(max(PAGE, min(excess, MIB))))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise


def make_room(node: Node) -> None:
    disk = Path(node.data).parent
    if not image_of(disk).exists():
        network.run("mount", "-o", f"remount,size={SIZE}", str(disk))
    (disk / "filler").unlink()
