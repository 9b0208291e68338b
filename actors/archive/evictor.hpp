// Raises the local start along the head's path, by local retention or to make room.
//
// An object may have been in the bucket for hours, so its header is read once more before the disks give up its records.
// Eviction stops at one that is missing. Only a disk that is short of space does not wait for a bucket that is down.
#pragma once

#include "actors/archive/object_chain.hpp"

namespace pessoa::actors {

class evictor {
public:
  evictor(const archive_context& context, object_reader& objects, const object_chain& chain);

  // Requires: the head is the newest object, and its log start is taken over.
  void advance();

  [[nodiscard]] std::optional<instant> next_deadline() const { return pause_.end(context_.now()); }

private:
  [[nodiscard]] offset checked_end() const;
  [[nodiscard]] bool is_due(const protocol::object_header& object) const;
  void find_next();
  void check_next();
  void finish(const result<void>& outcome);
  void raise_to(const protocol::object_header& object);

  const archive_context& context_;
  object_reader& objects_;
  const object_chain& chain_;
  header_ptr checked_, next_;
  size_t unraised_ = 0; // objects that were checked since the last rise
  offset raised_to_{0};
  std::optional<instant> asked_at_; // a request runs
  std::optional<error> failure_;    // of the last one
  retry_pause pause_;
};

} // namespace pessoa::actors
