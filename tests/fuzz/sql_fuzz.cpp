// Any statement is refused with a remedy or runs over any records, to its end and as a view, and its results are JSON.
//
// Input: the statement, and behind each further line break a record. Every source reads all records. One that begins with
// '-' is a tombstone, and the topics t and "table" are compacted.
#include "schema/base/assert.hpp"
#include "schema/base/text.hpp"
#include "services/sql/execution/result_grid.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/operators/view.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/planner.hpp"

using namespace pessoa;

namespace {

constexpr size_t steps_max = 2000;

constexpr size_t memory_bytes = 4 << 20;

void check_result(const std::string& object) {
  PESSOA_ASSERT(is_utf8(object) && object.find('\n') == std::string::npos, object);
  // Numbers beyond a double, and deep nesting, are JSON that the reader refuses.
  if (object.size() < 200) sql::members_of(object);
}

sql::operator_hooks make_hooks() {
  return {.on_failure = [](const sql::row_failure&, int64_t) {},
          .on_work =
              [steps = size_t{0}]() mutable {
                if (++steps > steps_max) throw sql::query_failure{ec::timed_out, "too many steps", "none"};
              }};
}

void add_line(sql::scan_operator& to, const std::vector<std::string>& lines, size_t index) {
  const auto key = std::to_string(index % 3);
  const auto offset = static_cast<int64_t>(index);
  const auto value =
      lines[index].starts_with('-') ? std::nullopt : std::optional<std::string_view>{lines[index]};
  to.add({"topic", static_cast<int32_t>(index % 3 % 2), offset, offset * 700, key, value, {{"h", value}}});
}

void run_to_end(const sql::plan& of, const std::vector<std::string>& lines) {
  sql::memory_budget memory{memory_bytes, "or raise it"};
  sql::result_grid grid{of, memory, "add LIMIT"};
  std::optional<sql::dataflow> query;
  auto hooks = make_hooks();
  hooks.read = [&](size_t source) {
    for (size_t i = 1; i < lines.size(); ++i)
      add_line(query->scan(source), lines, i);
    query->scan(source).reader().take_warnings(true);
  };
  hooks.find_content = [](size_t, const sql::field& member) {
    return static_cast<sql::member_content>(member.name.size() % 3);
  };
  query.emplace(of, memory, std::move(hooks), [&](sql::values result, int64_t) {
    check_result(sql::to_json_object(of, result));
    grid.add(std::move(result));
  });
  query->step();
  for (size_t i = 0; i < grid.size(); ++i)
    PESSOA_ASSERT(grid.row_at(i).size() == grid.columns().size());
}

void run_view(const sql::plan& of, const std::vector<std::string>& lines) {
  sql::memory_budget memory{memory_bytes, "or raise it"};
  sql::view view{of, memory, make_hooks(), true, {}};
  for (size_t i = 1; i < lines.size(); ++i) {
    for (size_t source = 0; source < of.sources.size(); ++source)
      add_line(view.scan(source), lines, i);
    view.step(static_cast<int64_t>(i) * 1'000'000,
              [](std::string_view, std::optional<std::string_view> value) {
                if (value) check_result(std::string{*value});
              });
  }
}

void plan_and_run(const sql::statement& parsed, bool ends, const std::vector<std::string>& lines) {
  const auto planned =
      sql::make_plan(parsed, {{"t", "table"}, {}, ends ? std::optional<int64_t>{0} : std::nullopt});
  PESSOA_ASSERT(planned || !planned.error().hint.empty(), lines.front());
  try {
    if (planned && (*planned)->tree && !(*planned)->takes_records)
      (ends ? run_to_end : run_view)(**planned, lines);
  } catch (const sql::query_failure& failure) {
    PESSOA_ASSERT(!failure.why.hint.empty(), failure.why.message);
  }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto lines = split_at({reinterpret_cast<const char*>(data), size}, '\n');
  auto parsed = sql::parse_statement(lines.front());
  if (!parsed) parsed = sql::parse_condition(lines.front(), "topic");
  PESSOA_ASSERT(parsed || !parsed.error().hint.empty(), lines.front());
  if (!parsed) return 0;
  plan_and_run(*parsed, false, lines);
  parsed->target.reset();
  plan_and_run(*parsed, true, lines);
  return 0;
}
