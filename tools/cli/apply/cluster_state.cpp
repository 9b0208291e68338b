#include "tools/cli/apply/cluster_state.hpp"

#include "client/access_control.hpp"
#include "client/backup_access.hpp"
#include "client/queue_state.hpp"
#include "schema/base/text.hpp"
#include "schema/kafka_topic_config.hpp"
#include "services/registry/store/store.hpp"
#include "tools/cli/apply/planner.hpp"

#include "pessoa/bucket_admin.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

class state_reader {
public:
  state_reader(const client::cluster& cluster, const wanted_state& wanted, cluster_state& out)
      : cluster_(cluster), wanted_(wanted), out_(out) {}

  client::result<void> read() {
    PESSOA_TRY(const auto info, cluster_.info());
    out_.default_retention_ms = info.default_retention_ms;
    for (const auto& node : info.nodes)
      if (std::ranges::count(node.marks, "leaving") == 0) ++out_.nodes;
    PESSOA_CHECK(read_login());
    PESSOA_CHECK(read_topics());
    if (!wanted_.queues.empty() || has_created(kinds::queue) || may_harm_queue()) PESSOA_CHECK(read_queues());
    if (!wanted_.users.empty() || !wanted_.rules.empty() || has_created(kinds::user)
        || has_created(kinds::rule) || has_listed_access())
      PESSOA_CHECK(read_users_and_rules());
    if (!out_.knows_rules && may_replace_chooser())
      if (auto rules = read_users_and_rules(); !rules && rules.error().code != ec::denied) return rules;
    if (!wanted_.quotas.empty() || !wanted_.users.empty() || has_created(kinds::quota))
      PESSOA_CHECK(read_quotas());
    if (!wanted_.subjects.empty() || has_created(kinds::subject)) PESSOA_CHECK(read_schemas());
    return {};
  }

private:
  [[nodiscard]] bool has_created(std::string_view kind) const {
    return std::ranges::any_of(out_.owned.creators, [&](const auto& entry) {
      return entry.first.kind == kind && entry.second.file == wanted_.owner;
    });
  }

  [[nodiscard]] bool has_listed_access() const {
    return std::ranges::any_of(out_.owned.listings, [&](const auto& listing) {
      const auto& kind = listing.first.kind;
      return (listing.second == wanted_.owner || listing.second == wanted_.path)
             && (kind == kinds::user || kind == kinds::former_user || kind == kinds::rule);
    });
  }

  // By compacting its dead letters, or by pruning its topic.
  [[nodiscard]] bool may_harm_queue() const {
    const auto sets_policy = [](const auto& topic) { return topic.second.config.contains("cleanup.policy"); };
    const auto is_left_over = [this](const auto& entry) {
      return entry.first.kind == kinds::topic && entry.second.file == wanted_.owner
             && !wanted_.topics.contains(entry.first.name);
    };
    return std::ranges::any_of(wanted_.topics, sets_policy)
           || std::ranges::any_of(out_.owned.creators, is_left_over);
  }

  [[nodiscard]] bool may_replace_chooser() const {
    return out_.has_login && std::ranges::any_of(wanted_.queues, [this](const auto& queue) {
             const auto present = out_.queues.find(queue.first);
             return present != out_.queues.end()
                    && (!present->second.letter_refusal.empty()
                        || changes_letters(present->second, queue.second));
           });
  }

  client::result<void> read_login() {
    const auto& given = cluster_.settings();
    PESSOA_TRY(out_.login, given.get("sasl.username"));
    PESSOA_TRY(const auto secret, given.get("cluster.secret"));
    PESSOA_TRY(const auto secret_file, given.get("cluster.secret.file"));
    PESSOA_TRY(const auto security, given.get("security.protocol"));
    out_.has_login = !out_.login.empty() || !secret.empty() || !secret_file.empty()
                     || (!security.empty() && lower_case(security) != "plaintext");
    return {};
  }

  client::result<void> read_topics() {
    PESSOA_TRY(const auto all, cluster_.topics());
    for (const auto& topic : all)
      out_.topics[topic.name] = topic;
    bool needs_bucket = false;
    for (const auto& [name, topic] : wanted_.topics) {
      for (const auto& [key, value] : topic.config)
        needs_bucket = needs_bucket || asks_for_bucket(key, value);
      if (!out_.topics.contains(name)) continue;
      PESSOA_TRY(const auto described, client::admin{cluster_}.describe_topic(name));
      out_.topics[name] = described.topic;
      out_.chosen_configs[name] = *described.chosen_config;
      for (const auto& each : described.partitions)
        if (each.high_watermark > each.log_start) out_.topics_with_records.insert(name);
    }
    if (!needs_bucket) return {};
    PESSOA_TRY(const auto status, client::bucket_admin{cluster_}.status());
    out_.has_bucket = !status.bucket.empty();
    return {};
  }

  client::result<void> read_queues() {
    PESSOA_TRY(const auto groups, client::admin{cluster_}.list_groups());
    for (const auto& group : groups) {
      if (group.protocol_type != "share") {
        out_.other_groups.insert(group.id);
        continue;
      }
      const auto queue = client::read_stored_queue(cluster_, group.id);
      if (!queue && queue.error().code != ec::not_found) return queue.error();
      if (!queue) continue;
      out_.queues[group.id] = queue->described;
      out_.queue_identities[group.id] = identity_of(*queue);
    }
    return {};
  }

  client::result<void> read_users_and_rules() {
    const client::access_control control{cluster_};
    const auto listed = control.list();
    if (!listed) {
      const auto nodes = control.status();
      out_.is_open =
          listed.error().code == ec::denied && nodes
          && std::ranges::all_of(*nodes, [](const auto& node) { return node.mode == security_mode::none; });
      return out_.is_open ? client::result<void>{} : listed.error();
    }
    out_.rules.insert(listed->rules.begin(), listed->rules.end());
    auto users = listed->users;
    if (!wanted_.users.empty()) {
      PESSOA_TRY(const auto exported, client::backup_access{cluster_}.export_access());
      users = exported.users;
    }
    for (const auto& user : users)
      out_.users[user.name] = user;
    out_.knows_rules = true;
    return {};
  }

  client::result<void> read_quotas() {
    const client::access_control control{cluster_};
    const auto all = control.quotas();
    // Those of listed users are only named, so a file without quotas needs no right to see them.
    if (!all && all.error().code == ec::denied && wanted_.quotas.empty() && !has_created(kinds::quota))
      return {};
    PESSOA_CHECK(all);
    for (const auto& [key, rate] : *all)
      out_.quotas[key] = rate;
    // Users only serve to find misspelt names, and quotas can be set without them.
    if (const auto listed = control.list())
      for (const auto& user : listed->users)
        out_.users.emplace(user.name, user);
    return {};
  }

  client::result<void> read_schemas() {
    const auto copied = registry::store{cluster_}.read([this](const registry::store_view& view) {
      out_.schemas = view.state;
      return registry::outcome<>{};
    });
    return copied ? client::result<void>{} : copied.error().to_error();
  }

  const client::cluster& cluster_;
  const wanted_state& wanted_;
  cluster_state& out_;
};

} // namespace

client::result<cluster_state> read_cluster_state(const client::cluster& cluster, const wanted_state& wanted,
                                                 const ownership& owned) {
  cluster_state out;
  out.owned = owned;
  PESSOA_CHECK(state_reader{cluster, wanted, out}.read());
  return out;
}

} // namespace pessoa::cli::apply
