"""usage: wheel_libraries.py BUILT_MODULE COPY

Puts the libraries of the Python package's module into the folder lib beside its COPY, under private names, and prints the wheel's
platform tag. auditwheel cannot do that: it leaves libstdc++ to the system, whose own is older than that of GCC 16. All the libraries must
use the wheel's libstdc++, because exceptions pass between them.
"""
import platform
import re
import sys
from pathlib import Path

from archive import private_name, run
from symbol_versions import glibc_needed

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "python"))

from copy_library import copy_library  # noqa: E402

# Every manylinux system has these. A process must have only one libgcc_s, which unwinds its stacks.
FROM_HOST = re.compile(r"lib(c|m|dl|rt|pthread|z|gcc_s)\.so\.")


def libraries_of(module: Path) -> dict[str, Path]:
    """By soname, with those that they need."""
    listed = run("ldd", module)
    if missing := re.findall(r"(\S+) => not found", listed):
        sys.exit(f"wheel: {module} does not find {', '.join(missing)}; put its folder into LD_LIBRARY_PATH")
    return {soname: Path(path) for soname, path in re.findall(r"(\S+) => (/.*) \(0x", listed) if not FROM_HOST.match(soname)}


def main(built: Path, module: Path) -> None:
    libraries = libraries_of(built)
    folder = module.with_name("lib")
    folder.mkdir()
    copies = []
    for soname, original in libraries.items():
        copies.append(copy := folder / private_name(soname))
        copy_library(original, copy)
        run("strip", "--strip-unneeded", copy)
        run("patchelf", "--set-soname", copy.name, copy)
        run("patchelf", "--set-rpath", "$ORIGIN", copy)
    run("patchelf", "--set-rpath", "$ORIGIN/lib", module)
    files = [module, *copies]
    run("patchelf", *(word for soname in libraries for word in ("--replace-needed", soname, private_name(soname))), *files)
    major, minor, *_ = glibc_needed(files).split(".")
    print(f"manylinux_{major}_{minor}_{platform.machine()}")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
