#include "services/sql/evaluator/aggregate.hpp"

#include "services/sql/evaluator/composites.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/integer_division.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/mixed_types.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/evaluator/text_functions.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::sql {

namespace {

constexpr std::string_view aggregate_names[] = {"count",     "sum",       "avg",        "min",
                                                "max",       "bool_and",  "bool_or",    "json_agg",
                                                "jsonb_agg", "array_agg", "string_agg", any_value_name};
constexpr size_t set_node_bytes = 80;

void add_distinct(accumulator& state, const std::string& key) {
  if (const auto [at, is_new] = state.seen.insert(key); is_new)
    state.seen_bytes += set_node_bytes + heap_bytes(*at);
}

void add_input(accumulator& state, const std::string& input, int64_t count = 1) {
  state.seen_bytes +=
      sizeof(state.inputs.front()) + heap_bytes(state.inputs.emplace_back(input, count).first);
}

// Whether PostgreSQL would give one of our bigint expressions at most 32 bits. It sums those as bigint, and others as numeric.
bool is_small_integer(const syntax& node) {
  if (node.is_reference()) return false;
  if (node.of == syntax::kind::cast) return node.name != "int8";
  if (int32_t parsed = 0; node.of == syntax::kind::number)
    return std::from_chars(node.name.data(), node.name.data() + node.name.size(), parsed).ec == std::errc{};
  if (node.name == "length") return true;
  const auto count = node.of == syntax::kind::call && node.name == "nullif" ? 1 : node.arguments.size();
  for (size_t i = 0; i < count; ++i)
    if (!chooses_case(node, i) && !is_small_integer(node.arguments[i])) return false;
  return true;
}

} // namespace

bool is_aggregate(const syntax& node) {
  return node.of == syntax::kind::call && std::ranges::count(aggregate_names, node.name) > 0;
}

bool keeps_all_inputs(const syntax& call) {
  return call.name.ends_with("_agg") || (call.is_distinct && (call.name == "sum" || call.name == "avg"));
}

bool keeps_values_of_rows(const syntax& call) {
  return keeps_all_inputs(call) || (call.is_distinct && call.name == "count");
}

aggregate::function aggregate::function_of(const std::string& name) {
  using enum function;
  constexpr function functions[std::size(aggregate_names)] = {count, sum,  avg,  min,  max,  min,
                                                              max,   list, list, list, text, any};
  return functions[std::ranges::find(aggregate_names, name) - std::begin(aggregate_names)];
}

aggregate::aggregate(const syntax& node, const expression_compiler& compiler)
    : function_(function_of(node.name)),
      is_distinct_(node.is_distinct && function_ != function::min && function_ != function::max),
      keeps_inputs_(keeps_all_inputs(node)), zone_(compiler.zone()) {
  const auto count = node.argument_count();
  if (function_ == function::text && count != 2)
    throw refusal{node.position, "string_agg takes two arguments",
                  "write string_agg(name, ', ' ORDER BY name)"};
  if (function_ != function::text && (count > 1 || (count == 0 && function_ != function::count)))
    throw refusal{node.position, node.name + " takes one argument", "write " + node.name + "(amount)"};
  argument_ = count == 0 ? make_constant(type::boolean, true) : compiler.compile(node.arguments[0]);
  if (node.name.starts_with("bool_")) argument_ = compiler.coerce(std::move(argument_), type::boolean);
  if (function_ == function::text) compile_text(node, compiler);
  if (function_ == function::any) integer_bits_ = argument_.integer_bits;
  if (function_ <= function::max && function_ != function::count) compile_total(node, compiler);
  if (argument_.of == type::literal) argument_.of = type::text;
  if (function_ >= function::list) compile_order(node, compiler);
  if (function_ == function::list) compile_list(node, compiler);
  if (is_distinct_) argument_ = as_key(std::move(argument_), compiler);
  if (node.has_filter) filter_ = compiler.compile_as(node.arguments.back(), type::boolean);
}

