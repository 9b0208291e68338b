// The requests of operators to the node's bucket actor.
#include "actors/archive/bucket_command.hpp"
#include "api/bridge.hpp"
#include "api/rights.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::api {

kj::Promise<result<actors::bucket_outcome>> front::command_bucket(actors::bucket_command command) {
  using action = actors::bucket_command::action;
  using outcome = result<actors::bucket_outcome>;
  const auto what = command.what;
  const auto& needed = what == action::survey ? rights::see_cluster : rights::operate_cluster;
  if (auto allowed = api::permit(*this, needed, resource_kind::cluster); !allowed)
    return outcome{allowed.error()};
  const auto folder = uuid_text(command.id);
  auto made = bridge<actors::bucket_outcome>(loop(), {ec::shutting_down, "the node is stopping"});
  command.reply = std::move(made.reply);
  if (!send_to_bucket(std::make_shared<actors::bucket_command>(std::move(command))))
    return outcome{ec::not_found, joined("node ", self(), " has no bucket: start all nodes with --bucket")};
  // Both go on if the caller leaves, so they are logged as they begin.
  if (what != action::claim && what != action::purge) return kj::mv(made.promise);
  return change_logger(what == action::claim ? "asked to claim the bucket"
                                             : "asked to purge folder " + folder + " of the bucket")()
      .then([done = kj::mv(made.promise)](const result<void>& audited) mutable -> kj::Promise<outcome> {
        // A refusal has changed nothing.
        return done.then(
            [audited](outcome ended) { return ended && !audited ? outcome{audited.error()} : ended; });
      });
}

} // namespace pessoa::api
