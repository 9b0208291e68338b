#include "services/sql/planner/windows.hpp"

#include "services/sql/planner/names.hpp"
#include "services/types/local_days.hpp"
#include "services/types/time_text.hpp"

namespace pessoa::sql {

namespace {

constexpr int64_t window_days_max = 36'500, hops_per_window_max = 10'000;

int64_t window_span_ms(const syntax& node, const expression_compiler& compiler) {
  const auto compiled = compiler.compile(node);
  const bool is_span = compiled.is_constant && !is_number(compiled.of);
  const auto span = is_span ? compiler.coerce(compiled, type::interval).evaluate({}) : value{};
  const auto micros = is_null(span) ? 0 : std::get<types::interval_value>(span).micros;
  if (!is_null(span) && std::get<types::interval_value>(span).months != 0)
    throw refusal{node.position, "windows have one length, which months do not",
                  "write GROUP BY date_trunc('month', at)"};
  if (micros <= 0 || micros % types::micros_per_ms != 0 || micros > window_days_max * types::micros_per_day)
    throw refusal{node.position,
                  "a window's length is a constant interval of whole milliseconds, up to 100 years",
                  "write '1 minute'"};
  return micros / types::micros_per_ms;
}

void align_window(const syntax& call, const expression_compiler& compiler, window_plan& window,
                  std::vector<std::string>& warnings) {
  const auto& zone = compiler.zone();
  const auto span_of = [&compiler](const syntax& node) {
    return std::get<types::interval_value>(compiler.compile_as(node, type::interval).evaluate({}));
  };
  const auto size = span_of(call.arguments[1]);
  const bool counts_days = size.clock_micros() == 0 && span_of(call.arguments.back()).clock_micros() == 0;
  if (counts_days)
    window.has_local_days = true;
  else if (auto warning = types::warn_of_utc_windows(zone, window.advance_ms))
    warnings.push_back(std::move(*warning));
  else if (size.days != 0 && zone.offset_range_micros() != 0)
    warnings.emplace_back("a day of these windows has 24 hours, also when the clocks change; only "
                          "windows whose size and advance are days follow the time zone");
}

} // namespace

window_plan compile_window(const syntax& call, const expression_compiler& compiler, bool rows_change,
                           std::vector<std::string>& warnings) {
  const auto& arguments = call.arguments;
  if (arguments.size() != (call.name == "hop" ? 3 : 2) || call.is_distinct || call.has_filter
      || !call.order.empty())
    throw refusal{call.position, call.name + " does not take these arguments",
                  "write tumble(at, '1 minute'), hop(at, '5 minutes', every => '1 minute') or session(at, "
                  "'30 seconds')"};
  if (rows_change && call.name == "session")
    throw refusal{call.position,
                  "a continuous query over a table has no sessions: a changed row could split one",
                  "use tumble or hop, or run it as a SELECT that ends"};
  window_plan out{call.name == "session", compiler.compile_as(arguments[0], type::timestamp),
                  window_span_ms(arguments[1], compiler), window_span_ms(arguments.back(), compiler)};
  if (out.advance_ms > out.size_ms || out.size_ms / out.advance_ms > hops_per_window_max)
    throw refusal{arguments.back().position,
                  "the advance of hop lies between 1/10,000 of its size and its size",
                  "write hop(at, '5 minutes', every => '1 minute')"};
  if (!out.is_session && !types::is_always_utc(compiler.zone())) align_window(call, compiler, out, warnings);
  return out;
}

void refuse_second_window(const syntax& call) {
  throw refusal{call.position, "a query has one window", "run a query for each"};
}

void refuse_misnamed_bound(const syntax& node) {
  if (is_window(node) || (node.of == syntax::kind::column && node.path.back().name.starts_with("window_")))
    throw refusal{node.position, "a window's bounds are window_start and window_end",
                  "write one of them, without an alias in front"};
}

} // namespace pessoa::sql
