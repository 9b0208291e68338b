// The bucket's lifecycle rules, as last read, for servers that do not announce them in their answers. Thread-safe.
#pragma once

#include "schema/http/s3_messages.hpp"
#include "schema/seams/clock.hpp"

#include <mutex>

namespace pessoa::persistence {

class lifecycle_watch {
public:
  // `is_vouched_for`: the operator says that there is no rule, which holds unless one is read.
  explicit lifecycle_watch(bool is_vouched_for) : is_vouched_for_(is_vouched_for) {}

  // The rules matter for the folder in which this node writes.
  void on_written(std::string folder);
  // If so, the caller reads the rules, and calls one of the next two. Until one was called, every caller has to.
  bool take_turn_to_read(instant now);
  void on_read(std::vector<s3_expiry_rule> rules, instant now);
  // The rules that are known stay.
  void on_failed(const error& why, instant now);

  [[nodiscard]] std::optional<std::string> announced() const;
  // The reason why the rules are not known.
  [[nodiscard]] std::optional<std::string> doubt() const;

private:
  [[nodiscard]] const s3_expiry_rule* find_rule() const;

  const bool is_vouched_for_;
  mutable std::mutex mutex_;
  std::string folder_;
  std::vector<s3_expiry_rule> rules_;
  std::optional<std::string> doubt_;
  std::optional<instant> read_at_; // nullopt: no attempt has ended yet
  instant trusted_until_{};        // through failures that may pass
};

} // namespace pessoa::persistence
