// The rows of one partition of a table, each with its last contribution. docs/internals/protocols/tables.md
//
// Invariant: the stored contributions add up to all changes that were sent, because both are committed together and a
// retraction is always a copy of stored bytes.
//
// row_operator.cpp takes records and sends differences, row_refresh.cpp follows the joined tables, and row_reread.cpp
// keeps the position and rereads.
#pragma once

#include "pessoa/streams/join_changes.hpp"
#include "services/streams/core/operators.hpp"
#include "services/streams/core/row_format.hpp"

namespace pessoa::streams {

class row_operator final : public stream_operator {
public:
  row_operator(task_context& context, const detail::row_node& node, store& state);

  // -- records ---

  // Judges the record in hand, and changes no state. False: it has no key, and push() must not follow.
  bool read(const client::received& record);
  // Applies the record that was read last. Its value is not used.
  void push(const element& record, size_t input) override;
  // All records up to the partition's present end are applied.
  void reached_end();

  // -- refreshes ---

  // Must be held for read(), push() and refresh_next(). None: the task waits for the joined tables or for the output.
  std::optional<std::unique_lock<std::mutex>> begin_work();
  // One bounded step of a sweep or a revision. False: there is none to do.
  bool refresh_next(timestamp wall);
  // An estimate, which is 0 only if nothing awaits a refresh.
  [[nodiscard]] uint64_t backlog() const;
  [[nodiscard]] uint64_t bad_rows() const {
    return static_cast<uint64_t>(progress_.bad_rows) + bad_joined_rows_;
  }

  // -- the position and rereads ---

  struct start {
    int64_t position = -1;      // of the input's reader; -1: its start
    std::string reread_cause;   // empty: no reread begins
    bool adopts_output = false; // the output has results of a run that stored no rows
  };
  // Before any work. `group_offset`: -1 for none.
  start resume(int64_t group_offset, bool has_missed_deletions, const std::vector<output_topic>& outputs);
  [[nodiscard]] bool is_rereading() const { return progress_.at != row_progress::step::following; }

  [[nodiscard]] bool compares() const { return is_rereading() && progress_.compares; }
  // If so, pass it every committed record of the output topic in order, and then end the comparison.
  [[nodiscard]] bool awaits_output() const { return progress_.at == row_progress::step::comparing; }
  void compare_with(const client::received& result);
  void end_comparison(bool was_complete);
  // Whether results that cannot be compared are taken as written; otherwise they are written again.
  [[nodiscard]] bool is_first_comparison() const { return progress_.is_first; }

  // A commit also tells whether there is a backlog.
  [[nodiscard]] bool has_changes() const override { return needs_commit_ || had_backlog_ != (backlog() > 0); }
  // With each commit. Returns the offset to commit for the group.
  std::optional<int64_t> save_progress(std::optional<int64_t> position, uint64_t backlog);

private:
  static constexpr char row_space = 'r', index_space = 'i', progress_space = 'p';
  static constexpr size_t index_prefix_bytes = 1 + lookup_bytes;

  static row_entry& row_of(store::slot at) { return *static_cast<row_entry*>(at->value.get()); }
  static std::string_view key_of(store::slot at) { return std::string_view{at.key()}.substr(1); }
  static size_t stored_bytes(std::string_view key, size_t columns, size_t items, size_t lookups);
  store::slot find_row(std::string_view key);

  // row_operator.cpp
  void contribute(const detail::stored_row& row);
  void clear_contribution();
  void pass_long_key(const element& record);
  store::slot store_columns(store::slot at, const element& record);
  bool defer(store::slot at);
  void replace_contribution(store::slot at, const element* record);
  void send_differences(std::string_view before, std::string_view after, bool sends_all, int64_t time);
  void send_change(const group_items& retracted, const group_items& added, int64_t time);
  void write_result(element pattern);
  [[nodiscard]] bool needs_result(const row_entry& row) const;
  void set_bad(store::slot at, bool is_bad, bool was_judged);
  void update_index(std::string_view key, std::string_view before, std::string_view after);
  void note_change(store::slot at);
  void remove(store::slot at);
  void sample_key(std::string_view key);
  void refuse_size(const std::string& what);

  // row_refresh.cpp
  void count_bad_joined_rows();
  void begin_sweep();
  bool sweep_next();
  bool revise_next();
  void refresh(store::slot at);

  // row_reread.cpp
  void load_progress();
  void follow_again();

  const detail::row_node& node_;
  store& state_;
  const bool aggregates_;
  std::string statement_;
  std::optional<detail::join_changes::subscription> joins_;

  row_progress progress_;
  std::optional<row_progress> saved_;
  bool needs_commit_ = false; // although no row and no position may have changed
  bool had_backlog_ = false;  // at the last commit
  uint64_t bad_joined_rows_ = 0;

  // The record that was read last.
  bool has_row_ = false, is_first_read_ = false, is_deferred_ = false, is_computed_ = false;
  std::string columns_;

  detail::contribution made_;
  std::string items_, lookups_; // its bytes

  std::optional<std::string> sweep_from_, revise_from_; // keys of the store
  std::string revise_until_;
  uint64_t unswept_rows_ = 0;
  bool sweeps_first_ = false;
  bool has_opened_ = false;
  std::string key_, change_;
};

} // namespace pessoa::streams
