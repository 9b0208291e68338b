// The partitions at which the controller has to look again, so that a look costs nothing for those that have not changed.
//
// A decision about a partition follows from its state, its topic and the nodes. So a partition is due after a record about it or
// its topic, all are due when anything about the nodes has changed, and one stays due until a look finds nothing to do for it.
// In doubt all are due.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <functional>
#include <set>
#include <vector>

namespace pessoa::protocol {

// The controller's knowledge of the nodes beyond the image; look_after() describes the parts.
struct node_conditions {
  std::set<node_id> linked, lost, flapping;
  std::vector<node_id> avoided;
  friend bool operator==(const node_conditions&, const node_conditions&) = default;
};

class due_partitions {
public:
  enum class verdict : uint8_t {
    settled,   // nothing to do until something changes
    again,     // at the next look: a record about it may not be committed, or it waits for time or reports
    postponed, // it needs a change of leader, and this look has made enough of them
    stop,      // this look has made enough records of any kind
  };
  using visitor = std::function<verdict(const topic_state& topic, size_t index)>;

  // For each committed record. `before` lacks it.
  void note_record(const metadata_record& record, const metadata_image& before);
  void note_snapshot(const metadata_image& image);
  void note_conditions(node_conditions now);
  // The planning of moves has found nothing to do.
  void note_moves_planned() { moves_due_ = false; }

  // Visits each due partition at most once, and the postponed ones last.
  void visit(const metadata_image& image, const visitor& look);

  [[nodiscard]] bool is_due(const partition_key& key) const;
  [[nodiscard]] bool are_moves_due() const { return moves_due_; }
  [[nodiscard]] const node_conditions& conditions() const { return conditions_; }
  // The last record that concerned partitions or nodes.
  [[nodiscard]] metadata_index last_change() const { return last_change_; }

private:
  void note_all();
  void note_partition(const partition_changed& next, const metadata_image& before);
  void visit_all(const metadata_image& image, const visitor& look);

  bool all_ = true, moves_due_ = true;
  std::set<topic_id> topics_;
  std::set<partition_key> changed_, postponed_; // no key is in both
  node_conditions conditions_;
  metadata_index last_change_{-1};
};

} // namespace pessoa::protocol
