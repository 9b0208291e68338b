// The groups of a view. A step emits the new result of each group that has changed, and takes the former one back.
#include "schema/base/assert.hpp"
#include "services/sql/evaluator/retractable_aggregate.hpp"
#include "services/sql/operators/grouping.hpp"
#include "services/sql/operators/key_index.hpp"

#include <map>

namespace pessoa::sql {

namespace {

class entries_in_memory final : public value_entries {
public:
  std::optional<std::string_view> find(std::string_view key) override {
    const auto found = all_.find(key);
    return found != all_.end() ? std::optional<std::string_view>{found->second} : std::nullopt;
  }
  void put(std::string_view key, std::string_view value) override {
    erase(key);
    bytes_ += bytes_of(*all_.emplace(key, value).first);
  }
  void erase(std::string_view key) override {
    const auto found = all_.find(key);
    if (found == all_.end()) return;
    bytes_ -= bytes_of(*found);
    all_.erase(found);
  }
  std::optional<std::string> first_key(std::string_view prefix, std::string_view from) override {
    const auto found = all_.lower_bound(std::max(prefix, from));
    return found != all_.end() && found->first.starts_with(prefix) ? std::optional{found->first}
                                                                   : std::nullopt;
  }

  [[nodiscard]] size_t bytes() const { return bytes_; }

private:
  using entries = std::map<std::string, std::string, std::less<>>;
  static size_t bytes_of(const entries::value_type& entry) {
    return tree_node_bytes + sizeof entry + heap_bytes(entry.first) + heap_bytes(entry.second);
  }

  entries all_;
  size_t bytes_ = 0;
};

class changing_groups final : public grouping_operator {
public:
  changing_groups(const operator_plan& node, const aggregate_plan& of, run_state& state)
      : grouping_operator(node, of, state) {
    for (const auto& each : of.totals)
      total_columns_.push_back(each.column);
    if (has_one_group()) find_group({}, {});
  }

  void step() override {
    row_operator::step();
    for (const auto slot : std::exchange(changed_, {})) {
      state_.hooks.on_work();
      auto& group = groups_[slot];
      group.has_changed = false;
      auto other = compute(group);
      if (other != group.emitted) {
        std::swap(other, group.emitted);
        emit(group, group.emitted, 1);
        emit(group, other, -1);
      }
      account_for(slot);
      if (group.emitted.is != outcome::kind::none) continue;
      PESSOA_ASSERT(group.entries.bytes() == 0, group.entries.bytes());
      memory_.shrink(group.memory);
      groups_.erase(slot);
    }
  }

private:
  struct outcome {
    enum class kind : uint8_t { none, totals, failure };
    kind is = kind::none;
    std::string bytes = {}; // the totals, or why they cannot be computed
    friend bool operator==(const outcome&, const outcome&) = default;
  };
  struct live_group {
    values keys; // as its first row has spelt them
    window_bounds window;
    int64_t weight = 0;
    std::vector<retractable_accumulator> totals;
    entries_in_memory entries;
    outcome emitted;
    size_t memory = 0;
    bool has_changed = false;
  };

  uint32_t find_group(const std::string& key, window_bounds window) {
    const auto [slot, is_new] = groups_.insert(key);
    auto& group = groups_[slot];
    if (is_new) {
      group.keys = keys_;
      group.window = window;
      group.totals.resize(plan_.totals.size());
    }
    if (!std::exchange(group.has_changed, true)) changed_.push_back(slot);
    return slot;
  }

  void add(const std::string& key, window_bounds window, int64_t weight) override {
    const auto slot = find_group(key, window);
    auto& group = groups_[slot];
    group.weight += weight;
    PESSOA_ASSERT(group.weight >= 0, group.weight);
    for (size_t i = 0; i < plan_.totals.size(); ++i) {
      const retractable_aggregate total{plan_.totals[i].of, i};
      buffer_.clear();
      total.append_input(buffer_, inputs_of_totals_[i]);
      for (auto left = std::abs(weight); left > 0; --left) {
        std::string_view input = buffer_;
        total.apply(group.totals[i], input, weight > 0 ? 1 : -1, group.entries);
      }
    }
    account_for(slot);
  }

  void account_for(uint32_t slot) {
    auto& group = groups_[slot];
    const auto bytes = groups_.bytes_for(groups_.key(slot)) + heap_bytes(group.keys) + group.entries.bytes()
                       + 2 * sizeof(retractable_accumulator) * group.totals.size()
                       + heap_bytes(group.emitted.bytes);
    memory_.resize(std::exchange(group.memory, bytes), bytes);
  }

  outcome compute(live_group& group) {
    if (group.weight == 0 && !has_one_group()) return {};
    try {
      std::vector<accumulator> present;
      for (size_t i = 0; i < plan_.totals.size(); ++i)
        present.push_back(
            retractable_aggregate{plan_.totals[i].of, i}.present(group.totals[i], group.entries));
      set_totals(present);
    } catch (const data_error& e) {
      return {outcome::kind::failure, e.what()};
    }
    outcome out{outcome::kind::totals};
    state_.save(total_columns_, out.bytes);
    return out;
  }

  void emit(const live_group& group, const outcome& of, int64_t weight) {
    if (of.is == outcome::kind::none) return;
    set_keys(group.keys, group.window);
    if (of.is == outcome::kind::failure)
      return state_.hooks.on_failure(state_.describe(node_.context, data_error{of.bytes}), weight);
    state_.load(total_columns_, of.bytes);
    out_->push(weight);
  }

  std::vector<size_t> total_columns_;
  keyed_values<live_group> groups_;
  std::vector<uint32_t> changed_;
  std::string buffer_;
};

} // namespace

operator_pointer make_changing_grouping(const operator_plan& node, const aggregate_plan& of,
                                        run_state& state) {
  return std::make_unique<changing_groups>(node, of, state);
}

} // namespace pessoa::sql
