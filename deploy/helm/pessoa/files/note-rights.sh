set -eu
mkdir /tmp/rights
# Takes the name of a worker, and the arguments that print its rights.
note_rights() {
  pessoa "${@:2}" > "/tmp/rights/$1" || { echo "mend the values of $1" >&2; exit 2; }
}
