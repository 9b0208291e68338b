#include "services/sql/operators/top.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/operators/key_index.hpp"

#include <algorithm>
#include <map>

namespace pessoa::sql {

namespace {

// Gives the rows of one group their ranks, in their order.
class ranker {
public:
  explicit ranker(top_plan::ranking by) : by_(by) {}

  uint64_t next(std::string_view order) {
    ++rows_;
    if (by_ == top_plan::ranking::row_number) return rows_;
    if (rows_ > 1 && order == last_order_) return rank_;
    last_order_ = order;
    return rank_ = by_ == top_plan::ranking::rank ? rows_ : rank_ + 1;
  }

private:
  top_plan::ranking by_;
  uint64_t rows_ = 0, rank_ = 0;
  std::string last_order_;
};

struct ordered_row {
  std::string order, columns;

  friend auto operator<=>(const ordered_row&, const ordered_row&) = default;
  [[nodiscard]] size_t bytes() const { return sizeof(ordered_row) + heap_bytes(order) + heap_bytes(columns); }
};

class top_base : public row_operator {
public:
  top_base(const operator_plan& node, const top_plan& of, run_state& state)
      : row_operator(node, state), plan_(of),
        memory_(state.memory.open("the rows of ORDER BY", "add LIMIT, select fewer columns")),
        stored_(node.columns) {
    if (of.rank_column) std::erase(stored_, *of.rank_column);
    // The places of records depend on the history of the input, so they must not break a tie.
    std::ranges::stable_partition(
        stored_, [&node](size_t each) { return !std::ranges::contains(node.context.records, each); });
  }

protected:
  [[nodiscard]] bool wants_input(size_t) const override { return true; }

  // Sets `key_` and `order_`. False if the row has failed.
  bool place_row(int64_t weight) {
    return state_.attempt(context_of(0), weight, [this] {
      state_.evaluate_keys(plan_.keys, key_);
      order_.clear();
      plan_.order.append(order_, state_.in);
    });
  }

  ordered_row save_row() {
    buffer_.clear();
    state_.save(stored_, buffer_);
    return {order_, buffer_};
  }

  void emit(uint64_t rank, int64_t weight) {
    if (plan_.rank_column) state_.columns[*plan_.rank_column] = static_cast<int64_t>(rank);
    out_->push(weight);
  }

  void emit_stored(std::string_view columns, uint64_t rank, int64_t weight) {
    state_.hooks.on_work();
    state_.load(stored_, columns);
    emit(rank, weight);
  }

  const top_plan& plan_;
  memory_budget::account& memory_;
  std::vector<size_t> stored_;
  std::string key_, order_, buffer_;
};

// Without keys and order, a query that ends stores nothing, and stops reading at its LIMIT.
class first_rows final : public top_base {
public:
  using top_base::top_base;

private:
  [[nodiscard]] bool wants_input(size_t) const override {
    return rows_ < plan_.rank_max && out_->wants_rows();
  }

  void take(size_t, int64_t) override {
    if (++rows_ > plan_.offset && rows_ <= plan_.rank_max) emit(rows_, 1);
  }

  uint64_t rows_ = 0;
};

// It drops the rows beyond the bound whenever a group has doubled.
class final_top final : public top_base {
public:
  using top_base::top_base;

  void step() override {
    row_operator::step();
    groups_.for_each_slot(node_.shows_order,
                          [this](uint32_t slot) { return emit_group(std::move(groups_[slot])); });
    groups_ = {};
    memory_.clear();
  }

private:
  struct candidates {
    std::vector<ordered_row> rows;
    size_t kept = 0; // the first ones, which are sorted, and fill the bound
    size_t next_cut = 0;
  };

  void take(size_t, int64_t weight) override {
    PESSOA_ASSERT(weight == 1, weight);
    if (!place_row(1) || plan_.rank_max == 0) return;
    const auto [slot, is_new] = groups_.insert(key_);
    auto& group = groups_[slot];
    if (is_new) memory_.grow(groups_.bytes_for(key_));
    if (group.kept > 0) {
      const auto order = order_.compare(group.rows[group.kept - 1].order);
      if (order > 0 || (order == 0 && plan_.by == top_plan::ranking::row_number)) return;
    }
    memory_.grow(sizeof(ordered_row) / 2 + group.rows.emplace_back(save_row()).bytes());
    if (group.rows.size() / 2 >= std::max<uint64_t>(plan_.rank_max, group.next_cut)) cut(group);
  }

