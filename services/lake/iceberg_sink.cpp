#include "services/lake/iceberg_sink.hpp"

#include "client/scan.hpp"
#include "client/worker/erasure_bound.hpp"
#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/command/serving_sink.hpp"
#include "services/connect/connectors/findings.hpp"
#include "services/connect/connectors/input_descriptions.hpp"
#include "services/connect/runtime/context.hpp"
#include "services/connect/runtime/describable_sink.hpp"
#include "services/connect/runtime/keyed_sink.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/staged_sink.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/connect/select/select_setting.hpp"
#include "services/lake/catalog_routes.hpp"
#include "services/lake/parquet_loader.hpp"
#include "services/lake/table_writer.hpp"
#include "services/lake/topic_offsets.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::lake {

namespace {

using namespace std::chrono_literals;

table_options read_table_options(connect::settings& given) {
  table_options out{.rewrites_deletes = given.choice("deletes", {"position", "rewrite"}) == "rewrite",
                    .does_upkeep = !given.has("upkeep") || given.flag("upkeep"),
                    .has_select = given.has("select"),
                    .keeps_misfits = given.flag("keep_misfits"),
                    .stops_at_bad_records =
                        given.choice("on_bad_record", {"stop", "skip", "dead-letter"}) == "stop",
                    .file_bytes_max = given.bytes("file_size", 64 << 20, 64 << 10, size_t{1} << 30U),
                    .rewrite_bytes_max = given.bytes("rewrite_limit", 256 << 20, 0, size_t{1} << 60U)};
  if (given.has("keep_snapshots")) {
    const auto kept = program::parse_duration(given.text("keep_snapshots"));
    if (kept) out.keep_snapshots = *kept;
    if (!kept) given.refuse("keep_snapshots", R"(must be a time with its unit, such as "7d")");
  }
  if (!given.has("partition_by")) return out;
  const auto text = given.text("partition_by");
  const auto open = text.find('(');
  const auto unit = lower_case(text.substr(0, open));
  if ((unit != "day" && unit != "hour") || !text.ends_with(')') || open + 2 >= text.size()) {
    given.refuse("partition_by", "must be day(COLUMN) or hour(COLUMN), such as day(_timestamp)");
    return out;
  }
  out.partition_unit = unit == "day" ? partitioning::unit::day : partitioning::unit::hour;
  out.partition_column = text.substr(open + 1, text.size() - open - 2);
  return out;
}

// Another writer may have left anything in the metadata.
template <class Call>
auto with_checked_metadata(const std::string& topic, const Call& call) -> decltype(call()) {
  try {
    return call();
  } catch (const json::exception& e) {
    return connect::blocked(joined("the metadata of the table of topic ", topic, " is malformed: ", e.what()),
                            "restore it, or write to a new table");
  }
}

class iceberg_sink final : public connect::sink,
                           public connect::staged_sink,
                           public connect::keyed_sink,
                           public connect::describable_sink,
                           public connect::serving_sink,
                           private served_tables {
public:
  explicit iceberg_sink(connect::settings& given)
      : topics_(given.texts("topics")), lake_(given), options_(read_table_options(given)),
        interval_(given.duration("interval", 60s)), skips_gaps_(given.flag("skip_gaps")),
        token_(given.secret("serve_token")), selected_(connect::read_select_effects(given)),
        descriptions_(given) {
    if (selected_.changes_values) describe_selection_ = connect::read_selection_describer(given);
    if (interval_ < 10ms) given.refuse("interval", "must be at least 10ms");
    if (token_ && lake_.has_catalog())
      given.refuse("serve_token", "cannot stand beside catalog, which readers use instead");
    std::map<std::string, std::string> by_table;
    for (const auto& topic : topics_)
      if (const auto [other, is_new] = by_table.try_emplace(table_name_of(topic), topic);
          !is_new && !connect::is_topic_pattern(topic))
        given.refuse("topics", joined("has ", other->second, " and ", topic,
                                      ", which would both be the table ", other->first));
  }

  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }
  [[nodiscard]] connect::batch_limits limits() const override {
    return {.wait = std::min<std::chrono::milliseconds>(interval_ / 4, 200ms)};
  }
  [[nodiscard]] std::chrono::milliseconds commit_interval() const override { return interval_; }
  connect::sink_events take_events() override { return std::exchange(events_, {}); }
  void use_cluster(const client::cluster& cluster) override {
    cluster_ = cluster;
    descriptions_.use_cluster(cluster);
  }
  lake& tables() { return lake_; }

