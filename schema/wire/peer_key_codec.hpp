// A partition's key, in all parts of peer_codec.hpp.
#pragma once

#include "schema/wire/convert.hpp"
#include "schema/wire/peer.capnp.h"

namespace pessoa::wire {

inline void write_peer_key(const partition_key& key, PartitionKey::Builder out) {
  const auto& [topic, index] = key;
  write(topic, out.initTopic());
  out.setIndex(index.value());
}

inline partition_key read_peer_key(PartitionKey::Reader in) {
  return {read<topic_id>(in.getTopic()), partition_id{in.getIndex()}};
}

} // namespace pessoa::wire
