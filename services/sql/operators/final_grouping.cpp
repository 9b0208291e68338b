// The groups of a query that ends. No row is taken back, and none is late.
#include "schema/base/assert.hpp"
#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/operators/grouping.hpp"
#include "services/sql/operators/key_index.hpp"
#include "services/sql/values/comparison.hpp"

#include <map>

namespace pessoa::sql {

namespace {

struct final_group {
  group totals;
  window_bounds window;
  size_t memory = 0;
};

class final_groups : public grouping_operator {
public:
  using grouping_operator::grouping_operator;

protected:
  // `entry_bytes`: the memory of its place in the table.
  void add_row(final_group& to, size_t entry_bytes) {
    auto& [keys, totals] = to.totals;
    if (totals.empty()) totals.resize(plan_.totals.size());
    if (keys.empty()) keys = keys_;
    auto bytes = to.memory > 0 ? to.memory : entry_bytes + to.totals.heap_bytes();
    try {
      for (size_t i = 0; i < inputs_of_totals_.size(); ++i) {
        bytes -= totals[i].heap_bytes();
        plan_.totals[i].of.add(totals[i], inputs_of_totals_[i]);
        bytes += totals[i].heap_bytes();
      }
    } catch (const data_error& e) {
      throw fail_result("a group", e);
    }
    if (bytes != to.memory) memory_.resize(std::exchange(to.memory, bytes), bytes);
  }

  // Returns whether further ones are wanted.
  bool emit(final_group done) {
    state_.hooks.on_work();
    memory_.shrink(done.memory);
    set_keys(done.totals.keys, done.window);
    if (state_.attempt(node_.context, 1, [&] { set_totals(done.totals.totals); })) out_->push(1);
    return out_->wants_rows();
  }
};

class hashed_groups final : public final_groups {
public:
  using final_groups::final_groups;

  void step() override {
    if (has_one_group()) add({}, {}, 1);
    row_operator::step();
    groups_.for_each_slot(node_.shows_order,
                          [this](uint32_t slot) { return emit(std::move(groups_[slot])); });
    groups_ = {};
    memory_.clear();
  }

private:
  void add(const std::string& key, window_bounds window, int64_t weight) override {
    PESSOA_ASSERT(weight == 1, weight);
    auto& found = groups_[groups_.insert(key).first];
    found.window = window;
    add_row(found, groups_.bytes_for(key));
  }

  keyed_values<final_group> groups_;
};

// It passes each row on at once, so that a LIMIT can end the query early.
class distinct_rows final : public grouping_operator {
public:
  using grouping_operator::grouping_operator;

  void step() override {
    row_operator::step();
    seen_ = {};
    memory_.clear();
  }

private:
  [[nodiscard]] bool wants_input(size_t) const override { return out_->wants_rows(); }

  void add(const std::string& key, window_bounds, int64_t) override {
    if (!seen_.insert(key).second) return;
    memory_.grow(key_index::bytes_for(key));
    set_keys(keys_, {});
    out_->push(1);
  }

  key_index seen_;
};

class session_groups final : public final_groups {
public:
  using final_groups::final_groups;

  void step() override {
    row_operator::step();
    while (!sessions_.empty() && emit(std::move(sessions_.extract(sessions_.begin()).mapped()))) {
    }
    sessions_.clear();
    memory_.clear();
  }

private:
  void add(const std::string& key, window_bounds window, int64_t) override {
    const auto time = window.start_ms, gap = plan_.window->size_ms;
    append_ordered(buffer_.assign(key), time - gap);
    final_group session{{}, window};
    for (auto at = sessions_.lower_bound(buffer_);
         at != sessions_.end() && at->first.starts_with(key) && at->second.window.start_ms <= time + gap;
         at = sessions_.erase(at))
      absorb(session, std::move(at->second));
    append_ordered(buffer_.assign(key), session.window.end_ms);
    auto& [stored_key, stored] = *sessions_.emplace(buffer_, std::move(session)).first;
    memory_.shrink(std::exchange(stored.memory, 0)); // so that it is measured anew
    add_row(stored, tree_node_bytes + sizeof(std::string) + sizeof stored + heap_bytes(stored_key));
  }

  void absorb(final_group& session, final_group reached) const {
    session.window = {std::min(session.window.start_ms, reached.window.start_ms),
                      std::max(session.window.end_ms, reached.window.end_ms)};
    const bool is_first = session.memory == 0;
    session.memory += reached.memory;
    if (is_first) session.totals = std::move(reached.totals);
    try {
      for (size_t i = 0; !is_first && i < plan_.totals.size(); ++i)
        plan_.totals[i].of.merge(session.totals.totals[i], reached.totals.totals[i]);
    } catch (const data_error& e) {
      throw fail_result("a group", e);
    }
  }

  std::map<std::string, final_group> sessions_; // by their keys and their ends
  std::string buffer_;
};

} // namespace

operator_pointer make_final_grouping(const operator_plan& node, const aggregate_plan& of, run_state& state) {
  if (of.is_distinct) return std::make_unique<distinct_rows>(node, of, state);
  if (of.window && of.window->is_session) return std::make_unique<session_groups>(node, of, state);
  return std::make_unique<hashed_groups>(node, of, state);
}

} // namespace pessoa::sql
