"""A Debian of our own, made by debootstrap, for tests that install what users install.

debian_root.py FILE [RELEASE] makes it, by default of this machine's release, and keeps it as a tar; a test unpacks that into memory which
goes with it. Needs root: without it, without network or without debootstrap a test says so and is skipped.
"""
from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
import time

SKIPPED = 77  # SKIP_RETURN_CODE in CMakeLists.txt
INSIDE = "PESSOA_PACKAGES_INSIDE"
PATIENCE = 120.0
FRESH = 7 * 86400.0  # seconds; later the mirror may no longer have what the lists in it name
MEMORY = "/mnt"  # inside, all that we make lies there, and is gone with us


def skip(why: str) -> None:
    print(f"SKIPPED: {why}", flush=True)
    sys.exit(SKIPPED)


def enter() -> None:
    """Runs this program again with mounts and processes of its own, which end with it. Returns when it is inside."""
    if os.environ.pop(INSIDE, ""):
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "pessoa", MEMORY], check=True)
        return
    if os.geteuid() != 0:
        skip("a root directory of another system can be made and entered by root only")
    own = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    probe = subprocess.run([*own, "mount", "-t", "tmpfs", "probe", MEMORY], capture_output=True, text=True, check=False)
    if probe.returncode != 0:
        skip(f"this machine gives us no mounts of our own: {probe.stderr.strip()}")
    os.environ[INSIDE] = "1"
    os.execvp(own[0], [*own, sys.executable, "-B", *sys.argv])


def leave_network() -> None:
    """From here on this process and its children have a network of their own, where every port is free."""
    try:
        os.unshare(os.CLONE_NEWNET)
    except OSError as refusal:
        skip(f"this machine gives us no network of our own: {refusal.strerror}")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def memory() -> str:
    """A directory in memory, with a file system of its own. Requires: enter()."""
    at = tempfile.mkdtemp(dir=MEMORY)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "pessoa", at], check=True)
    return at


class Root:
    """The root directory of a system. Commands run in it."""

    def __init__(self, path: str) -> None:
        self.path = path
        for kind, where in (("proc", "proc"), ("tmpfs", "run"), ("tmpfs", "tmp")):
            subprocess.run(["mount", "-t", kind, kind, self.at(where)], check=True)
        subprocess.run(["mount", "--rbind", "/dev", self.at("dev")], check=True)

    def at(self, path: str) -> str:
        return os.path.join(self.path, path.lstrip("/"))

    def command(self, *words: str) -> list[str]:
        return ["chroot", self.path, "/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C.UTF-8",
                "DEBIAN_FRONTEND=noninteractive", *words]

    def run(self, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(self.command(*words), input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE,
                              check=False)

    def ok(self, *words: str, stdin: bytes = b"") -> str:
        done = self.run(*words, stdin=stdin)
        text = done.stdout.decode(errors="replace")
        assert done.returncode == 0, f"{' '.join(words)}: status {done.returncode}\n{text}"
        return text

    def another(self) -> Root:
        """A copy of it as it is now."""
        to = memory()
        subprocess.run(["cp", "-a", "--one-file-system", f"{self.path}/.", to], check=True)
        return Root(to)


def unpack(tar: str) -> Root:
    """The system that make() made. Requires: enter()."""
    if not os.path.exists(tar):
        skip(f"{tar} was not made (the test 'packages: a Debian of our own' says why)")
    at = memory()
    subprocess.run(["tar", "-xf", tar, "-C", at], check=True)
    for names in ("/etc/hosts", "/etc/resolv.conf"):  # the mirror may be known here only
        if os.path.exists(names):
            shutil.copyfile(names, os.path.join(at, names.lstrip("/")))
    root = Root(at)
    probe = root.run("apt-get", "install", "-y", "--reinstall", "--download-only", "hostname")
    if probe.returncode != 0:
        skip(f"the mirror of Debian does not answer: {probe.stdout.decode(errors='replace').splitlines()[-1]}")
    return root


def mirror() -> tuple[str, str]:
    """The release of this machine, and where its own configuration of apt takes that from."""
    with open("/etc/os-release", encoding="utf-8") as text:
        release = dict(line.rstrip().split("=", 1) for line in text if "=" in line).get("VERSION_CODENAME", "").strip('"')
    targets = subprocess.run(["apt-get", "indextargets", "--format", "$(RELEASE)|$(REPO_URI)|$(COMPONENT)", "Created-By: Packages"],
                             capture_output=True, text=True, check=False).stdout.splitlines()
    for target in targets:
        found, address, component = target.split("|")
        if found == release and component == "main":
            return release, address
    skip(f"apt's configuration names no source of {release or 'this system'}")
    raise AssertionError


def make(tar: str, release: str = "") -> None:
    if os.path.exists(tar) and time.time() - os.path.getmtime(tar) < FRESH:
        print(f"{tar} is there")
        return
    if shutil.which("debootstrap") is None:
        skip("debootstrap is not installed (scripts/setup installs it)")
    own_release, address = mirror()
    release = release or own_release
    at = memory()
    settings = os.path.join(at, "etc/dpkg/dpkg.cfg.d")
    os.makedirs(settings)
    with open(os.path.join(settings, "quick"), "w", encoding="ascii") as file:
        file.write("force-unsafe-io\npath-exclude=/usr/share/locale/*\n")
    done = subprocess.run(["debootstrap", "--variant=minbase", release, at, address], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    if done.returncode != 0:
        last = [line for line in done.stdout.splitlines() if line.startswith(("E:", "W:"))] or done.stdout.splitlines()[-3:]
        skip(f"debootstrap made no system: {' '.join(last)}")
    subprocess.run(["tar", "-C", at, "--exclude=./var/cache/apt/archives/*.deb", "--exclude=./proc/*", "--exclude=./sys/*",
                    "-cf", f"{tar}.new", "."], check=True)
    os.rename(f"{tar}.new", tar)


if __name__ == "__main__":
    enter()
    make(*sys.argv[1:3])
