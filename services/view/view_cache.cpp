#include "services/view/view_cache.hpp"

#include "client/scan.hpp"
#include "client/worker/erasure_bound.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/query/name_check.hpp"
#include "services/query/part_decoder.hpp"
#include "services/sql/planner/type_record.hpp"
#include "services/sql/values/value_codec.hpp"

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

// The alias of a topic is the last part of its name, so the statement keeps its meaning.
std::string advise_copy(const sql::plan& of, const std::string& topic) {
  constexpr std::string_view prefix = "kept.";
  std::set<size_t, std::greater<>> positions;
  for (const auto& each : of.sources) {
    if (each.topic != topic) continue;
    if (each.is_table || each.reads_changes || std::ranges::count(topic, '.') > 1) return {};
    positions.insert(each.position);
  }
  auto edited = of.statement;
  for (const auto position : positions)
    edited.insert(position, prefix);
  const auto copy = joined(prefix, topic);
  return joined(
      "; or keep its records in a copy, with ", command_for("topic create", copy, "-c retention.ms=-1"),
      " and these two statements: INSERT INTO \"", copy, "\" SELECT * FROM \"", topic, "\"; ", edited);
}

result<void> check_keeps_rows(const sql::plan& of, const client::topic_info& input) {
  if (!client::has_retention(input)) return {};
  return client::with_remedy(
      ec::invalid_config,
      joined("retention deletes old records of topic ", input.name, ", which a view would go on counting"),
      command_for("topic alter", input.name,
                  is_compacted(input) ? "-c cleanup.policy=compact"
                                      : "-c retention.ms=-1 -c retention.bytes=-1")
          + advise_copy(of, input.name));
}

// It changes with the zone's data.
size_t digest_of_rules(const types::time_zone& zone) {
  constexpr int64_t days_max = 200 * 366;
  if (zone.name().empty()) return 0;
  std::string offsets;
  for (auto day = -days_max; day < days_max; ++day)
    sql::append_integer(offsets, zone.offset_at(day * types::micros_per_day));
  return std::hash<std::string>{}(offsets);
}

bool passes(const client::error& why) { return !is_outdated(why) && !client::is_permanent(why); }

} // namespace

result<void> check_inputs(const query::planned_query& query) {
  for (size_t source = 0; source < query.topics.size(); ++source) {
    PESSOA_CHECK(check_keeps_rows(*query.plan, query.topics[source]));
    PESSOA_CHECK(query::check_columns(query.plan->sources[source], query.topics[source]));
  }
  return {};
}

std::optional<int64_t> find_erasure_bound_ms(const query::planned_query& query) {
  std::optional<int64_t> out;
  for (const auto& topic : query.topics)
    if (const auto bound_ms = client::erasure_bound_ms(topic);
        is_compacted(topic) && bound_ms < out.value_or(max_compaction_lag_default_ms))
      out = bound_ms;
  return out;
}

view_cache::view_cache(client::cluster_access& cluster, const view_setup& setup, query::planned_query query)
    : cluster_(cluster), setup_(setup), query_(std::move(query)), decoding_(query_.decoding, setup.warn),
      memory_(setup.memory_bytes, "or raise --memory"),
      disk_(setup.open_disk ? setup.open_disk(setup.memory_bytes / 4) : nullptr),
      view_(*query_.plan, memory_, {{}, [] {}, query::make_part_decoder(decoding_), disk_.get()},
            setup.skips_bad_rows, setup.encode),
      reader_(cluster, list_inputs(query_, sources_),
              [this](size_t input, const client::received& record) { return add(input, record); }),
      inputs_checked_at_(cluster.now()), purged_at_(cluster.now()),
      purge_interval_(std::chrono::milliseconds{
          find_erasure_bound_ms(query_).value_or(max_compaction_lag_default_ms) / 2}) {
  load();
}

// -- the saved state ---

std::string view_cache::identity() const {
  const auto& plan = *query_.plan;
  auto out = joined(setup_.saved.identity, sql::type_record{.samples = plan.samples}.encode(),
                    digest_of_rules(plan.zone));
  for (size_t source = 0; source < plan.sources.size(); ++source) {
    const auto& [topic, read] = std::tie(query_.topics[source], plan.sources[source]);
    out += joined('\n', topic.id, ' ', topic.partitions.size(), ' ', topic.owner,
                  read.is_table ? " table " : " stream ",
                  read.description ? types::encode_description(*read.description) : "");
  }
  return out;
}

