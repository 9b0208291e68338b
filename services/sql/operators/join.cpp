#include "services/sql/operators/join.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/operators/row_index.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr size_t left_side = 0, right_side = 1, time_bytes = sizeof(int64_t);

// With m(l) = the sum of R(r) over all r that match l, and m(r) likewise:
//
//   inner: out(l, r) = L(l) * R(r), if l and r match
//   left:  also out(l, NULL) = L(l), if m(l) = 0
//   full:  also out(NULL, r) = R(r), if m(r) = 0
//   mark:  only out(l, m(l) > 0) = L(l). With a filter on the mark, that is a semi or an anti join.
//
// A row looks up the other side and then joins its own, so the order of the changes does not matter. A row with a pair that
// has failed is not known to be without a match.
class join_base : public row_operator {
public:
  join_base(const operator_plan& node, const join_plan& of, run_state& state,
            std::vector<outer_rows_operator*> outer_rows)
      : row_operator(node, state), plan_(of), outer_rows_(std::move(outer_rows)) {}

protected:
  enum class standing : uint8_t { unknown, alone, matched };

  static standing standing_of(match_count partners) {
    PESSOA_ASSERT(partners.matches >= 0 && partners.failures >= 0, partners.matches, partners.failures);
    return partners.matches > 0    ? standing::matched
           : partners.failures > 0 ? standing::unknown
                                   : standing::alone;
  }

  [[nodiscard]] memory_budget::account& open_account(size_t side) const {
    return state_.memory.open(plan_.names[side],
                              "select fewer of its columns, begin FROM with the largest topic");
  }
  [[nodiscard]] const std::vector<size_t>& columns_of(size_t side) const {
    return node_.inputs[side].columns;
  }
  [[nodiscard]] bool gives_pairs() const { return plan_.kind != join_kind::mark; }
  [[nodiscard]] bool keeps(size_t side) const {
    return side == left_side ? plan_.kind != join_kind::inner : plan_.kind == join_kind::full;
  }

  // Sets `key_`. False if a part is NULL, which matches nothing. Throws data_error.
  bool evaluate_key(size_t side) {
    key_.clear();
    for (const auto& each : plan_.keys[side]) {
      const auto part = each.value.evaluate(state_.in);
      if (!each.is_exact && is_null(part)) return false;
      each.is_exact ? append_value(key_, part) : append_join_key(key_, part);
    }
    return true;
  }

  // Requires: the columns have both rows. Returns what the pair adds to the count of each.
  match_count test_pair(int64_t weight) {
    state_.hooks.on_work();
    bool holds = false;
    const bool is_known =
        state_.attempt(node_.context, weight, [&] { holds = all_hold(plan_.conditions, state_.in); });
    return {holds ? 1 : 0, is_known ? 0 : 1};
  }

  // Whether a row of a side that is kept comes out on its own.
  [[nodiscard]] bool shows(standing is) const {
    return is == standing::alone || (is == standing::matched && !gives_pairs());
  }

  // It overwrites the columns of the other side.
  void emit_single(size_t side, standing is, int64_t weight) {
    if (!shows(is)) return;
    if (gives_pairs())
      state_.clear(columns_of(1 - side));
    else
      state_.columns[plan_.mark] = is == standing::matched;
    out_->push(weight);
  }

  const join_plan& plan_;
  std::vector<outer_rows_operator*> outer_rows_;
  std::string key_, row_;
};

class changing_join final : public join_base {
public:
  using join_base::join_base;

private:
  void take(size_t side, int64_t weight) override {
    if (side == left_side)
      for (auto* each : outer_rows_)
        each->add(weight);
    bool has_key = false;
    if (!state_.attempt(context_of(side), weight, [&] { has_key = evaluate_key(side); })) return;
    match_count partners;
    if (has_key) {
      row_.clear();
      state_.save(columns_of(side), row_);
      sides_[1 - side].scan(key_, {}, [&](std::string_view other_row, std::string_view counts) {
        meet(side, weight, other_row, counts, partners);
        return true;
      });
      sides_[side].add_weight(key_, row_, weight, encode(side, partners));
    }
    if (keeps(side)) emit_single(side, standing_of(partners), weight);
  }

