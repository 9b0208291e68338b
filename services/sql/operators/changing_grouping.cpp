// The groups of a view. A step emits the new result of each group that has changed, and takes the former one back.
#include "schema/base/assert.hpp"
#include "services/sql/evaluator/retractable_aggregate.hpp"
#include "services/sql/operators/grouping.hpp"
#include "services/sql/operators/key_index.hpp"
#include "services/sql/values/value_codec.hpp"

namespace pessoa::sql {

namespace {

// So many groups stay decoded between their rows.
constexpr uint32_t open_groups_max = 1024;

class group_entries final : public value_entries {
public:
  group_entries(state_table& table, std::string_view group) : table_(table), group_(group) {}

  std::optional<std::string_view> find(std::string_view key) override { return table_.find(group_, key); }
  void put(std::string_view key, std::string_view value) override { table_.put(group_, key, value); }
  void erase(std::string_view key) override { table_.erase(group_, key); }
  std::optional<std::string> first_key(std::string_view prefix, std::string_view from) override {
    std::optional<std::string> out;
    table_.scan(group_, std::max(prefix, from), [&](std::string_view key, std::string_view /*value*/) {
      if (key.starts_with(prefix)) out = key;
      return false;
    });
    return out;
  }

private:
  state_table& table_;
  std::string_view group_;
};

struct group_outcome {
  enum class kind : uint8_t { none, totals, failure };
  kind is = kind::none;
  std::string bytes = {}; // the totals, or why they cannot be computed
  friend bool operator==(const group_outcome&, const group_outcome&) = default;
};

struct live_group {
  values keys = {}; // as its first row has spelt them
  window_bounds window = {};
  int64_t weight = 0;
  group_outcome emitted = {};
  std::vector<retractable_accumulator> totals = {};

  void encode(std::string& out) const {
    append_values(out, keys);
    for (const auto each : {window.start_ms, window.end_ms, weight, static_cast<int64_t>(emitted.is)})
      append_integer(out, each);
    append_bytes(out, emitted.bytes);
    for (const auto& each : totals)
      each.encode(out);
  }

  static live_group decode(std::string_view in) {
    live_group out;
    take_values(in, out.keys);
    for (auto* each : {&out.window.start_ms, &out.window.end_ms, &out.weight})
      *each = take_integer(in);
    out.emitted = {static_cast<group_outcome::kind>(take_integer(in)), std::string{take_view(in)}};
    while (!in.empty())
      out.totals.push_back(retractable_accumulator::take(in));
    return out;
  }
};

class changing_groups final : public grouping_operator {
public:
  changing_groups(const operator_plan& node, const aggregate_plan& of, run_state& state)
      : grouping_operator(node, of, state) {
    for (const auto& each : of.totals)
      total_columns_.push_back(each.column);
  }

  void step() override {
    row_operator::step();
    if (has_one_group() && !groups_.find({})) open_group({}, {});
    changed_.for_each([this](std::string_view key, std::string_view, std::string_view) {
      if (open_.find(key)) return;
      auto group = live_group::decode(groups_.find(key).value());
      end_step(key, group);
    });
    changed_.clear();
    for (uint32_t slot = 0; slot < open_.keys().slot_count(); ++slot)
      end_step(open_.key(slot), open_[slot]);
    if (open_.keys().slot_count() > 0) open_ = {};
  }

private:
  live_group& open_group(const std::string& key, window_bounds window) {
    if (const auto slot = open_.find(key)) return open_[*slot];
    if (open_.keys().slot_count() == open_groups_max) close_groups();
    auto& group = open_[open_.insert(key).first];
    const auto stored = groups_.find(key);
    group = stored ? live_group::decode(*stored) : live_group{keys_, window};
    group.totals.resize(plan_.totals.size());
    return group;
  }

  void close_groups() {
    for (uint32_t slot = 0; slot < open_.keys().slot_count(); ++slot) {
      store(open_.key(slot), open_[slot]);
      changed_.put(open_.key(slot), {}, {});
    }
    open_ = {};
  }

  void store(std::string_view key, const live_group& group) {
    buffer_.clear();
    group.encode(buffer_);
    groups_.put(key, {}, buffer_);
  }

  void add(const std::string& key, window_bounds window, int64_t weight) override {
    auto& group = open_group(key, window);
    group.weight += weight;
    PESSOA_ASSERT(group.weight >= 0, group.weight);
    group_entries entries{entries_, key};
    for (size_t i = 0; i < plan_.totals.size(); ++i) {
      const retractable_aggregate total{plan_.totals[i].of, i};
      buffer_.clear();
      total.append_input(buffer_, inputs_of_totals_[i]);
      for (auto left = std::abs(weight); left > 0; --left) {
        std::string_view input = buffer_;
        total.apply(group.totals[i], input, weight > 0 ? 1 : -1, entries);
      }
    }
  }

  void end_step(std::string_view key, live_group& group) {
    state_.hooks.on_work();
    group_entries entries{entries_, key};
    auto other = compute(group, entries);
    if (other != group.emitted) {
      std::swap(other, group.emitted);
      emit(group, group.emitted, 1);
      emit(group, other, -1);
    }
    if (group.emitted.is != group_outcome::kind::none) return store(key, group);
    PESSOA_ASSERT(!entries.first_key({}, {}));
    groups_.erase(key);
  }

  group_outcome compute(const live_group& group, value_entries& entries) {
    if (group.weight == 0 && !has_one_group()) return {};
    try {
      std::vector<accumulator> present;
      present.reserve(plan_.totals.size());
      for (size_t i = 0; i < plan_.totals.size(); ++i)
        present.push_back(retractable_aggregate{plan_.totals[i].of, i}.present(group.totals[i], entries));
      set_totals(present);
    } catch (const data_error& e) {
      return {group_outcome::kind::failure, e.what()};
    }
    group_outcome out{group_outcome::kind::totals};
    state_.save(total_columns_, out.bytes);
    return out;
  }

  void emit(const live_group& group, const group_outcome& of, int64_t weight) {
    if (of.is == group_outcome::kind::none) return;
    set_keys(group.keys, group.window);
    if (of.is == group_outcome::kind::failure)
      return state_.hooks.on_failure(state_.describe(node_.context, data_error{of.bytes}), weight);
    state_.load(total_columns_, of.bytes);
    out_->push(weight);
  }

  std::vector<size_t> total_columns_;
  keyed_values<live_group> open_; // all of them have changed in this step
  state_table groups_{state_.tables, memory_}, entries_{state_.tables, memory_};
  state_table changed_{state_.tables, memory_}; // in this step, and were closed since
  std::string buffer_;
};

} // namespace

operator_pointer make_changing_grouping(const operator_plan& node, const aggregate_plan& of,
                                        run_state& state) {
  return std::make_unique<changing_groups>(node, of, state);
}

} // namespace pessoa::sql
