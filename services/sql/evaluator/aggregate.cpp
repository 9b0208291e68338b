#include "services/sql/evaluator/aggregate.hpp"

#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/integer_division.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/values/comparison.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::sql {

namespace {

constexpr std::array<std::string_view, 5> aggregate_names{"count", "sum", "avg", "min", "max"};
constexpr size_t set_node_bytes = 80;

void add_distinct(accumulator& state, const std::string& key) {
  if (const auto [at, is_new] = state.seen.insert(key); is_new)
    state.seen_bytes += set_node_bytes + heap_bytes(*at);
}

// Whether PostgreSQL would give one of our bigint expressions at most 32 bits. It sums those as bigint, and others as numeric.
bool is_small_integer(const syntax& node) {
  if (node.reads_record()) return false;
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

aggregate::aggregate(const syntax& node, const expression_compiler& compiler, bool has_integer_sums)
    : function_(
        static_cast<function>(std::ranges::find(aggregate_names, node.name) - aggregate_names.begin())),
      is_distinct_(node.is_distinct), zone_(compiler.zone()) {
  const auto count = node.arguments.size() - (node.has_filter ? 1 : 0);
  if (count > 1 || (count == 0 && function_ != function::count))
    throw refusal{node.position, node.name + " takes one argument", "write " + node.name + "(amount)"};
  if (is_distinct_ && function_ != function::count)
    throw refusal{node.position, "only count has DISTINCT", "leave it out"};
  argument_ = count == 0 ? make_constant(type::boolean, true) : compiler.compile(node.arguments[0]);
  if (is_distinct_) argument_ = as_key(std::move(argument_), zone_);
  const auto bits = integer_bits_of(argument_);
  if (function_ == function::min || function_ == function::max) {
    order_ = order_of(argument_, zone_);
    integer_bits_ = bits;
  } else if (function_ != function::count) {
    argument_ = with_time_type(std::move(argument_), compiler);
    // PostgreSQL sums larger integers as numeric.
    if (function_ == function::sum && argument_.of != type::bigint && bits > 0 && bits <= 32)
      integer_bits_ = 64;
  }
  sums_integers_ = has_integer_sums && function_ == function::sum && argument_.of == type::bigint
                   && is_small_integer(node.arguments[0]);
  if ((function_ == function::sum || function_ == function::avg) && argument_.of != type::interval)
    argument_ = compiler.coerce(std::move(argument_), type::numeric);
  else if (argument_.of == type::literal)
    argument_.of = type::text;
  if (node.has_filter) filter_ = compiler.compile_as(node.arguments.back(), type::boolean);
}

value aggregate::input_of(const row& in) const {
  if (filter_ && !filter_->holds(in)) return {};
  auto input = argument_.evaluate(in);
  if (is_null(input)) return input;
  if (is_distinct_) {
    std::string key;
    append_group_key(key, input);
    return key;
  }
  if (function_ == function::count) return true;
  // A number with too many digits must fail here, where the record can still be skipped.
  if (std::holds_alternative<json_number>(input)) std::ignore = sort_key(input, zone_);
  return input;
}

void aggregate::add(accumulator& state, const value& input) const {
  if (is_null(input)) return;
  if (is_distinct_) return add_distinct(state, std::get<std::string>(input));
  ++state.count;
  add_to_total(state, input);
}

void aggregate::merge(accumulator& state, const accumulator& other) const {
  for (const auto& key : other.seen)
    add_distinct(state, key);
  state.count += other.count;
  if (!is_null(other.total)) add_to_total(state, other.total);
}

void aggregate::add_to_total(accumulator& state, const value& input) const {
  if (function_ == function::count) return;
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
  return order_ ? order_->sort_key(member) : sort_key(member, zone_);
}

value aggregate::result_of(const accumulator& state) const {
  if (function_ == function::count) return state.count + std::ssize(state.seen);
  if (sums_integers_) return convert(state.total, type::bigint, zone_);
  if (function_ != function::avg || is_null(state.total)) return state.total;
  const auto* sum = std::get_if<decimal>(&state.total);
  return sum != nullptr ? *sum / decimal{state.count} : divide_interval(state.total, decimal{state.count});
}

} // namespace pessoa::sql