  // Only the rows of a side that is kept need their counts.
  [[nodiscard]] std::string encode(size_t side, match_count partners) const {
    std::string out;
    if (!keeps(side)) return out;
    append_integer(out, partners.matches);
    append_integer(out, partners.failures);
    return out;
  }

  void meet(size_t side, int64_t weight, std::string_view other_row, std::string_view counts,
            match_count& partners) {
    const auto other = 1 - side;
    const auto other_weight = take_integer(counts);
    state_.load(columns_of(other), other_row);
    const auto pair = test_pair(weight * other_weight);
    if (pair.matches > 0 && gives_pairs()) out_->push(weight * other_weight);
    partners.add(pair, other_weight);
    if (!keeps(other) || pair.matches + pair.failures == 0) return;
    match_count its_partners{take_integer(counts), take_integer(counts)};
    const auto before = standing_of(its_partners);
    its_partners.add(pair, weight);
    const auto after = standing_of(its_partners);
    std::string changed;
    append_integer(changed, other_weight);
    sides_[other].put(key_, other_row, changed + encode(other, its_partners));
    if (before == after) return;
    emit_single(other, after, other_weight);
    emit_single(other, before, -other_weight);
    state_.load(columns_of(side), row_);
  }

  // The weights and counts of the rows, by key and row.
  std::array<state_table, 2> sides_{state_table{state_.tables, open_account(left_side)},
                                    state_table{state_.tables, open_account(right_side)}};
};

// The right input is complete before a left row is looked at, so the left one needs no index. It is stored only if the
// right input depends on it.
class final_join final : public join_base {
public:
  using join_base::join_base;

  void step() override {
    if (plan_.subquery) inputs_[left_side]->step();
    inputs_[right_side]->step();
    is_right_complete_ = true;
    if (plan_.time_bound) right_.sort_by_prefix(time_bytes);
    if (!plan_.subquery) inputs_[left_side]->step();
    for (; !waiting_.empty() && out_->wants_rows(); waiting_.pop_front()) {
      state_.load(columns_of(left_side), waiting_.front());
      probe();
    }
    if (keeps(right_side)) emit_unmatched_right();
    waiting_ = {};
    waiting_memory_.clear();
    right_.clear();
  }

private:
  [[nodiscard]] bool wants_input(size_t side) const override {
    return side == right_side || out_->wants_rows();
  }

  void take(size_t side, int64_t weight) override {
    PESSOA_ASSERT(weight == 1 && (side == left_side || !is_right_complete_), side, weight);
    if (side == right_side) return store_right();
    if (is_right_complete_) return probe();
    for (auto* each : outer_rows_)
      each->add(1);
    row_.clear();
    state_.save(columns_of(left_side), row_);
    waiting_memory_.grow(sizeof(std::string) + heap_bytes(waiting_.emplace_back(row_)));
  }

  // Sets the time too, if the join has a bound. None if the row has failed.
  std::optional<bool> find_key(size_t side) {
    std::optional<bool> has_key;
    state_.attempt(context_of(side), 1, [&] {
      if (plan_.time_bound) time_ = event_time(plan_.time_bound->times[side], state_.in);
      has_key = evaluate_key(side);
    });
    return has_key;
  }

  void store_right() {
    const auto has_key = find_key(right_side);
    if (has_key == false && keeps(right_side)) emit_single(right_side, standing::alone, 1);
    if (has_key != true) return;
    row_.clear();
    if (plan_.time_bound) append_ordered(row_, time_);
    state_.save(columns_of(right_side), row_);
    if (gives_pairs()) return right_.add(key_, row_);
    // A mark needs only one of the rows that differ in nothing but the places of their records.
    likeness_.clear();
    for (const auto column : columns_of(right_side))
      if (!std::ranges::contains(context_of(right_side).records, column))
        append_value(likeness_, state_.columns[column]);
    right_.add_unless_alike(key_, row_, likeness_);
  }

