// One command at a time changes a development cluster. The lock is released by the end of the process at the latest, and
// children do not inherit it.
#pragma once

#include "services/program/descriptor.hpp"
#include "services/program/files.hpp"

#include <fcntl.h>
#include <sys/file.h>

namespace pessoa::dev {

class cluster_lock {
public:
  enum mode { waiting, if_free };

  explicit cluster_lock(const std::string& directory, mode how = waiting) {
    (void)program::make_directories(directory); // a failure is reported when the directory is used
    file_ =
        program::owned_descriptor{::open((directory + "/lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
    held_ = file_ && ::flock(file_.get(), how == waiting ? LOCK_EX : LOCK_EX | LOCK_NB) == 0;
  }

  [[nodiscard]] bool is_held() const { return held_; }

private:
  program::owned_descriptor file_;
  bool held_;
};

} // namespace pessoa::dev
