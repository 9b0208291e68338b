#include "services/sql/operators/top.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/operators/key_index.hpp"
#include "services/sql/values/value_codec.hpp"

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
    changed_.for_each([this](std::string_view group, std::string_view, std::string_view) {
      const auto former = decode(emitted_.find(group).value_or("")), present = find_first_rows(group);
      present.empty() ? emitted_.erase(group) : emitted_.put(group, {}, encode(present));
      emit_excess(present, former, 1);
      emit_excess(former, present, -1);
    });
    changed_.clear();
  }

private:
  using ranked_rows = std::map<std::pair<std::string, uint64_t>, int64_t>; // the weights, by columns and rank

  static std::string encode(const ranked_rows& rows) {
    std::string out;
    for (const auto& [each, weight] : rows) {
      append_bytes(out, each.first);
      append_integer(out, static_cast<int64_t>(each.second));
      append_integer(out, weight);
    }
    return out;
  }

  static ranked_rows decode(std::string_view in) {
    ranked_rows out;
    while (!in.empty()) {
      ranked_rows::key_type each{take_view(in), static_cast<uint64_t>(take_integer(in))};
      out.emplace_hint(out.end(), std::move(each), take_integer(in));
    }
    return out;
  }

  // No order is a prefix of another, so an item sorts by its order first.
  void take(size_t, int64_t weight) override {
    if (!place_row(weight)) return;
    std::string order_bytes;
    append_integer(order_bytes, std::ssize(order_));
    state_.save(stored_, buffer_.assign(order_));
    rows_.add_weight(key_, buffer_, weight, order_bytes);
    if (const auto beyond = first_beyond_.find(key_); !beyond || order_ <= *beyond)
      changed_.put(key_, {}, {});
  }

  ranked_rows find_first_rows(std::string_view group) {
    ranked_rows out;
    ranker ranks{plan_.by};
    std::optional<std::string> beyond;
    rows_.scan(group, {}, [&](std::string_view item, std::string_view value) {
      const auto weight = take_integer(value);
      const auto order = item.substr(0, static_cast<size_t>(take_integer(value)));
      for (auto left = weight; left > 0 && !beyond; --left) {
        const auto rank = ranks.next(order);
        if (rank > plan_.rank_max)
          beyond = order;
        else if (rank > plan_.offset)
          ++out[{std::string{item.substr(order.size())}, plan_.rank_column ? rank : 0}];
      }
      return !beyond;
    });
    beyond ? first_beyond_.put(group, {}, *beyond) : first_beyond_.erase(group);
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

  // All are by group.
  state_table rows_{state_.tables, memory_}; // their weights, by order and columns
  state_table emitted_{state_.tables, memory_};
  state_table first_beyond_{state_.tables, memory_}; // the order of the first row beyond the bound
  state_table changed_{state_.tables, memory_};
};

} // namespace

operator_pointer make_operator(const operator_plan& node, const top_plan& of, run_state& state) {
  if (!state.planned.ends) return std::make_unique<changing_top>(node, of, state);
  if (of.keys.empty() && of.order.empty() && of.by == top_plan::ranking::row_number)
    return std::make_unique<first_rows>(node, of, state);
  return std::make_unique<final_top>(node, of, state);
}

} // namespace pessoa::sql