void view_cache::load() {
  if (setup_.saved.env == nullptr) return;
  try {
    setup_.saved.read([this](const sql::state_reader& read) {
      if (read() != identity()) return setup_.saved.remove();
      auto counts = read();
      saved_records_ = loaded_records_ = static_cast<uint64_t>(sql::take_integer(counts));
      time_micros_ = sql::take_integer(counts);
      reader_.resume(std::string{read()});
      view_.load(read);
      has_checked_names_ = true;
      setup_.say("the view goes on from its saved state");
    });
  } catch (const sql::data_error& damage) {
    throw sql::query_failure{outdated(joined("its saved state is damaged: ", damage.what()))};
  }
}

void view_cache::save() {
  const auto records = loaded_records_ + reader_.records_read();
  if (setup_.saved.env == nullptr || !has_stepped_ || records < setup_.saved.records_min
      || records == saved_records_)
    return;
  saved_records_ = records;
  view_.step(time_micros_, std::bind_front(&view_cache::add_change, this));
  const auto written = setup_.saved.write([&](const sql::state_writer& write) {
    std::string counts;
    sql::append_integer(counts, static_cast<int64_t>(records));
    sql::append_integer(counts, time_micros_);
    for (const auto& each : {identity(), counts, reader_.save()})
      write(each);
    view_.save(write);
  });
  if (!written)
    setup_.warn("the view's state cannot be saved, so the next worker reads all input: "
                + written.error().message);
}

// -- steps ---

bool view_cache::add(size_t input, const client::received& record) {
  if (!decoding_.is_ready(record)) return false;
  const auto awaits_sample = [this](size_t source) { return query_.plan->sources[source].awaits_sample; };
  if (record.value && std::ranges::any_of(sources_[input], awaits_sample))
    throw sql::query_failure{
        outdated(joined("the first records of ", record.topic, " settle the types of its fields"))};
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
  PESSOA_AWAIT_CHECK(read_step());
  co_return end_step();
}

routine<void> view_cache::follow(duration patience) {
  purge_if_due();
  // So saving costs at most as much as reading has.
  if (loaded_records_ + reader_.records_read() >= 2 * saved_records_) save();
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
  co_return end_step();
}

result<void> view_cache::end_step() {
  const auto& plan = *query_.plan;
  if (!has_checked_names_) PESSOA_CHECK(check_names());
  has_stepped_ = true;
  time_micros_ = std::max(time_micros_, cluster_.core()->wall().value() * 1000);
  PESSOA_ASSERT(next_change_.empty());
  view_.step(time_micros_, std::bind_front(&view_cache::add_change, this));
  if (const auto notice = plan.zone.take_notice(plan.wording)) setup_.say(*notice);
  return {};
}

void view_cache::add_change(std::string_view key, std::optional<std::string_view> value) {
  changes_.put({}, key, value ? std::string{'='}.append(*value) : "");
}

bool view_cache::take_changes(const change_visitor& visit) {
  bool goes_on = true, is_done = true;
  changes_.scan({}, std::string{next_change_}, [&](std::string_view key, std::string_view change) {
    if (!goes_on) next_change_ = key;
    if (!goes_on) return is_done = false;
    goes_on = visit(key, change.empty() ? std::nullopt : std::optional{change.substr(1)});
    return true;
  });
  if (is_done) drop_changes();
  return is_done;
}

void view_cache::drop_changes() {
  changes_.clear();
  next_change_.clear();
}

// A deleted row leaves the files in half of the time that its table allows.
void view_cache::purge_if_due() {
  if (!view_.tables().is_purge_due() && cluster_.now() < purged_at_ + purge_interval_) return;
  view_.tables().purge();
  if (saved_records_ != loaded_records_ + reader_.records_read()) {
    setup_.saved.remove();
    saved_records_ = 0;
  }
  purged_at_ = cluster_.now();
}

result<void> view_cache::check_names() {
  const auto& plan = *query_.plan;
  const auto has_member = [this](size_t source, size_t slot) {
    return view_.scan(source).reader().may_have(slot);
  };
  for (size_t source = 0; source < plan.sources.size(); ++source)
    for (const auto& each : view_.scan(source).reader().misspellings())
      // The rows may lack a column that the description has.
      if (plan.sources[source].fields[each.slot].described == nullptr
          && !query::is_in_other_branch(plan, source, each.slot, has_member))
        return query::fail_misspelling(plan.sources[source].topic, each).why;
  return {};
}

} // namespace pessoa::view
