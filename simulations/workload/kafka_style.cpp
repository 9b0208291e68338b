#include "simulations/workload/kafka_style.hpp"

#include "schema/base/crc32c.hpp"
#include "simulations/world/streams.hpp"

#include <string>

namespace pessoa::sim {

namespace {

seeded_random stream_named(uint64_t seed, const std::string& name) {
  return seeded_random{seed ^ (uint64_t{crc32c(as_bytes(name))} << 32U)};
}

} // namespace

kafka_style draw_kafka_style(uint64_t seed, std::string_view client_name) {
  auto of_run = stream_named(seed, "kafka styles");
  if (chance(of_run, 50)) return kafka_style::generic;
  auto of_client = stream_named(seed, "style of " + std::string{client_name});
  return chance(of_client, 50) ? kafka_style::librdkafka : kafka_style::java;
}

seeded_random kafka_style_stream(uint64_t seed, std::string_view client_name) {
  return stream_named(seed, "decisions of " + std::string{client_name});
}

} // namespace pessoa::sim