  result<row_rules> rules_for(const table& of, const client::topic_info& topic) {
    PESSOA_CHECK(check_kind(of, topic));
    PESSOA_TRY(auto types, find_types(topic.name));
    return row_rules{std::move(types), options_.keeps_misfits};
  }

  result<void> check_kind(const table& of, const client::topic_info& topic) const {
    // Else a forgotten setting would publish the columns and rows that it has kept out.
    if (!options_.has_select && !of.metadata().property(selected_property).empty())
      return connect::blocked(joined("the table ", name_for_people(topic.name),
                                     " is filled with the setting select, which is missing now"),
                              "give that setting again; to write whole records from now on, set it to *");
    const bool has_latest = of.metadata().property(rows_property) == latest_rows;
    if (has_latest == is_keyed(topic)) return {};
    return connect::blocked(
        joined("the table ", name_for_people(topic.name),
               has_latest ? " has the latest row of each key" : " has all records", ", and topic ",
               topic.name,
               has_latest                    ? " is no longer read as a table"
               : client::is_compacted(topic) ? " is now compacted"
                                             : " is now read as a table"),
        "restore the topic's cleanup.policy and the setting select, or write to a new table");
  }

  connect::check_report check_all(const connect::check_context& context) override {
    connect::check_report report{.notes = lake_.take_warnings()};
    connect::add_problem(report, load_parquet());
    if (token_) connect::add_problem(report, token_->reveal());
    if (context.partitions.empty()) connect::add_problem(report, check_table({}));
    for (const auto& partition : context.partitions)
      if (partition.index == 0) connect::add_problem(report, check_table(partition.topic));
    connect::add_note(report, "the right to write, and conditional writes, are tested when the sink starts");
    return report;
  }
  result<connect::notes> reset() override {
    return connect::notes{"the tables keep their rows and their offsets; to fill one again, delete it"};
  }

  // -- writing ---

  result<void> open_topic(const client::topic_info& topic, size_t memory_bytes) override {
    close_topic(topic.name);
    options_.memory_bytes = memory_bytes;
    std::ranges::move(lake_.take_warnings(), std::back_inserter(events_.warnings));
    PESSOA_CHECK(load_parquet());
    PESSOA_TRY(const auto stored, cluster_->topic(topic.name));
    PESSOA_CHECK(with_checked_metadata(topic.name, [&] { return open_table(topic); }));
    open_.at(topic.name).has_envelope = client::is_compacted(topic) && !client::is_compacted(stored);
    return {};
  }
  void close_topic(const std::string& topic) override { open_.erase(topic); }

  result<std::optional<int64_t>> open(const connect::sink_partition& partition) override {
    PESSOA_TRY(auto* to, find_open(partition.topic.name));
    if (const auto staged = to->positions.find(partition.index); staged != to->positions.end())
      return std::optional{staged->second};
    PESSOA_TRY(const auto stored, find_offset(to->writer->offsets(), partition));
    PESSOA_TRY(const auto next,
               find_next_offset(to->writer->offsets(), to->writer->target().metadata().starts(), partition));
    PESSOA_TRY(const auto start, find_log_start(partition));
    if (next >= start) return stored;
    const auto gap = joined("offsets ", next, " to ", start - 1, " of topic ", partition.topic.name,
                            ", partition ", partition.index, " are gone, and the table lacks them");
    if (!skips_gaps_)
      return connect::blocked(gap, "to go on at the oldest record, start the sink with skip_gaps = true");
    events_.warnings.push_back(gap);
    to->skipped_to.insert_or_assign(partition.index, std::pair{partition, start});
    return std::optional{start};
  }

  void note_writers(connect::record_writers writers) override { writers_ = std::move(writers); }

