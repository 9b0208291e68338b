// Adds objects to a partition's chain, one at a time: when enough records wait, when they have waited long enough, when a
// disk needs room, or to publish the log start.
#pragma once

#include "actors/archive/object_chain.hpp"

namespace pessoa::actors {

class uploader {
public:
  uploader(const archive_context& context, object_reader& objects, object_chain& chain);

  void advance();

  [[nodiscard]] archive_report::state state() const { return state_; }
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }
  [[nodiscard]] std::optional<instant> waiting_since() const { return waiting_since_; }
  [[nodiscard]] std::optional<instant> next_deadline() const;

private:
  struct upload;
  using upload_ptr = std::shared_ptr<upload>;

  void note_waiting_records();
  // False while a chain that does not continue this log stands in the way.
  bool has_settled_fork();
  // False while the leader is still to take over the newest object's log start.
  bool has_inherited_start();
  void rehearse();
  void report_loss();
  [[nodiscard]] std::optional<protocol::object_header> plan() const;
  [[nodiscard]] bool has_records() const;
  [[nodiscard]] bool is_due() const;
  void wait(archive_report::state why);

  void begin(upload_slots::ticket slot);
  void read_next_block(const upload_ptr& object);
  void send(const upload_ptr& object);
  void finish(const result<void>& outcome);

  const archive_context& context_;
  object_reader& objects_;
  object_chain& chain_;
  archive_report::state state_ = archive_report::state::listing;
  bool running_ = false;
  bool has_inherited_wait_ = false;
  std::optional<error> failure_;
  retry_pause pause_;
  std::optional<instant> waiting_since_;        // of records
  std::optional<instant> news_since_;           // of a header
  protocol::object_number confirmed_loss_ = -1; // the newest object when the controller agreed
  offset requested_start_{0};
};

} // namespace pessoa::actors
