// The rows of one partition of a table, each with its last contribution. docs/internals/protocols/tables.md
//
// Invariant: the stored contributions add up to all that was sent, because both are committed together and a retraction is
// always a copy of stored bytes.
//
// row_operator.cpp reads and stores rows, row_changes.cpp sends the changes of their contributions to the groups,
// row_refresh.cpp sweeps, and row_reread.cpp keeps the position and rereads.
#pragma once

#include "services/streams/core/operators.hpp"
#include "services/streams/core/row_format.hpp"

namespace pessoa::streams {

class row_operator final : public stream_operator {
public:
  // The node and the store must outlive it.
  row_operator(task_context& context, const detail::row_node& node, store& state);

  // -- records ---

  // Judges the record in hand, and changes no state. push() then applies it, and does not use its element's value.
  // False: it has no key, and push() must not follow.
  bool read(const client::received& record);
  void push(const element& record, size_t input) override;
  // All records up to the partition's present end are applied.
  void reached_end();

  // -- refreshes ---

  // One step of a sweep. False: there is none to do.
  bool refresh_next();
  // An estimate, which is 0 only if nothing awaits a refresh.
  [[nodiscard]] uint64_t backlog() const;
  [[nodiscard]] uint64_t bad_rows() const { return static_cast<uint64_t>(progress_.bad_rows); }

  // -- the position and rereads ---

  struct start {
    int64_t position = -1;    // of the input's reader; -1: its start
    std::string reread_cause; // empty: no reread begins
  };
  // Before any work. `group_offset`: -1 for none.
  start resume(int64_t group_offset, bool has_missed_deletions, const std::vector<output_topic>& outputs);
  [[nodiscard]] bool is_rereading() const { return progress_.at != row_progress::step::following; }

  // A commit also tells whether there is a backlog.
  [[nodiscard]] bool has_changes() const override { return needs_commit_ || had_backlog_ != (backlog() > 0); }
  // With each commit. Returns the offset to commit for the group.
  std::optional<int64_t> save_progress(std::optional<int64_t> position, uint64_t backlog);

private:
  static constexpr char row_space = 'r', progress_space = 'p';

  static row_entry& row_of(store::slot at) { return *static_cast<row_entry*>(at->value.get()); }
  static std::string_view key_of(store::slot at) { return std::string_view{at.key()}.substr(1); }

  // -- row_operator.cpp: the record that was read last ---

  void reject_row(const std::string& reason);
  // A remedy.
  [[nodiscard]] std::string pass_version() const;
  // Its key has no row now, and it is not bad.
  [[nodiscard]] bool is_deletion() const { return !has_row_ && !made_.bad; }
  // Whether the row has its columns already, under the present generation.
  [[nodiscard]] bool holds_record(const row_entry& row) const;
  void store_record(store::slot at, int64_t time);
  // Leaves the row to the sweep at the end of the reread. False: it is too large to wait beside its old contribution.
  bool defer(store::slot at);
  // Makes sure that `made_` has its contribution.
  void compute_record(std::string_view key);

  // -- row_operator.cpp: rows and their contributions ---

  void clear_contribution();
  void contribute(const detail::stored_row& row);
  // Puts the bytes of `made_` into `items_`. False: the row would be too large to store with them.
  bool encode_contribution(store::slot at);
  // Requires: encode_contribution(). `was_judged`: the policy for bad records has been applied to the row.
  void store_contribution(store::slot at, bool was_judged);
  store::slot find_row(std::string_view key);
  store::slot add_row(std::string_view key);
  void set_bad(store::slot at, bool is_bad, bool was_judged);
  void note_change(store::slot at);
  void remove(store::slot at);

  // -- row_changes.cpp ---

  // Why the contribution in `made_` makes its row bad, if it does.
  [[nodiscard]] std::optional<std::string> find_fault() const;
  void pass_long_key(std::string_view key);
  void leave_out_large_version(row_entry& row);
  [[noreturn]] void refuse_size(const std::string& what) const;
  // Sends and stores the contribution in `made_`.
  void replace_contribution(store::slot at, int64_t time, bool was_judged);
  void send_differences(std::string_view before, std::string_view after, bool sends_all, int64_t time);
  void send_change(const group_items& retracted, const group_items& added, int64_t time);

  // -- row_refresh.cpp ---

  void begin_sweep();
  void refresh(store::slot at);

  // -- row_reread.cpp ---

  void load_progress();
  void begin_reread(int64_t group_offset);

  const detail::row_node& node_;
  store& state_;
  std::string statement_;

  row_progress progress_;
  std::optional<row_progress> saved_;
  bool needs_commit_ = false; // although no row and no position may have changed
  bool had_backlog_ = false;  // at the last commit

  bool has_row_ = false, is_first_read_ = false; // of the record that was read last
  std::string columns_;                          // likewise
  detail::contribution made_;
  std::string items_;

  std::optional<std::string> sweep_from_; // a key of the store
  uint64_t unswept_rows_ = 0;
  std::string key_, change_;
};

} // namespace pessoa::streams
