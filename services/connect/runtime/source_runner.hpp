// A source's task: each transaction has records, the positions behind them, and a group offset that proves ownership.
//
//   fence -> find and prove the end of the positions -> read them -> open the source -> read, commit, read, commit, ...
#pragma once

#include "services/connect/runtime/describing_source.hpp"
#include "services/connect/runtime/task.hpp"

namespace pessoa::connect {

class source_runner final : public task {
public:
  source_runner(context& shared, int32_t number) : task(shared, std::to_string(number)), number_(number) {}

private:
  struct session;
  struct read_batch {
    source_batch batch;
    uint64_t filtered = 0;
    std::map<std::string, int32_t> key_ids; // by topic: see record_conversion::prepare_output()
    topic_descriptions descriptions;
    std::optional<error> obstacle;
    std::vector<client::group_position> offsets;
  };

  routine<void> serve() override;
  routine<bool> serve_session();
  [[nodiscard]] instant commit_time(const session& at) const;
  void note_obstacle(session& at, std::optional<error> found);
  [[nodiscard]] source_task own_task() const {
    return {number_, context_.of().tasks, context_.options.ends_when_caught_up};
  }
  routine<void> measure() override;
  routine<void> open(session& at);
  routine<int64_t> check_state(session& at);
  routine<void> stop_in_doubt(session& at, error why);
  void follow_own_positions(session& at, int64_t from);
  result<bool> read_own_positions(session& at);
  void note_doubts(session& at, const position_changes& changes);
  routine<positions> read_positions(session& at, int64_t end);
  routine<void> check_unchanged_topic(session& at, std::string name, std::string written_id);
  routine<void> handle_losses(session& at, stored_state& stored);
  routine<void> check_output(session& at);
  routine<int64_t> find_end(session& at);
  pending<read_batch> read(const session& at);
  routine<void> take(session& at, read_batch& read);
  routine<void> follow_cuts(session& at);
  routine<void> add_to_cuts(session& at, std::string topic, bool has_lost_records = false);
  routine<void> begin(session& at);
  routine<void> replace_index(session& at, const index_step& step);
  routine<void> advance_index(session& at);
  routine<void> start_sweep(session& at, const sweep_step& step);
  routine<void> advance_sweep(session& at);
  routine<void> ensure_topic_for(session& at, const source_batch& batch, const std::string& name);
  routine<void> append_all(session& at, source_batch& batch);
  result<bool> append(session& at, const source_batch& batch, const source_record& next);
  routine<void> commit(session& at);
  void confirm(const session& at, position_changes stored);
  [[nodiscard]] client::transaction_offsets ownership(int64_t offset) const;

  int32_t number_;
  std::set<std::string> warned_;
  std::vector<client::header_ref> headers_;
};

} // namespace pessoa::connect
