// A topic's owner, and whether its readers can see uncommitted records. Both are metadata, and not settings.
// docs/internals/protocols/owners.md
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace pessoa {

struct topic_ownership {
  std::string owner = {};      // "source shop" or "query totals"; empty: anybody may write
  bool unchecked = false;      // the owner has claimed it, and is still to check its last records
  bool committed_only = false; // for Kafka's clients, whatever their isolation level; true with an owner

  // As clients are told. An unchecked claim may still be withdrawn, so no copy of the topic may keep it.
  [[nodiscard]] std::string settled_owner() const { return unchecked ? "" : owner; }
  friend bool operator==(const topic_ownership&, const topic_ownership&) = default;
};

// The numbers are those of client.capnp.
enum class ownership_action : uint8_t {
  // -- of writers; another owner refuses them ---
  ask,      // changes nothing: tells whether a claim would be accepted
  claim,    // keeps other writers out, unchecked
  confirm,  // the check has found only the claimant's records
  withdraw, // ends an unchecked claim
  share,    // gives up the writer's own claim, if it has one, and serves only committed records
  // -- of operators and restores ---
  hand_over, // to the owner, or to nobody
  serve_committed,
  serve_as_asked,
};
[[nodiscard]] constexpr bool is_writers_action(ownership_action what) {
  return what <= ownership_action::share;
}

inline constexpr std::string_view source_owner_prefix = "source ", query_owner_prefix = "query ";

// Error: invalid_argument, unless it is one of the prefixes and a name.
result<void> check_owner(std::string_view owner);
// Owners write in transactions only, and are recognised by their transactional ids.
[[nodiscard]] bool is_transactional_id_of(std::string_view owner, std::string_view id);
// The command that gives the topic to this owner, or to nobody.
[[nodiscard]] std::string hand_over_command(std::string_view topic, std::string_view owner);
// topic_owned, for another writer, with the way on.
[[nodiscard]] error owned_by(std::string_view topic, std::string_view owner);

} // namespace pessoa
