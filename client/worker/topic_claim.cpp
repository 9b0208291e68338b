#include "client/worker/topic_claim.hpp"

#include "client/rpc/admin_calls.hpp"
#include "client/rpc/column_calls.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/error_reasons.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

constexpr duration leader_pause = std::chrono::milliseconds{20};

using partition_ends = std::vector<partition_description>;

// False: the cluster lacks the feature level.
routine<bool> send_action(cluster_access& cluster, topic_info topic, ownership_action what, claimant writer) {
  auto sending = cluster.call<bool>([topic, what, writer](engine& core) {
    return change_ownership(core, topic, what, writer.owner, writer.transactional_id);
  });
  PESSOA_AWAIT(auto done, std::move(sending));
  if (!done && done.error().code == ec::unsupported_version) co_return false;
  co_return done;
}

// Waits until each leader has answered; with an `owner`, until it refuses all others and has committed what it took before.
routine<partition_ends> find_log_ends(cluster_access& cluster, topic_info topic, std::string owner) {
  for (const auto deadline = cluster.now() + cluster.config().api_timeout;;) {
    auto asking = cluster.call<topic_description>(
        [name = topic.name](engine& core) { return describe_topic(core, name); });
    PESSOA_AWAIT_TRY(auto found, std::move(asking));
    if (found.topic.id != topic.id) co_return error{ec::not_found, "topic " + topic.name + " was deleted"};
    const auto late = std::ranges::find_if(found.partitions, [&owner](const partition_description& each) {
      return each.error || each.high_watermark < 0
             || (!owner.empty() && (each.owner != owner || each.high_watermark < each.log_end));
    });
    if (late == found.partitions.end()) co_return std::move(found.partitions);
    if (cluster.now() >= deadline)
      co_return error{ec::timed_out, joined("the leader of ", topic.name, '[', late->partition.index,
                                            "] has not told where its log ends")};
    PESSOA_AWAIT_CHECK(cluster.sleep(leader_pause));
  }
}

error with_foreign_records(const topic_info& topic, const claimant& writer, const std::string& which) {
  return with_remedy(ec::topic_owned, joined("topic ", topic.name, " has records that ", writer.owner, which),
                     "write to another topic; or, to keep those records and refuse their writers, run: "
                         + hand_over_command(topic.name, writer.owner),
                     error_reason::foreign_records);
}

struct topic_claim {
  cluster_access& cluster;
  known_topic topic;
  claimant writer;
  record_test is_own;
  std::map<int32_t, int64_t> checked_ends = {}; // by partition

  routine<void> check_new_records(std::string owner) {
    PESSOA_AWAIT_TRY(const auto logs, find_log_ends(cluster, topic.info, owner));
    const record_visitor check = [this](const received& record) -> result<void> {
      if (is_own(record)) return {};
      return with_foreign_records(
          topic.info, writer,
          joined(" has not written, such as partition ", record.partition, ", offset ", record.offset));
    };
    for (const auto& log : logs) {
      const auto index = log.partition.index;
      const auto checked = std::exchange(checked_ends[index], log.high_watermark);
      if (std::max(checked, log.log_start) >= log.high_watermark) continue;
      if (!is_own) co_return with_foreign_records(topic.info, writer, " may not have written");
      const reader_position from{.offset = checked > log.log_start ? checked : -1};
      PESSOA_AWAIT_CHECK(read_up_to(cluster, topic, index, log.high_watermark, check, from));
    }
    co_return result<void>{};
  }

  // The first check spares other writers a claim that would only be withdrawn.
  routine<void> run() {
    PESSOA_AWAIT_CHECK(check_new_records(""));
    PESSOA_AWAIT_CHECK(send_action(cluster, topic.info, ownership_action::claim, writer));
    PESSOA_AWAIT_CHECK(check_new_records(writer.owner));
    PESSOA_AWAIT_CHECK(send_action(cluster, topic.info, ownership_action::confirm, writer));
    co_return result<void>{};
  }
};

} // namespace

error owned_by_another(const topic_info& topic, const std::string& writer) {
  return with_remedy(ec::topic_owned, joined("topic ", topic.name, " belongs to ", topic.owner),
                     "write to another topic; or, if that owner is no longer in use, run: "
                         + hand_over_command(topic.name, writer));
}

routine<bool> share_topic(cluster_access& cluster, topic_info topic, claimant writer) {
  if (!topic.owner.empty() && topic.owner != writer.owner) co_return owned_by_another(topic, "");
  if (topic.committed_only && writer.owner.empty()) co_return true;
  PESSOA_AWAIT(auto shared, send_action(cluster, topic, ownership_action::share, writer));
  co_return shared;
}

routine<bool> claim_topic(cluster_access& cluster, known_topic topic, claimant writer, record_test is_own) {
  if (topic.info.owner == writer.owner) co_return true;
  if (!topic.info.owner.empty()) co_return owned_by_another(topic.info, writer.owner);
  PESSOA_AWAIT_TRY(const bool has_level, send_action(cluster, topic.info, ownership_action::ask, writer));
  if (!has_level) co_return false;
  topic_claim claim{cluster, topic, writer, std::move(is_own)};
  PESSOA_AWAIT(const auto claimed, claim.run());
  if (claimed) co_return true;
  // After another error the claim stays, and the next attempt checks again.
  if (!is_permanent(claimed.error())) co_return claimed.error();
  PESSOA_AWAIT_CHECK(send_action(cluster, topic.info, ownership_action::withdraw, writer));
  // Another task of this writer may have been first.
  PESSOA_AWAIT_TRY(const auto present, find_topic(cluster, topic.info.name));
  if (present.id == topic.id && present.info.owner == writer.owner) co_return true;
  co_return claimed.error();
}

} // namespace pessoa::client
