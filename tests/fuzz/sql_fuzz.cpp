// Any statement is refused with a remedy or runs over any records, and its results are JSON.
//
// Input: the statement, and behind each further line break a record. Every source reads all records. One that begins with
// '-' is a tombstone, and the topics t and "table" are compacted.
#include "schema/base/assert.hpp"
#include "schema/base/text.hpp"
#include "services/sql/execution/finite_query.hpp"
#include "services/sql/execution/result_grid.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/planner.hpp"

using namespace pessoa;

namespace {

constexpr size_t steps_max = 2000;

void run_over(const sql::plan& of, const std::vector<std::string>& lines) {
  sql::memory_budget memory{4 << 20, "or raise it"};
  sql::result_grid grid{of, memory, "add LIMIT"};
  size_t steps = 0;
  auto emit = [&](sql::values result) {
    const auto object = sql::to_json_object(of, result);
    PESSOA_ASSERT(is_utf8(object) && object.find('\n') == std::string::npos, object);
    // Numbers beyond a double, and deep nesting, are JSON that the reader refuses.
    if (object.size() < 200) sql::members_of(object);
    grid.add(std::move(result));
  };
  auto count_step = [&steps] {
    if (++steps > steps_max) throw sql::query_failure{ec::timed_out, "too many steps", "none"};
  };
  sql::finite_query query{
      of,
      memory,
      {emit,
       [](auto&&...) {},
       count_step,
       {},
       [](const sql::field& member) { return static_cast<sql::member_content>(member.name.size() % 3); }}};
  for (size_t source = of.sources.size(); source-- > 0;) {
    for (size_t i = 1; i < lines.size(); ++i) {
      const auto key = std::to_string(i % 3);
      const auto offset = static_cast<int64_t>(i);
      const auto value = lines[i].starts_with('-') ? std::nullopt : std::optional<std::string_view>{lines[i]};
      query.add(source,
                {"topic", static_cast<int32_t>(i % 2), offset, offset * 700, key, value, {{"h", value}}});
    }
    query.take_warnings(source, true);
    query.end_source(source);
  }
  query.finish();
  for (size_t i = 0; i < grid.size(); ++i)
    PESSOA_ASSERT(grid.row_at(i).size() == grid.columns().size());
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto lines = split_at({reinterpret_cast<const char*>(data), size}, '\n');
  auto parsed = sql::parse_statement(lines.front());
  if (!parsed) parsed = sql::parse_condition(lines.front(), "topic");
  const bool is_continuous = parsed && parsed->target;
  const auto planned =
      parsed ? sql::make_plan(*parsed,
                              {{"t", "table"}, {}, is_continuous ? std::nullopt : std::optional<int64_t>{0}})
             : parsed.error();
  PESSOA_ASSERT(planned || !planned.error().hint.empty(), lines.front());
  try {
    if (planned && !(*planned)->columns.empty()) run_over(**planned, lines);
  } catch (const sql::query_failure& failure) {
    PESSOA_ASSERT(!failure.why.hint.empty(), failure.why.message);
  }
  return 0;
}
