// The result of an operator's request, and the lookups that such requests share.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

namespace pessoa::protocol {

struct operator_decision {
  metadata_records records;
  std::vector<std::string> obstacles, notes; // as in controller_outcome
};

// The topic, if it has that partition. Errors: unknown_topic, unknown_partition.
result<const topic_state*> topic_with(const std::string& name, partition_id partition,
                                      const metadata_image& image);

// "orders[3]"
[[nodiscard]] std::string partition_name(const topic_state& topic, size_t index);

} // namespace pessoa::protocol
