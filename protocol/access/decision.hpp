// Who may do what, by Kafka's rules: an administrator passes; otherwise a denial wins, and without a rule the answer is no.
#pragma once

#include "protocol/access/access_state.hpp"

namespace pessoa::protocol {

struct access_question {
  std::string_view principal;
  std::string_view address; // without a port
  access_operation operation = access_operation::all;
  resource_kind kind = resource_kind::topic;
  std::string_view name;
};

struct access_decision {
  bool allowed = false;
  const access_rule* by = nullptr; // null: an administrator, or no rule
};

// Allowing read, write, delete or alter allows describe; allowing alter-configs allows describe-configs. A denial implies nothing.
access_decision decide_access(const access_state& state, const access_question& asked);
// Whether the operation is allowed on some name of this kind, or on all of them. `asked.name` is not read.
bool may_access_some(const access_state& state, const access_question& asked);
bool may_access_all(const access_state& state, const access_question& asked);

// A rule that lets somebody read the topic `copy`, who is not sure to be allowed to read `original` from the same hosts. Null: none.
const access_rule* find_wider_reader(const access_state& state, std::string_view copy,
                                     std::string_view original);

// "*", an address, or a network.
bool is_host_pattern(std::string_view text);

} // namespace pessoa::protocol
