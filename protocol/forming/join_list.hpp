// Decides when a member dials the addresses of its --join list. Addresses in the metadata are hints: when all have
// changed, the list is the only way by which the nodes find each other again. docs/internals/protocols/forming.md.
#pragma once

#include "schema/seams/clock.hpp"

#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

class join_list {
public:
  static constexpr duration redial = std::chrono::milliseconds{500};
  // For an address that has answered as this node, or as a linked one. Names may come to mean other nodes.
  static constexpr duration redial_of_known = std::chrono::seconds{30};

  join_list(const std::vector<std::string>& addresses, instant now);

  // The places in the list to dial now; each stays out until its dialled(). `linked`: the addresses of this node and of
  // those that it has links to.
  [[nodiscard]] std::vector<size_t> take_due(bool misses_a_node, const std::set<std::string>& linked,
                                             instant now);
  void dialled(size_t index, bool was_known, instant now);

private:
  struct entry {
    std::string address;
    instant due;
    bool dialling = false;
  };
  std::vector<entry> entries_;
};

} // namespace pessoa::protocol
