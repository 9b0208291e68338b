#include "tools/cli/sql/view_preview.hpp"

#include "services/program/interrupt.hpp"
#include "services/query/view_follower.hpp"

namespace pessoa::cli {

int preview_view(const client::cluster& cluster, const query::planned_query& query,
                 const continuous_options& options, program::console& term) {
  constexpr std::chrono::milliseconds step_interval{50};
  const auto& settings = options.worker.settings;
  if (options.grace || settings.close_when_idle)
    term.say("--grace and --close-when-idle have no effect on a view: no window closes, and no row is late");
  const program::interrupts signals;
  const program::end_watch cancel{signals, -1, [&cluster] { client::cluster{cluster}.close(); }};
  const auto is_stopped = [&] { return signals.raised() || term.reader_gone(); };
  const auto check = [&]() -> client::result<void> {
    if (is_stopped()) return {ec::shutting_down, "the preview was stopped"};
    if (!term.output_error().empty()) return {ec::storage_failed, term.output_error()};
    return {};
  };
  sql::memory_budget memory{settings.memory_bytes, "or raise --memory"};
  const auto why =
      query::follow_view(cluster, query, memory, settings.on_bad_record == streams::bad_record_policy::skip,
                         {.publish =
                              [&term](const std::string& key, const std::optional<std::string>& value) {
                                term.write(key + "\t");
                                term.data_line(value.value_or("null"));
                              },
                          .say = [&term](const std::string& text) { term.say(text); },
                          .warn = [&term](const std::string& text) { term.warn(text); },
                          .check = check,
                          .end_step =
                              [&] {
                                term.flush();
                                std::ignore = signals.wait_for(step_interval);
                                return check();
                              }});
  return is_stopped() ? program::exit_ok : program::fail_at_runtime(term, why);
}

} // namespace pessoa::cli
