#include "services/backup/manifest.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/limits.hpp"
#include "schema/records/metadata_records.hpp"
#include "schema/topic_config.hpp"
#include "services/backup/checked_json.hpp"
#include "services/backup/queue_entries.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::backup {

namespace {

program::json file_to_json(const saved_file& file) {
  return {{"generation", file.generation},
          {"start", file.start},
          {"end", file.end},
          {"bytes", file.bytes},
          {"crc32c", file.crc32c}};
}

saved_file file_from_json(const program::json& in) {
  return {in.at("generation").get<uint32_t>(), in.at("start").get<int64_t>(), in.at("end").get<int64_t>(),
          in.at("bytes").get<uint64_t>(), in.at("crc32c").get<uint32_t>()};
}

program::json topic_to_json(const saved_topic& topic) {
  auto config = program::json::object(), partitions = program::json::array(), groups = program::json::array();
  for (const auto& [key, value] : topic.config)
    config[key] = to_manifest_text(value);
  for (const auto& p : topic.partitions) {
    partitions.push_back(file_to_json(p.stable));
    if (p.tail) partitions.back()["tail"] = file_to_json(*p.tail);
  }
  for (const auto& [id, offsets] : topic.groups) {
    auto list = program::json::array();
    for (const auto& o : offsets)
      list.push_back({{"partition", o.partition},
                      {"committed", o.committed},
                      {"metadata", to_manifest_text(o.metadata)}});
    groups.push_back({{"id", to_manifest_text(id)}, {"offsets", std::move(list)}});
  }
  program::json out{{"name", topic.name},
                    {"id", topic.id},
                    {"savedAtMs", topic.saved_at_ms},
                    {"replicas", topic.replicas},
                    {"config", std::move(config)},
                    {"partitions", std::move(partitions)},
                    {"groups", std::move(groups)}};
  if (!topic.cut.empty()) out["cut"] = topic.cut;
  for (const auto& [id, cut, ends, stable_ends] : topic.origins)
    out["origins"].push_back({{"id", id}, {"cut", cut}, {"ends", ends}, {"stableEnds", stable_ends}});
  if (!topic.queues.empty()) out["queues"] = queue_progress_to_json(topic);
  if (const auto& columns = topic.columns)
    out["columns"] = {{"publisher", to_manifest_text(columns->publisher)},
                      {"owner", to_manifest_text(columns->owner)},
                      {"json", to_manifest_text(columns->json)}};
  if (!topic.ownership.owner.empty()) out["owner"] = topic.ownership.owner;
  if (topic.ownership.committed_only) out["committedOnly"] = true;
  return out;
}

// Throws json::exception for a missing field or a wrong type.
saved_topic topic_from_json(const program::json& in) {
  saved_topic out;
  in.at("name").get_to(out.name);
  in.at("id").get_to(out.id);
  in.at("savedAtMs").get_to(out.saved_at_ms);
  in.at("replicas").get_to(out.replicas);
  for (const auto& [key, value] : in.at("config").items())
    out.config[key] = from_manifest_text(value.get<std::string>());
  for (const auto& p : in.at("partitions"))
    out.partitions.push_back(
        {file_from_json(p), p.contains("tail") ? std::optional{file_from_json(p.at("tail"))} : std::nullopt});
  out.cut = in.value("cut", "");
  out.ownership = {in.value("owner", ""), false, in.value("committedOnly", false)};
  if (in.contains("columns")) {
    const auto part = [&](const char* name) {
      return from_manifest_text(in.at("columns").at(name).get<std::string>());
    };
    out.columns = {part("publisher"), part("json"), part("owner")};
  }
  for (const auto& origin : in.value("origins", program::json::array()))
    out.origins.push_back({origin.at("id").get<std::string>(), origin.at("cut").get<std::string>(),
                           origin.at("ends").get<std::vector<int64_t>>(),
                           origin.at("stableEnds").get<std::vector<int64_t>>()});
  for (const auto& group : in.at("groups")) {
    auto& offsets = out.groups[from_manifest_text(group.at("id").get<std::string>())];
    for (const auto& o : group.at("offsets"))
      offsets.push_back({o.at("partition").get<int32_t>(), o.at("committed").get<int64_t>(),
                         from_manifest_text(o.at("metadata").get<std::string>())});
  }
  return out;
}

// The id is part of file names, so it must not be a path.
bool is_plausible(const saved_topic& topic) {
  const auto count = static_cast<int64_t>(topic.partitions.size());
  auto has_range = [](const saved_partition& p) {
    return 0 <= p.stable.start && p.stable.start <= p.stable.end && p.end() <= INT64_MAX / 2
           && (!p.tail || (p.stable.end <= p.tail->start && p.tail->start <= p.tail->end));
  };
  auto has_partition = [count](const saved_offset& o) {
    return o.partition >= 0 && o.partition < count && o.committed >= 0;
  };
  return check_topic_name(topic.name).ok() && parse_uuid(topic.id) && topic.replicas >= 1
         && topic.replicas <= INT16_MAX && count >= 1 && count <= partitions_per_topic_max
         && std::ranges::all_of(topic.partitions, has_range)
         && std::ranges::all_of(topic.groups, [&](const auto& group) {
              return std::ranges::all_of(group.second, has_partition);
            });
}

result<manifest> manifest_from_json(const program::json& body) {
  manifest out{body.at("cluster").get<std::string>(), {}};
  PESSOA_TRY(out.queues, queue_settings_from_json(body.value("queues", program::json::array())));
  for (const auto& entry : body.at("topics")) {
    auto topic = topic_from_json(entry);
    if (!is_plausible(topic) || !out.topics.emplace(topic.name, topic).second)
      return error{ec::corrupt_data, "the entry of topic " + pessoa::quoted(topic.name) + " is invalid"};
    for (const auto& [group, offsets] : topic.groups)
      if (out.queues.contains(group))
        return error{ec::corrupt_data, pessoa::quoted(group) + " is both a queue and a consumer group"};
    if (entry.contains("queues"))
      PESSOA_CHECK(add_queue_progress_from_json(entry.at("queues"), out.queues, out.topics.at(topic.name)));
  }
  return out;
}

} // namespace

