// Decides whether an empty node that was started with --new founds a cluster. docs/internals/protocols/forming.md.
//
// The node asks every address of its list, round after round. A member of a cluster lets it join, which is no decision
// of this class. No timeout founds a cluster, and neither does a majority: two wiped nodes of three would start a second one.
#pragma once

#include "schema/records/metadata_records.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::protocol {

// Whether a cluster that `founders` nodes were to form may serve. Before that, the loss of one disk could take the
// only copy of its metadata.
[[nodiscard]] bool has_formed(size_t founders, size_t registered, const voters_changed& voters);

class founding {
public:
  // Members redial twice a second, so one that is silent for this long has stopped.
  static constexpr duration member_memory = std::chrono::seconds{3};
  static constexpr size_t members_max = 8;

  // An empty `list` stands for --new alone. Before `listen_until`, members of a cluster get time to call.
  founding(std::vector<std::string> list, uint64_t process, instant listen_until);

  // -- the answers of one round ---
  void begin_round();
  void heard_empty(size_t index, uint64_t process, const std::vector<std::string>& its_list);
  void heard_other(size_t index, std::string why); // silence, or a member that cannot admit the node yet

  // -- callers ---
  // A member of a cluster has dialled this node's address.
  void called_by_member(const std::string& its_address, instant now);
  // The node has answered "empty" to one that may found on that answer, which cancels its own open request to join.
  void answered_founder() { request_open_ = false; }
  void begin_request() { request_open_ = true; }
  [[nodiscard]] bool may_join() const { return request_open_; }

  // The first address has answered as this very process.
  [[nodiscard]] bool is_first() const;
  [[nodiscard]] bool is_self(size_t index) const { return answers_.at(index).process == process_; }
  // The addresses of the members that have called lately.
  [[nodiscard]] std::vector<std::string> members(instant now) const;
  // Why the node does not found a cluster after this round; nullopt: it does.
  [[nodiscard]] std::optional<std::string> obstacle(instant now) const;

private:
  struct answer {
    uint64_t process = 0;                    // of an empty node with the same list; else 0
    std::string objection = "not asked yet"; // empty for such a node
  };
  [[nodiscard]] std::optional<std::string> objections() const;

  std::vector<std::string> list_;
  uint64_t process_;
  instant listen_until_;
  std::vector<answer> answers_;
  std::map<std::string, instant> members_; // their last calls
  bool request_open_ = false;
};

} // namespace pessoa::protocol
