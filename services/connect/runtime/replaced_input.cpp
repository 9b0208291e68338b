#include "services/connect/runtime/replaced_input.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "services/connect/runtime/keyed_sink.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/setup.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

// Empty if a replacement of the topic does the destination no harm.
std::string tracked_id(const definition& of, const client::topic_info& topic) {
  return of.is_staged || of.has_row_keys(topic) ? topic.id : std::string{};
}

// Empty if the key is missing.
std::string position_or_empty(const positions& stored, std::string_view prefix, const std::string& topic) {
  const auto found = stored.find(joined(prefix, topic));
  return found == stored.end() ? "" : found->second;
}

// Release 0.6 went on after a replacement, and stored that.
result<void> check_stored_replacement(const std::string& connector, const positions& stored,
                                      const std::string& topic) {
  if (position_or_empty(stored, replacement_warning_prefix, topic).empty()) return {};
  return blocked(
      joined("topic ", topic,
             " was deleted and created again, and the destination may have rows of the former topic"),
      joined("for an exact copy, stop the sink, empty its destination, and run: ", reset_command(connector),
             "; to go on with those rows instead: ", command_for("connect acknowledge FILE", connector)));
}

result<std::optional<error>> find_stale_copy(const std::string& connector, sink& to,
                                             const sink_partition& partition, const std::string& former_id) {
  PESSOA_TRY(const auto rows, find_rows_of_topic(to, partition, former_id));
  if (rows.emptying_all.empty()) return std::optional<error>{};
  const bool sees_rows = dynamic_cast<keyed_sink*>(&to) != nullptr;
  const auto message =
      joined("topic ", partition.topic.name, " was deleted and created again, and ", rows.place,
             sees_rows ? " still has" : " may have", " rows of the former topic, ", rows.harm);
  const auto exact = sees_rows && !rows.is_shared ? rows.emptying + ", and the sink goes on by itself"
                                                  : joined("stop the sink, ", rows.emptying_all,
                                                           ", and run: ", reset_command(connector));
  return std::optional{
      blocked(message, joined("for an exact copy, ", exact, "; to go on with those rows instead: ",
                              command_for("connect acknowledge FILE", connector)))};
}

// Earlier releases have stored only their marks for missed deletions, which name a compacted topic by its id. If the topic
// has none, its predecessor is the one whose marks belong to no present topic.
routine<std::string> infer_replaced_id(context& shared, positions stored, client::topic_info topic) {
  std::set<std::string> ids;
  for (const auto& [key, mark] : stored)
    if (key.starts_with(deletion_mark_prefix))
      ids.insert(key.substr(deletion_mark_prefix.size(), key.rfind('/') - deletion_mark_prefix.size()));
  if (std::erase_if(ids, [&topic](const auto& id) { return continues_topic(topic, id); }) > 0)
    co_return std::string{};
  for (const auto& name : shared.of().topics) {
    if (name == topic.name || ids.empty()) continue;
    PESSOA_AWAIT(const auto other, find_topic(shared.cluster, name));
    if (!other && other.error().code != ec::unknown_topic) co_return other.error();
    if (other) std::erase_if(ids, [&other](const auto& id) { return continues_topic(other->info, id); });
  }
  co_return ids.empty() ? std::string{} : *ids.begin();
}

// The tasks of a worker take turns, so that only the first reads the state topic.
class judging_turn {
public:
  explicit judging_turn(std::shared_ptr<sink_share> share) : share_(std::move(share)) {
    share_->is_judging_input = true;
  }
  judging_turn(const judging_turn&) = delete;
  judging_turn& operator=(const judging_turn&) = delete;
  ~judging_turn() { share_->is_judging_input = false; }

private:
  std::shared_ptr<sink_share> share_;
};

// The state topic knows no predecessor if the connector or the cluster is new.
routine<std::string> find_copied_topic(context& shared, std::shared_ptr<sink> destination,
                                       std::shared_ptr<const sink_partition> partition) {
  const auto keyed = std::dynamic_pointer_cast<keyed_sink>(destination);
  if (!keyed) co_return std::string{};
  const std::function<result<std::string>()> ask = [keyed, partition] {
    return keyed->find_copied_topic(*partition);
  };
  PESSOA_AWAIT_TRY(const auto id, shared.call<std::string>(ask));
  co_return continues_topic(partition->topic, id) ? std::string{} : id;
}