  // The records before a refused one may be staged, and are then passed over when they come again.
  result<connect::rejections> write(const connect::sink_batch& batch) override {
    const auto& topic = batch.of.topic.name;
    PESSOA_TRY(auto* to, find_open(topic));
    const auto staged = to->positions.try_emplace(batch.of.index, batch.from).first->second;
    if (staged < batch.from || staged > batch.next) return find_open({}).error();
    connect::rejections refused;
    for (size_t i = 0; i < batch.records.size(); ++i)
      if (auto why = why_unstorable(batch.records[i], to->writer->is_keyed()); !why.empty())
        refused.push_back({i, std::move(why)});
    if (!refused.empty()) return refused;
    PESSOA_CHECK(change(topic, [&](table_writer& writer) -> result<void> {
      PESSOA_TRY(refused, writer.stage(batch, writers_, staged));
      return {};
    }));
    to->positions[batch.of.index] =
        refused.empty() ? batch.next : batch.records[*refused.front().index].offset;
    to->skipped_to.erase(batch.of.index);
    PESSOA_CHECK(bound_memory(topic));
    return refused;
  }

  result<void> commit(const std::string& topic) override {
    PESSOA_TRY(auto* to, find_open(topic));
    const auto skipped_to = std::exchange(to->skipped_to, {});
    return change(topic, [&](table_writer& writer) -> result<void> {
      if (const auto present = cluster_->topic(topic)) {
        // With an envelope, the topic is a table whatever its policy is.
        if (!to->has_envelope) PESSOA_CHECK(check_kind(writer.target(), *present));
        follow_erasure_bound(writer, *present);
      }
      for (const auto& [index, skipped] : skipped_to)
        PESSOA_CHECK(writer.stage({skipped.first, skipped.second, skipped.second, {}}, {}, 0));
      return writer.commit();
    });
  }

  result<bool> has_committed(const std::string& topic, const std::map<int32_t, int64_t>& ends) override {
    return with_checked_metadata(topic, [&]() -> result<bool> {
      PESSOA_TRY(const auto present, cluster_->topic(topic));
      PESSOA_TRY(const auto found, lake_.table_of(table_name_of(topic)));
      PESSOA_TRY(const bool exists, found->open(topic));
      if (!exists) return false;
      for (const auto& [index, end] : ends) {
        PESSOA_TRY(const auto next, find_next_offset(found->offsets(), found->metadata().starts(),
                                                     {connect::as_sinks_know(present), index}));
        if (next < end) return false;
      }
      return true;
    });
  }

  result<std::string> how_to_empty(const connect::sink_partition& partition) override {
    return is_keyed(partition.topic) ? "delete the table " + name_for_people(partition.topic.name)
                                     : std::string{};
  }

  result<std::string> find_copied_topic(const connect::sink_partition& partition) override {
    return find_topic_of_rows(partition, false);
  }

  result<std::string> find_topic_of_rows(const connect::sink_partition& partition, bool takes_own) {
    const auto& topic = partition.topic.name;
    return with_checked_metadata(topic, [&]() -> result<std::string> {
      PESSOA_TRY(const auto found, lake_.table_of(table_name_of(topic)));
      PESSOA_TRY(const bool exists, found->open(topic));
      if (!exists || (takes_own && !is_keyed(partition.topic)) || found->live_files().empty())
        return std::string{};
      return takes_own ? partition.topic.id : find_foreign_id(found->offsets(), partition.topic);
    });
  }

  // The table may know the former topic by the id of the one that it was restored from.
  result<std::optional<connect::kept_rows>> find_kept_rows(const connect::sink_partition& partition,
                                                           const std::string& asked_id) override {
    PESSOA_TRY(const auto id, find_topic_of_rows(partition, asked_id == partition.topic.id));
    if (id.empty()) return std::optional<connect::kept_rows>{};
    const auto place = "the table " + name_for_people(partition.topic.name);
    connect::kept_rows rows{place, "delete " + place, "delete " + place};
    if (!is_keyed(partition.topic)) rows.harm = "whose offsets would occur again";
    return std::optional{rows};
  }

  // -- serving ---

  connect::notes listen_on(const host_port& address) override {
    is_public_ = !is_loopback_host(address.host);
    if (!is_public_ || token_ || lake_.has_catalog()) return {};
    return {
        "its catalog is not served, because the listener is not on loopback; set serve_token to serve it"};
  }

  [[nodiscard]] bool takes_token() const override { return token_.has_value(); }

