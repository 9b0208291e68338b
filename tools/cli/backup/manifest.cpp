#include "tools/cli/backup/manifest.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "tools/cli/backup/checked_json.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::cli {

namespace {

json topic_to_json(const saved_topic& topic) {
  auto config = json::object(), partitions = json::array(), groups = json::array();
  for (const auto& [key, value] : topic.config)
    config[key] = to_manifest_text(value);
  for (const auto& p : topic.partitions)
    partitions.push_back({{"generation", p.generation},
                          {"start", p.start},
                          {"end", p.end},
                          {"bytes", p.bytes},
                          {"crc32c", p.crc32c}});
  for (const auto& [id, offsets] : topic.groups) {
    auto list = json::array();
    for (const auto& o : offsets)
      list.push_back({{"partition", o.partition},
                      {"committed", o.committed},
                      {"metadata", to_manifest_text(o.metadata)}});
    groups.push_back({{"id", to_manifest_text(id)}, {"offsets", std::move(list)}});
  }
  return {{"name", topic.name},
          {"id", topic.id},
          {"savedAtMs", topic.saved_at_ms},
          {"replicas", topic.replicas},
          {"config", std::move(config)},
          {"partitions", std::move(partitions)},
          {"groups", std::move(groups)}};
}

// Throws json::exception for a missing field or a wrong type.
saved_topic topic_from_json(const json& in) {
  saved_topic out;
  in.at("name").get_to(out.name);
  in.at("id").get_to(out.id);
  in.at("savedAtMs").get_to(out.saved_at_ms);
  in.at("replicas").get_to(out.replicas);
  for (const auto& [key, value] : in.at("config").items())
    out.config[key] = from_manifest_text(value.get<std::string>());
  for (const auto& p : in.at("partitions"))
    out.partitions.push_back({p.at("generation").get<uint32_t>(), p.at("start").get<int64_t>(),
                              p.at("end").get<int64_t>(), p.at("bytes").get<uint64_t>(),
                              p.at("crc32c").get<uint32_t>()});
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
    return 0 <= p.start && p.start <= p.end && p.end <= INT64_MAX / 2;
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

result<manifest> manifest_from_json(const json& body) {
  manifest out{body.at("cluster").get<std::string>(), {}};
  for (const auto& entry : body.at("topics")) {
    auto topic = topic_from_json(entry);
    if (!is_plausible(topic) || !out.topics.emplace(topic.name, topic).second)
      return error{ec::corrupt_data, "the entry of topic " + pessoa::quoted(topic.name) + " is invalid"};
  }
  return out;
}

} // namespace

std::string saved_topic::file_name(size_t partition, uint32_t generation) const {
  return joined(id, ".", partition, ".", generation, ".batches");
}

uint64_t saved_topic::fingerprint() const {
  auto content = topic_to_json(*this);
  content.erase("savedAtMs");
  const auto text = print(content);
  return (uint64_t{crc32c(as_bytes(text))} << 32 | static_cast<uint32_t>(murmur2(as_bytes(text)))) | 1;
}

std::vector<std::string> limit_group_offsets(saved_topic& topic) {
  std::vector<std::string> out;
  for (auto& [id, offsets] : topic.groups)
    for (auto& one : offsets) {
      const auto end = topic.partitions.at(static_cast<size_t>(one.partition)).end;
      if (one.committed <= end) continue;
      out.push_back(joined("group ", pessoa::quoted(id), " was at offset ", one.committed, " of ", topic.name,
                           "[", one.partition, "], beyond the saved records: it continues at their end, ",
                           end));
      one.committed = end;
    }
  return out;
}

std::string encode_manifest(const manifest& backup) {
  json body{{"cluster", backup.cluster}, {"topics", json::array()}};
  for (const auto& [name, topic] : backup.topics)
    body["topics"].push_back(topic_to_json(topic));
  return encode_checked_json(body);
}

result<manifest> decode_manifest(std::string_view text) {
  manifest out;
  PESSOA_CHECK(decode_checked_json(text, [&](const json& body) -> result<void> {
    PESSOA_TRY(out, manifest_from_json(body));
    return {};
  }));
  return out;
}

} // namespace pessoa::cli
