// Which real Kafka client a simulated one imitates. The draws take nothing from the world's random streams.
#pragma once

#include "schema/seams/random.hpp"

#include <cstdint>
#include <string_view>

namespace pessoa::sim {

enum class kafka_style : uint8_t {
  generic, // never reuses a sequence, and sends its first batches to one node at a time
  librdkafka,
  java,
};

// In half of the seeds all clients are generic. In the others each is librdkafka or Java.
kafka_style draw_kafka_style(uint64_t seed, std::string_view client_name);

// The client's own stream, for the decisions that only its style needs.
seeded_random kafka_style_stream(uint64_t seed, std::string_view client_name);

} // namespace pessoa::sim