void aggregate::compile_text(const syntax& node, const expression_compiler& compiler) {
  if (is_bytes(argument_)) {
    joined_type_ = argument_.described;
    separator_ = raw_bytes_beside(compiler.compile(node.arguments[1]), argument_, compiler);
    argument_ = make_raw_bytes(std::move(argument_), compiler);
  } else {
    argument_ = compiler.coerce(std::move(argument_), type::text);
    separator_ = compiler.compile_as(node.arguments[1], type::text);
  }
}

// Its elements are spelt as JSON, and keep their type.
void aggregate::compile_list(const syntax& node, const expression_compiler& compiler) {
  note_part(list_members_, path_step::any_element(), argument_);
  const auto element = element_description(argument_);
  const bool has_family = family_of(argument_) != type_family::none;
  if (argument_.of != type::member || argument_.described)
    argument_ = to_json(std::move(argument_), compiler);
  if (has_family) argument_.described = element;
  auto list = *array_type_of(element.get());
  if (node.name != "array_agg") list.name.clear();
  joined_type_ = std::make_shared<const types::data_type>(std::move(list));
}

// As in PostgreSQL, DISTINCT sorts.
void aggregate::compile_order(const syntax& node, const expression_compiler& compiler) {
  for (size_t i = 0; i < node.order.size(); ++i) {
    const auto& key = node.arguments[node.argument_count() + i];
    if (is_distinct_ && to_text(key) != to_text(node.arguments.front()))
      throw refusal{key.position, "with DISTINCT, an aggregate is ordered only by its argument",
                    "write " + node.name + "(DISTINCT x ORDER BY x), or leave out DISTINCT"};
    input_order_.add(compiler.compile(key), node.order[i], zone_);
  }
  if (is_distinct_ && node.order.empty()
      && (!argument_.described || family_of(argument_) != type_family::none))
    input_order_.add(argument_, {}, zone_);
}

void aggregate::compile_total(const syntax& node, const expression_compiler& compiler) {
  const auto bits = integer_bits_of(argument_);
  if (function_ == function::min || function_ == function::max) {
    order_ = order_of(argument_, zone_);
    integer_bits_ = bits;
  } else {
    argument_ = with_time_type(std::move(argument_), compiler);
    // PostgreSQL sums larger integers as numeric.
    if (function_ == function::sum && argument_.of != type::bigint && bits > 0 && bits <= 32)
      integer_bits_ = 64;
  }
  sums_integers_ =
      function_ == function::sum && argument_.of == type::bigint && is_small_integer(node.arguments[0]);
  if ((function_ == function::sum || function_ == function::avg) && argument_.of != type::interval)
    argument_ = compiler.coerce(std::move(argument_), type::numeric);
}

type aggregate::result_type() const {
  if (joined_type_) return type::member;
  return function_ == function::count || sums_integers_ ? type::bigint : argument_.of;
}

// The keys of its order, the value, and the separator before it.
value aggregate::listed_input(const value& input, const row& in) const {
  std::string order, out;
  input_order_.append(order, in);
  append_bytes(out, order);
  append_value(out, input);
  if (separator_) append_bytes(out, to_text(separator_->evaluate(in)));
  return out;
}

value aggregate::input_of(const row& in) const {
  if (filter_ && !filter_->holds(in)) return {};
  auto input = argument_.evaluate(in);
  if (is_null(input) && function_ != function::list) return input;
  if (keeps_inputs_) return listed_input(input, in);
  if (is_distinct_) {
    std::string key;
    append_group_key(key, input);
    return key;
  }
  if (function_ == function::count) return true;
  if (function_ == function::any) return input;
  // A number with too many digits must fail here, where the record can still be skipped.
  if (std::holds_alternative<json_number>(input)) std::ignore = sort_key(input, zone_);
  if (std::holds_alternative<json_tree>(input)) std::ignore = sort_key_of(input);
  return input;
}

