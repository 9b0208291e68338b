"""Copies shared libraries into the package, with their "unique" symbols made weak.

usage: copy_library.py FOLDER LIBRARY...

The dynamic loader shares a symbol with the binding STB_GNU_UNIQUE among all libraries of a process, even private ones. pycapnp contains
another release of Cap'n Proto with the same symbols, so each would destroy its objects with the other's code. The copies are as if
they had been compiled with -fno-gnu-unique. Debian's static libraries are no alternative: they cannot be linked into a module.
"""
import struct
import sys
from pathlib import Path

ELF64_LITTLE_ENDIAN = b"\x7fELF\x02\x01"
SHT_DYNSYM = 11
STB_WEAK, STB_GNU_UNIQUE = 2, 10


def weaken_unique_symbols(image: bytearray) -> None:
    sections, = struct.unpack_from("<Q", image, 0x28)
    section_size, section_count = struct.unpack_from("<HH", image, 0x3A)
    for index in range(section_count):
        kind, offset, size, symbol_size = struct.unpack_from("<4xI16xQQ16xQ", image, sections + index * section_size)
        if kind != SHT_DYNSYM:
            continue
        for st_info in range(offset + 4, offset + size, symbol_size):
            if image[st_info] >> 4 == STB_GNU_UNIQUE:
                image[st_info] = STB_WEAK << 4 | image[st_info] & 0xF


def copy_library(library: Path, copy: Path) -> None:
    image = bytearray(library.read_bytes())
    if not image.startswith(ELF64_LITTLE_ENDIAN):
        sys.exit(f"{library} is not a 64-bit little-endian ELF file: the Python package needs such a Linux, as on x86-64 or AArch64")
    weaken_unique_symbols(image)
    copy.unlink(missing_ok=True)  # a running program may have mapped it
    copy.write_bytes(image)


def main(folder: str, *libraries: str) -> None:
    Path(folder).mkdir(parents=True, exist_ok=True)
    for library in (Path(name).resolve() for name in libraries if not name.endswith(".a")):
        copy_library(library, Path(folder, library.name))


if __name__ == "__main__":
    main(*sys.argv[1:])
