// The controller's duties for the catalogs of one archive, for as long as it is the controller.
// docs/internals/protocols/catalogs.md
#pragma once

#include "protocol/archive/catalog_format.hpp"
#include "protocol/archive/catalog_watch.hpp"

#include <optional>
#include <set>

namespace pessoa::protocol {

// The catalogs to delete: those of the cluster below the newest that is listed, or that has been written since.
std::vector<log_position> superseded_catalogs(const sorted_catalogs& listed,
                                              metadata_index written = metadata_index{-1});

class catalog_duties {
public:
  enum class duty : uint8_t {
    none,
    commit, // bucket_chosen, so that the next catalog has a position that a copy lacks
    write
  };

  // The catalog as of the newest applied record. Call before anything else, and after each change.
  void follow(catalog current, metadata_index newest_registration);
  [[nodiscard]] const catalog& current() const { return current_; }

  // Whether a catalog is to be written without waiting for the next listing.
  [[nodiscard]] bool is_outdated() const;
  // After a listing. `renamed`: the metadata has another name for the bucket.
  [[nodiscard]] duty next(const sorted_catalogs& listed, bool renamed) const;
  void committed(const sorted_catalogs& listed, metadata_index index);
  void written(catalog content);

  [[nodiscard]] bool has_written() const { return written_.has_value(); }
  [[nodiscard]] bool has_current_topics() const { return !topics_changed_; }
  [[nodiscard]] bool has_written_without(const topic_id& topic) const;

private:
  catalog current_;
  std::optional<catalog> written_;
  bool topics_changed_ = true;
  metadata_index needed_{-1}; // a catalog at or above this index
  std::set<uint64_t> answered_nonces_;
};

} // namespace pessoa::protocol
