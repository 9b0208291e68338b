"""Images as folders: a root file system, and the settings of the Containerfile.

The root has the given programs, and this machine's copies of the tools and libraries that Debian's slim image and our packages bring.
"""
import json
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from .layout import IMAGES, ROOT

PROGRAMS = ["pessoa", "pessoa-streams", "pessoa-connect", "pessoa-console"]
TOOLS = ("bash sh env cat ls cp mv rm mkdir ln chmod touch sleep timeout date id echo printf test true false head tail cut tr sort wc seq "
         "tee base64 basename dirname mktemp stat df du find grep sed awk getent hostname").split()
LOADED_LIBRARIES = ["libcurl.so.4", "libpq.so.5"]  # ldd does not show them
DATA = ["/usr/share/zoneinfo", "/usr/lib/ssl/openssl.cnf", "/etc/nsswitch.conf"]
USER_ID, GROUP_ID = 100, 101  # of the package's user, in Debian's image


def folder_of(name):
    return IMAGES / re.sub("[/:@]", "_", name if ":" in name.rpartition("/")[2] else f"{name}:latest")


def containerfile_settings():
    settings = {"ENV": {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, "USER": "0", "WORKDIR": "/"}
    for line in (ROOT / "Containerfile").read_text().replace("\\\n", " ").splitlines():
        keyword, _, rest = line.partition(" ")
        if keyword == "ENV":
            settings["ENV"].update(word.split("=", 1) for word in shlex.split(rest))
        elif keyword in ("ENTRYPOINT", "CMD"):
            settings[keyword] = json.loads(rest)
        elif keyword in ("USER", "WORKDIR"):
            settings[keyword] = rest
    return settings


def copy(source, root, path):
    target = root / str(path).lstrip("/")
    target.parent.mkdir(parents=True, exist_ok=True)
    (shutil.copytree if Path(source).is_dir() else shutil.copy)(source, target)


def libraries_of(programs):
    known = subprocess.run(["ldconfig", "-p"], capture_output=True, text=True, check=True).stdout
    loaded = [path for name in LOADED_LIBRARIES for path in re.findall(rf"\s{re.escape(name)} .*=> (\S+)", known)[:1]]
    linked = subprocess.run(["ldd", *programs, *loaded], capture_output=True, text=True, check=True).stdout
    return {*loaded, *re.findall(r"(/\S+) \(0x", linked)}


def build(name, programs):
    folder = folder_of(name)
    shutil.rmtree(folder, ignore_errors=True)
    root = folder / "root"
    for part in ("bin", "sbin", "lib", "lib64"):
        (root / "usr" / part).mkdir(parents=True)
        (root / part).symlink_to(f"usr/{part}")
    programs = [*programs, *(shutil.which(tool, path="/usr/bin:/bin") for tool in TOOLS)]
    for program in programs:
        copy(program, root, f"usr/bin/{Path(program).name}")
    for path in libraries_of(programs):  # the image's loader knows only the system's folders, and not the compiler's
        copy(path, root, path if path.startswith(("/lib", "/usr/lib")) else f"usr/lib/{Path(path).name}")
    for path in DATA:
        copy(path, root, path)
    (root / "etc/passwd").write_text(f"root:x:0:0::/root:/bin/bash\npessoa:x:{USER_ID}:{GROUP_ID}::/tmp:/usr/sbin/nologin\n")
    (root / "etc/group").write_text(f"root:x:0:\npessoa:x:{GROUP_ID}:\n")
    (root / "tmp").mkdir()
    (root / "tmp").chmod(0o1777)
    (root / "var/lib/pessoa").mkdir(0o750, parents=True)
    shutil.chown(root / "var/lib/pessoa", USER_ID, GROUP_ID)
    (folder / "settings.json").write_text(json.dumps(containerfile_settings()))


def derive(name, original):
    """Makes another image whose files are hard links to those of the original, and returns its root."""
    shutil.rmtree(folder_of(name), ignore_errors=True)
    subprocess.run(["cp", "-al", folder_of(original), folder_of(name)], check=True)
    return folder_of(name) / "root"
