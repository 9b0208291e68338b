// Keeps the damage that a leader knows of in the partition's damage note, and takes over that of earlier leaders.
#pragma once

#include "actors/archive/object_reader.hpp"

namespace pessoa::actors {

// A partition without a note has an empty one.
void read_damage_note(const archive_context& context, object_reader::answer<protocol::damage_note> done);

class damage_keeper {
public:
  damage_keeper(const archive_context& context, object_reader& objects);

  void advance();

  // Until then, the object_reader may lack damage that was found.
  [[nodiscard]] bool has_taken_over() const { return saved_.has_value(); }
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }
  [[nodiscard]] std::optional<instant> next_deadline() const { return pause_.end(context_.now()); }

private:
  void take_over();
  void save(protocol::damage_note note);
  void finish(const result<void>& outcome);

  const archive_context& context_;
  object_reader& objects_;
  std::optional<protocol::damage_note> saved_;
  bool running_ = false;
  std::optional<error> failure_;
  retry_pause pause_;
};

} // namespace pessoa::actors