  std::span<row_index::entry> find_candidates() {
    const auto rows = right_.find(key_);
    if (!plan_.time_bound) return rows;
    std::string first, last;
    append_ordered(first, time_ + plan_.time_bound->lower);
    append_ordered(last, time_ + plan_.time_bound->upper);
    const auto time_of = [](const row_index::entry& each) {
      return std::string_view{each.row}.substr(0, time_bytes);
    };
    return {std::ranges::lower_bound(rows, std::string_view{first}, {}, time_of),
            std::ranges::upper_bound(rows, std::string_view{last}, {}, time_of)};
  }

  void load_right(std::string_view row) {
    state_.load(columns_of(right_side), row.substr(plan_.time_bound ? time_bytes : 0));
  }

  void probe() {
    const auto has_key = find_key(left_side);
    if (!has_key) return;
    match_count partners;
    for (auto& partner : *has_key ? find_candidates() : std::span<row_index::entry>{}) {
      load_right(partner.row);
      const auto pair = test_pair(1);
      partners.add(pair, 1);
      partner.partners.add(pair, 1);
      if (pair.matches > 0 && gives_pairs()) out_->push(1);
      if (pair.matches > 0 && (!gives_pairs() || !out_->wants_rows())) break;
    }
    if (keeps(left_side)) emit_single(left_side, standing_of(partners), 1);
  }

  void emit_unmatched_right() {
    right_.for_each([this](const row_index::entry& each) {
      if (!out_->wants_rows()) return false;
      if (standing_of(each.partners) != standing::alone) return true;
      state_.hooks.on_work();
      load_right(each.row);
      emit_single(right_side, standing::alone, 1);
      return true;
    });
  }

  row_index right_{open_account(right_side)};
  memory_budget::account& waiting_memory_ = open_account(left_side);
  std::deque<std::string> waiting_;
  std::string likeness_;
  int64_t time_ = 0;
  bool is_right_complete_ = false;
};

} // namespace

outer_rows_operator::outer_rows_operator(const operator_plan& node, const outer_rows_plan& of,
                                         run_state& state)
    : row_operator(node, state),
      memory_(state.memory.open("the values that a subquery reads", "correlate it only by equalities")) {
  for (const auto& [outer, own] : of.copies) {
    outer_columns_.push_back(outer);
    own_columns_.push_back(own);
  }
}

void outer_rows_operator::add(int64_t weight) {
  buffer_.clear();
  state_.save(outer_columns_, buffer_);
  const auto sum = rows_.add_weight(buffer_, {}, weight);
  const bool was_present = sum > weight;
  if (was_present != (sum > 0) && !changed_.find(buffer_)) changed_.put(buffer_, {}, was_present ? "1" : "");
}

void outer_rows_operator::step() {
  changed_.for_each([this](std::string_view outer, std::string_view, std::string_view was_present) {
    const bool is_present = rows_.find(outer).has_value();
    if (is_present != was_present.empty()) return;
    state_.hooks.on_work();
    state_.load(own_columns_, outer);
    out_->push(is_present ? 1 : -1);
  });
  changed_.clear();
  if (state_.planned.ends) rows_.clear();
}

operator_pointer make_join_operator(const operator_plan& node, const join_plan& of, run_state& state,
                                    std::vector<outer_rows_operator*> outer_rows) {
  if (state.planned.ends) return std::make_unique<final_join>(node, of, state, std::move(outer_rows));
  return std::make_unique<changing_join>(node, of, state, std::move(outer_rows));
}

} // namespace pessoa::sql
