#include "simulations/check/backup_check.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

backup_check::backup_check(world& of, const history& past, transaction_history& transactions,
                           const trimmed_log& trimmed)
    : world_(of), past_(past), transactions_(transactions), trimmed_(trimmed),
      acknowledged_before_(trimmed.acknowledged()) {
  for (const auto& transaction : transactions_.all())
    if (transaction.committed_because) committed_before_.insert(transaction.number);
}

void backup_check::judge(const client::cluster_cut& cut, const std::map<place, saved_log>& logs) {
  if (past_.any_damaged()) return;
  auto saved = committed_before_;
  for (const auto& [at, log] : logs) {
    if (at.topic == trimmed_log::topic) {
      if (at.partition == 0) judge_trimmed(log);
      continue;
    }
    for (const auto& [offset, record] : log.records)
      if (const auto* of = transactions_.read_one(at, {offset, record.value})) saved.insert(of->number);
  }
  for (const auto number : saved)
    judge_transaction(transactions_.all().at(number), logs);
  for (const auto& topic : cut.topics)
    if (topic.info.name == counter_place.topic) judge_counters(topic, saved);
}

void backup_check::judge_trimmed(const saved_log& log) {
  if (log.start > deletions_before_cut_)
    return world_.fail(readable, joined("the copy of ", trimmed_log::topic, " begins at offset ", log.start,
                                        ", and before the cut records were deleted only below ",
                                        deletions_before_cut_));
  for (auto each = acknowledged_before_.lower_bound(log.start); each != acknowledged_before_.end(); ++each)
    if (const auto found = log.records.find(each->first);
        found == log.records.end() || found->second.value != each->second)
      return world_.fail(one_cut, joined("offset ", each->first, " of ", trimmed_log::topic,
                                         " was acknowledged before the backup, which lacks it"));
}

void backup_check::judge_transaction(const planned_transaction& whole,
                                     const std::map<place, saved_log>& logs) {
  for (const auto& record : whole.records) {
    const auto& log = logs.at(record.at);
    if (log.records.contains(record.offset)
        || (record.at.topic == trimmed_topic && record.offset < log.start))
      continue;
    const bool compacts = record.at.topic == compacted_transactions_topic;
    if (compacts
        && std::any_of(log.records.upper_bound(record.offset), log.records.end(),
                       [&](const auto& later) { return later.second.key == record.key; }))
      continue;
    return world_.fail(compacts && committed_before_.contains(whole.number) ? readable : one_cut,
                       joined("transaction ", whole.number, " of ", whole.id,
                              committed_before_.contains(whole.number) ? " was committed before the backup"
                                                                       : " is in the backup",
                              ", which lacks its record at offset ", record.offset, " of ", record.at.topic,
                              "[", record.at.partition, "]"));
  }
}

void backup_check::judge_counters(const client::cut_topic& topic, const std::set<size_t>& saved) {
  std::map<std::string, int64_t> wanted, found;
  for (const auto number : saved)
    if (const auto& transaction = transactions_.all().at(number); transaction.counter)
      wanted[transaction.id] = std::max(wanted[transaction.id], *transaction.counter);
  for (const auto& [group, offsets] : topic.groups) {
    found[group] = offsets.front().committed;
    wanted.try_emplace(group, 0);
  }
  for (const auto& [group, counter] : wanted)
    if (found[group] != counter)
      return world_.fail(one_cut, joined("the backup has offset ", found[group], " of group ", group,
                                         ", and its transactions up to the one with offset ", counter));
}

} // namespace pessoa::sim
