#include "simulations/check/group_checks.hpp"

#include "actors/group/group_coordinator_state.hpp"
#include "actors/type_ids.hpp"
#include "schema/records/consumer_assignment.hpp"
#include "simulations/workload/group_history.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <map>
#include <string>
#include <utility>

namespace pessoa::sim {

namespace {

using coordinator_self =
    caf::stateful_actor<actors::group_coordinator_state, actors::group_coordinator_actor::base>;

void look_at(world& of, const std::string& name, const protocol::consumer_group& group) {
  std::map<std::pair<std::string, int32_t>, std::string> owners;
  std::map<partition_key, std::string> readers; // in the newer protocol: until they have let go
  for (auto& record : group.member_records()) {
    if (auto* reads = std::get_if<reconciled_member_changed>(&record))
      for (auto* some : {&reads->owned, &reads->revoking})
        for (auto& at : *some)
          if (auto [reader, fresh] = readers.try_emplace(at, reads->member); !fresh)
            of.fail(group_history::one_reader, "group " + name + ": " + to_string(at) + " is read by "
                                                   + reader->second + " and by " + reads->member);
    auto* member = std::get_if<group_member_changed>(&record);
    auto assigned = member != nullptr ? read_consumer_assignment(member->assignment) : std::nullopt;
    if (!assigned) continue; // it has none
    for (auto& [topic, partitions] : *assigned)
      for (auto partition : partitions) {
        auto [owner, fresh] = owners.try_emplace({topic, partition}, member->member);
        if (!fresh)
          of.fail(group_history::one_reader, "group " + name + ", generation "
                                                 + std::to_string(group.generation()) + ": " + topic + "["
                                                 + std::to_string(partition) + "] belongs to " + owner->second
                                                 + " and to " + member->member);
      }
  }
}

} // namespace

void check_groups(world& of) {
  of.after_step.push_back([&of](process& ran) {
    auto* actor = ran.ran_actor();
    auto* coordinator = actor != nullptr ? dynamic_cast<const coordinator_self*>(actor) : nullptr;
    if (coordinator == nullptr || !coordinator->state.serves()) return;
    for (auto& [name, group] : coordinator->state.groups().groups())
      if (group.now_in() == protocol::consumer_group::phase::stable
          || group.type() == protocol::group_type::reconciled)
        look_at(of, name, group);
  });
}

} // namespace pessoa::sim
