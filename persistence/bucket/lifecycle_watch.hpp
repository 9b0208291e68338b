// The bucket's lifecycle rules, as last read, for servers that do not announce them in their answers. Thread-safe.
#pragma once

#include "schema/http/s3_messages.hpp"
#include "schema/seams/clock.hpp"

#include <mutex>

namespace pessoa::persistence {

class lifecycle_watch {
public:
  // The rules matter for the folder in which this node writes.
  void on_written(std::string folder);
  // If so, the caller reads the rules and calls on_read(), unless that fails for a reason that may pass.
  bool take_turn_to_read(instant now);
  void on_read(std::vector<s3_expiry_rule> rules, instant now);

  [[nodiscard]] std::optional<std::string> announced() const;

private:
  [[nodiscard]] const s3_expiry_rule* find_rule() const;

  mutable std::mutex mutex_;
  std::string folder_;
  std::vector<s3_expiry_rule> rules_;
  instant read_at_{};
};

} // namespace pessoa::persistence