void aggregate::add(accumulator& state, const value& input) const {
  if (is_null(input)) return;
  if (keeps_inputs_) return add_input(state, std::get<std::string>(input));
  if (is_distinct_) return add_distinct(state, std::get<std::string>(input));
  ++state.count;
  add_to_total(state, input);
}

void aggregate::merge(accumulator& state, const accumulator& other) const {
  for (const auto& key : other.seen)
    add_distinct(state, key);
  for (const auto& [each, count] : other.inputs)
    add_input(state, each, count);
  state.count += other.count;
  if (!is_null(other.total)) add_to_total(state, other.total);
}

void aggregate::add_to_total(accumulator& state, const value& input) const {
  if (function_ == function::count || (function_ == function::any && !is_null(state.total))) return;
  if (is_null(state.total) || function_ == function::min || function_ == function::max) {
    if (is_null(state.total) || is_better(input, state.total)) state.total = input;
  } else if (auto* sum = std::get_if<decimal>(&state.total)) {
    *sum = *sum + std::get<decimal>(input);
  } else {
    state.total = add_intervals(state.total, input);
  }
}

bool aggregate::is_better(const value& candidate, const value& best) const {
  const int sign = function_ == function::max ? 1 : -1;
  if (is_typed(argument_.of)) return sign * compare(candidate, best) > 0;
  // Text sorts behind numbers and times, but an empty cell of CSV must not be their maximum.
  auto is_empty = [](const value& of) { return text_in(of) != nullptr && text_in(of)->empty(); };
  if (skips_empty_text() && (is_empty(candidate) || is_empty(best))) return is_empty(best);
  return sign * compare(sort_key_of(candidate), sort_key_of(best)) > 0;
}

value aggregate::sort_key_of(const value& member) const {
  if (order_) return order_->sort_key(member);
  return sort_key_by_value(member, zone_);
}

value aggregate::result_of_inputs(const accumulator& state) const {
  struct listed {
    std::string_view order, rest;
    int64_t count;
  };
  std::vector<listed> ordered;
  for (const auto& [each, count] : state.inputs) {
    std::string_view rest = each;
    const auto order = take_view(rest);
    ordered.push_back({order, rest, count});
  }
  std::ranges::stable_sort(ordered, {}, &listed::order);
  accumulator total;
  std::string text;
  for (auto [order, rest, count] : ordered) {
    const auto input = take_value(rest);
    const auto separator = separator_ ? take_view(rest) : ",";
    if (std::string key; is_distinct_) {
      append_group_key(key, input);
      count = total.seen.insert(std::move(key)).second ? 1 : 0;
    }
    for (; count > 0; --count) {
      const bool is_first = total.count++ == 0;
      if (function_ == function::list)
        append_json(text += is_first ? "[" : separator, input);
      else if (function_ == function::text)
        text.append(is_first ? "" : separator).append(*text_in(input));
      else
        add_to_total(total, input);
      check_text_size(text.size());
    }
  }
  if (total.count == 0 || function_ < function::list) return result_of_total(total);
  if (function_ == function::list) return json_tree{std::move(text += ']')};
  return joined_type_ ? spell_bytes(text, *joined_type_) : std::move(text);
}

value aggregate::result_of(const accumulator& state) const {
  return keeps_inputs_ ? result_of_inputs(state) : result_of_total(state);
}

value aggregate::result_of_total(const accumulator& state) const {
  if (function_ == function::count) return state.count + std::ssize(state.seen);
  if (sums_integers_) return convert(state.total, type::bigint, zone_);
  if (function_ != function::avg || is_null(state.total)) return state.total;
  const auto* sum = std::get_if<decimal>(&state.total);
  return sum != nullptr ? *sum / decimal{state.count} : divide_interval(state.total, decimal{state.count});
}

} // namespace pessoa::sql
