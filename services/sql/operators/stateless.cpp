#include "services/sql/operators/stateless.hpp"

#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/text_functions.hpp"

namespace pessoa::sql {

namespace {

void compute(const std::vector<computed_column>& wanted, run_state& state) {
  size_t bytes = 0;
  for (const auto& [column, value] : wanted)
    check_text_size(bytes += heap_bytes(state.columns[column] = value.evaluate(state.in)));
}

// out = one row without columns
class one_row_operator final : public row_operator {
public:
  using row_operator::row_operator;

  void step() override {
    if (emitted_.find({})) return;
    emitted_.put({}, {}, {});
    out_->push(1);
  }

private:
  state_table emitted_{state_.tables, state_.memory.open("the constants", "select fewer columns")};
};

// out(r) = in(r) if r satisfies the conditions, and else 0
class filter_operator final : public row_operator {
public:
  filter_operator(const operator_plan& node, const filter_plan& of, run_state& state)
      : row_operator(node, state), plan_(of) {}

private:
  void take(size_t, int64_t weight) override {
    bool holds = false;
    state_.attempt(context_of(0), weight, [&] { holds = all_hold(plan_.conditions, state_.in); });
    if (holds) out_->push(weight);
  }

  const filter_plan& plan_;
};

// out(r, f(r)) = in(r)
class map_operator final : public row_operator {
public:
  map_operator(const operator_plan& node, const map_plan& of, run_state& state)
      : row_operator(node, state), plan_(of) {}

private:
  void take(size_t, int64_t weight) override {
    if (state_.attempt(context_of(0), weight, [this] { compute(plan_.columns, state_); })) out_->push(weight);
  }

  const map_plan& plan_;
};

// out(r, list(r)[i], i) = in(r), for each i from 1 on
class unnest_operator final : public row_operator {
public:
  unnest_operator(const operator_plan& node, const unnest_plan& of, run_state& state)
      : row_operator(node, state), plan_(of) {}

private:
  void take(size_t, int64_t weight) override {
    values elements;
    if (!state_.attempt(context_of(0), weight, [&] { elements = evaluate_list(); })) return;
    if (elements.empty() && plan_.keeps_empty) emit({}, {}, weight);
    for (size_t i = 0; i < elements.size() && out_->wants_rows(); ++i)
      emit(plan_.gives_text && !is_null(elements[i]) ? to_text(elements[i]) : std::move(elements[i]),
           static_cast<int64_t>(i + 1), weight);
  }

  // A cell of CSV has its list as text.
  [[nodiscard]] values evaluate_list() const {
    const auto list = plan_.list.evaluate(state_.in);
    if (is_null(list) || is_empty_text(list)) return {};
    if (plan_.flattens) return list_elements(list, plan_.element_type.get());
    const auto* text = text_in(list);
    if (text == nullptr || !begins_json_tree(*text) || (*text)[text->find_first_of("[{")] != '[')
      throw data_error{(plan_.list.label.empty() ? "" : plan_.list.label + ": ") + describe(list)
                       + " is not a list"};
    return elements_of(*text);
  }

  void emit(value element, value position, int64_t weight) {
    state_.hooks.on_work();
    state_.columns[plan_.element] = std::move(element);
    state_.columns[plan_.position] = std::move(position);
    out_->push(weight);
  }

  const unnest_plan& plan_;
};

// out = in[0] + in[1] + ...
class union_operator final : public row_operator {
public:
  union_operator(const operator_plan& node, const union_plan& of, run_state& state)
      : row_operator(node, state), plan_(of) {}

private:
  void take(size_t input, int64_t weight) override {
    const auto& records = context_of(input).records;
    if (!state_.attempt(context_of(input), weight, [&] { compute(plan_.branches[input], state_); })) return;
    state_.columns[plan_.record] = records.empty() ? value{} : state_.columns[records.front()];
    out_->push(weight);
  }

  const union_plan& plan_;
};

} // namespace

operator_pointer make_operator(const operator_plan& node, const one_row_plan&, run_state& state) {
  return std::make_unique<one_row_operator>(node, state);
}

operator_pointer make_operator(const operator_plan& node, const filter_plan& of, run_state& state) {
  return std::make_unique<filter_operator>(node, of, state);
}

operator_pointer make_operator(const operator_plan& node, const map_plan& of, run_state& state) {
  return std::make_unique<map_operator>(node, of, state);
}

operator_pointer make_operator(const operator_plan& node, const unnest_plan& of, run_state& state) {
  return std::make_unique<unnest_operator>(node, of, state);
}

operator_pointer make_operator(const operator_plan& node, const union_plan& of, run_state& state) {
  return std::make_unique<union_operator>(node, of, state);
}

} // namespace pessoa::sql
