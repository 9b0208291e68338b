#include "client/worker/cuts.hpp"

#include "client/rpc/transaction_calls.hpp"
#include "schema/base/joined.hpp"
#include "schema/cut_offsets.hpp"
#include "schema/topic_ownership.hpp"

#include <algorithm>
#include <numeric>

namespace pessoa::client {

namespace {

void add_partition(table_cut& to, const group_position& stored, const cut_note& note) {
  const auto index = static_cast<size_t>(stored.at.partition);
  to.ends.resize(std::max(to.ends.size(), index + 1));
  to.written.resize(to.ends.size());
  to.ends[index] = stored.offset;
  to.written[index] = std::max(stored.offset, note.written_end);
  if (note.is == cut_note::standing::at_cut) return;
  to.exists = to.exists && note.is != cut_note::standing::before_first;
  to.outdated_since_ms = std::min(note.since_ms, to.outdated_since_ms.value_or(note.since_ms));
}

// Takes the tables of one owner from the end of `topics`, and then those of the others.
kj::Promise<result<table_cuts>> add_cuts(engine& core, std::vector<topic_info> topics, table_cuts found) {
  if (topics.empty()) return result<table_cuts>{std::move(found)};
  const auto owner = topics.back().owner;
  std::vector<topic_partition> partitions;
  std::map<std::string, std::string> ids; // by name
  for (; !topics.empty() && topics.back().owner == owner; topics.pop_back())
    if (const auto& topic = topics.back(); ids.try_emplace(topic.name, topic.id).second)
      for (const auto& each : topic.partitions)
        partitions.push_back({topic.name, each.index});
  return stable_offsets(core, cut_group_of(owner), partitions)
      .then(
          [&core, topics = std::move(topics), found = std::move(found), ids = std::move(ids)](
              const result<std::vector<group_position>>& offsets) mutable -> kj::Promise<result<table_cuts>> {
            if (!offsets) return result<table_cuts>{offsets.error()};
            for (const auto& stored : *offsets) {
              if (to_string(stored.topic) != ids.at(stored.at.topic))
                return result<table_cuts>{ec::unknown_topic_id,
                                          "topic " + stored.at.topic + " was deleted and created again"};
              if (const auto note = cut_note::decode(stored.metadata))
                add_partition(found[stored.at.topic], stored, *note);
              else if (stored.offset >= 0)
                found[stored.at.topic].exists = false; // somebody else has overwritten it
            }
            return add_cuts(core, std::move(topics), std::move(found));
          });
}

} // namespace

int64_t table_cut::written_beyond() const {
  return std::reduce(written.begin(), written.end()) - std::reduce(ends.begin(), ends.end());
}

kj::Promise<result<table_cuts>> find_cuts(engine& core, std::vector<topic_info> topics) {
  std::erase_if(topics,
                [](const topic_info& each) { return each.owner.empty() || (each.mirror && each.restoring); });
  std::ranges::sort(topics, {}, &topic_info::owner);
  return add_cuts(core, std::move(topics), {});
}

bool awaits_first_snapshot(const topic_info& topic, bool is_empty) {
  return is_empty && topic.owner.starts_with(source_owner_prefix) && topic.restore_source == 0
         && !topic.mirror;
}

std::string describe_missing_cut(const topic_info& topic, const table_cut& cut) {
  return joined("table ", topic.name, " has no complete state yet: the first ",
                topic.owner.starts_with(source_owner_prefix) ? "snapshot of " : "publication of ",
                topic.owner, " has written about ", cut.written_beyond(), " rows");
}

} // namespace pessoa::client
