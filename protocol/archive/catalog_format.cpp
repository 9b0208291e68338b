#include "protocol/archive/catalog_format.hpp"

#include "protocol/archive/object_format.hpp"
#include "protocol/archive/sealed_object.hpp"
#include "schema/base/joined.hpp"
#include "schema/records/field_codec.hpp"

#include <algorithm>
#include <charconv>
#include <iomanip>

namespace pessoa::protocol {

namespace {

constexpr std::string_view catalog_magic = "PCAT", saved_groups_magic = "PGRP", receipt_magic = "PRCT";
constexpr int catalog_index_digits = 19, catalog_nonce_digits = 16;

} // namespace

std::string archive_folder(const archive_id& archive) { return to_string(archive) + "/"; }
std::string catalog_folder(const archive_id& archive) { return archive_folder(archive) + "catalog/"; }
std::string groups_folder(const archive_id& archive) { return archive_folder(archive) + "groups/"; }
std::string probe_folder(const archive_id& archive, node_id node) {
  return joined(archive_folder(archive), "probe/", node, '/');
}

std::string catalog_key(const archive_id& archive, const log_position& position) {
  return joined(catalog_folder(archive), std::setfill('0'), std::setw(catalog_index_digits),
                position.index.value(), '-', std::hex, std::setw(catalog_nonce_digits), position.nonce);
}

std::optional<log_position> position_of_catalog(const archive_id& archive, std::string_view key) {
  constexpr size_t name_size = catalog_index_digits + 1 + catalog_nonce_digits;
  if (key.size() < name_size) return std::nullopt;
  const auto name = key.substr(key.size() - name_size);
  int64_t index = -1;
  uint64_t nonce = 0;
  std::from_chars(name.begin(), name.begin() + catalog_index_digits, index);
  std::from_chars(name.end() - catalog_nonce_digits, name.end(), nonce, 16);
  const log_position position{metadata_index{index}, nonce};
  if (index < 0 || catalog_key(archive, position) != key) return std::nullopt;
  return position;
}

std::string groups_key(const archive_id& archive, partition_id partition) {
  return groups_folder(archive) + std::to_string(partition.value());
}

std::optional<partition_id> partition_of_groups(const archive_id& archive, std::string_view key) {
  const auto name = key.substr(key.rfind('/') + 1);
  int32_t number = -1;
  std::from_chars(name.begin(), name.end(), number);
  if (number < 0 || groups_key(archive, partition_id{number}) != key) return std::nullopt;
  return partition_id{number};
}

std::string receipt_key(const archive_id& archive, const partition_key& partition) {
  return joined(topic_folder(archive, partition.topic), partition.index.value(), ".receipt");
}

std::vector<uint8_t> encode_catalog(const catalog& content) {
  const bool has_columns =
      std::ranges::any_of(content.topics, [](const catalog_topic& topic) { return !topic.columns.empty(); });
  const bool has_owners = std::ranges::any_of(
      content.topics, [](const catalog_topic& topic) { return topic.ownership.committed_only; });
  field_writer out{has_owners    ? catalog_version_with_owners
                   : has_columns ? catalog_version_with_columns
                                 : catalog_version};
  out.put_all(topic_id{content.archive.raw()}, topic_id{content.cluster.raw()}, content.position.index,
              content.position.nonce, content.written, content.topics.size());
  for (const auto& [id, name, partitions, wanted_replicas, config, restoring, mirror, columns, ownership] :
       content.topics)
    out.put_all(id, name, partitions, wanted_replicas, config, restoring, mirror);
  if (has_columns || has_owners)
    for (const auto& topic : content.topics)
      out.put_all(topic.columns.get().publisher, topic.columns.get().owner, topic.columns.get().json);
  if (has_owners)
    for (const auto& topic : content.topics)
      out.put_all(topic.ownership.owner, topic.ownership.committed_only);
  return seal_catalog_object(catalog_magic, out);
}

result<catalog> decode_catalog(byte_view data) {
  PESSOA_TRY(auto in, open_catalog_object(catalog_magic, "catalog", data, catalog_version_with_owners));
  catalog out;
  topic_id archive;
  topic_id cluster;
  in.get_all(archive, cluster, out.position.index, out.position.nonce, out.written);
  out.archive = archive_id{archive.raw()};
  out.cluster = cluster_id{cluster.raw()};
  for (auto left = in.count(); in.good() && left > 0; --left) {
    auto& [id, name, partitions, wanted_replicas, config, restoring, mirror, columns, ownership] =
        out.topics.emplace_back();
    in.get_all(id, name, partitions, wanted_replicas, config, restoring, mirror);
  }
  const auto version = data[catalog_magic.size()];
  if (version >= catalog_version_with_columns)
    for (auto& topic : out.topics) {
      stored_columns columns;
      in.get_all(columns.publisher, columns.owner, columns.json);
      topic.columns = shared_columns{std::move(columns)};
    }
  if (version >= catalog_version_with_owners)
    for (auto& topic : out.topics)
      in.get_all(topic.ownership.owner, topic.ownership.committed_only);
  if (!in.ended()) return error{ec::corrupt_data, "the catalog is malformed"};
  return out;
}

std::vector<uint8_t> encode_saved_groups(const saved_groups& content) {
  field_writer out{catalog_version};
  out.put_all(content.written, content.offsets.size());
  for (const auto& [group, partition, next, metadata] : content.offsets)
    out.put_all(group, partition, next, metadata);
  return seal_catalog_object(saved_groups_magic, out);
}

result<saved_groups> decode_saved_groups(byte_view data) {
  PESSOA_TRY(auto in, open_catalog_object(saved_groups_magic, "list of group offsets", data));
  saved_groups out;
  in.get(out.written);
  for (auto left = in.count(); in.good() && left > 0; --left) {
    auto& [group, partition, next, metadata] = out.offsets.emplace_back();
    in.get_all(group, partition, next, metadata);
  }
  if (!in.ended()) return error{ec::corrupt_data, "the list of group offsets is malformed"};
  return out;
}

std::vector<uint8_t> encode_receipt(const upload_receipt& content) {
  field_writer out{catalog_version};
  out.put_all(content.object, content.end);
  return seal_catalog_object(receipt_magic, out);
}

result<upload_receipt> decode_receipt(byte_view data) {
  PESSOA_TRY(auto in, open_catalog_object(receipt_magic, "receipt", data));
  upload_receipt out;
  in.get_all(out.object, out.end);
  if (!in.ended()) return error{ec::corrupt_data, "the receipt is malformed"};
  return out;
}

} // namespace pessoa::protocol
