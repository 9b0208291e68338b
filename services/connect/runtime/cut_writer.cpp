#include "services/connect/runtime/cut_writer.hpp"

#include "client/rpc/place_questions.hpp"

#include <algorithm>

namespace pessoa::connect {

using standing = cut_note::standing;

// A deposed leader could tell an old end, so the stored one counts too. It is stored again, as each start writes a cut.
routine<void> cut_writer::add(std::string topic, bool has_lost_records) {
  PESSOA_AWAIT_TRY(const auto known, find_topic(cluster_, topic));
  std::vector<client::topic_partition> all;
  std::vector<client::place_question> questions;
  for (const auto& each : known.info.partitions)
    questions.push_back({all.emplace_back(topic, each.index), client::at_end{}});
  auto asking_ends = cluster_.call<std::vector<client::place_found>>(
      [questions](client::engine& core) { return find_places(core, questions); });
  auto asking_cut = cluster_.call<std::vector<client::group_position>>(
      [group = cluster_.config().group, all](client::engine& core) {
        return stable_offsets(core, group, all);
      });
  PESSOA_AWAIT_TRY(const auto ends, std::move(asking_ends));
  PESSOA_AWAIT_TRY(const auto stored, std::move(asking_cut));
  const bool is_new =
      has_lost_records || stored.front().offset < 0 || std::ranges::any_of(stored, [](const auto& each) {
        return each.offset >= 0 && !is_cut_note(each.metadata);
      });
  for (size_t i = 0; i < all.size(); ++i) {
    const auto note = is_new ? std::nullopt : cut_note::decode(stored[i].metadata);
    auto& added = partitions_[all[i]] = {known.id, note ? stored[i].offset : 0, note.value_or(cut_note{})};
    if (is_new) added.note = {standing::before_first, 0, cluster_.core()->wall().value()};
    added.note.written_end = std::max(added.note.written_end, added.cut_end);
    unsettled_.insert(all[i]);
  }
  topics_.insert(topic);
  for (size_t i = 0; i < all.size(); ++i)
    note_write(all[i], ends[i].offset.value_or(0) - 1);
  co_return result<void>{};
}

void cut_writer::note_write(const client::topic_partition& at, int64_t offset) {
  if (!has(at.topic)) return;
  // The table may have gained the partition since.
  auto& known = partitions_.try_emplace(at, partitions_.at({at.topic, 0}).topic).first->second;
  if (offset < known.note.written_end) return;
  if (known.note.is == standing::at_cut)
    known.note = {.is = standing::beyond_cut, .since_ms = cluster_.core()->wall().value()};
  known.note.written_end = offset + 1;
  known.is_stored = false;
  unsettled_.insert(at);
}

bool cut_writer::has_changes(bool is_whole) const {
  return std::ranges::any_of(unsettled_,
                             [&](const auto& at) { return is_whole || !partitions_.at(at).is_stored; });
}

bool cut_writer::is_overdue() const { return !unsettled_.empty(); }

void cut_writer::add_offsets(bool is_whole, std::vector<client::group_position>& to) {
  for (const auto& at : unsettled_) {
    auto& each = partitions_.at(at);
    PESSOA_ASSERT(each.cut_end <= each.note.written_end, to_string(at));
    if (std::exchange(each.is_stored, true) && !is_whole) continue;
    if (is_whole) {
      each.cut_end = each.note.written_end;
      each.note.is = standing::at_cut;
    }
    to.push_back({.at = at, .topic = each.topic, .offset = each.cut_end, .metadata = each.note.encode()});
  }
  std::erase_if(unsettled_,
                [this](const auto& at) { return partitions_.at(at).note.is == standing::at_cut; });
}

} // namespace pessoa::connect
