"""A network namespace for a whole test file, where every port is free and the only address is the loopback."""
import os
import subprocess
import sys

INSIDE = "PESSOA_OWN_NETWORK"
SKIPPED = 77  # SKIP_RETURN_CODE in CMakeLists.txt


def enter():
    """Runs this program again in a network of its own. Returns when it is inside."""
    if os.environ.pop(INSIDE, ""):
        return
    why = ""
    for user in ([], ["--user", "--map-root-user"]):
        begin = ["unshare", *user, "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        probe = subprocess.run([*begin, "true"], capture_output=True, text=True, check=False)
        if probe.returncode == 0:
            os.environ[INSIDE] = "1"
            os.execvp(begin[0], [*begin, sys.executable, "-B", *sys.argv])
        why = probe.stderr.strip()
    print(f"SKIPPED: this machine gives us no network of our own: {why}")
    sys.exit(SKIPPED)