  program::page_reply serve(const program::page_request& request,
                            const std::vector<connect::serving_sink*>& all) override {
    std::vector<served_tables*> lakes;
    for (auto* each : all)
      if (auto* other = dynamic_cast<iceberg_sink*>(each)) lakes.push_back(other);
    return answer_catalog_request(request, lakes);
  }

private:
  struct open_table_state {
    std::unique_ptr<table_writer> writer;
    std::map<int32_t, int64_t> positions = {}; // staged, by partition
    std::optional<error> failure = {};         // of a call for another topic's sake
    // The ends of gaps that no batch has followed yet, by partition.
    std::map<int32_t, std::pair<connect::sink_partition, int64_t>> skipped_to = {};
    bool has_envelope = false; // and is a table only by that: see connect::input_form
  };

  [[nodiscard]] bool is_keyed(const client::topic_info& topic) const { return selected_.is_table(topic); }

  [[nodiscard]] std::string name_for_people(const std::string& topic) const {
    const auto name = table_name_of(topic);
    return lake_.has_catalog() ? lake_.space() + '.' + name : lake_.location_of(name);
  }

  // Without a topic, it only tries to reach the place.
  result<void> check_table(const client::topic_info& topic) {
    return with_checked_metadata(topic.name, [&]() -> result<void> {
      PESSOA_TRY(const auto found,
                 lake_.table_of(topic.name.empty() ? "pessoa_check" : table_name_of(topic.name)));
      PESSOA_TRY(const bool exists, found->open(topic.name));
      return exists ? check_kind(*found, topic) : result<void>{};
    });
  }

  result<void> open_table(const client::topic_info& topic) {
    PESSOA_TRY(auto found, lake_.table_of(table_name_of(topic.name)));
    PESSOA_TRY(const bool exists, found->open(topic.name));
    if (!exists) {
      PESSOA_TRY(const auto starts, find_log_starts(topic));
      PESSOA_CHECK(found->create(topic.name, first_columns(),
                                 {{rows_property, is_keyed(topic) ? latest_rows : all_rows},
                                  {starts_property, encode_offsets(starts)},
                                  {dead_since_property, no_dead_rows}}));
    }
    PESSOA_CHECK(check_kind(*found, topic));
    PESSOA_CHECK(check_missing_partitions(found->offsets(), topic));
    PESSOA_CHECK(check_appended_topic(*found, topic));
    PESSOA_TRY(auto writer, table_writer::open(
                                std::move(found), options_,
                                [this, name = topic.name] { return find_types(name); }, events_));
    follow_erasure_bound(*writer, topic);
    open_[topic.name].writer = std::move(writer);
    return {};
  }

  static void follow_erasure_bound(table_writer& writer, const client::topic_info& topic) {
    if (writer.is_keyed())
      writer.set_erasure_bound(std::chrono::milliseconds{client::erasure_bound_ms(topic)});
  }

  // The runtime judges a replaced topic.
  result<void> check_appended_topic(const table& of, const client::topic_info& topic) {
    const auto former_id = find_foreign_id(of.offsets(), topic);
    if (is_keyed(topic) || former_id.empty()
        || client::check_topic(former_id, topic).is != client::position_fate::unknown_copy)
      return {};
    return connect::blocked(joined("topic ", topic.name,
                                   " was restored from a backup without a cut, so the table ",
                                   name_for_people(topic.name), " may have its records already"),
                            "write to a new table, or restore a backup that has a cut");
  }

  result<topic_types> find_types(const std::string& topic) {
    PESSOA_TRY(auto found, descriptions_.find(topic, true));
    topic_types types{found.records,
                      found.is_from_registry || found.publisher.starts_with("connector ")
                          || found.publisher == "command",
                      {},
                      found.is_from_registry};
    if (!describe_selection_ || !found.records) return types;
    auto selected = describe_selection_(topic, *found.records);
    return topic_types{std::move(selected.results), types.is_json_exact, std::move(selected.computed),
                       types.is_from_registry};
  }

  result<table_offsets> find_log_starts(const client::topic_info& topic) const {
    std::vector<client::topic_partition> partitions;
    for (const auto& each : topic.partitions)
      partitions.push_back({topic.name, each.index});
    PESSOA_TRY(const auto logs, client::find_readable_logs(*cluster_, partitions));
    table_offsets starts;
    for (size_t i = 0; i < partitions.size(); ++i)
      if (const auto start = logs.ranges[i].start; start > 0)
        starts[topic.id][partitions[i].partition] = start;
    return starts;
  }

