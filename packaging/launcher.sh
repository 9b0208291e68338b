#!/bin/bash
# Runs the program of this name in lib/pessoa, or says what this system lacks for it.
# It is a script of bash because other shells drop environment variables that have a dot or a hyphen in their names.
cannot_run() {
  echo "pessoa: cannot run here: $1" >&2
  echo "try: $2" >&2
  exit 1
}

find_program() {
  local self=${BASH_SOURCE[0]}
  [ ! -L "$self" ] || self=$(readlink -f -- "$self")
  [[ $self == */* ]] || self=./$self
  pessoa_program=${self%/*}/../lib/pessoa/${self##*/}
  [ -f "$pessoa_program" ] || cannot_run "there is no $pessoa_program" "keep bin/ and lib/ together; link to bin/pessoa instead of copying it"
}

check_libraries() {
  local loaded
  # The loader lists the libraries instead of running the program, as for ldd.
  loaded=$(LD_TRACE_LOADED_OBJECTS=1 "$pessoa_program" 2>&1 </dev/null) || loaded+=$'\n(failed)'
  case "$loaded" in
    *"Permission denied"*)
      cannot_run "$pessoa_program may not be executed" "unpack the archive with tar, on a file system that is not mounted with noexec" ;;
    *"version \`GLIBC_"*)
      cannot_run "this system's C library is older than glibc @GLIBC@" "use a newer distribution, or the container image" ;;
    *"version \`GLIBCXX_"*|*"version \`CXXABI_"*|*"version \`GCC_"*|*"libstdc++.so.6 => not found"*|*"libgcc_s.so.1 => not found"*)
      cannot_run "the C++ runtime in ${pessoa_program%/*} is missing, or an older one hides it" \
        "unset LD_LIBRARY_PATH and LD_PRELOAD, or unpack the archive again" ;;
    *"libssl.so.3 => not found"*|*"libcrypto.so.3 => not found"*)
      cannot_run "OpenSSL 3 is not installed" "install the package libssl3, or openssl-libs" ;;
    *"(failed)")
      cannot_run "${loaded%%$'\n'*}" "this archive needs Linux on @ARCH@, with glibc @GLIBC@ or later" ;;
  esac
}

find_program
check_libraries
exec "$pessoa_program" "$@"