routine<void> adopt_input(context& shared, std::shared_ptr<sink> destination,
                          std::shared_ptr<const sink_partition> partition) {
  const auto& topic = partition->topic;
  PESSOA_AWAIT_TRY(const auto stored, read_state(shared));
  const auto known_id = position_or_empty(stored.positions, input_prefix, topic.name);
  auto former_id = replaced_id(stored.positions, topic);
  if (known_id.empty() && stored.rules < rules_for_replaced_inputs) {
    PESSOA_AWAIT_TRY(former_id, infer_replaced_id(shared, stored.positions, topic));
  }
  if (known_id.empty() && former_id.empty()) {
    PESSOA_AWAIT_TRY(former_id, find_copied_topic(shared, destination, partition));
  }
  std::optional<error> stale;
  if (!former_id.empty()) {
    const std::function<result<std::optional<error>>()> ask = [connector = shared.of().name, destination,
                                                               partition, former_id] {
      return find_stale_copy(connector, *destination, *partition, former_id);
    };
    PESSOA_AWAIT_TRY(stale, shared.call<std::optional<error>>(ask));
  }
  std::vector<client::record> records;
  if (stale) {
    // The rows may be another worker's, which has stored the new id before it wrote them.
    PESSOA_AWAIT_TRY(const auto now, read_state(shared));
    const auto present_id = position_or_empty(now.positions, input_prefix, topic.name);
    if (present_id != known_id && present_id != former_id) co_return result<void>{};
    if (present_id.empty()) {
      // Only a stored id can be acknowledged.
      records.push_back(position_record(0, joined(input_prefix, topic.name), former_id));
      PESSOA_AWAIT_CHECK(shared.writer.write(shared.state_topic.info.name, records));
    }
    co_return *stale;
  }
  records.push_back(input_record(shared.of(), topic));
  PESSOA_AWAIT_CHECK(shared.writer.write(shared.state_topic.info.name, std::move(records)));
  co_return result<void>{};
}

} // namespace

std::string replaced_id(const positions& stored, const client::topic_info& topic) {
  auto id = position_or_empty(stored, input_prefix, topic.name);
  return continues_topic(topic, id) ? std::string{} : id;
}

client::record input_record(const definition& of, const client::topic_info& topic) {
  const auto id = tracked_id(of, topic);
  return position_record(0, joined(input_prefix, topic.name), id.empty() ? std::nullopt : std::optional{id});
}

routine<void> judge_replaced_input(context& shared, std::shared_ptr<sink_share> share,
                                   std::shared_ptr<const sink_partition> partition) {
  const auto& topic = partition->topic;
  if (!position_or_empty(share->marks, replacement_warning_prefix, topic.name).empty()) {
    PESSOA_AWAIT_TRY(const auto now, read_state(shared));
    PESSOA_CO_CHECK(check_stored_replacement(shared.of().name, now.positions, topic.name));
    share->marks.erase(joined(replacement_warning_prefix, topic.name));
  }
  while (share->is_judging_input)
    PESSOA_AWAIT_CHECK(shared.cluster.yield(client::buffer_pause));
  const auto id = tracked_id(shared.of(), topic);
  if (position_or_empty(share->marks, input_prefix, topic.name) == id) co_return result<void>{};
  const judging_turn turn{share};
  PESSOA_AWAIT_CHECK(adopt_input(shared, share->destination, partition));
  share->marks[joined(input_prefix, topic.name)] = id;
  co_return result<void>{};
}

void check_replaced_input(const std::string& connector, const stored_state& stored, sink& destination,
                          const sink_partition& partition, check_report& report) {
  const auto& topic = partition.topic;
  if (const auto settled = check_stored_replacement(connector, stored.positions, topic.name); !settled)
    report.problems.push_back(settled.error());
  const auto former_id = replaced_id(stored.positions, topic);
  if (former_id.empty()) return;
  const auto stale =
      without_exceptions([&] { return find_stale_copy(connector, destination, partition, former_id); });
  if (!stale)
    report.problems.push_back(stale.error());
  else if (*stale)
    report.problems.push_back(**stale);
}

} // namespace pessoa::connect