std::string saved_topic::file_name(size_t partition, uint32_t generation, file_kind kind) const {
  return joined(id, ".", partition, ".", generation, kind == file_kind::tail ? ".tail" : "", ".batches");
}

std::vector<client::topic_origin> saved_topic::restored_origins() const {
  if (cut.empty()) return {};
  std::vector<client::topic_origin> out{{id, cut, {}, {}}};
  for (const auto& partition : partitions) {
    out.front().ends.push_back(partition.end());
    out.front().stable_ends.push_back(partition.stable.end);
  }
  out.insert(out.end(), origins.begin(), origins.end());
  out.resize(std::min(out.size(), topic_origins_max));
  return out;
}

uint64_t saved_topic::fingerprint() const {
  auto content = topic_to_json(*this);
  content.erase("savedAtMs");
  content.erase("cut");
  // An earlier release does not read these, and may have begun the restore.
  for (const auto* name : {"columns", "owner", "committedOnly"})
    content.erase(name);
  const auto text = program::print(content);
  return (uint64_t{crc32c(as_bytes(text))} << 32 | static_cast<uint32_t>(murmur2(as_bytes(text)))) | 1;
}

std::vector<std::string> limit_group_offsets(saved_topic& topic) {
  std::vector<std::string> out;
  for (auto& [id, offsets] : topic.groups)
    for (auto& one : offsets) {
      const auto end = topic.partitions.at(static_cast<size_t>(one.partition)).end();
      if (one.committed <= end) continue;
      out.push_back(joined("group ", pessoa::quoted(id), " was at offset ", one.committed, " of ", topic.name,
                           "[", one.partition, "], beyond the saved records: it continues at their end, ",
                           end));
      one.committed = end;
    }
  return out;
}

std::string dead_letter_topic_in(const share_settings& settings) {
  const auto found = settings.find(dead_letter_topic_setting);
  return found != settings.end() ? found->second : "";
}

std::string encode_manifest(const manifest& backup) {
  program::json body{{"cluster", backup.cluster}, {"topics", program::json::array()}};
  auto format = backup_format::without_tails;
  for (const auto& [name, topic] : backup.topics) {
    body["topics"].push_back(topic_to_json(topic));
    if (std::ranges::any_of(topic.partitions, [](const saved_partition& p) { return p.tail.has_value(); }))
      format = backup_format::with_tails;
  }
  if (!backup.queues.empty()) {
    body["queues"] = queue_settings_to_json(backup.queues);
    format = backup_format::with_queues;
  }
  for (const auto& [name, topic] : backup.topics)
    if (!topic.queues.empty() && topic.config.contains(std::string{index_due_setting}))
      format = backup_format::with_due_times;
  return encode_checked_json(body, format);
}

result<manifest> decode_manifest(std::string_view text) {
  manifest out;
  PESSOA_CHECK(decode_checked_json(text, [&](const program::json& body) -> result<void> {
    PESSOA_TRY(out, manifest_from_json(body));
    return {};
  }));
  return out;
}

} // namespace pessoa::backup
