#include "tools/cli/sql/view_preview.hpp"

#include "client/cluster_state.hpp"
#include "schema/base/printable.hpp"
#include "services/program/interrupt.hpp"
#include "services/query/schema_watch.hpp"
#include "services/view/view_follower.hpp"

#include <algorithm>

namespace pessoa::cli {

view::view_setup make_view_setup(const client::cluster& cluster, const query::planned_query& query,
                                 const continuous_options& options, const query_planner& plan_again,
                                 const line_printer& say, const line_printer& warn) {
  const auto& settings = options.worker.settings;
  if (options.grace || settings.close_when_idle)
    say("--grace and --close-when-idle have no effect on a view: no window closes, and no row is late");
  std::ranges::for_each(query.plan->warnings, warn);
  const auto plan = [&, is_first = true]() mutable -> client::result<query::planned_query> {
    PESSOA_TRY(auto out, std::exchange(is_first, false) ? query : plan_again(options));
    if (out.decoding.parts.values) out.decoding.source = std::make_shared<query::schema_watch>(cluster, out);
    return out;
  };
  return {.plan = plan,
          .memory_bytes = settings.memory_bytes,
          .skips_bad_rows = settings.on_bad_record != streams::bad_record_policy::stop,
          .read_columns = options.earlier.read_columns,
          .say = say,
          .warn = warn};
}

std::shared_ptr<view::view_driver> make_view_driver(const client::cluster& cluster, view::view_setup setup) {
  const auto& home = *cluster.internals();
  return std::make_shared<view::view_driver>(home.core, home.config, std::move(setup),
                                             &client::cluster_access::wait);
}

int preview_view(const client::cluster& cluster, const query::planned_query& query,
                 const continuous_options& options, const query_planner& plan_again, program::console& term) {
  const program::interrupts signals;
  const program::end_watch cancel{signals, -1, [&cluster] { client::cluster{cluster}.close(); }};
  const auto is_stopped = [&] { return signals.raised() || term.reader_gone(); };
  const auto check = [&]() -> client::result<void> {
    term.flush();
    if (is_stopped()) return {ec::shutting_down, "the preview was stopped"};
    if (!term.output_error().empty()) return {ec::storage_failed, term.output_error()};
    return {};
  };
  const auto print = [&term](std::string_view key, std::optional<std::string_view> value) {
    term.write(printable(key) + "\t");
    term.data_line(value.value_or("null"));
  };
  const auto driver = make_view_driver(cluster, make_view_setup(
                                                    cluster, query, options, plan_again,
                                                    [&term](const std::string& text) { term.say(text); },
                                                    [&term](const std::string& text) { term.warn(text); }));
  const auto why = view::follow_view(*driver, print, check);
  return is_stopped() ? program::exit_ok : program::fail_at_runtime(term, why);
}

} // namespace pessoa::cli
