#include "pessoa/admin.hpp"

#include "client/cluster_state.hpp"
#include "client/rpc/admin_calls.hpp"
#include "client/rpc/group_calls.hpp"
#include "client/rpc/transaction_calls.hpp"
#include "client/sought_epochs.hpp"

namespace pessoa::client {

result<topic_info> admin::create_topic(const new_topic& topic) const {
  return cluster_.internals()->wait<topic_info>(
      [topic](engine& core) { return client::create_topic(core, topic); });
}

result<void> admin::delete_topic(std::string_view name) const {
  auto done = cluster_.internals()->wait<int64_t>(
      [name = std::string{name}](engine& core) { return client::delete_topic(core, name); });
  if (!done.ok()) return done.error();
  return {};
}

result<void> admin::acknowledge_recovery() const {
  auto done =
      cluster_.internals()->wait<int64_t>([](engine& core) { return client::acknowledge_recovery(core); });
  if (!done.ok()) return done.error();
  return {};
}

result<partition_verification> admin::verify(const topic_partition& at) const {
  return cluster_.internals()->wait<partition_verification>(
      [at](engine& core) { return client::verify_partition(core, at); });
}

result<event_page> admin::events(int32_t node, event_position after, std::chrono::milliseconds wait) const {
  return cluster_.internals()->wait<event_page>(
      [node, after, wait](engine& core) { return client::read_events(core, node, after, wait); });
}

result<std::vector<actor_info>> admin::actors(int32_t node) const {
  std::vector<actor_info> all;
  for (std::optional<topic_partition> from{std::in_place}; from;) {
    auto page = cluster_.internals()->wait<actor_page>(
        [node, at = *from](engine& core) { return client::list_actors(core, node, at); });
    if (!page) return page.error();
    all.insert(all.end(), page->actors.begin(), page->actors.end());
    from = page->next;
  }
  return all;
}

result<topic_info> admin::alter_topic(const topic_change& change) const {
  return cluster_.internals()->wait<topic_info>(
      [change](engine& core) { return client::alter_topic(core, change); });
}

result<topic_description> admin::describe_topic(std::string_view name) const {
  return cluster_.internals()->wait<topic_description>(
      [name = std::string{name}](engine& core) { return client::describe_topic(core, name); });
}

result<int64_t> admin::delete_records(const topic_partition& at, std::optional<int64_t> before) const {
  return cluster_.internals()->wait<int64_t>(
      [at, before](engine& core) { return client::delete_records(core, at, before); });
}

result<std::vector<group_info>> admin::list_groups() const {
  return cluster_.internals()->wait<std::vector<group_info>>(
      [](engine& core) { return client::list_groups(core); });
}

result<group_description> admin::describe_group(std::string_view id) const {
  return cluster_.internals()->wait<group_description>(
      [id = std::string{id}](engine& core) { return client::describe_group(core, id); });
}

result<void> admin::delete_group(std::string_view id) const {
  auto done = cluster_.internals()->wait<bool>(
      [id = std::string{id}](engine& core) { return client::delete_group(core, id); });
  if (!done.ok()) return done.error();
  return {};
}

result<void> admin::delete_group_offsets(std::string_view id, std::string_view topic) const {
  auto done =
      cluster_.internals()->wait<bool>([id = std::string{id}, topic = std::string{topic}](engine& core) {
        return client::delete_group_offsets(core, id, topic);
      });
  if (!done.ok()) return done.error();
  return {};
}

result<void> admin::seek_group(std::string_view id, const std::map<topic_partition, int64_t>& offsets) const {
  std::vector<sought_offset> wanted;
  for (auto& [at, next] : offsets)
    wanted.push_back({at, next, {}});
  add_epochs(cluster_, wanted);
  auto done = cluster_.internals()->wait<bool>(
      [id = std::string{id}, wanted](engine& core) { return client::seek_group(core, id, wanted); });
  if (!done.ok()) return done.error();
  return {};
}

result<std::vector<transaction_info>> admin::list_transactions() const {
  return cluster_.internals()->wait<std::vector<transaction_info>>(
      [](engine& core) { return client::list_transactions(core); });
}

result<transaction_info> admin::describe_transaction(std::string_view id) const {
  return cluster_.internals()->wait<transaction_info>(
      [id = std::string{id}](engine& core) { return client::describe_transaction(core, id); });
}

result<void> admin::abort_transaction(std::string_view id) const {
  PESSOA_CHECK(cluster_.internals()->wait<bool>(
      [id = std::string{id}](engine& core) { return client::abort_transaction(core, id); }));
  return {};
}

} // namespace pessoa::client