  result<int64_t> find_log_start(const connect::sink_partition& partition) const {
    PESSOA_TRY(const auto logs,
               client::find_readable_logs(*cluster_, {{partition.topic.name, partition.index}}));
    return logs.ranges.front().start;
  }

  result<open_table_state*> find_open(const std::string& topic) {
    const auto found = open_.find(topic);
    if (found == open_.end())
      return connect::unavailable("the sink has dropped what it had staged, and reads it again");
    if (found->second.failure) return *found->second.failure;
    return &found->second;
  }

  template <class Call>
  result<void> change(const std::string& topic, const Call& call) {
    PESSOA_TRY(auto* to, find_open(topic));
    const auto outcome = connect::without_exceptions(
        [&] { return with_checked_metadata(topic, [&] { return call(*to->writer); }); });
    events_.warnings.append_range(to->writer->take_warnings());
    if (!outcome) *to = {.failure = outcome.error()};
    return outcome;
  }

  // The failure of another table is reported by that table's next call.
  result<void> bound_memory(const std::string& topic) {
    const auto bytes_of = [](const auto& entry) {
      return entry.second.writer ? entry.second.writer->buffered_bytes() : 0;
    };
    for (;;) {
      size_t sum = 0;
      for (const auto& entry : open_)
        sum += bytes_of(entry);
      if (sum <= options_.memory_bytes / 2) return {};
      const auto& largest = std::ranges::max_element(open_, {}, bytes_of)->first;
      const auto spilled = change(largest, [](table_writer& writer) { return writer.spill(); });
      if (!spilled && largest == topic) return spilled;
    }
  }

  // -- served_tables ---

  result<void> admit(const program::page_request& request) override {
    if (lake_.has_catalog()) return {ec::denied, "the tables are in the catalog that the sink commits to"};
    if (!token_)
      return is_public_
                 ? error{ec::denied, "this listener is not on loopback, and the sink has no serve_token"}
                 : result<void>{};
    const auto token = token_->reveal();
    if (token && equal_in_constant_time(request.authorization, "Bearer " + *token)) return {};
    return {ec::denied, "give the sink's serve_token as a bearer token"};
  }

  [[nodiscard]] const lake& place() const override { return lake_; }

  result<std::vector<std::string>> table_names() override {
    PESSOA_TRY(const auto topics, connect::expand_patterns(topics_, *cluster_));
    std::vector<std::string> names;
    for (const auto& topic : topics) {
      PESSOA_TRY(const auto found, load(table_name_of(topic)));
      if (found && found->property(topic_property) == topic) names.push_back(table_name_of(topic));
    }
    return names;
  }

  result<std::optional<table_metadata>> load(const std::string& name) override {
    if (!check_topic_name(name) || table_name_of(name) != name) return std::optional<table_metadata>{};
    PESSOA_TRY(const auto in, lake_.catalog_of(name));
    PESSOA_TRY(auto found, in->load());
    const auto is_own = [&](const std::string& pattern) {
      return connect::matches_topic(pattern, found->property(topic_property));
    };
    return found && !found->property(topic_property).empty() && std::ranges::any_of(topics_, is_own)
               ? found
               : std::nullopt;
  }

  std::vector<std::string> topics_;
  lake lake_;
  table_options options_;
  std::chrono::milliseconds interval_;
  bool skips_gaps_;
  std::optional<connect::secret> token_;
  connect::select_effects selected_;
  connect::record_writers writers_; // of the next batch
  bool is_public_ = true;
  connect::input_descriptions descriptions_;
  connect::selection_describer describe_selection_; // empty: select keeps the values
  std::optional<client::cluster> cluster_;
  connect::sink_events events_;
  std::map<std::string, open_table_state> open_; // by topic
};

} // namespace

lake& lake_of(connect::sink& destination) { return dynamic_cast<iceberg_sink&>(destination).tables(); }

result<row_rules> find_row_rules(connect::sink& destination, const table& of,
                                 const client::topic_info& topic) {
  return dynamic_cast<iceberg_sink&>(destination).rules_for(of, topic);
}

std::unique_ptr<connect::sink> make_iceberg_sink(connect::settings& given) {
  return std::make_unique<iceberg_sink>(given);
}

} // namespace pessoa::lake
