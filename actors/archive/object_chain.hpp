// An archiver's knowledge of its partition in the bucket: the newest object, the head, and the records behind the head.
//
// It comes from listings alone. The answer to an upload proves nothing, since the request may have been delayed until its
// number was used and deleted.
#pragma once

#include "actors/archive/object_reader.hpp"

namespace pessoa::actors {

class object_chain {
public:
  object_chain(const archive_context& context, object_reader& objects);

  // Lists if that is due, and measures the log behind the head.
  void advance();
  // A new listing is needed. The old one stays good for reading.
  void invalidate() { is_current_ = false; }

  [[nodiscard]] bool is_known() const { return is_known_ && !is_from_other_store(); }
  // An object that did not fit may do so once the log start has passed it.
  [[nodiscard]] bool is_current() const {
    return is_current_ && !is_from_other_store()
           && (head_ == newest_ || compared_start_ == context_.log.bounds.log_start);
  }
  [[nodiscard]] const header_ptr& newest() const { return newest_; }
  [[nodiscard]] const header_ptr& head() const { return head_; }
  // The head. Without one, the newest intact object of this log's history, whose path can still be read.
  [[nodiscard]] const header_ptr& readable() const { return head_ != nullptr ? head_ : readable_; }
  [[nodiscard]] protocol::chain_tip tip() const { return {newest_.get(), head_.get()}; }
  // Where the next upload would begin.
  [[nodiscard]] offset waiting_from() const {
    return std::max(tip().uploaded_end(), context_.log.bounds.local_start);
  }
  // Of the records from there on. Never too much.
  [[nodiscard]] log_backlog backlog() const {
    return measured_from_ == waiting_from() ? backlog_ : log_backlog{};
  }
  // Of the last listing.
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }
  [[nodiscard]] std::optional<instant> next_deadline() const {
    return is_current_ && !is_from_other_store() ? std::nullopt : pause_.end(context_.now());
  }

private:
  // The node has found its catalog since an empty listing began, so that may have been of a directory without its mount.
  [[nodiscard]] bool is_from_other_store() const {
    return newest_ == nullptr && !was_confirmed_ && context_.access().is_confirmed();
  }
  void list();
  void try_as_head(const header_ptr& newest, const header_ptr& candidate);
  void try_number(const header_ptr& newest, protocol::object_number number);
  void found(header_ptr newest, header_ptr head);
  void try_as_readable(const result<header_ptr>& candidate, std::function<void()> done);
  void fail(const error& why);
  void announce();
  void measure();

  const archive_context& context_;
  object_reader& objects_;
  header_ptr newest_, head_, readable_;
  offset compared_start_{0};
  bool is_announced_ = true;
  bool lists_confirmed_ = false,
       was_confirmed_ = false; // the bucket, when the running and the last listing began
  bool is_known_ = false, is_current_ = false, listing_ = false;
  std::optional<error> failure_;
  retry_pause pause_;

  log_backlog backlog_;
  offset measured_from_ = no_offset, measured_stable_ = no_offset;
  bool measuring_ = false;
};

} // namespace pessoa::actors
