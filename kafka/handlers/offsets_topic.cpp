#include "kafka/handlers/offsets_topic.hpp"

#include "schema/base/murmur2.hpp"
#include "schema/limits.hpp"
#include "schema/records/group_records.hpp"

namespace pessoa::kafka {

kj::Promise<result<void>> make_offsets_topic(gateway& to) {
  if (to.routes()->find(offsets_topic) != nullptr) return result<void>{};
  protocol::create_topic_request request;
  request.name = offsets_topic;
  request.partitions = to.offsets_partitions();
  // No retention: coordinators remove replaced records themselves, in whole segments. Batches are large,
  // because one decision about all members of a group is one batch.
  request.config = {{"retention.ms", "-1"},
                    {"segment.bytes", std::to_string(16 << 20)},
                    {"max.message.bytes", std::to_string(message_bytes_max)}};
  return to.create_topic(std::move(request))
      .then([&to](result<actors::committed_change> made) -> kj::Promise<result<void>> {
        // Another node may have been faster.
        if (!made && made.error().code != ec::topic_exists) return result<void>{made.error()};
        return to.all_ready().then([] { return result<void>{}; });
      });
}

node_id coordinator_of(const std::string& group, const actors::topic_route& offsets) {
  auto index = partition_of_key(as_bytes(group), static_cast<int32_t>(offsets.partitions.size()));
  return offsets.partitions[static_cast<size_t>(index.value())].leader;
}

} // namespace pessoa::kafka
