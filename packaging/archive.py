"""usage: archive.py STAGE FILE.tar.gz

Makes the archive for any Linux from the trees of the Debian packages, which scripts/package has staged in STAGE. Needs patchelf.
"""
from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from symbol_versions import GLIBC_OF_RHEL_9, check, glibc_needed

HERE = Path(__file__).resolve().parent
PROGRAMS = {"pessoa": "pessoa", "pessoa-streams": "pessoa", "pessoa-console": "pessoa", "pessoa-connect": "pessoa-connect",
            "pessoa-sim": "pessoa-testkit"}  # with their packages
# The host has glibc and OpenSSL. libcurl is the host's too, and is loaded at run time.
FROM_HOST = re.compile(r"(ld-linux[\w-]*|lib(c|m|dl|rt|pthread|resolv|ssl|crypto))\.so\.")
# These come with the package pessoa. They keep their names, because a process must have only one of each.
GCC_RUNTIME = ("libstdc++.so.6", "libgcc_s.so.1")
LOADED_AT_RUN_TIME = "libpq.so.5"
PARQUET_MODULE = "libpessoa_parquet.so"
# Packages whose code is compiled into the programs.
COMPILED_IN = ["libcli11-dev", "libtomlplusplus-dev", "nlohmann-json3-dev", "rapidjson-dev", "libprotobuf-c-dev", "libjs-chart.js",
               "libvalijson-dev"]
INSTALLED_AT = "/opt/pessoa"  # for the units


def run(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"package: {' '.join(map(str, command))} failed: {done.stderr.strip()}")
    return done.stdout


def libraries_of(file: Path) -> dict[str, Path]:
    """By soname: all that it needs, directly or not, and that the host does not provide."""
    found = dict(re.findall(r"^\t(\S+) => (.+?)(?: \(0x\w+\))?$", run("ldd", file), re.M))
    out: dict[str, Path] = {}
    queue = [file]
    while queue:
        for name in run("patchelf", "--print-needed", queue.pop()).split():
            if name not in out and name not in GCC_RUNTIME and not FROM_HOST.match(name):
                out[name] = Path(found[name]).resolve(strict=True)
                queue.append(out[name])
    return out


def private_name(soname: str) -> str:
    """The host's libcurl and OpenSSL need some of the same libraries. Under their usual names, our older copies would hide
    the host's, and a symbol that only the newer version has would be missing."""
    return soname if soname == LOADED_AT_RUN_TIME else soname.replace("lib", "libpessoa-", 1)


def add_libraries(folder: Path) -> list[Path]:
    """Copies the libraries of the folder's programs into it, and makes each file look there. Returns the originals."""
    programs = [folder / name for name in [*PROGRAMS, PARQUET_MODULE]]
    for program in programs:
        run("patchelf", "--set-rpath", "$ORIGIN", program)
    libpq = Path(run("pkg-config", "--variable=libdir", "libpq").strip(), LOADED_AT_RUN_TIME).resolve(strict=True)
    libraries = {LOADED_AT_RUN_TIME: libpq}
    for file in [libpq, *programs]:
        libraries |= libraries_of(file)
    libraries = {name: path for name, path in libraries.items() if path.parent != folder.resolve()}  # Arrow's, from its wheel
    copies = [Path(shutil.copyfile(original, folder / private_name(soname))) for soname, original in libraries.items()]
    for copy in copies:
        run("patchelf", "--set-soname", copy.name, copy)
        run("patchelf", "--set-rpath", "$ORIGIN", copy)
    for file in [*programs, *copies]:
        for name in run("patchelf", "--print-needed", file).split():
            if name in libraries:
                run("patchelf", "--replace-needed", name, private_name(name), file)
    return list(libraries.values())


def package_of(file: Path) -> str:
    # dpkg may know a file of /usr/lib as one of /lib.
    owners = subprocess.run(["dpkg-query", "--search", file, str(file).removeprefix("/usr")], capture_output=True, text=True, check=False)
    if not owners.stdout:
        sys.exit(f"package: {file} belongs to no package, so its licence is not known")
    return owners.stdout.split(":")[0]


def add_licences(folder: Path, libraries: list[Path]) -> None:
    packages = sorted({*COMPILED_IN, *map(package_of, [*libraries, Path("/usr/include/boost/version.hpp")])})
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    for package in packages:
        shutil.copyfile(f"/usr/share/doc/{package}/copyright", folder / f"{package}.txt")
    versions = run("dpkg-query", "--show", "--showformat=${Package}: source package ${source:Package} ${source:Version}\n", *packages)
    (folder / "README").write_text(
        "This archive contains code of the Debian packages below. PACKAGE.txt has the notices of each, and common-licenses/ the\n"
        "licence texts that they refer to. `apt-get source NAME=VERSION` on Debian gets their sources. The libraries in lib/pessoa\n"
        "differ from Debian's only in their sonames, the sonames that they need, and their run path.\n"
        "libstdc++ and libgcc_s are those of the compiler; their notices are in share/doc/pessoa/copyright.gcc.\n"
        f"libarrow and libparquet are Apache Arrow's own builds; their notices are in share/doc/pessoa-connect/arrow.\n\n{versions}")


def add_launchers(top: Path, glibc: str) -> None:
    text = (HERE / "launcher.sh").read_text().replace("@ARCH@", os.uname().machine).replace("@GLIBC@", glibc)
    (top / "bin").mkdir()
    for name in PROGRAMS:
        (top / "bin" / name).write_text(text)
        (top / "bin" / name).chmod(0o755)


def add_units(stage: Path, top: Path) -> None:
    folder = top / "lib/systemd/system"
    folder.mkdir(parents=True)
    for unit in stage.glob("*/lib/systemd/system/*.service"):
        (folder / unit.name).write_text(re.sub(r"/usr/(?=bin/pessoa|share/doc)", INSTALLED_AT + "/", unit.read_text()))


def make(stage: Path, archive: Path) -> None:
    top = stage / "archive" / archive.name.removesuffix(".tar.gz")
    private = top / "lib/pessoa"
    for package in "pessoa", "pessoa-connect":
        shutil.copytree(stage / package / "usr/lib/pessoa", private, dirs_exist_ok=True)
        shutil.copytree(stage / package / "usr/share", top / "share", dirs_exist_ok=True)
    for program, package in PROGRAMS.items():
        shutil.copy(stage / package / "usr/bin" / program, private)
    add_licences(top / "share/licences", add_libraries(private))
    files = sorted(private.iterdir())
    # A compiler that was built on this system has a runtime for its glibc, which no change of our code can lower.
    check([file for file in files if file.name not in GCC_RUNTIME], GLIBC_OF_RHEL_9)
    glibc = glibc_needed(files)
    add_launchers(top, glibc)
    add_units(stage, top)
    shutil.copyfile(HERE / "archive.txt", top / "README")
    run("tar", "--create", "--use-compress-program=gzip -n", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mode=go=rX",
        f"--mtime=@{os.environ.get('SOURCE_DATE_EPOCH', '0')}", "--force-local", "--file", archive, "--directory", top.parent, top.name)
    print(f"package: {archive}: {archive.stat().st_size} bytes, for glibc {glibc} or later")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    make(Path(sys.argv[1]), Path(sys.argv[2]))
