// Deletes a partition's dead objects: after each rise of the path's beginning, once in each epoch, and daily, because a
// late upload can bring one back.
#pragma once

#include "actors/archive/object_chain.hpp"

namespace pessoa::actors {

class object_sweeper {
public:
  static constexpr int64_t intervals_per_sweep = 144;

  object_sweeper(const archive_context& context, const object_chain& chain);

  void advance();

  // No object below this one's path is left, but abandoned ones.
  [[nodiscard]] bool has_swept(const protocol::object_header& newest) const {
    return newest.first == 0 || (!running_ && newest_ != nullptr && newest_->first == newest.first);
  }
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }
  [[nodiscard]] std::optional<instant> next_deadline() const { return pause_.end(context_.now()); }

private:
  void list_after(const std::string& key);
  void delete_next();
  void finish(const result<void>& outcome);

  const archive_context& context_;
  const object_chain& chain_;
  header_ptr newest_; // of the running sweep, or of the last one that has finished
  instant began_{};
  bool running_ = false;
  object_listing page_;
  size_t next_ = 0; // of the page
  std::optional<error> failure_;
  retry_pause pause_;
};

} // namespace pessoa::actors
