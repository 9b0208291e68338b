// Writes errors, routes and ids into the answers of all capabilities.
#pragma once

#include "api/front.hpp"
#include "schema/batch/record_page.hpp"
#include "schema/wire/client.capnp.h"
#include "schema/wire/convert.hpp"

#include <optional>

namespace pessoa::node {

inline kj::StringPtr text(const std::string& s) { return {s.c_str(), s.size()}; }

// The answer of any call is an error.
template <class Context>
void refuse(Context& context, const error& why) {
  wire::write_error(why, context.getResults().initError());
}
template <class Context>
kj::Promise<void> fail(Context& context, const error& why) {
  refuse(context, why);
  return kj::READY_NOW;
}

// Both require a list of the same length.
void write_ids(const std::vector<node_id>& ids, capnp::List<int32_t>::Builder out);
void write_lines(const std::vector<std::string>& lines, capnp::List<capnp::Text>::Builder out);
void write_partition(int32_t index, const actors::partition_route& route, wire::Partition::Builder out);
void write_settings(const std::map<std::string, std::string>& settings,
                    capnp::List<wire::Setting>::Builder out);
// With the settings in force, to which those of a bucket belong only if there is one.
void write_topic(const actors::topic_route& topic, bool has_bucket, wire::Topic::Builder out);
// About how many bytes write_topic() takes in a message.
size_t wire_bytes(const actors::topic_route& topic);
void write_record(const decoded_record& record, wire::FetchedRecord::Builder out);
void write_nodes(const actors::routing_snapshot& routes, const std::string& listener,
                 capnp::List<wire::Node>::Builder out);

} // namespace pessoa::node
