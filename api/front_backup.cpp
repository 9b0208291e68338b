// The requests with which a backup makes its cut.
#include "api/rights.hpp"

namespace pessoa::api {

kj::Promise<result<controller_outcome>> front::change_hold(change_hold_request request) {
  if (auto allowed = api::permit(*this, rights::operate_cluster, resource_kind::cluster); !allowed)
    return result<controller_outcome>{allowed.error()};
  if (request.what != change_hold_request::action::begin) return send_to_controller(std::move(request));
  return logged("holds compaction and DeleteRecords for a backup", send_to_controller(std::move(request)));
}

kj::Promise<result<protocol::transaction_answer>> front::change_pause(partition_id partition,
                                                                      protocol::transaction_request request) {
  if (auto allowed = api::permit(*this, rights::operate_cluster, resource_kind::cluster); !allowed)
    return result<protocol::transaction_answer>{allowed.error()};
  return send_to_transactions(partition, std::move(request));
}

kj::Promise<result<protocol::offsets_listed>> front::list_offsets(partition_id partition, std::string from) {
  using outcome = result<protocol::offsets_listed>;
  if (auto allowed = api::permit(*this, rights::operate_cluster, resource_kind::cluster); !allowed)
    return outcome{allowed.error()};
  return send_to_groups(partition, protocol::list_offsets{std::move(from)})
      .then([this](result<protocol::group_answer> done) -> outcome {
        if (!done) return done.error();
        auto& page = std::get<protocol::offsets_listed>(*done);
        const auto snapshot = routes();
        std::erase_if(page.offsets, [&](const protocol::offsets_listed::entry& entry) {
          const auto* topic = snapshot->find(entry.partition.topic);
          return topic != nullptr && !sees_topic(*this, topic->name);
        });
        for (const auto& entry : page.offsets)
          PESSOA_CHECK(api::permit(*this, rights::fetch_offsets, resource_kind::group, entry.group));
        return std::move(page);
      });
}

kj::Promise<result<protocol::partition_cut>> front::cut_partition(const partition_key& key) {
  using outcome = result<protocol::partition_cut>;
  if (auto allowed = api::permit(*this, rights::see_topic, key.topic); !allowed)
    return outcome{allowed.error()};
  return send_cut_query(key).then([](result<actors::partition_status> status) -> outcome {
    if (!status) return status.error();
    if (!status->cut)
      return error{ec::leader_not_available, "the in-sync replicas have not confirmed this leader"};
    return std::move(*status->cut);
  });
}

} // namespace pessoa::api
