// Makes a source the owner of its tables, and lets its other topics serve only committed records; also after an upgrade of
// the cluster, or a change of the topics, while its task runs. docs/internals/protocols/owners.md
#pragma once

#include "client/worker/topic_claim.hpp"
#include "services/connect/runtime/context.hpp"

#include <map>
#include <string>

namespace pessoa::connect {

class output_claims {
public:
  output_claims(context& shared, std::string transactional_id)
      : context_(shared), claimant_{shared.of().as_owner(), std::move(transactional_id)} {}

  // Before the first write. `was_written`: by this connector. Returns whether the source owns the topic.
  // Errors also: those of client::claim_topic(). Requires, as refresh() does: no other reader of the topic.
  routine<bool> settle(client::known_topic topic, bool is_table, bool was_written);
  [[nodiscard]] bool owns(const std::string& topic) const;

  [[nodiscard]] bool is_refresh_due() const;
  // Between two transactions.
  routine<void> refresh();

private:
  enum class standing : uint8_t { awaits_upgrade, owned, shared };
  struct output {
    std::string id;
    bool is_table = false;
    standing is = standing::awaits_upgrade;
  };

  routine<standing> claim(client::known_topic topic, bool was_written);
  routine<standing> share(client::topic_info topic, client::claimant writer);
  pending<std::vector<client::known_topic>> find_changed();

  context& context_;
  client::claimant claimant_;
  std::map<std::string, output> outputs_; // by name
  instant refreshed_at_ = context_.cluster.now();
};

} // namespace pessoa::connect
