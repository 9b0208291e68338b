#include "services/view/view_cache.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "services/query/name_check.hpp"
#include "services/query/part_decoder.hpp"

#include <algorithm>

namespace pessoa::view {

namespace {

using namespace std::chrono_literals;

constexpr duration retry_pause = 500ms, input_check_interval = 2s, cut_pause_min = 2ms, cut_pause_max = 250ms;

// Each topic once, in the order of the sources. `sources` gets those of each.
std::vector<client::topic_info> list_inputs(const query::planned_query& query,
                                            std::vector<std::vector<size_t>>& sources) {
  std::vector<client::topic_info> out;
  for (size_t source = 0; source < query.topics.size(); ++source) {
    const auto& topic = query.topics[source];
    const auto input =
        static_cast<size_t>(std::ranges::find(out, topic.name, &client::topic_info::name) - out.begin());
    if (input == out.size()) out.push_back(topic);
    sources.resize(out.size());
    sources[input].push_back(source);
  }
  return out;
}

bool passes(const client::error& why) { return !is_outdated(why) && !client::is_permanent(why); }

} // namespace

result<void> check_keeps_rows(const client::topic_info& input) {
  if (!client::has_retention(input)) return {};
  return client::with_remedy(
      ec::invalid_config,
      joined("retention deletes old records of topic ", input.name, ", which a view would go on counting"),
      command_for("topic alter", input.name,
                  is_compacted(input) ? "-c cleanup.policy=compact"
                                      : "-c retention.ms=-1 -c retention.bytes=-1"));
}

view_cache::view_cache(client::cluster_access& cluster, const view_setup& setup, query::planned_query query)
    : cluster_(cluster), setup_(setup), query_(std::move(query)), decoding_(query_.decoding, setup.warn),
      memory_(setup.memory_bytes, "or raise --memory"),
      view_(*query_.plan, memory_, {{}, [] {}, setup.warn, query::make_part_decoder(decoding_)},
            setup.skips_bad_rows, setup.encode),
      reader_(cluster, list_inputs(query_, sources_),
              [this](size_t input, const client::received& record) { return add(input, record); }),
      inputs_checked_at_(cluster.now()) {}

bool view_cache::add(size_t input, const client::received& record) {
  if (!decoding_.is_ready(record)) return false;
  for (const auto source : sources_[input])
    view_.scan(source).add(record);
  return true;
}

routine<void> view_cache::read_step() {
  for (;;) {
    PESSOA_AWAIT(const auto read, reader_.read_step());
    if (read || !passes(read.error()) || cluster_.closed()) co_return read;
    cluster_.note_trouble(read.error().message);
    PESSOA_AWAIT_CHECK(cluster_.sleep(retry_pause));
  }
}

routine<void> view_cache::step(int64_t earliest_micros) {
  time_micros_ = std::max(time_micros_, earliest_micros);
  try {
    PESSOA_AWAIT_CHECK(read_step());
    co_return end_step();
  } catch (const sql::query_failure& failure) {
    co_return failure.why;
  }
}

routine<void> view_cache::follow(duration patience) {
  if (cluster_.now() >= inputs_checked_at_ + input_check_interval) {
    PESSOA_AWAIT(const auto checked, reader_.check_inputs());
    if (!checked && !passes(checked.error())) co_return checked;
    inputs_checked_at_ = cluster_.now();
  }
  for (const auto until = cluster_.now() + patience; cluster_.now() < until;) {
    PESSOA_CO_TRY(const bool has_news, reader_.has_news());
    if (!has_news) {
      PESSOA_AWAIT_CHECK(cluster_.yield(until - cluster_.now()));
      continue;
    }
    PESSOA_AWAIT_CHECK(cluster_.sleep(cut_pause_));
    const auto before = reader_.records_read();
    PESSOA_AWAIT(auto stepped, step(0));
    cut_pause_ =
        reader_.records_read() > before ? 0ms : std::clamp(2 * cut_pause_, cut_pause_min, cut_pause_max);
    co_return stepped;
  }
  try {
    co_return end_step();
  } catch (const sql::query_failure& failure) {
    co_return failure.why;
  }
}

result<void> view_cache::end_step() {
  const auto& plan = *query_.plan;
  PESSOA_CHECK(check_names());
  time_micros_ = std::max(time_micros_, cluster_.core()->wall().value() * 1000);
  view_.step(time_micros_, [this](const std::string& key, const std::optional<std::string>& value) {
    changes_.insert_or_assign(key, value);
  });
  for (size_t source = 0; source < plan.sources.size(); ++source)
    std::ranges::for_each(view_.scan(source).reader().take_warnings(true), setup_.warn);
  if (const auto notice = plan.zone.take_notice(plan.wording)) setup_.say(*notice);
  return {};
}

result<void> view_cache::check_names() {
  const auto& plan = *query_.plan;
  const auto has_member = [this](size_t source, size_t slot) {
    return view_.scan(source).reader().has_found(slot);
  };
  for (size_t source = 0; source < plan.sources.size(); ++source)
    for (const auto& each : view_.scan(source).reader().misspellings())
      if (!query::is_in_other_branch(plan, source, each.slot, has_member))
        return query::fail_misspelling(plan.sources[source].topic, each).why;
  return {};
}

} // namespace pessoa::view
