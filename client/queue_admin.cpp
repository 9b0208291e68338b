#include "pessoa/queue_admin.hpp"

#include "client/cluster_state.hpp"
#include "client/queue_setup.hpp"
#include "client/rpc/queue_calls.hpp"
#include "pessoa/admin.hpp"
#include "schema/records/queue_defaults.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::client {

namespace {

result<void> ensure_letter_topic(const cluster& on, const share_settings& config) {
  const auto name = config.find(dead_letter_topic_setting);
  if (name == config.end() || name->second.empty()) return {};
  const auto known = on.topic(name->second);
  if (known) return {};
  if (known.error().code != ec::unknown_topic) return known.error();
  const auto created = admin{on}.create_topic({name->second, 1, std::nullopt, letter_topic_config(), true});
  if (created || created.error().code == ec::topic_exists) return {};
  auto why = created.error();
  why.message =
      "the dead-letter topic " + pessoa::quoted(name->second) + " cannot be created: " + why.message;
  return why;
}

result<bool> call_create(const cluster& on, const new_queue& queue, bool validate_only, queue_origin origin) {
  return on.internals()->wait<bool>([queue, validate_only, origin](engine& core) {
    return create_queue(core, queue, validate_only, origin);
  });
}

// Requires: the queue was missing a moment ago. It may exist now by an attempt whose answer was lost.
result<bool> create_missing(const cluster& on, const new_queue& queue, queue_origin origin) {
  PESSOA_TRY(const auto created, call_create(on, queue, false, origin));
  if (created) return true;
  auto wanted = queue.config;
  std::erase_if(wanted, [](const auto& setting) { return setting.second.empty(); });
  const auto found = read_stored_queue(on, queue.name);
  if (!found || found->described.chosen_config != wanted) return false;
  return std::ranges::all_of(queue.topics,
                             [&](const std::string& topic) { return found->topics.contains(topic); });
}

result<void> check_letters_are_revived(const cluster& on, const std::string& name,
                                       const std::map<topic_partition, int64_t>& offsets) {
  PESSOA_TRY(const auto queue, read_stored_queue(on, name));
  if (queue.seek_revives_letters) return {};
  for (const auto& [topic, stored] : queue.topics)
    for (const auto& [index, progress] : stored.progress)
      if (const auto sought = offsets.find({topic, index});
          sought != offsets.end() && progress.may_revive_letters(offset{sought->second}))
        return seek_needs_upgrade();
  return {};
}

result<void> call_seek(const cluster& on, const std::string& name,
                       const std::map<topic_partition, int64_t>& offsets, int64_t keeps_due_after_ms) {
  PESSOA_CHECK(check_letters_are_revived(on, name, offsets));
  PESSOA_CHECK(on.internals()->wait<bool>([name, offsets, keeps_due_after_ms](engine& core) {
    return seek_queue(core, name, offsets, keeps_due_after_ms);
  }));
  return {};
}

} // namespace

// -- descriptions ---

std::vector<std::string> queue_description::topics() const {
  std::vector<std::string> out;
  for (const auto& partition : partitions)
    if (out.empty() || out.back() != partition.at.topic) out.push_back(partition.at.topic);
  return out;
}

queue_counts queue_description::counts() const {
  queue_counts out;
  for (const auto& partition : partitions)
    for (const auto field :
         {&queue_counts::ready, &queue_counts::delayed, &queue_counts::held, &queue_counts::dying,
          &queue_counts::dead, &queue_counts::expired, &queue_counts::scheduled})
      out.*field += partition.counts.*field;
  return out;
}

std::optional<int64_t> queue_description::lag() const {
  int64_t out = 0;
  for (const auto& partition : partitions) {
    const auto own = partition.lag();
    if (!own) return std::nullopt;
    out += *own;
  }
  return out;
}

std::optional<int64_t> queue_description::next_due_ms() const {
  std::optional<int64_t> out;
  for (const auto& partition : partitions)
    if (partition.next_due_ms && (!out || partition.next_due_ms < out)) out = partition.next_due_ms;
  return out;
}

// -- calls ---

result<bool> queue_admin::create(const new_queue& queue) const {
  auto whole = queue;
  whole.config = with_queue_defaults(queue.name, queue.config);
  PESSOA_TRY(const auto is_missing, call_create(cluster_, whole, true, queue_origin::caller));
  if (!is_missing) return false;
  PESSOA_CHECK(ensure_letter_topic(cluster_, whole.config));
  return create_missing(cluster_, whole, queue_origin::caller);
}

