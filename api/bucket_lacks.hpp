// The things that a restore from the bucket would lack now, besides the newest records: for `pessoa bucket` and the metrics.
#pragma once

#include "api/bucket_report.hpp"

namespace pessoa::api {

// Group offsets and the catalog, as far as this node has to save them.
[[nodiscard]] std::vector<bucket_lack> unsaved_at_node(const actors::node_bucket& bucket,
                                                       const actors::routing_snapshot& routes, node_id self,
                                                       instant now);
// The same two, where no node has that duty now.
[[nodiscard]] std::vector<bucket_lack> unsaved_without_node(const actors::routing_snapshot& routes);

// Each is nullopt if there is nothing to leave out.
[[nodiscard]] std::optional<bucket_lack> left_out_topic(const actors::topic_route& topic);
[[nodiscard]] std::optional<bucket_lack> left_out_access(const actors::routing_snapshot& routes);
// Of this node's coordinators.
[[nodiscard]] std::optional<bucket_lack>
left_out_queues(const actors::node_bucket& bucket, const actors::routing_snapshot& routes, node_id self);

} // namespace pessoa::api
