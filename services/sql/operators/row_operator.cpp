#include "services/sql/operators/row_operator.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/bytes.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "schema/base/varint.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/value_codec.hpp"

namespace pessoa::sql {

void run_state::save(std::span<const size_t> wanted, std::string& out) const {
  for (const auto each : wanted)
    append_value(out, columns[each]);
}

void run_state::load(std::span<const size_t> wanted, std::string_view bytes) {
  for (const auto each : wanted)
    columns[each] = take_value(bytes);
  PESSOA_ASSERT(bytes.empty(), bytes.size());
}

void run_state::clear(std::span<const size_t> wanted) {
  for (const auto each : wanted)
    columns[each] = {};
}

void run_state::place_record(size_t source, record_origin origin) {
  std::array<uint8_t, 3 * varlong_bytes_max> bytes{};
  auto* end = bytes.data();
  for (const auto each : {static_cast<int64_t>(source), int64_t{origin.partition}, origin.offset})
    end = write_varlong(end, each);
  columns[source].emplace<std::string>(as_text(byte_view{bytes.data(), end}));
}

void run_state::evaluate_keys(const std::vector<key_plan>& keys, std::string& out, values* cells) const {
  out.clear();
  if (cells != nullptr) cells->clear();
  for (const auto& each : keys) {
    auto key = each.value.evaluate(in);
    each.is_exact ? append_value(out, key) : append_group_key(out, key);
    if (cells != nullptr) cells->push_back(std::move(key));
  }
}

row_failure run_state::describe(const row_context& context, const data_error& cause) const {
  constexpr size_t shown_characters_max = 200;
  if (context.group) {
    named_values keys;
    for (const auto& [name, column] : *context.group)
      keys.emplace_back(name, text_in(columns[column]) == nullptr || is_utf8(*text_in(columns[column]))
                                  ? normalized(columns[column])
                                  : sql::describe(columns[column]));
    return {"the group " + std::string{first_characters(object_of(keys), shown_characters_max)}, cause.what(),
            false};
  }
  row_failure out{{}, cause.what()};
  size_t count = 0;
  for (const auto column : context.records) {
    if (is_null(columns[column])) continue;
    std::string_view bytes = std::get<std::string>(columns[column]);
    const auto& topic = planned.sources.at(static_cast<size_t>(take_integer(bytes))).topic;
    const auto place = sql::describe(topic, {static_cast<int32_t>(take_integer(bytes)), take_integer(bytes)});
    if (++count == 1)
      out.subject = place;
    else
      out.reason += (count == 2 ? ", joined with " : " and ") + place;
  }
  return count > 0 ? out : row_failure{"the query", cause.what(), false};
}

void row_operator::attach(operator_pointer input) {
  input->send_to(inlets_.emplace_back(*this, inputs_.size()));
  inputs_.push_back(std::move(input));
}

void row_operator::step() {
  for (const auto& each : inputs_)
    each->step();
}

void row_operator::take(size_t input, int64_t) {
  PESSOA_ASSERT(false, "an operator without inputs has got a row", input);
}

} // namespace pessoa::sql
