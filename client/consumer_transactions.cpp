// A member of a group whose offsets are committed by transactions.
//
// A record must not count twice. So a transaction aborts if another member may have read its input meanwhile.
#include "client/consumer_state.hpp"

namespace pessoa::client {

void consumer::state::collect_returned() {
  for (const auto& [at, first] : core->take_returned()) {
    unsaved.insert(at);
    first_returned.emplace(at, first);
  }
}

void consumer::state::note_loss(const std::vector<topic_partition>& partitions) {
  collect_returned();
  ++*losses;
  for (const auto& at : partitions) {
    lost_unsaved = unsaved.erase(at) > 0 || lost_unsaved;
    first_returned.erase(at);
  }
}

// A member that has joined anew keeps its positions, but the group may have gone on meanwhile.
void consumer::state::note_member(const std::string& id) {
  if (id.empty() || std::exchange(member, id) == id || parts.empty()) return;
  ++*losses;
  lost_unsaved = true;
}

result<transaction_offsets> consumer::state::offsets_for_transaction() {
  if (!group || core->config().auto_commit)
    return {ec::invalid_config,
            "a consumer in transactions needs a group.id, and enable.auto.commit = false"};
  committed.clear(); // transactions change them unseen
  return transaction_offsets{core->config().group, member, positions(shared())};
}

std::function<result<void>()> consumer::state::ownership_check() const {
  return [lost = lost_unsaved, count = losses, seen = losses->load(),
          name = core->config().group]() -> result<void> {
    if (!lost && count->load() == seen) return {};
    return {ec::transaction_aborted, "partitions have moved to other members of consumer group " + name};
  };
}

void consumer::state::offsets_saved() {
  collect_returned();
  unsaved.clear();
  for (const auto& [at, first] : unread())
    unsaved.insert(at);
}

result<void> consumer::state::rewind() {
  if (!group) return {ec::invalid_argument, "rewind() needs a group.id; without one, call seek()"};
  if (processing != nullptr) return {ec::invalid_argument, "rewind() cannot be called while process() runs"};
  collect_returned();
  PESSOA_TRY(const auto stored, home->wait<std::vector<group_position>>(
                                    [name = core->config().group, of = shared()](engine& on) {
                                      return stable_offsets(on, name, of);
                                    }));
  if (const auto loop = in_loop.lock()) loop->index = loop->batch.size() - 1;
  for (const auto& position : stored) {
    const auto first = first_returned.find(position.at);
    if (position.offset >= 0)
      PESSOA_CHECK(core->seek(position.at, position.offset, position.epoch));
    else if (first != first_returned.end())
      PESSOA_CHECK(core->seek(position.at, first->second));
  }
  unsaved.clear();
  lost_unsaved = false;
  return {};
}

result<void> consumer::rewind() {
  PESSOA_CHECK(state_->home->begin_call());
  return state_->rewind();
}

} // namespace pessoa::client
