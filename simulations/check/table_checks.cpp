#include "simulations/check/table_checks.hpp"

#include "actors/leader/leader_state.hpp"
#include "actors/replica/replica_state.hpp"
#include "actors/type_ids.hpp"
#include "persistence/log/frame.hpp"
#include "persistence/log/log_files.hpp"
#include "persistence/table/folded_table.hpp"
#include "schema/base/joined.hpp"
#include "simulations/check/journalled.hpp"
#include "simulations/world/quick_cast.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <map>
#include <memory>
#include <string>

namespace pessoa::sim {

namespace {

using persistence::folded_table;
using leader_self = caf::stateful_actor<actors::leader_state, actors::leader_actor::base>;
using replica_self = caf::stateful_actor<actors::replica_state, actors::replica_actor::base>;

// A second fold, from the bytes of the segments, which no fault of the disk disturbs.
class reference_table {
public:
  explicit reference_table(offset first) : first_(first), next_(first) {}

  [[nodiscard]] bool can_reach(offset first, offset end) const { return first == first_ && next_ <= end; }

  // False: the records are gone or damaged.
  bool fold(const node_place& node, const partition_key& key, offset end) {
    auto directory = node.settings().data + "/topics/" + to_string(key);
    while (next_ < end) {
      std::string newest; // of the segments that begin at or below the next record
      for (auto& name : node.disk().names_in(directory))
        if (auto base = persistence::parse_file_name(name, persistence::segment_suffix);
            base && *base <= next_)
          newest = name;
      if (newest.empty()) return false;
      if (std::exchange(segment_, newest) != newest) position_ = 0;
      auto before = next_;
      fold_segment(*node.disk().content(directory + "/" + segment_), key, end);
      if (next_ == before) fold_journal(node, directory, key, end);
      if (next_ == before) return false;
    }
    return true;
  }

  [[nodiscard]] persistence::table_head head(const persistence::table_source& source) const {
    auto out = head_;
    out.applied = next_.value();
    out.add(as_bytes(folded_table::source_key), as_bytes(source.encode()));
    return out;
  }

private:
  void fold_segment(byte_view data, const partition_key& key, offset end) {
    persistence::frame_view frame;
    while (next_ < end && position_ < data.size()
           && parse_frame(data.subspan(position_), key, frame) == persistence::frame_defect::none) {
      fold_frame(frame, data.subspan(position_));
      position_ += frame.header.frame_length;
    }
  }

  // The frames that the segment will get later; fold_segment() passes over them then.
  void fold_journal(const node_place& node, const std::string& directory, const partition_key& key,
                    offset end) {
    for (const auto& [base, found] :
         journalled_frames(node.disk(), node.settings().data, directory, key, next_))
      if (base == next_ && next_ < end) fold_frame(found.view, found.frame);
  }

  void fold_frame(const persistence::frame_view& frame, byte_view data) {
    auto reader =
        batch_reader::open(data.subspan(persistence::frame_header_size, frame.header.batch_length)).value();
    while (auto entry = reader.next().value())
      if (entry->at >= next_) apply(entry->record);
    next_ = std::max(next_, frame.next_offset());
  }

  void apply(const record_view& record) {
    auto key = std::string{folded_table::record_prefix}.append(as_text(*record.key));
    if (auto old = values_.extract(key)) head_.remove(as_bytes(key), as_bytes(old.mapped()));
    if (!record.value) return;
    head_.add(as_bytes(key), *record.value);
    values_.emplace(key, as_text(*record.value));
  }

  offset first_, next_;
  std::string segment_;
  size_t position_ = 0;
  std::map<std::string, std::string> values_;
  persistence::table_head head_;
};

class table_checker {
public:
  explicit table_checker(world& of) : world_(of) {}

  void after_step(process& ran) {
    if (auto* actor = quick_cast<const leader_self>(ran.ran_actor())) {
      if (auto* leader = actor->state.leader()) {
        auto& known = committed_[leader->key()];
        known = std::max(known, leader->high_watermark());
      }
    } else if (auto* replica = quick_cast<const replica_self>(ran.ran_actor());
               replica != nullptr && replica->state.table() != nullptr) {
      for (auto& node : world_.nodes())
        if (node.life() == &ran) check(node, replica->state.table()->key(), replica->state.table()->table());
    }
  }

private:
  void check(const node_place& node, const partition_key& key, const folded_table& table) {
    auto* head = table.head();
    // A table that has not been compared with its log yet may be anything.
    if (head == nullptr || !head->applied || !table.has_reached(offset{0})) return;
    const offset position{*head->applied};
    auto name = joined("the table of ", to_string(key), " on node ", node.on().address());
    if (position > committed_[key])
      return world_.fail(table_checks::committed, joined(name, " has records up to ", position,
                                                         ", and the high watermark is ", committed_[key]));
    auto& source = table.source();
    auto& reference = references_.try_emplace({node.on().address(), key}, source.first).first->second;
    auto matches = [&] { return reference.head(source) == *head; };
    if (reference.can_reach(source.first, position) && reference.fold(node, key, position) && matches())
      return;
    // The log may have been replaced.
    reference = reference_table{source.first};
    if (reference.fold(node, key, position) && !matches())
      world_.fail(table_checks::match,
                  joined(name, " has ", *head, ", and its log ", reference.head(source)));
  }

  world& world_;
  std::map<partition_key, offset> committed_; // the highest that a leader has had
  std::map<std::pair<std::string, partition_key>, reference_table> references_;
};

} // namespace

void check_tables(world& of) {
  of.after_step.emplace_back(
      [checker = std::make_shared<table_checker>(of)](process& ran) { checker->after_step(ran); });
}

} // namespace pessoa::sim
