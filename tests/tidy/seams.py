"""What comes in from outside only: time, randomness, files, sockets, threads (docs/internals/architecture.md, the seams).

Each pattern carries an example; the self-test plants every one of them, so that none of these lines is dead.
"""
from __future__ import annotations

import re

from tree import File, Report, Rule, Tree

FOLDERS = ("schema/", "protocol/", "persistence/", "actors/", "api/", "kafka/", "client/core/", "services/streams/core/",
           "services/streams/worker/", "client/worker/", "services/connect/runtime/", "services/sql/", "services/types/")

_POSIX = (r"(?<![\w>])::(?:open|openat|creat|read|write|pread|pwrite|preadv|pwritev|readv|writev|fsync|fdatasync|ftruncate|"
          r"truncate|fallocate|posix_fallocate|mmap|unlink|unlinkat|rename|renameat|mkdir|rmdir|stat|fstat|statvfs|flock|"
          r"link|symlink)\s*\(")

PATTERNS = {
    "clocks": [
        (r"\bsystem_clock\b", "auto t = std::chrono::system_clock::now();"),
        (r"\bsteady_clock\b", "auto t = std::chrono::steady_clock::now();"),
        (r"\bhigh_resolution_clock\b", "using c = std::chrono::high_resolution_clock;"),
        (r"\bclock_gettime\b", "clock_gettime(CLOCK_MONOTONIC, &ts);"),
        (r"\bgettimeofday\b", "gettimeofday(&tv, nullptr);"),
        (r"\btimespec_get\b", "timespec_get(&ts, TIME_UTC);"),
        (r"\btime\s*\(\s*(?:nullptr|NULL|0)\s*\)", "auto t = time(nullptr);"),
        (r"\bsystem(?:Precise|Coarse)\w*Clock\b", "auto& c = kj::systemPreciseMonotonicClock();"),
        (r"\bcaf::make_timestamp\b", "auto t = caf::make_timestamp();"),
    ],
    "sleeps": [
        (r"\bsleep_for\b", "std::this_thread::sleep_for(x);"),
        (r"\bsleep_until\b", "std::this_thread::sleep_until(x);"),
        (r"\busleep\s*\(", "usleep(10);"),
        (r"\bnanosleep\s*\(", "nanosleep(&ts, nullptr);"),
        (r"(?<![\w.>])sleep\s*\(\s*\d", "sleep(1);"),
    ],
    "randomness": [
        (r"\brandom_device\b", "std::random_device d;"),
        (r"(?<![\w.>])s?rand\s*\(", "int x = rand();"),
        (r"\bgetrandom\s*\(", "getrandom(p, n, 0);"),
        (r"\barc4random\w*\s*\(", "auto x = arc4random();"),
    ],
    "files": [
        (_POSIX, "int fd = ::open(path, 0);"),
        (r"\bf(?:d|re)?open\s*\(", 'FILE* f = fopen(path, "r");'),
        (r"\bstd::[io]?fstream\b", "std::ofstream out;"),
        (r"\bstd::rename\s*\(", "std::rename(from, to);"),
        (r"\bstd::filesystem\b", "namespace fs = std::filesystem;"),
        (r"^\s*#\s*include\s*<(?:fstream|filesystem|fcntl\.h|sys/mman\.h)>", "#include <fstream>"),
        (r"\bmk[sd]temp\w*\s*\(", "int fd = mkstemp(name);"),
        (r"\bopendir\s*\(", "DIR* d = opendir(path);"),
        (r"\bEnv::Default\s*\(", "auto* env = leveldb::Env::Default();"),
    ],
    "sockets": [
        (r"(?<![\w>])::(?:socket|connect|bind|listen|accept4?|recv|send|recvmsg|sendmsg|poll|epoll_\w+|getaddrinfo)\s*\(",
         "int s = ::socket(1, 1, 0);"),
        (r"^\s*#\s*include\s*<(?:sys/socket\.h|sys/epoll\.h|netdb\.h)>", "#include <sys/socket.h>"),
    ],
    "threads": [
        (r"\bstd::j?thread\b(?!\s*::)", "std::thread t;"),
        (r"\bstd::async\b", "auto f = std::async(g);"),
        (r"\bpthread_create\b", "pthread_create(&t, nullptr, f, nullptr);"),
        (r"\bspawn\s*<[^;(]*\bdetached\b", "sys.spawn<caf::detached>(f);"),
        (r"(?<![\w>])::v?fork\s*\(", "auto p = ::fork();"),
    ],
}
COMPILED = {rule: [re.compile(p, re.M) for p, _ in rows] for rule, rows in PATTERNS.items()}


# The handles of client and streams wait through client/runtime.hpp, or the test kit could not run them.
WAITING_FOLDERS = ("client/", "services/streams/")
WAITS = [
    (r"\bwait_(?:for|until)\s*\(", "signal.wait_for(lock, limit);"),
    (r"\.wait\s*\(\s*\w+\s*(?:\)|,\s*\[)", "signal.wait(lock, [&] { return done; });"),
    (r"\b\w*future(?:\(\))?\.(?:get|wait)\s*\(", "auto x = future.get();"),
    (r"\bthis_thread::(?:sleep|yield)", "std::this_thread::sleep_for(x);"),
    (r"\bstd::j?thread\b(?!\s*::)|\blaunch::async\b", "std::thread t;"),
    (r"(?<![\w>.])(?<!void )run_on\s*\(", "run_on(*loop, task);"),
    (r"\bmake_system_\w+", "auto time = make_system_clock();"),
]


def waits(tree: Tree, report: Report) -> None:
    for file in tree.code:
        if not file.path.startswith(WAITING_FOLDERS) or file.path.endswith("_posix.cpp"):
            continue
        for pattern, _ in WAITS:
            for match in re.finditer(pattern, file.bare):
                report(file.path, file.bare.count("\n", 0, match.start()) + 1, f"{match.group()} bypasses client/runtime.hpp")


def applies(file: File) -> bool:
    return file.is_code and file.path.startswith(FOLDERS) and not file.path.endswith("_posix.cpp")


def names_a_system_header(file: File, pattern: re.Pattern[str]) -> bool:
    """The header of an implementation may name the system's types; calls stand in its source."""
    return file.path.endswith("_posix.hpp") and "include" in pattern.pattern


def seam(rule: str) -> Rule:
    """The check for one row of PATTERNS."""

    def check(tree: Tree, report: Report) -> None:
        for file in tree.files:
            if not applies(file):
                continue
            for pattern in COMPILED[rule]:
                if names_a_system_header(file, pattern):
                    continue
                for match in pattern.finditer(file.bare):
                    # finditer may start on the blank lines that ^\s* swallows
                    at = match.end() - len(match.group().lstrip())
                    line = file.bare.count("\n", 0, at) + 1
                    report(file.path, line, f"{' '.join(match.group().split())} comes in from outside: "
                                            "use the seam, or implement one in a *_posix.cpp")
    return check
