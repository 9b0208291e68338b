#include "client/surviving_values.hpp"

#include "client/core/split_keys.hpp"
#include "client/letter_reader.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/table_growth.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

bool has_topic(const std::vector<topic_info>& all, const std::string& name) {
  return std::ranges::contains(all, name, &topic_info::name);
}

remaining_copy unchecked_topic(std::string kind, const std::string& question, const error& why) {
  return {std::move(kind), joined("it is not known whether ", question, ": ", why.message),
          why.code == ec::topic_denied ? "run it as a user who may read that topic"
                                       : "run it again when the cluster is healthy"};
}

// `visit` returns false to give up the rest of the partition.
result<void> visit_table_keys(const cluster& on, const topic_info& table,
                              const std::function<result<bool>(const split_keys::keyed_record&)>& visit) {
  scan_options options{on_deleted::skip};
  options.settings["isolation.level"] = "read_committed";
  PESSOA_TRY(auto reader, scan::open(on, std::move(options)));
  std::vector<topic_partition> partitions;
  for (const auto& each : table.partitions)
    partitions.push_back({table.name, each.index});
  PESSOA_CHECK(reader.add_to_end(partitions, on_open_transaction::stop));
  return reader.visit([&visit](const topic_partition& at, const received& record) -> result<bool> {
    if (!record.key) return true;
    return visit({*record.key, at.partition, record.value.has_value()});
  });
}

// Error also: invalid_record, as for any reader of the table. Keys take memory only if no partitioner fits them all.
result<void> check_table_keys(const cluster& on, const topic_info& table) {
  split_keys surveyed{key_scope::of_table(table.name), static_cast<int32_t>(table.partitions.size())};
  auto used = surveyed;
  PESSOA_CHECK(visit_table_keys(on, table, [&surveyed](const auto& record) -> result<bool> {
    PESSOA_CHECK(surveyed.see(record));
    surveyed.end_round();
    return !surveyed.has_strays();
  }));
  if (!surveyed.has_strays()) return {};
  return visit_table_keys(on, table, [&used](const auto& record) -> result<bool> {
    PESSOA_CHECK(used.use(record));
    return true;
  });
}

// The value tells whether a queue that reads the table writes there now.
result<std::map<std::string, bool>> find_letter_topics(const cluster& on, const std::string& table,
                                                       const std::vector<topic_info>& all) {
  std::map<std::string, bool> out;
  // A deleted queue leaves its letters.
  for (const auto& topic : all)
    if (topic.name.ends_with(".dead")) out[topic.name] = false;
  const queue_admin queues{on};
  PESSOA_TRY(const auto names, queues.list());
  for (const auto& name : names) {
    const auto queue = queues.describe(name);
    if (!queue && (queue.error().code == ec::not_found || queue.error().code == ec::group_denied)) continue;
    PESSOA_CHECK(queue);
    const auto letters = queue->config.find(dead_letter_topic_setting);
    if (letters == queue->config.end() || letters->second.empty()) continue;
    out[letters->second] |= std::ranges::contains(queue->topics(), table);
  }
  return out;
}

result<std::set<std::string>> find_copying_queues(const cluster& on, const std::string& table,
                                                  const std::string& letters) {
  PESSOA_TRY(auto reader, open_uncommitted_scan(on));
  PESSOA_CHECK(reader.add_to_end({{letters, 0}}, on_open_transaction::wait));
  std::set<std::string> queues;
  PESSOA_CHECK(reader.for_each([&](const received& letter) {
    const found_letter found{letter, {}};
    if (found.text_in(letter_header::topic) == table && (letter.key || letter.value))
      queues.emplace(found.text_in(letter_header::group));
    return result<void>{};
  }));
  return queues;
}

} // namespace

std::optional<remaining_copy> find_split_key(const cluster& on, const topic_info& table,
                                             const std::vector<topic_info>& all) {
  if (table.partitions.size() < 2
      || is_workers_changelog(table.name, [&all](const std::string& name) { return has_topic(all, name); }))
    return std::nullopt;
  const auto checked = check_table_keys(on, table);
  if (checked) return std::nullopt;
  if (checked.error().code != ec::invalid_record)
    return unchecked_topic("partition",
                           joined("topic ", pessoa::quoted(table.name), " has a key in two partitions"),
                           checked.error());
  return remaining_copy{"partition",
                        checked.error().message + "; compaction replaces no value in another partition",
                        joined("run ", cited(command_for("topic copy", table.name, "NEW")),
                               ", compact the copy, move the clients to it, and delete this topic")};
}

std::vector<remaining_copy> find_letter_copies(const cluster& on, const std::string& table,
                                               const std::vector<topic_info>& all) {
  const auto topics = find_letter_topics(on, table, all);
  if (!topics) return {unchecked_topic("queue", "dead letters have copies", topics.error())};
  std::vector<remaining_copy> out;
  for (const auto& [letters, is_in_use] : *topics) {
    const auto queues = find_copying_queues(on, table, letters);
    if (!queues) {
      const auto code = queues.error().code;
      if (code != ec::unknown_topic && (is_in_use || code != ec::topic_denied))
        out.push_back(unchecked_topic(
            "queue", joined("the dead letters in topic ", pessoa::quoted(letters), " have copies"),
            queues.error()));
      continue;
    }
    // A truncation would leave them in the active segment.
    for (const auto& queue : *queues)
      out.push_back(
          {"queue",
           joined("the dead letters of queue ", pessoa::quoted(queue), " in topic ", pessoa::quoted(letters),
                  " have copies of records"),
           joined("retry or discard the dead jobs, run ",
                  cited(command_for("topic delete", letters, "--yes")),
                  letters == queue + ".dead" ? "" : ", create that topic anew", ", and compact again")});
  }
  return out;
}

} // namespace pessoa::client
