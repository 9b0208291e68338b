#include "node/peer/frame.hpp"

#include "node/stream/foreign_protocol.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"

namespace pessoa::node {

namespace {

constexpr uint8_t version = 1;
constexpr size_t checksum_at = frame_head_bytes - 4;

} // namespace

frame_head_data encode_head(const frame_head& head) {
  frame_head_data out{};
  std::copy(peer_magic.begin(), peer_magic.end(), out.begin());
  out[4] = version;
  out[5] = static_cast<uint8_t>(head.what);
  out[6] = static_cast<uint8_t>(head.lane);
  store_le(&out[8], head.message_bytes);
  store_le(&out[12], head.batches_bytes);
  store_le(&out[16], head.message_checksum);
  store_le(&out[checksum_at], crc32c(byte_view{out}.first(checksum_at)));
  return out;
}

bool is_frame(byte_view first) {
  auto count = std::min(first.size(), peer_magic.size());
  return same_bytes(first.first(count), byte_view{peer_magic}.first(count));
}

result<frame_head> decode_head(byte_view data, const peer_limits& limits) {
  PESSOA_ASSERT(data.size() >= frame_head_bytes, data.size());
  if (!is_frame(data))
    return {ec::wrong_protocol, std::string{"the peer speaks "} + name_of(recognise(data)) + " ("
                                    + quoted(data) + "), but this port speaks the protocol between nodes"};
  if (data[4] != version)
    return {ec::unsupported_version, "frames of version " + std::to_string(data[4])
                                         + ", this node knows version " + std::to_string(version)};
  if (load_le<uint32_t>(&data[checksum_at]) != crc32c(data.first(checksum_at)))
    return {ec::malformed_message, "a frame's header is damaged (" + quoted(data, frame_head_bytes) + ")"};
  if (data[5] < 1 || data[5] > 2 || data[6] > 1)
    return {ec::malformed_message, "a frame of kind " + std::to_string(data[5]) + " on lane "
                                       + std::to_string(data[6]) + " is unknown"};
  frame_head out;
  out.what = static_cast<frame_head::kind>(data[5]);
  out.lane = static_cast<peer::lane>(data[6]);
  out.message_bytes = load_le<uint32_t>(&data[8]);
  out.batches_bytes = load_le<uint32_t>(&data[12]);
  out.message_checksum = load_le<uint32_t>(&data[16]);
  auto most = out.what == frame_head::kind::signal ? signal_bytes_max : limits.message_bytes_max[data[6]];
  if (out.body_bytes() > most)
    return {ec::message_too_large, "a frame of " + std::to_string(out.body_bytes()) + " bytes, at most "
                                       + std::to_string(most) + " are allowed"};
  return out;
}

} // namespace pessoa::node
