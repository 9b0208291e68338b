#!/usr/bin/env bash
# Installs conda-forge's GCC, CMake and Python for a bare Debian, whose own are too old.
set -euo pipefail
[[ $# -eq 1 && $1 == /* ]] || { echo "usage: toolchain.sh ABSOLUTE_FOLDER; then put its bin/ first on the PATH" >&2; exit 2; }
command -v micromamba >/dev/null || { echo "toolchain: micromamba is missing; put it on the PATH" >&2; exit 1; }
top=$1 processor=$(uname -m) python=$(<"$(dirname "$0")/../.python-version")
platform=linux-${processor/x86_64/64}
create() { micromamba create --yes --quiet --channel conda-forge --prefix "$@"; }

# Programs get the compiler's lib/ as their run path. So it holds no other packages, whose libraries would hide Debian's.
create "$top/gcc" --no-deps {gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}_"$platform"=16 {binutils,ld}_impl_"$platform" \
  libgcc=16 libstdcxx=16
create "$top/tools" cmake=4.4 "python=$python"

mkdir -p "$top/bin"
ln -sf "$top"/tools/bin/{cmake,ctest,python3,"python$python"} "$top/bin"
# The compiler takes glibc and all other libraries from the system, and must be told of Debian's multiarch folders.
printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$processor" >"$top/debian.specs"
for name in cc gcc c++ g++; do
  printf '#!/bin/sh\nexec "%s" --sysroot=/ -specs="%s" "$@"\n' "$top/gcc/bin/$processor-conda-linux-gnu-$name" "$top/debian.specs" \
    >"$top/bin/$name"
  chmod +x "$top/bin/$name"
done
