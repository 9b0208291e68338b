// The calls about a topic's writer: the description of its columns, and its ownership. On the loop; docs/reference/columns.md
#pragma once

#include "client/rpc/engine.hpp"
#include "pessoa/admin.hpp"
#include "schema/topic_ownership.hpp"

namespace pessoa::client {

using found_columns = std::optional<published_columns>;

// Asks for the topic's metadata now, and for its description if it has one. Errors also: unknown_topic, topic_denied.
kj::Promise<result<found_columns>> read_columns(engine& core, const std::string& topic);
// The same for a topic whose metadata the caller has. No node is asked if that shows no description. Error also: not_found, if
// the topic was deleted.
kj::Promise<result<found_columns>> read_columns(engine& core, const topic_info& topic);

// As admin::publish_columns(); the value is always true. Error also: not_found, as above.
kj::Promise<result<bool>> publish_columns(engine& core, const topic_info& topic,
                                          const published_columns& columns, bool replace = false);

// As in client.capnp; the value is always true. Error also: not_found, as above.
kj::Promise<result<bool>> change_ownership(engine& core, const topic_info& topic, ownership_action what,
                                           const std::string& owner = {},
                                           const std::string& transactional_id = {});

} // namespace pessoa::client
