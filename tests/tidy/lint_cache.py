"""Remembers the files in which clang-tidy found nothing, under a hash of all that decides its findings."""
from __future__ import annotations

import functools
import hashlib
import os
import re
import shutil
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path

CACHE_SECONDS = 30 * 86400
CLANG, CLANG_TIDY = "clang-22", "clang-tidy-22"
_INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*["<]([^">\n]+)', re.M)
_OUR_MACRO = re.compile(r"PESSOA_\w+")


def digest(parts: Iterable[str]) -> str:
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


def stamp_of(path: str) -> str:
    """For an installed file it stands for the whole package, because an upgrade replaces all of its files."""
    status = os.stat(path)
    return f"{path} {status.st_size} {status.st_mtime_ns}"


def system_include_folders() -> list[str]:
    told = subprocess.run([CLANG, "-xc++", "-E", "-v", os.devnull], capture_output=True, text=True, check=True).stderr
    return re.findall(r"^ (/\S+)$", told.partition("search starts here")[2], re.M)


class Fingerprints:
    """No fingerprint has the folder of the work tree in it, so all work trees of a machine share their results."""

    def __init__(self, root: str, build: str, flags: list[str], settings: list[str], exempt: set[str]) -> None:
        """`exempt` has the files whose findings are not reported, as paths from the root."""
        self.root, self.build, self.exempt = root, build, exempt
        self.folders = [found[1] for flag in flags if (found := re.match("(?:-I|-isystem)(.+)", flag))] + system_include_folders()
        flags = [self.portable(flag) for flag in flags if not flag.startswith(("-I", "-isystem"))]
        self.our_macros = {found[0]: flag for flag in flags if (found := _OUR_MACRO.match(flag, 2))}
        self.stamps: dict[str, str] = {}
        self.find = functools.cache(self.find_header)
        self.read = functools.cache(self.read_file)
        tools = [shutil.which(CLANG_TIDY), self.find("version"), self.find("features.h")]  # with the standard libraries
        self.common = digest([*settings, *sorted(set(flags) - set(self.our_macros.values())), *map(stamp_of, filter(None, tools))])

    def portable(self, text: str) -> str:
        return text.replace(self.build, "BUILD").replace(self.root, "ROOT")

    def find_header(self, name: str) -> str | None:
        return next((os.path.normpath(path) for folder in self.folders if os.path.isfile(path := f"{folder}/{name}")), None)

    def read_file(self, path: str) -> tuple[str, set[str]]:
        """The hash of one file, and the files that it includes under any condition."""
        self.stamps[path] = stamp_of(path)
        if not path.startswith((self.root + "/", self.build + "/")):
            return self.stamps[path], set()
        text = Path(path).read_text(errors="replace")
        macros = sorted(self.our_macros[name] for name in self.our_macros.keys() & _OUR_MACRO.findall(text))
        headers: set[str] = set()
        for name in _INCLUDE.findall(text):
            beside = os.path.normpath(os.path.join(os.path.dirname(path), name))
            headers.update(filter(None, [self.find(name), beside if os.path.isfile(beside) else None]))
        return digest([self.portable(path), str(os.path.relpath(path, self.root) in self.exempt), text, *macros]), headers

    def reached_from(self, path: str) -> set[str]:
        queue = [f"{self.root}/{path}"]
        seen = set(queue)
        while queue:
            new = self.read(queue.pop())[1] - seen
            seen |= new
            queue += new
        return seen

    def of(self, path: str) -> str:
        """Changes with the file, with each header that it reaches, also a generated one, and with the settings."""
        return digest([self.common, path, *sorted(self.read(each)[0] for each in self.reached_from(path))])

    def is_unchanged(self, path: str) -> bool:
        """After an edit during the run, clang-tidy may have read another text than the one that was hashed."""
        return all(os.path.exists(each) and stamp_of(each) == self.stamps[each] for each in self.reached_from(path))


def remember(cache: Path, fingerprints: Iterable[str]) -> None:
    """An empty file for each, so that several runs can share the folder."""
    try:
        cache.mkdir(parents=True, exist_ok=True)
        for fingerprint in fingerprints:
            (cache / fingerprint).touch()
    except OSError as failure:
        print(f"lint: the next run starts again, because the cache cannot be written: {failure}")


def forget_unused(cache: Path) -> None:
    for entry in cache.glob("[0-9a-f]" * 64):
        try:
            if time.time() - entry.stat().st_mtime > CACHE_SECONDS:
                entry.unlink()
        except OSError:  # another run was quicker, or the cache is read-only
            pass
