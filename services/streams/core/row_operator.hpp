// The rows of one partition of a table, each with its last contribution. docs/internals/protocols/tables.md
//
// This class stores the rows, and decides when to refresh them. Two operators derive from it and send the contributions on:
// group_row_operator.cpp as changes of groups, and result_row_operator.hpp as results.
//
// Invariant: the stored contributions add up to all that was sent, because both are committed together and a retraction is
// always a copy of stored bytes.
//
// row_operator.cpp reads and stores rows, row_refresh.cpp follows the joined tables, and row_reread.cpp keeps the position
// and rereads.
#pragma once

#include "pessoa/streams/join_changes.hpp"
#include "services/streams/core/operators.hpp"
#include "services/streams/core/row_format.hpp"

namespace pessoa::streams {

class row_operator : public stream_operator {
public:
  // -- records ---

  // Judges the record in hand, and changes no state. push() then applies it, and does not use its element's value.
  // False: it has no key, and push() must not follow.
  bool read(const client::received& record);
  // All records up to the partition's present end are applied.
  virtual void reached_end();

  // -- refreshes ---

  // Must be held for read(), push() and refresh_next(). None: the task waits for the joined tables.
  std::optional<std::unique_lock<std::mutex>> begin_work();
  // One bounded step of a sweep or a revision. False: there is none to do.
  virtual bool refresh_next(timestamp wall);
  // An estimate, which is 0 only if nothing awaits a refresh.
  [[nodiscard]] uint64_t backlog() const;
  [[nodiscard]] uint64_t bad_rows() const {
    return static_cast<uint64_t>(progress_.bad_rows) + bad_joined_rows_;
  }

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

protected:
  static constexpr const char* too_large_reason = "its row and all that it contributes have more than 1 MiB";

  row_operator(task_context& context, const detail::row_node& node, store& state);

  // Why the contribution in `made_` makes its row bad, if it does.
  [[nodiscard]] virtual std::optional<std::string> find_fault() const = 0;
  // Sends and stores the contribution in `made_`, which no record has caused.
  virtual void send_refreshed(store::slot at) = 0;
  virtual void begin_reread(int64_t group_offset);
  [[nodiscard]] virtual int64_t offset_to_commit() const { return progress_.position; }

  // -- the record that was read last ---

  // Its key has no row now, and it is not bad.
  [[nodiscard]] bool is_deletion() const { return !has_row_ && !made_.bad; }
  // Whether the row has its columns already, under the present generation.
  [[nodiscard]] bool holds_record(const row_entry& row) const;
  void store_record(store::slot at, int64_t time);
  // Leaves the row to the sweep at the end of the reread. False: it is too large to wait beside its old contribution.
  bool defer(store::slot at);
  // Makes sure that `made_` has its contribution.
  void compute_record(std::string_view key);
  [[nodiscard]] std::string describe_long_key(std::string_view key) const;
  // A remedy.
  [[nodiscard]] std::string pass_version() const;

  // -- rows and their contributions ---

  static row_entry& row_of(store::slot at) { return *static_cast<row_entry*>(at->value.get()); }
  static std::string_view key_of(store::slot at) { return std::string_view{at.key()}.substr(1); }
  static bool fits(std::string_view key, size_t columns, size_t items, size_t lookups);
  store::slot find_row(std::string_view key);
  store::slot add_row(std::string_view key);
  void clear_contribution();
  // Puts the bytes of `made_` into `items_`. False: the row would be too large to store with them.
  bool encode_contribution(store::slot at);
  // Requires: encode_contribution(). `was_judged`: the policy for bad records has been applied to the row.
  void store_contribution(store::slot at, bool is_result, bool was_judged);
  void set_bad(store::slot at, bool is_bad, bool was_judged);
  void note_change(store::slot at);
  void remove(store::slot at);

  [[nodiscard]] bool has_saved_progress() const { return saved_.has_value(); }
  void enter_step(row_progress::step next);

  const detail::row_node& node_;
  row_progress progress_;
  bool has_row_ = false, is_first_read_ = false; // of the record that was read last
  detail::contribution made_;
  std::string items_;

private:
  static constexpr char row_space = 'r', index_space = 'i', progress_space = 'p';
  static constexpr size_t index_prefix_bytes = 1 + lookup_bytes;

  // row_operator.cpp
  void reject_row(const std::string& reason);
  void contribute(const detail::stored_row& row);
  void update_index(std::string_view key, std::string_view before, std::string_view after);

  // row_refresh.cpp
  void count_bad_joined_rows();
  void begin_sweep();
  bool sweep_next();
  bool revise_next();
  void refresh(store::slot at);

  // row_reread.cpp
  void load_progress();

  store& state_;
  std::string statement_;
  std::optional<detail::join_changes::subscription> joins_;

  std::optional<row_progress> saved_;
  bool needs_commit_ = false; // although no row and no position may have changed
  bool had_backlog_ = false;  // at the last commit
  uint64_t bad_joined_rows_ = 0;

  std::string columns_; // of the record that was read last
  std::string lookups_; // the bytes of those in `made_`

  std::optional<std::string> sweep_from_, revise_from_; // keys of the store
  std::string revise_until_;
  uint64_t unswept_rows_ = 0;
  bool sweeps_first_ = false;
  std::string key_;
};

// For rows that feed groups. The node and the store must outlive it.
std::unique_ptr<row_operator> make_group_rows(task_context& context, const detail::row_node& node,
                                              store& state);

} // namespace pessoa::streams
