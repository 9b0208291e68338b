"""usage: symbol_versions.py FILE...

On Debian 12, fails if one of these programs or libraries needs a later glibc or libgcc than RHEL 9 has.
"""
from __future__ import annotations

import platform
import re
import subprocess
import sys
from pathlib import Path

GLIBC_OF_RHEL_9 = {"GLIBC": "2.34"}
RUNTIMES_OF_RHEL_9 = GLIBC_OF_RHEL_9 | {"GCC": "7.0.0"}


def objdump(option: str, file: Path) -> str:
    done = subprocess.run(["objdump", option, file], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"package: {done.stderr.strip()}")
    return done.stdout


def needed_versions(file: Path) -> list[str]:
    return re.findall(r"^ +0x\w+ 0x\w+ \d+ (\S+)$", objdump("--private-headers", file), re.M)


def symbols_of(file: Path, version: str) -> list[str]:
    return re.findall(rf"\({re.escape(version)}\)\s+(\S+)$", objdump("--dynamic-syms", file), re.M)


def numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


def is_within(version: str, limits: dict[str, str]) -> bool:
    family, _, number = version.partition("_")
    if family not in limits:
        return True
    return bool(re.fullmatch(r"[\d.]+", number)) and numbers(number) <= numbers(limits[family])


def glibc_needed(files: list[Path]) -> str:
    found = re.findall(r"\bGLIBC_([\d.]+)", " ".join(version for file in files for version in needed_versions(file)))
    return str(max(found, key=numbers))


def promises_rhel_9() -> bool:
    """The libraries of later systems need a later glibc."""
    system = platform.freedesktop_os_release()
    return (system["ID"], system.get("VERSION_ID")) == ("debian", "12")


def check(files: list[Path], limits: dict[str, str]) -> None:
    too_new = [f"  {file.name} needs {version}, for {', '.join(symbols_of(file, version)) or 'the loader'}\n"
               for file in files for version in needed_versions(file) if not is_within(version, limits)]
    if too_new and promises_rhel_9():
        newest = ", ".join(f"{family}_{number}" for family, number in limits.items())
        sys.exit(f"package: the downloads from Debian 12 must run on RHEL 9, which has at most {newest}, but\n{''.join(too_new)}"
                 "try: avoid these symbols; c++filt shows their names in C++")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    check([Path(word) for word in sys.argv[1:]], RUNTIMES_OF_RHEL_9)
