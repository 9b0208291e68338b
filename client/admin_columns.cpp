// The calls of an admin that read and publish the description of a topic's columns.
#include "client/cluster_state.hpp"
#include "client/rpc/column_calls.hpp"
#include "pessoa/admin.hpp"

namespace pessoa::client {

result<std::optional<published_columns>> admin::columns(std::string_view topic) const {
  return cluster_.internals()->wait<found_columns>(
      [name = std::string{topic}](engine& core) { return read_columns(core, name); });
}

result<void> admin::publish_columns(std::string_view topic, const published_columns& columns,
                                    bool replace) const {
  PESSOA_TRY(const auto known, cluster_.topic(topic));
  PESSOA_CHECK(cluster_.internals()->wait<bool>([known, columns, replace](engine& core) {
    return client::publish_columns(core, known, columns, replace);
  }));
  return {};
}

} // namespace pessoa::client