result<std::vector<std::string>> queue_admin::list() const {
  PESSOA_TRY(const auto groups, admin{cluster_}.list_groups());
  std::vector<std::string> out;
  for (const auto& group : groups)
    if (group.protocol_type == "share") out.push_back(group.id);
  return out;
}

result<queue_description> queue_admin::describe(std::string_view name) const {
  PESSOA_TRY(auto queue, cluster_.internals()->wait<stored_queue>([id = std::string{name}](engine& core) {
    return describe_queue(core, id, true);
  }));
  return std::move(queue.described);
}

result<void> queue_admin::alter(std::string_view name, const share_settings& config) const {
  const auto call = [&](bool validate_only) {
    return cluster_.internals()->wait<bool>([id = std::string{name}, config, validate_only](engine& core) {
      return alter_queue(core, id, config, validate_only);
    });
  };
  if (config.contains(dead_letter_topic_setting)) {
    PESSOA_CHECK(call(true));
    PESSOA_CHECK(ensure_letter_topic(cluster_, config));
  }
  PESSOA_CHECK(call(false));
  return {};
}

result<void> queue_admin::seek(std::string_view name, const std::map<topic_partition, int64_t>& offsets,
                               scheduled_jobs passed) const {
  return call_seek(cluster_, std::string{name}, offsets, passed == scheduled_jobs::keep ? INT64_MAX : -1);
}

result<void> queue_admin::seek_keeping_jobs(std::string_view name,
                                            const std::map<topic_partition, int64_t>& offsets,
                                            int64_t due_after_ms) const {
  return call_seek(cluster_, std::string{name}, offsets, std::max<int64_t>(due_after_ms, 0));
}

result<void> queue_admin::remove(std::string_view name, const std::vector<std::string>& topics) const {
  PESSOA_CHECK(cluster_.internals()->wait<bool>(
      [id = std::string{name}, topics](engine& core) { return delete_queue(core, id, topics); }));
  return {};
}

// -- for tools ---

result<void> add_topics_to_queue(const cluster& on, const std::string& queue,
                                 const std::vector<std::string>& topics) {
  PESSOA_CHECK(on.internals()->wait<std::vector<std::string>>(
      [queue, topics](engine& core) { return open_queue(core, queue, topics); }));
  return {};
}

// -- for retries and backups ---

result<stored_queue> read_stored_queue(const cluster& on, const std::string& name) {
  return on.internals()->wait<stored_queue>(
      [name](engine& core) { return describe_queue(core, name, false); });
}

result<void> check_queue_creation(const cluster& on, const std::string& name, const share_settings& config) {
  PESSOA_CHECK(call_create(on, {name, {}, settings_to_restore(config, name)}, true, queue_origin::backup));
  return {};
}

result<bool> restore_queue(const cluster& on, const std::string& name, const share_settings& config,
                           const std::map<std::string, stored_queue_topic>& topics) {
  constexpr size_t call_partitions_max = 1'000, call_bytes = 512U << 10U;
  const new_queue queue{name, {}, settings_to_restore(config, name)};
  PESSOA_TRY(auto created, call_create(on, queue, true, queue_origin::backup));
  if (created) {
    PESSOA_TRY(created, create_missing(on, queue, queue_origin::backup));
  }
  std::vector<std::vector<restored_partition>> calls;
  size_t bytes = 0;
  for (const auto& [topic_name, topic] : topics) {
    auto progress = topic.progress;
    if (progress.empty()) progress[0] = {}; // the topic alone
    for (const auto& [index, one] : progress) {
      if (calls.empty() || calls.back().size() == call_partitions_max || bytes >= call_bytes) {
        calls.emplace_back();
        bytes = 0;
      }
      calls.back().push_back({{topic.id, partition_id{index}}, topic.first_partitions, encode(one)});
      bytes += calls.back().back().progress.size();
    }
  }
  for (const auto& partitions : calls)
    PESSOA_CHECK(on.internals()->wait<bool>(
        [name, partitions](engine& core) { return restore_progress(core, name, partitions); }));
  return created;
}

} // namespace pessoa::client
