// Raises the local start along the head's path, by local retention or to make room.
//
// An object may have been in the bucket for hours, so its header and length are checked just before the disk gives up its
// records, also when the disk is short of space. Eviction stops at one that fails.
#pragma once

#include "actors/archive/object_chain.hpp"

namespace pessoa::actors {

class evictor {
public:
  evictor(const archive_context& context, object_reader& objects, const object_chain& chain);

  // Requires: the head is the newest object, its log start and the damage note are taken over, and the node may evict.
  void advance();

  [[nodiscard]] std::optional<instant> next_deadline() const;

private:
  [[nodiscard]] offset checked_end() const;
  [[nodiscard]] bool awaits_leader() const { return raised_to_ > context_.log.bounds.local_start; }
  [[nodiscard]] bool is_due(const protocol::object_header& object) const;
  void drop_outdated_checks();
  void find_next();
  void check_next();
  void finish(const result<void>& outcome);
  void raise();

  const archive_context& context_;
  object_reader& objects_;
  const object_chain& chain_;
  header_ptr checked_, next_;
  size_t unraised_ = 0;  // objects that were checked since the last rise
  instant checked_at_{}; // of the first of them
  instant asked_at_{};   // likewise. Where requests are slow, each check is used at once, before it lapses
  offset raised_to_{0};
  bool running_ = false;
  retry_pause pause_;
};

} // namespace pessoa::actors
