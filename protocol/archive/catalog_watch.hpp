// A node's conclusions from its listings of the catalogs: whether the bucket is the cluster's, and whether the cluster has its
// archive to itself. docs/internals/protocols/catalogs.md
#pragma once

#include "protocol/metadata/term_history.hpp"
#include "schema/seams/clock.hpp"
#include "schema/seams/object_store.hpp"

#include <optional>
#include <vector>

namespace pessoa::protocol {

// Each list ascends by index.
struct sorted_catalogs {
  std::vector<log_position> own;     // of this node's history
  std::vector<log_position> foreign; // of another one
  std::vector<log_position> ahead;   // of either: this node has not applied that index yet

  [[nodiscard]] bool empty() const { return own.empty() && foreign.empty() && ahead.empty(); }
  // Those that are not known to be the cluster's.
  [[nodiscard]] std::vector<log_position> others() const;
};

// Leaves out keys that name no catalog.
std::vector<log_position> catalog_positions(const archive_id& archive,
                                            const std::vector<listed_object>& listing);
// `last`: the newest record that the node has applied.
sorted_catalogs sort_catalogs(const std::vector<log_position>& listed, const term_history& history,
                              metadata_index last);

class catalog_watch {
public:
  static constexpr int32_t listings_for_permit = 10;

  // `registered`: the index of this node's registration. Only one listing in each `interval` counts for the permit.
  // `founded`: this process has drawn the archive's id, so it is no copy, and its first clean listing is enough.
  catalog_watch(metadata_index registered, duration interval, bool founded = false)
      : registered_(registered), interval_(interval), clean_listings_(founded ? listings_for_permit - 1 : 0) {
  }

  // False for an empty listing that must be repeated before it is believed: a directory's may miss a key that is being replaced.
  // judge() must follow.
  [[nodiscard]] bool take(std::vector<log_position> listed, instant now);
  // Call also when the node has applied further records.
  void judge(const term_history& history, metadata_index last);

  [[nodiscard]] const sorted_catalogs& catalogs() const { return catalogs_; }
  [[nodiscard]] bool lacks_catalogs() const { return listed_at_ && listed_.empty(); }
  [[nodiscard]] bool may_upload() const { return may_upload_; }
  [[nodiscard]] bool has_permit() const { return listings_to_permit() == 0 && catalogs_.ahead.empty(); }
  [[nodiscard]] int32_t listings_to_permit() const { return listings_for_permit - clean_listings_; }
  // For people: the foreign ones, and those of unknown terms that have been ahead for longer than a follower lags.
  [[nodiscard]] std::vector<log_position> suspected(instant now) const;

private:
  metadata_index registered_;
  duration interval_;
  std::vector<log_position> listed_;
  std::optional<instant> listed_at_, counted_at_, ahead_since_;
  sorted_catalogs catalogs_;
  uint64_t current_nonce_ = 0;
  int32_t clean_listings_;
  bool may_upload_ = false, was_empty_ = false;
};

} // namespace pessoa::protocol
