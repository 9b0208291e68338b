#include "services/streams/worker/output_sharing.hpp"

#include "client/worker/topic_claim.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_ownership.hpp"

namespace pessoa::streams {

namespace {

constexpr duration upgrade_check_interval = std::chrono::seconds{3};

} // namespace

client::routine<bool> share_output(client::cluster_access& cluster, client::topic_info output,
                                   std::string application) {
  if (output.owner == joined(query_owner_prefix, application)) co_return true;
  PESSOA_AWAIT(auto shared, client::share_topic(cluster, output));
  co_return shared;
}

client::routine<void> share_outputs_after_upgrade(client::cluster_access& cluster,
                                                  std::vector<std::string> outputs, std::string application) {
  while (!outputs.empty()) {
    PESSOA_AWAIT(const auto found, client::find_topic(cluster, outputs.back()));
    if (found) {
      PESSOA_AWAIT(const auto shared, share_output(cluster, found->info, application));
      // The tasks report a lasting error when they write.
      if (shared ? *shared : client::is_permanent(shared.error())) {
        outputs.pop_back();
        continue;
      }
    }
    PESSOA_AWAIT_CHECK(cluster.sleep(upgrade_check_interval));
  }
  co_return client::result<void>{};
}

} // namespace pessoa::streams
