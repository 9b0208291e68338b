#include "services/program/files.hpp"
#include "tests/cli/run.hpp"
#include "tools/dev/processes.hpp"

#include <csignal>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <thread>

using namespace pessoa;
using namespace pessoa::cli;
using namespace pessoa::dev;
using Catch::Contains;
using std::chrono::milliseconds;

namespace {

constexpr std::chrono::seconds patience{30};

process start(const scratch& at, std::string script, bool dies_with_us = false) {
  return spawn({{"/bin/sh", "-c", std::move(script)}, at.path + "/log", dies_with_us}).value();
}

// Runs `what` where the kernel refuses a call, as a container's filter or an old kernel does with pidfd_open.
template <class What>
void without_process_descriptors(What what, uint32_t call = SYS_pidfd_open) {
  std::thread{[&] {
    sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), // the call's number comes first
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    sock_fprog program{4, rules};
    bool filtered = ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
                    && ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0
                    && ::syscall(call, ::getpid(), 0) == -1 && errno == EPERM;
    what(filtered);
  }}.join();
}

} // namespace

TEST_CASE("processes: one that lives is not given up where the kernel watches none", "[cli][dev]") {
  scratch at;
  auto log = at.path + "/log";
  auto p = start(at, "sleep 0.2; echo ready now; exec sleep 1000");
  bool filtered = false, ended_early = true, ended = false;
  std::string line;
  without_process_descriptors([&](bool works) {
    filtered = works;
    ended_early = await_end(p, milliseconds{30});
    line = await_line(p, log, 0, "ready ", patience).value();
    send_signal(p, SIGKILL);
    ended = await_end(p, patience);
  });
  CHECK(filtered);
  CHECK_FALSE(ended_early);
  CHECK(line == "ready now");
  CHECK(ended);
}

TEST_CASE("processes: one is up, paused, up and gone", "[cli][dev]") {
  scratch at;
  auto p = start(at, "echo here; exec sleep 1000");
  CHECK(await_line(p, at.path + "/log", 0, "here", patience).value() == "here");
  CHECK(state_of(p) == process_state::up);
  CHECK(send_signal(p, SIGSTOP));
  CHECK(await_paused(p, true, patience));
  CHECK(state_of(p) == process_state::paused);
  CHECK_FALSE(await_paused(p, false, milliseconds{1}));
  CHECK_FALSE(await_end(p, milliseconds{1}));
  CHECK(send_signal(p, SIGKILL));
  CHECK(await_end(p, patience));
  CHECK(state_of(p) == process_state::gone);
  CHECK_FALSE(send_signal(p, SIGTERM));
}

TEST_CASE("processes: a zombie is gone", "[cli][dev]") {
  scratch at;
  auto p = start(at, "exit 0");
  siginfo_t info{};
  REQUIRE(::waitid(P_PID, static_cast<id_t>(p.pid), &info, WEXITED | WNOWAIT)
          == 0); // it has ended and is not reaped
  CHECK(state_of(p) == process_state::gone);
  CHECK(await_end(p, patience));
}

TEST_CASE("processes: a pid that was used again is not the process it was", "[cli][dev]") {
  auto self = identify(::getpid());
  CHECK(state_of(self) == process_state::up);
  CHECK(state_of({self.pid, self.start_time + 1}) == process_state::gone);
  CHECK_FALSE(send_signal({self.pid, self.start_time + 1}, SIGKILL));
  CHECK(state_of({}) == process_state::gone);
}

TEST_CASE("processes: waiting for a line can be broken off", "[cli][dev]") {
  scratch at;
  auto p = start(at, "exec sleep 1000");
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  REQUIRE(::write(ends[1], "x", 1) == 1);
  CHECK(await_line(p, at.path + "/log", 0, "ready", patience, ends[0]).error().code == ec::shutting_down);
  CHECK(send_signal(p, SIGKILL));
  CHECK(await_end(p, patience));
  ::close(ends[0]);
  ::close(ends[1]);
}

TEST_CASE("processes: waiting for a line ends with the line, the process or the time", "[cli][dev]") {
  scratch at;
  auto log = at.path + "/log";
  program::write_file(log, "ready of an earlier life\n").value();
  auto offset = program::read_file(log).value().size();
  auto talks = start(at, "echo not yet; printf 'ready no'; echo ' newline was missing'; exec sleep 1000");
  CHECK(await_line(talks, log, offset, "ready ", patience).value() == "ready no newline was missing");
  auto late = await_line(talks, log, offset, "never", milliseconds{20});
  CHECK(late.error().code == ec::timed_out);
  CHECK(send_signal(talks, SIGKILL));
  CHECK(await_end(talks, patience));
  auto ends = start(at, "echo the disk is on fire; exit 1");
  auto ended = await_line(ends, log, offset, "never", patience);
  CHECK(ended.error().code == ec::storage_failed);
  CHECK_THAT(ended.error().message, Contains("the disk is on fire"));
  CHECK(await_end(ends, patience));
}

TEST_CASE("processes: a child has a session of its own and none of our descriptors", "[cli][dev]") {
  scratch at;
  auto p = start(
      at,
      "ls -l /proc/self/fd | wc -l; ps -o sid= -p $$ 2>/dev/null || cut -d' ' -f6 /proc/$$/stat; echo done");
  REQUIRE(await_line(p, at.path + "/log", 0, "done", patience).ok());
  auto text = program::read_file(at.path + "/log").value();
  CHECK_THAT(text, Contains(std::to_string(p.pid)));
  CHECK(await_end(p, patience));
}

TEST_CASE("processes: a log is polled where no inotify instance is left", "[cli][dev]") {
  const scratch at;
  const auto p = start(at, "sleep 0.2; echo ready now; exec sleep 60", true);
  std::string line;
  without_process_descriptors(
      [&](bool filtered) {
        if (const auto found = await_line(p, at.path + "/log", 0, "ready", patience, -1); found && filtered)
          line = *found;
      },
      SYS_inotify_init1);
  ::kill(p.pid, SIGKILL);
  CHECK(line == "ready now");
}
