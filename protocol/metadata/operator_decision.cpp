#include "protocol/metadata/operator_decision.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::protocol {

result<const topic_state*> topic_with(const std::string& name, partition_id partition,
                                      const metadata_image& image) {
  const auto* topic = image.find(name);
  if (topic == nullptr)
    return error{ec::unknown_topic, joined("topic ", pessoa::quoted(name), " does not exist")};
  if (image.find(partition_key{topic->id, partition}) == nullptr)
    return error{ec::unknown_partition,
                 joined("topic ", pessoa::quoted(name), " has no partition ", partition)};
  return topic;
}

std::string partition_name(const topic_state& topic, size_t index) {
  return joined(topic.name, "[", index, "]");
}

} // namespace pessoa::protocol
