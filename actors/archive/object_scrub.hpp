// Reads a partition's objects in the background, so that the object_reader reports damage which no consumer has met.
#pragma once

#include "actors/archive/object_chain.hpp"
#include "protocol/archive/scrub_schedule.hpp"

namespace pessoa::actors {

class object_scrub {
public:
  // Of --scrub-interval. Stores charge for what is read.
  static constexpr int64_t intervals_per_pass = 30;

  object_scrub(const archive_context& context, object_reader& objects, const object_chain& chain);

  void advance();

  [[nodiscard]] std::optional<instant> next_deadline() const { return is_reading_ ? std::nullopt : due_; }

private:
  void read_block(const header_ptr& object, size_t block);
  void finish(protocol::object_number object, const result<void>& outcome);

  const archive_context& context_;
  object_reader& objects_;
  const object_chain& chain_;
  protocol::scrub_schedule schedule_;
  std::optional<instant> due_; // nullopt: when there is an object
  bool is_reading_ = false;
};

} // namespace pessoa::actors
