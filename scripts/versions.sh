# The version of the downloads, in forms that pip and apt put in the same order. scripts/package and scripts/wheel read this file.

# Sets `version`, for pip and for the names of files, and `debian_version`. A pre-release sorts below its release.
choose_version() { # SCRIPT GIVEN
  version=${2/\~\~/.}
  version=${version/\~/-} # Debian's marks of a snapshot and a pre-release
  if [ -z "$version" ]; then
    # A snapshot leads up to the project's version. By its time a later commit is an upgrade.
    version=$(sed -n 's/^version = "\(.*\)"$/\1/p' python/pyproject.toml)
    version+=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M --format=.dev%cd+%h 2>/dev/null || true)
  fi
  if ! [[ $version =~ ^([0-9]+(\.[0-9]+)*)([.-]?(a|b|rc|alpha|beta|dev|post)[.-]?([0-9]*))?(\+[0-9A-Za-z]+([.-][0-9A-Za-z]+)*)?$ ]]; then
    echo "scripts/$1: pip takes a version such as 1.2.3 or 1.2.3-rc1, not $2" >&2
    exit 2
  fi
  local stage=${BASH_REMATCH[4]}
  case "$stage" in
    dev) stage='~~dev' ;;
    a|alpha) stage='~alpha' ;;
    b|beta) stage='~beta' ;;
    rc) stage='~rc' ;;
    post) stage=+post ;;
  esac
  debian_version=${BASH_REMATCH[1]}$stage${BASH_REMATCH[5]}${BASH_REMATCH[6]//-/.}
}
