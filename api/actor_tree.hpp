// The supervision tree of a node as a list, made from its routing snapshot without a message to any actor.
#pragma once

#include "actors/routing.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::api {

struct actor_entry {
  std::string role;
  uint8_t depth = 0;
  std::string topic = {};
  partition_id partition{-1};
  leader_epoch epoch = no_epoch;
  node_id other_node{-1}; // that a peer stands for, or that a replica or controller follows
  std::string group = {};
  size_t count = 1; // the member actors of a group have one entry
};

struct actor_cursor {
  std::string topic; // empty: the first page
  size_t partition = 0;
};

struct actor_page {
  std::vector<actor_entry> actors; // each before its children
  std::optional<actor_cursor> next;
};

// `members`: the number of member actors, by group. A page ends at the first replica beyond `entries_max` entries.
actor_page list_actors(const actors::routing_snapshot& routes, node_id self,
                       const std::map<std::string, size_t>& members, const actor_cursor& from,
                       size_t entries_max = 5000);

} // namespace pessoa::api
