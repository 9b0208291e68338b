// The metrics and the readiness of all parts, for one page. Any thread may use it.
#pragma once

#include <map>
#include <mutex>
#include <string>

namespace pessoa::run {

class metrics_board {
public:
  // As program::metrics_output.
  void update(const std::string& part, std::string metrics, std::string not_ready);
  // It has failed, or another process has replaced it.
  void note_end(const std::string& part);
  void remove(const std::string& part);

  // The samples of one name stand together, as Prometheus's format requires.
  [[nodiscard]] std::string metrics() const;
  [[nodiscard]] std::string not_ready() const;

private:
  struct entry {
    std::string metrics, not_ready;
    bool has_ended = false;
  };

  mutable std::mutex mutex_;
  std::map<std::string, entry> entries_;
};

} // namespace pessoa::run