  void cut(candidates& group) {
    auto& rows = group.rows;
    std::ranges::stable_sort(rows, {}, &ordered_row::order);
    ranker ranks{plan_.by};
    const auto beyond =
        std::ranges::find_if(rows, [&](const auto& each) { return ranks.next(each.order) > plan_.rank_max; });
    group.kept = beyond != rows.end() ? static_cast<size_t>(beyond - rows.begin()) : 0;
    for (auto at = beyond; at != rows.end(); ++at)
      memory_.shrink(sizeof(ordered_row) / 2 + at->bytes());
    rows.erase(beyond, rows.end());
    group.next_cut = rows.size();
  }

  bool emit_group(candidates group) {
    cut(group);
    ranker ranks{plan_.by};
    for (auto& each : group.rows) {
      memory_.shrink(each.bytes());
      if (const auto rank = ranks.next(each.order); rank > plan_.offset)
        emit_stored(ordered_row{std::move(each)}.columns, rank, 1);
      if (!out_->wants_rows()) return false;
    }
    return true;
  }

  keyed_values<candidates> groups_;
};

// It keeps all rows, because any of them can rise when others go. A step looks only at the first ones of a changed group.
class changing_top final : public top_base {
public:
  using top_base::top_base;

  void step() override {
    row_operator::step();
    for (const auto slot : std::exchange(changed_, {})) {
      auto& group = groups_[slot];
      group.has_changed = false;
      const auto former = std::exchange(group.emitted, find_first_rows(group));
      emit_excess(group.emitted, former, 1);
      emit_excess(former, group.emitted, -1);
      memory_.resize(bytes_of(former), bytes_of(group.emitted));
      if (!group.rows.empty()) continue;
      memory_.shrink(groups_.bytes_for(groups_.key(slot)));
      groups_.erase(slot);
    }
  }

private:
  using ranked_rows = std::map<std::pair<std::string, uint64_t>, int64_t>; // the weights, by columns and rank
  struct sorted_group {
    std::map<ordered_row, int64_t> rows;
    ranked_rows emitted;
    std::optional<std::string> first_beyond; // the order of the first row beyond the bound
    bool has_changed = false;
  };

  static size_t bytes_of(const ranked_rows& rows) {
    size_t out = 0;
    for (const auto& each : rows)
      out += tree_node_bytes + sizeof each + each.first.first.size();
    return out;
  }

  void take(size_t, int64_t weight) override {
    if (!place_row(weight)) return;
    const auto [slot, is_new_group] = groups_.insert(key_);
    auto& group = groups_[slot];
    if (is_new_group) memory_.grow(groups_.bytes_for(key_));
    const auto [at, is_new] = group.rows.try_emplace(save_row());
    const auto bytes = tree_node_bytes + at->first.bytes();
    at->second += weight;
    PESSOA_ASSERT(at->second >= 0, at->second);
    memory_.resize(is_new ? 0 : bytes, at->second == 0 ? 0 : bytes);
    if (at->second == 0) group.rows.erase(at);
    const bool matters = !group.first_beyond || order_ <= *group.first_beyond;
    if (matters && !std::exchange(group.has_changed, true)) changed_.push_back(slot);
  }

  ranked_rows find_first_rows(sorted_group& group) const {
    ranked_rows out;
    ranker ranks{plan_.by};
    group.first_beyond.reset();
    for (const auto& [each, weight] : group.rows)
      for (auto left = weight; left > 0; --left) {
        const auto rank = ranks.next(each.order);
        if (rank > plan_.rank_max) {
          group.first_beyond = each.order;
          return out;
        }
        if (rank > plan_.offset) ++out[{each.columns, plan_.rank_column ? rank : 0}];
      }
    return out;
  }

  // Emits what `rows` have beyond `others`.
  void emit_excess(const ranked_rows& rows, const ranked_rows& others, int64_t sign) {
    for (const auto& [each, weight] : rows) {
      const auto other = others.find(each);
      const auto excess = weight - (other != others.end() ? other->second : 0);
      if (excess > 0) emit_stored(each.first, each.second, sign * excess);
    }
  }

  keyed_values<sorted_group> groups_;
  std::vector<uint32_t> changed_;
};

} // namespace

operator_pointer make_operator(const operator_plan& node, const top_plan& of, run_state& state) {
  if (!state.planned.ends) return std::make_unique<changing_top>(node, of, state);
  if (of.keys.empty() && of.order.empty() && of.by == top_plan::ranking::row_number)
    return std::make_unique<first_rows>(node, of, state);
  return std::make_unique<final_top>(node, of, state);
}

} // namespace pessoa::sql
