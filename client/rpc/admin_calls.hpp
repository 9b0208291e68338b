// The calls of an admin, as promises on the loop of an engine. Documented in pessoa/admin.hpp.
#pragma once

#include "client/rpc/engine.hpp"
#include "pessoa/admin.hpp"

namespace pessoa::client {

struct actor_page {
  std::vector<actor_info> actors;
  std::optional<topic_partition> next;
};

kj::Promise<result<actor_page>> list_actors(engine& core, int32_t node, const topic_partition& from);
kj::Promise<result<topic_info>> create_topic(engine& core, const new_topic& topic);
kj::Promise<result<int64_t>> delete_topic(engine& core, std::string_view name); // the index of the change
kj::Promise<result<int64_t>> acknowledge_recovery(engine& core);                // likewise
kj::Promise<result<partition_verification>> verify_partition(engine& core, const topic_partition& at);
kj::Promise<result<event_page>> read_events(engine& core, int32_t node, event_position after,
                                            std::chrono::milliseconds wait);
kj::Promise<result<topic_info>> alter_topic(engine& core, const topic_change& change);
kj::Promise<result<topic_description>> describe_topic(engine& core, std::string_view name);
kj::Promise<result<int64_t>> delete_records(engine& core, const topic_partition& at,
                                            std::optional<int64_t> before);

} // namespace pessoa::client
