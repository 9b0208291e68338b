"""What Debian lacks, from conda-forge: Python, the build's tools, and the runtimes of RHEL 9.

Without micromamba or a network a test is skipped.
"""
from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import debian_root
from debian_root import Root


def fetch(what: str, *command: str | Path) -> None:
    if shutil.which("micromamba") is None:
        debian_root.skip(f"micromamba is not installed; it fetches {what} from conda-forge")
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, check=False)
    if done.returncode != 0:
        debian_root.skip(f"micromamba could not install {what}: {done.stdout[-2000:]}")


def install(prefix: str, *packages: str) -> None:
    fetch(" ".join(packages), "micromamba", "create", "--yes", "--prefix", prefix, "--channel", "conda-forge", *packages)


def install_toolchain(root: Root) -> str:
    """Returns the folder with GCC, CMake and Python. It has the same path inside that system, because its files contain that."""
    top = debian_root.memory()
    fetch("GCC, CMake and Python", Path(__file__).resolve().parents[2] / "packaging/toolchain.sh", top)
    subprocess.run(["mount", "--bind", "--mkdir", top, root.at(top)], check=True)
    return f"{top}/bin"


def install_python(root: Root, version: str = "3.14") -> str:
    """Returns its path inside that system."""
    install(root.at("opt/python"), f"python={version}")
    for pattern in "libstdc++.so*", "libgcc_s.so*":  # they would hide the system's
        for runtime in Path(root.at("opt/python/lib")).glob(pattern):
            runtime.unlink()
    return "/opt/python/bin/python"


def use_runtimes_of_rhel_9(*roots: Root) -> None:
    """Replaces the runtimes of these Debian 12 systems with RHEL 9's glibc 2.34 and those of g++ 11. apt no longer works there."""
    prefix = Path(debian_root.memory(), "runtimes")
    install(str(prefix), "sysroot_linux-64=2.34", "libstdcxx-ng=11.2", "libgcc-ng=11.2")
    [glibc] = prefix.glob("*/sysroot/lib64")
    for root in roots:
        root.ok("apt-get", "install", "-y", "--no-install-recommends", "bash-static")  # Debian's bash needs glibc 2.36
        shutil.copy(root.at("bin/bash-static"), root.at("bin/bash"))
        for library in *glibc.glob("*.so*"), prefix / "lib/libstdc++.so.6", prefix / "lib/libgcc_s.so.1":
            replaced = Path(root.at("usr/lib/x86_64-linux-gnu"), library.name)
            replaced.unlink(missing_ok=True)
            shutil.copy(library, replaced)
        assert "version 2.34" in root.ok("/usr/lib/x86_64-linux-gnu/libc.so.6")
        assert b"GLIBCXX_3.4.30" not in Path(root.at("usr/lib/x86_64-linux-gnu/libstdc++.so.6")).read_bytes()
