// The logs that replicas have reported while their partition has no leader, and the choice among them.
//
// A node that has started may have an older log than before: after a power loss, or from a backup. So when no replica has
// stayed up, their logs are compared. A *witness* is an eligible replica that is not stale and found its folder: as far as
// anybody can know, it has every committed record. A file system that was rolled back in place leaves no trace on its node, so all
// eligible replicas are awaited, and the high watermark of another replica may *refute* the witness.
//
// Kept in memory by the controller that leads; candidates repeat themselves, so the next one learns the same.
// docs/internals/protocols/membership.md.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>
#include <set>

namespace pessoa::protocol {

class candidates {
public:
  // Both count from the first report. For a replica whose node is up, and that is not eligible:
  static constexpr duration starting_wait = std::chrono::seconds{5};
  // For an eligible replica whose node is down: every witness may have been rolled back.
  static constexpr duration absent_wait = std::chrono::minutes{10};
  enum class patience : uint8_t { usual, none }; // none: an operator has ended absent_wait

  struct open_question { // as for partition_draft::note_doubt()
    log_tip elected;
    leader_epoch all_up_to = no_epoch;
  };
  struct choice {
    node_id leader;
    leader_epoch newest_epoch; // of all reported logs
    std::optional<records_lost> loss;
    std::optional<open_question> doubt =
        {}; // none: no other replica has committed records that the leader lacks
  };

  // Requires: change_in_sync() has accepted the request of a candidate.
  void hear(const change_in_sync_request& said);

  // Before best(): partitions that have a leader, or are gone, are forgotten. `connected`: the nodes with a link to the
  // controller, registered or not.
  void look(const metadata_image& image, instant now, std::set<node_id> connected = {});
  // The best witness, or a replica that continues its last epoch; without a witness, or if the best one is refuted, the best of all
  // replicas. None while reports are awaited. `linked`: the nodes whose registered process the controller hears.
  [[nodiscard]] std::optional<choice> best(const partition_key& key, const partition_state& partition,
                                           const metadata_image& image, const std::set<node_id>& linked,
                                           patience for_absent = patience::usual) const;
  // The logs that the living replicas have reported in the partition's present epoch.
  [[nodiscard]] std::map<node_id, log_tip> reported(const partition_key& key, const metadata_image& image,
                                                    const std::set<node_id>& linked) const;

private:
  struct report {
    leader_epoch epoch;
    incarnation life;
    log_tip tip;
    offset log_start;
    bool folder_lost = false;
    offset high_watermark{0};
  };
  struct election {
    std::map<node_id, report> reports;
    std::optional<instant> since; // of the first look
  };
  struct tally;

  [[nodiscard]] static bool is_refuted(const report& witness, const election& open);
  [[nodiscard]] static bool must_wait(const tally& counted, duration waited, patience for_absent);

  std::map<partition_key, election> open_;
  std::set<node_id> connected_;
  instant now_{};
};

} // namespace pessoa::protocol
