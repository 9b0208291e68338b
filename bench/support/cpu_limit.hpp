// A cgroup that confines its processes to a share of one core. Making one needs root.
#pragma once

#include <filesystem>
#include <fstream>
#include <functional>
#include <stdexcept>
#include <string>
#include <unistd.h>

namespace pessoa::bench {

class cpu_limit {
public:
  explicit cpu_limit(int percent) {
    static int made = 0;
    constexpr int period_us = 100'000;
    const bool is_unified = std::filesystem::exists("/sys/fs/cgroup/cgroup.controllers");
    root_ = is_unified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/cpu";
    path_ = root_ / ("pessoa-bench-" + std::to_string(getpid()) + "-" + std::to_string(++made));
    std::filesystem::create_directory(path_);
    write(path_ / (is_unified ? "cpu.max" : "cpu.cfs_quota_us"), percent * period_us / 100);
  }
  // It stays while it has a process.
  ~cpu_limit() { rmdir(path_.c_str()); }
  cpu_limit(const cpu_limit&) = delete;
  cpu_limit& operator=(const cpu_limit&) = delete;
  cpu_limit(cpu_limit&&) = delete;
  cpu_limit& operator=(cpu_limit&&) = delete;

  void add(int process) const { write(path_ / "cgroup.procs", process); }

  // The processes that `start` makes begin in it. This one is in the root group afterwards.
  void start_inside(const std::function<void()>& start) const {
    add(getpid());
    start();
    write(root_ / "cgroup.procs", getpid());
  }

private:
  static void write(const std::filesystem::path& file, int value) {
    if (!(std::ofstream{file} << value << std::flush))
      throw std::runtime_error("cannot write " + file.string()
                               + ": a CPU limit needs root, and the cpu controller");
  }

  std::filesystem::path root_, path_;
};

} // namespace pessoa::bench
