#include "protocol/archive/sign_of_life.hpp"

#include "protocol/archive/catalog_format.hpp"
#include "protocol/archive/sealed_object.hpp"

namespace pessoa::protocol {

namespace {

constexpr std::string_view sign_magic = "PLIF";

} // namespace

std::string signs_folder(const archive_id& archive) { return archive_folder(archive) + "alive/"; }

std::string sign_key(const archive_id& archive, node_id node) {
  return signs_folder(archive) + std::to_string(node.value());
}

std::vector<uint8_t> encode_sign(const stored_sign& sign) {
  field_writer out{catalog_version};
  const int64_t interval_ms = std::chrono::duration_cast<std::chrono::milliseconds>(sign.interval).count();
  out.put_all(topic_id{sign.cluster.raw()}, sign.node, sign.nonce, interval_ms, sign.uploaded, sign.epochs,
              sign.groups.size());
  for (const auto partition : sign.groups)
    out.put(partition);
  return seal_catalog_object(sign_magic, out);
}

result<stored_sign> decode_sign(byte_view data) {
  PESSOA_TRY(auto in, open_catalog_object(sign_magic, "sign of life", data));
  stored_sign out;
  topic_id cluster;
  int32_t interval_ms = 0;
  in.get_all(cluster, out.node, out.nonce, interval_ms, out.uploaded, out.epochs);
  for (auto left = in.count(); in.good() && left > 0; --left) {
    partition_id partition{0};
    in.get(partition);
    out.groups.insert(partition);
  }
  if (!in.ended()) return error{ec::corrupt_data, "the sign of life is malformed"};
  out.cluster = cluster_id{cluster.raw()};
  out.interval = std::chrono::milliseconds{interval_ms};
  return out;
}

signed_upload last_signed_upload(const std::vector<stored_sign>& signs, const partition_key& partition) {
  signed_upload out;
  for (const auto& sign : signs) {
    const auto epoch = sign.epochs.find(partition);
    const auto end = sign.uploaded.find(partition);
    if (epoch != sign.epochs.end() && end != sign.uploaded.end() && epoch->second > out.epoch)
      out = {epoch->second, end->second};
  }
  return out;
}

duration sign_interval(duration upkeep_interval, duration bucket_interval) {
  return std::clamp(std::min(upkeep_interval, bucket_interval), sign_interval_min, sign_interval_max);
}

} // namespace pessoa::protocol
