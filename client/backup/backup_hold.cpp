#include "client/backup/backup_hold.hpp"

#include "client/backup/time_limit.hpp"
#include "client/rpc/admin_request.hpp"
#include "schema/wire/backup_codec.hpp"

namespace pessoa::client {

namespace {

// Several renewals fit into the lease, and none waits for the one before, which may have met a silent node.
constexpr duration renewal_interval = std::chrono::seconds{1}, renewal_timeout = std::chrono::seconds{3};

} // namespace

kj::Promise<result<bool>> backup_hold::begin() {
  id_ = metadata_index{-1};
  released_.clear();
  return change(wire::HoldAction::BEGIN).then([self = shared_from_this()](result<bool> begun) {
    if (begun) self->core_.run(keep_renewing(self->core_, self, self->id_));
    return begun;
  });
}

kj::Promise<result<bool>> backup_hold::end() {
  auto ended = change(wire::HoldAction::END);
  id_ = metadata_index{-1};
  return within(core_, renewal_timeout, "the end of the backup's hold was not confirmed", kj::mv(ended));
}

kj::Promise<result<bool>> backup_hold::change(wire::HoldAction action) {
  std::vector<topic_id> released;
  if (action == wire::HoldAction::RENEW) released.assign(released_.begin(), released_.end());
  auto build = [action, id = id_, released](wire::Admin::Client& to) {
    auto out = to.changeHoldRequest();
    out.setAction(action);
    out.setHold(id.value());
    wire::write_topic_ids(released, out.initReleased(static_cast<capnp::uint>(released.size())));
    return out;
  };
  auto ask = [build](link& at) {
    return request_admin<metadata_index>(at, build,
                                         [](auto& answer) { return metadata_index{answer.getIndex()}; });
  };
  return core_.ask<metadata_index>("holding compaction for the backup", engine::repeat::always, ask)
      .then([self = shared_from_this(), action, id = id_,
             released](const result<metadata_index>& index) -> result<bool> {
        if (!index && index.error().code == ec::not_found && id == self->id_) self->lost_ = true;
        PESSOA_CHECK(index);
        self->core_.metadata().at_least(*index);
        for (const auto& topic : released)
          self->released_.erase(topic);
        if (action == wire::HoldAction::BEGIN) {
          self->id_ = *index;
          self->lost_ = false;
        }
        return true;
      });
}

kj::Promise<void> backup_hold::keep_renewing(engine& core, std::weak_ptr<backup_hold> hold,
                                             metadata_index id) {
  return delay(core, renewal_interval).then([&core, hold = std::move(hold), id]() -> kj::Promise<void> {
    const auto self = hold.lock();
    if (self == nullptr || self->id_ != id || self->lost_ || core.stopped()) return kj::READY_NOW;
    core.run(within(core, renewal_timeout, "the renewal was not confirmed", self->confirm()).ignoreResult());
    return keep_renewing(core, hold, id);
  });
}

} // namespace pessoa::client
