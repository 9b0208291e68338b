// topics, topics/T, its columns, and the deletion of records.
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/limits.hpp"
#include "schema/setting_units.hpp"
#include "schema/topic_config.hpp"
#include "services/reports/partition_choice.hpp"
#include "services/reports/place_offsets.hpp"
#include "services/reports/record_counts.hpp"
#include "services/reports/seek_plan.hpp"
#include "services/reports/state_json.hpp"
#include "services/schemas/column_report.hpp"
#include "tools/console/api/preview.hpp"

namespace pessoa::console {

namespace {

// After it, the remaining topics of a page go without sizes.
constexpr std::chrono::seconds sizing_time_max{2};

void add_sizes(program::json& row, const client::result<client::topic_description>& found) {
  if (!found) return;
  int64_t records = 0;
  uint64_t bytes = 0, disk_bytes = 0;
  for (const auto& partition : found->partitions) {
    if (partition.error) return;
    records += partition.high_watermark - partition.log_start;
    bytes += partition.bytes;
    disk_bytes += partition.bytes * partition.partition.replicas.size();
  }
  row["records"] = records;
  row["bytes"] = bytes;
  row["diskBytes"] = disk_bytes;
}

reply list_topics(const call& c) {
  PESSOA_TRY(const auto skip, integer_parameter(c.http, "skip", 0, INT32_MAX));
  PESSOA_TRY(const auto limit, integer_parameter(c.http, "limit", 1, 10'000));
  PESSOA_TRY(const bool internal, flag_parameter(c.http, "internal"));
  PESSOA_TRY(const bool sizes, flag_parameter(c.http, "sizes"));
  const auto search = lower_case(text_parameter(c.http, "search").value_or(""));
  PESSOA_TRY(const bool stale, flag_parameter(c.http, "stale"));
  auto all = stale ? c.caller->stale_topics() : nullptr;
  if (!all) {
    PESSOA_TRY(all, c.caller->topics());
  }
  const auto deadline = std::chrono::steady_clock::now() + sizing_time_max;
  auto page = program::json::array();
  int64_t total = 0, hidden = 0;
  for (const auto& topic : *all) {
    if (lower_case(topic.name).find(search) == std::string::npos) continue;
    if (topic.is_internal && !internal) {
      ++hidden;
      continue;
    }
    if (total++ < skip.value_or(0) || std::ssize(page) >= limit.value_or(1000)) continue;
    page.push_back({{"name", topic.name},
                    {"id", topic.id},
                    {"partitions", topic.partitions},
                    {"replicas", topic.replicas},
                    {"leaderless", topic.leaderless},
                    {"underReplicated", topic.under_replicated},
                    {"internal", topic.is_internal}});
    if (topic.is_mirror) page.back()["mirror"] = reports::mirror_mark_as_json(topic.is_restoring);
    if (sizes && topic.leaderless == 0 && std::chrono::steady_clock::now() < deadline && !*c.http.cancelled)
      add_sizes(page.back(), c.admin().describe_topic(topic.name));
  }
  return json_response({{"total", total}, {"hidden", hidden}, {"topics", std::move(page)}});
}

client::result<client::topic_change> parse_topic_change(const json_body& body, const std::string& name) {
  client::topic_change change{name};
  PESSOA_TRY(change.partitions, body.integer("partitions", 1, partitions_per_topic_max));
  PESSOA_TRY(change.replicas, body.integer("replicas", 1, 64));
  PESSOA_TRY(change.config, body.text_map("config"));
  for (auto& [key, value] : change.config) {
    PESSOA_TRY(value, setting_without_unit(key, value));
  }
  return change;
}

reply create_topic(const call& c) {
  PESSOA_TRY(const auto body, json_body::parse(c.http, {"name", "partitions", "replicas", "config"}));
  PESSOA_TRY(const auto name, body.text("name"));
  PESSOA_CHECK(check_topic_name(name));
  PESSOA_TRY(const auto wanted, parse_topic_change(body, name));
  PESSOA_TRY(const auto created,
             c.admin().create_topic({name, wanted.partitions, wanted.replicas, wanted.config, true}));
  c.caller->forget_topics();
  return json_response(reports::topic_summary_as_json(created), 201);
}

// Only a small topic is read, because a page asks again every few seconds.
void add_record_count(program::json& out, const client::cluster& cluster,
                      const client::topic_description& found) {
  client::partition_ranges ranges;
  uint64_t bytes = 0;
  bool has_evicted = false;
  reports::record_count total;
  for (const auto& each : found.partitions) {
    if (each.error) return;
    ranges[{found.topic.name, each.partition.index}] = {each.log_start, each.high_watermark};
    bytes += each.bytes;
    has_evicted = has_evicted || each.local_start > each.log_start;
    total.records += each.high_watermark - each.log_start;
  }
  total.is_exact = total.records == 0;
  if (bytes <= reports::counted_partition_bytes_max && !has_evicted) {
    total = {};
    for (const auto& [at, count] : reports::count_records(cluster, ranges)) {
      total.records += count.records;
      total.is_exact = total.is_exact && count.is_exact;
    }
  }
  out["records"] = total.records;
  out["recordsExact"] = total.is_exact;
}

reply describe_topic(const call& c) {
  PESSOA_TRY(const bool counts, flag_parameter(c.http, "count"));
  PESSOA_TRY(const auto found, c.admin().describe_topic(c.name()));
  auto out = reports::topic_as_json(found);
  for (size_t i = 0; i < found.partitions.size(); ++i)
    out["partitions"][i]["bytes"] = found.partitions[i].bytes;
  if (counts) add_record_count(out, c.caller->cluster, found);
  const auto config = reports::shown_config(found);
  auto settings = program::json::array();
  for (const auto& key : topic_config_keys())
    if (const auto value = config.find(std::string{key.name}); value != config.end())
      settings.push_back({{"name", key.name},
                          {"value", setting_with_unit(key.name, value->second)},
                          {"isSet", found.chosen_config->contains(value->first)},
                          {"about", key.about}});
  out["settings"] = settings;
  return json_response(out);
}

reply describe_columns(const call& c) {
  std::vector<std::string> warnings;
  PESSOA_TRY(const auto report,
             schemas::read_column_report(c.caller->cluster, c.name(), c.schema_source().get()));
  if (report.schema_error && registry::is_outage(*report.schema_error)) return *report.schema_error;
  if (report.schema_error) warnings.push_back(schemas::describe_schema_error(report));
  return json_response({{"description", schemas::columns_as_json(report)}, {"warnings", warnings}});
}

reports::record_count count_all(const client::cluster& cluster, client::partition_ranges ranges) {
  std::erase_if(ranges, [](const auto& each) { return each.second.start >= each.second.end; });
  reports::record_count total;
  for (const auto& [at, count] : reports::count_records(cluster, ranges)) {
    total.records += count.records;
    total.is_exact = total.is_exact && count.is_exact;
  }
  return total;
}

// The records that the new settings give up now, if they are stricter than the old ones. Only age can be counted exactly.
client::result<reports::record_count> count_given_up(const call& c, const client::topic_description& found,
                                                     const topic_config& old, const topic_config& wanted) {
  const auto is_stricter = [&](int64_t topic_config::*limit) {
    return wanted.removes() && wanted.*limit >= 0
           && (!old.removes() || old.*limit < 0 || wanted.*limit < old.*limit);
  };
  const bool by_age = is_stricter(&topic_config::retention_ms),
             by_size = is_stricter(&topic_config::retention_bytes),
             by_key = wanted.compacts() && !old.compacts();
  if (!by_age && !by_size && !by_key) return reports::record_count{};
  std::vector<client::topic_partition> partitions;
  std::vector<client::offset_range> logs;
  for (const auto& each : found.partitions) {
    if (each.error) return *each.error;
    partitions.push_back({found.topic.name, each.partition.index});
    logs.push_back({each.log_start, each.high_watermark});
  }
  std::vector<int64_t> kept_from;
  if (by_age) {
    const auto now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
    const formats::place oldest{formats::place::kind::time, std::max<int64_t>(0, now - wanted.retention_ms)};
    PESSOA_TRY(kept_from, reports::offsets_of_place(c.caller->cluster, oldest, partitions, logs,
                                                    [&c] { return c.http.cancelled->load(); }));
  }
  client::partition_ranges ranges;
  bool is_bound = false;
  for (size_t i = 0; i < logs.size(); ++i) {
    const auto& each = found.partitions[i];
    const bool may_lose_any =
        by_key
        || (by_size
            && (std::cmp_greater(each.bytes, wanted.retention_bytes) || each.local_start > each.log_start));
    ranges[partitions[i]] = {logs[i].start, may_lose_any ? logs[i].end
                                            : by_age     ? kept_from[i]
                                                         : logs[i].start};
    is_bound = is_bound || may_lose_any;
  }
  auto total = count_all(c.caller->cluster, std::move(ranges));
  total.is_exact = total.is_exact && (!is_bound || total.records == 0);
  return total;
}

// The fields of an answer to dryRun.
client::result<program::json> preview_change(const call& c, const client::topic_description& found,
                                             const client::topic_change& change) {
  auto entries = found.topic.config;
  PESSOA_TRY(const auto old, topic_config::from(entries));
  for (const auto& [key, value] : change.config)
    if (value.empty())
      entries.erase(key);
    else
      entries[key] = value;
  PESSOA_TRY(const auto wanted, topic_config::from(entries));
  const auto before = old.entries();
  auto changes = program::json::array();
  for (const auto& [key, value] : wanted.entries())
    if (change.config.contains(key) || value != before.at(key))
      changes.push_back({{"name", key},
                         {"old", setting_with_unit(key, before.at(key))},
                         {"new", setting_with_unit(key, value)}});
  PESSOA_TRY(const auto lost, count_given_up(c, found, old, wanted));
  return program::json{{"changes", changes}, {"records", lost.records}, {"recordsExact", lost.is_exact}};
}

reply alter_topic(const call& c) {
  PESSOA_TRY(const auto body,
             json_body::parse(c.http, {"partitions", "replicas", "config", "dryRun", "plan"}));
  PESSOA_TRY(const auto change, parse_topic_change(body, c.name()));
  PESSOA_TRY(const auto confirmed, confirmation::parse(body));
  if (!change.partitions && !change.replicas && change.config.empty())
    return {ec::invalid_argument, "nothing to alter: give partitions, replicas or config"};
  if (confirmed.is_dry_run || confirmed.has_plan()) {
    PESSOA_TRY(const auto found, c.admin().describe_topic(c.name()));
    PESSOA_TRY(const auto preview, preview_change(c, found, change));
    // A retention goes on deleting, so its count may grow. But a change that was shown as harmless must still be so.
    const auto facts =
        program::json::array({found.topic.id, change.partitions.value_or(0), change.replicas.value_or(0),
                              preview["changes"], preview["records"] != 0});
    if (confirmed.is_outdated(facts)) return outdated_preview("the topic's settings or records have changed");
    if (confirmed.is_dry_run) {
      auto out = reports::topic_summary_as_json(found.topic);
      out.update(preview);
      out["plan"] = make_plan(facts);
      return json_response(out);
    }
  }
  PESSOA_TRY(const auto altered, c.admin().alter_topic(change));
  c.caller->forget_topics();
  return json_response(reports::topic_summary_as_json(altered));
}

reply delete_topic(const call& c) {
  if (const auto id = text_parameter(c.http, "id")) {
    PESSOA_TRY(const auto found, c.admin().describe_topic(c.name()));
    if (found.topic.id != *id)
      return error_response(
          409, ec::condition_failed,
          joined("topic ", c.name(), " was deleted and created again, and the new one was not deleted"),
          "look at the new topic first");
  }
  PESSOA_CHECK(c.admin().delete_topic(c.name()));
  c.caller->forget_topics();
  return json_response({{"deleted", c.name()}});
}

reply delete_records(const call& c) {
  const auto text = text_parameter(c.http, "before");
  if (!text)
    return {ec::invalid_argument,
            "the parameter before is missing: an offset, a time, or end for all records"};
  PESSOA_TRY(const auto before, reports::parse_place_now(*text));
  PESSOA_TRY(const auto indexes, partition_parameters(c.http));
  PESSOA_TRY(const auto confirmed, confirmation::parse(c.http));
  PESSOA_TRY(const auto topic, c.caller->cluster.topic(c.name()));
  PESSOA_TRY(const auto partitions, reports::select_partitions({topic}, indexes));
  PESSOA_TRY(const auto reader, client::consumer::create(c.caller->cluster));
  PESSOA_TRY(const auto logs, reader.offsets_of(partitions));
  const auto facts = program::json::array({topic.id, *text, indexes, partitions.size()});
  auto starts = confirmed.offsets;
  if (!confirmed.has_plan()) {
    const auto is_cancelled = [&] { return c.http.cancelled->load(); };
    PESSOA_TRY(starts, reports::offsets_of_place(c.caller->cluster, before, partitions, logs, is_cancelled));
  }
  if (confirmed.is_outdated(facts) || starts.size() != partitions.size())
    return outdated_preview("the topic was replaced, or has gained partitions");
  // All are checked first, so that a wrong offset deletes nothing.
  for (size_t i = 0; i < partitions.size(); ++i)
    if (starts[i] > logs[i].end)
      return {ec::offset_out_of_range,
              joined(partitions[i], " ends at ", logs[i].end, ", before ", starts[i])};
  program::json out{{"partitions", program::json::array()}};
  client::partition_ranges ranges;
  for (size_t i = 0; i < partitions.size(); ++i) {
    ranges[partitions[i]] = {logs[i].start, starts[i]};
    auto start = std::max(logs[i].start, starts[i]);
    if (!confirmed.is_dry_run) {
      PESSOA_TRY(start, c.admin().delete_records(partitions[i], starts[i]));
    }
    out["partitions"].push_back({{"index", partitions[i].partition}, {"logStart", start}});
  }
  if (confirmed.is_dry_run) {
    const auto count = count_all(c.caller->cluster, std::move(ranges));
    out.update(
        {{"records", count.records}, {"recordsExact", count.is_exact}, {"plan", make_plan(facts, starts)}});
  }
  return json_response(out);
}

} // namespace

void add_topic_routes(route_table& routes) {
  routes.push_back({"GET", "topics", list_topics, {"search", "skip", "limit", "internal", "sizes", "stale"}});
  routes.push_back({"POST", "topics", create_topic});
  routes.push_back({"GET", "topics/{topic}", describe_topic, {"count"}});
  routes.push_back({"GET", "topics/{topic}/columns", describe_columns});
  routes.push_back({"PATCH", "topics/{topic}", alter_topic});
  routes.push_back({"DELETE", "topics/{topic}", delete_topic, {"id"}});
  routes.push_back({"DELETE", "topics/{topic}/records", delete_records, {"before", "partition"}});
}

} // namespace pessoa::console
