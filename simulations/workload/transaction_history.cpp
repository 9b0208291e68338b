#include "simulations/workload/transaction_history.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::sim {

namespace {

std::string record_name(const place& at, int64_t offset) {
  return joined(at.topic, "[", at.partition, "] offset ", offset);
}

} // namespace

// A log that has lost committed records may tear transactions.
void transaction_history::fail(const char* check, const planned_transaction& about, const std::string& what) {
  if (!history_.any_damaged())
    world_.fail(check, joined("transaction ", about.number, " of ", about.id, ": ", what));
}

// -- producers ---

planned_transaction& transaction_history::add(const std::string& id) {
  auto& made = all_.emplace_back();
  made.number = all_.size() - 1;
  made.id = id;
  return made;
}

void transaction_history::add_record(planned_transaction& to, place at, std::string key, size_t padding) {
  to.records.push_back({std::move(at), std::move(key),
                        joined(to.number, ".", to.records.size(), "-", std::string(padding, 't'))});
}

void transaction_history::stored(planned_transaction& of, size_t record, int64_t offset) {
  auto& which = of.records.at(record);
  if (which.offset >= 0 && which.offset != offset)
    return fail(
        atomicity, of,
        joined("a record is at ", record_name(which.at, offset), ", and also at offset ", which.offset));
  which.offset = offset;
  stored_[which.at].insert({offset, {&of, record}});
}

void transaction_history::committed(planned_transaction& which, const std::string& because) {
  if (!which.commit_sent) return fail(isolation, which, "its producer has not committed it, but " + because);
  if (which.aborted_because) return fail(atomicity, which, *which.aborted_because + ", but " + because);
  if (which.committed_because) return;
  which.committed_because = because;
  committed_records_ += which.records.size();
  if (!which.counter) return;
  const auto [entry, is_new] = counters_[which.id].emplace(*which.counter, which.number);
  if (!is_new)
    fail(isolation, which,
         joined("transaction ", entry->second, " has committed the same counter, ", entry->first));
}

void transaction_history::aborted(planned_transaction& which, const std::string& because) {
  if (which.committed_because) return fail(atomicity, which, *which.committed_because + ", but " + because);
  if (!which.aborted_because) which.aborted_because = because;
}

// -- readers ---

std::optional<transaction_history::record_ref> transaction_history::find(const std::string& value) {
  size_t number = 0, index = 0;
  const auto* end = value.data() + value.size();
  const auto* dot = std::from_chars(value.data(), end, number).ptr;
  if (dot != end) std::from_chars(dot + 1, end, index);
  if (number >= all_.size() || index >= all_[number].records.size()
      || all_[number].records[index].value != value)
    return std::nullopt;
  return record_ref{&all_[number], index};
}

const planned_transaction* transaction_history::read_one(const place& at, const read_record& record) {
  const auto found = find(record.value);
  if (!found) {
    world_.fail("nothing_invented", "nobody has written " + record_name(at, record.offset));
    return nullptr;
  }
  stored(*found->of, found->index, record.offset);
  committed(*found->of, record_name(at, record.offset) + " was read");
  return found->of;
}

void transaction_history::read(const place& at, int64_t from, int64_t end,
                               const std::vector<read_record>& records) {
  for (const auto& record : records)
    if (read_one(at, record) == nullptr) return;
  if (at.topic != kept_topic) return;
  const auto& known = stored_[at];
  for (auto each = known.lower_bound(from); each != known.end() && each->first < end; ++each)
    if (!std::ranges::binary_search(records, each->first, {}, &read_record::offset))
      aborted(*each->second.of, "a reader has skipped " + record_name(at, each->first));
}

int64_t transaction_history::counter_of(const std::string& id) const {
  const auto found = counters_.find(id);
  return found == counters_.end() || found->second.empty() ? 0 : found->second.rbegin()->first;
}

void transaction_history::read_counter(const std::string& id, int64_t value, int64_t at_least) {
  if (value < at_least && !history_.any_damaged())
    world_.fail(isolation, joined("a stable fetch of ", id, " gave offset ", value, " after ", at_least,
                                  " was committed"));
}

// -- the end ---

void transaction_history::check_counter(const std::string& id, int64_t value) {
  const auto count = static_cast<int64_t>(counters_[id].size());
  if ((value != count || counter_of(id) != count) && !history_.any_damaged())
    world_.fail(atomicity,
                joined(count, " transactions of ", id, " have committed an offset, the highest is ",
                       counter_of(id), ", and the group has ", value));
}

void transaction_history::check_end(const std::map<std::string, int64_t>& counters,
                                    const std::map<std::pair<place, std::string>, int64_t>& newest) {
  for (const auto& [id, value] : counters)
    check_counter(id, value);
  for (const auto& transaction : all_)
    for (const auto& record : transaction.records) {
      if (!transaction.committed_because || record.at.topic != compacted_transactions_topic) continue;
      const auto found = newest.find({record.at, record.key});
      if (found == newest.end() || found->second < record.offset)
        return fail(atomicity, transaction,
                    record_name(record.at, record.offset) + " is gone, and no committed record replaces it");
    }
}

} // namespace pessoa::sim
