"""The three ways in which a node writes its journal. Only ext4 and XFS allow the first two, so the nodes get disks with ext4."""
from __future__ import annotations

import ctypes
import errno
import struct
from collections.abc import Sequence

from cluster import Node
from disks import expect
from sites import counter_at

RING, RING_REFUSED, OFF = MODES = ("io_uring", "io_uring-refused", "off")

SYS_IO_URING_SETUP = 425  # on every architecture that Debian releases for, except MIPS
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
BPF_LOAD_WORD, BPF_JUMP_IF_EQUAL, BPF_RETURN = 0x20, 0x15, 0x06
SECCOMP_RET_ERRNO, SECCOMP_RET_ALLOW = 0x0005_0000, 0x7FFF_0000


class FilterProgram(ctypes.Structure):
    _fields_ = [("length", ctypes.c_ushort), ("instructions", ctypes.c_char_p)]


def refuse_io_uring() -> None:
    """For this thread and all processes that it starts from now on, with the error that a container's seccomp profile gives."""
    def instruction(code: int, operand: int, skipped_if_true: int = 0) -> bytes:
        return struct.pack("=HBBI", code, skipped_if_true, 0, operand)

    instructions = [instruction(BPF_LOAD_WORD, 0),
                    instruction(BPF_JUMP_IF_EQUAL, SYS_IO_URING_SETUP, skipped_if_true=1),
                    instruction(BPF_RETURN, SECCOMP_RET_ALLOW),
                    instruction(BPF_RETURN, SECCOMP_RET_ERRNO | errno.EPERM)]
    program = FilterProgram(len(instructions), b"".join(instructions))
    prctl = ctypes.CDLL(None, use_errno=True).prctl
    prctl.argtypes = [ctypes.c_int, *[ctypes.c_ulong] * 4]
    for option, first, second in (PR_SET_NO_NEW_PRIVS, 1, 0), (PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(program)):
        if prctl(option, first, second, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "the seccomp filter was refused")


def node_flags(mode: str) -> tuple[str, ...]:
    return "--async-journal", "off" if mode == OFF else "on", "--metrics-open", "on"


def check_mode(mode: str, nodes: Sequence[Node]) -> None:
    """Requires: the nodes have been under load since their start."""
    rounds = sum(counter_at(node.address(2), "pessoa_storage_async_rounds_total") for node in nodes)
    expect((rounds > 0) == (mode == RING), f"in the mode {mode}, {rounds:.0f} commits used io_uring")
    for node in nodes:
        with open(f"{node.home}/log", errors="replace") as log:
            is_refused = "io_uring is not available" in log.read()
        expect(is_refused == (mode == RING_REFUSED), f"in the mode {mode}, io_uring is refused to node {node.id}: {is_refused}")
    print(f"chaos: the journal's mode is {mode}; {rounds:.0f} commits used io_uring before the faults", flush=True)
