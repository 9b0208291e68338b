#include "simulations/workload/topic_rivals.hpp"

#include "client/worker/topic_claim.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::sim {

namespace {

constexpr const char *rival_owner = "source shop", *owners_id = "connect.shop.0";
// It begins as the owner's does.
constexpr const char* strangers_id = "connect.shops.0";
constexpr int64_t rival_rounds_max = 40;
// About as long as a claim takes, so that the stranger's record often arrives during one.
constexpr int64_t race_ms = 20;

// Begins its work again whenever that has ended, whatever the outcome.
class repeating_worker final : public hosted_worker {
public:
  using work = std::function<client::routine<void>(client::cluster_access&)>;
  repeating_worker(client_process& in, work begin)
      : cluster_(in.core(), in.config()), begin_(std::move(begin)) {}

  std::optional<client::result<void>> step() override {
    cluster_.begin_step();
    if (!running_) running_.emplace(begin_(cluster_));
    if (running_->poll()) running_.reset();
    return is_stopped_ ? std::optional{client::result<void>{}} : std::nullopt;
  }
  void stop() override { is_stopped_ = true; }

private:
  client::cluster_access cluster_;
  work begin_;
  std::optional<client::routine<void>> running_;
  bool is_stopped_ = false;
};

client::routine<void> commit_one_record(client::cluster_access& cluster, std::string id, std::string topic) {
  client::transaction_writer writer{cluster, id};
  PESSOA_AWAIT_CHECK(writer.fence());
  PESSOA_AWAIT_CHECK(writer.begin());
  const client::record record{.value = id};
  std::vector<client::header_ref> headers;
  for (;;) {
    PESSOA_CO_TRY(const bool taken, writer.append(topic, client::borrow(record, headers)));
    if (taken) break;
    PESSOA_AWAIT_CHECK(cluster.yield(client::buffer_pause));
  }
  const client::transaction_offsets none;
  PESSOA_AWAIT_CHECK(writer.commit(none));
  co_return client::result<void>{};
}

} // namespace

topic_rivals::topic_rivals(world& of, const client_settings_source& settings, int32_t partitions)
    : world_(of), partitions_(partitions),
      claimant_(of, settings, 1, repeating("claimant", "10.0.21.", &topic_rivals::claim_next)),
      stranger_(of, settings, 1, repeating("intruder", "10.0.22.", &topic_rivals::intrude)) {}

worker_kind topic_rivals::repeating(const char* name, const char* network, attempt work) {
  return {name, network, check, [this, work](client_process& in, auto& /*disk*/, const auto& /*log*/) {
            return std::make_unique<repeating_worker>(in, std::bind_front(work, this));
          }};
}

client::routine<void> topic_rivals::pause(client::cluster_access& cluster, int64_t ms_max) {
  return cluster.sleep(std::chrono::milliseconds{between(world_.random().workload, 0, ms_max)});
}

void topic_rivals::note(std::set<std::string>& in, const std::string& topic) {
  in.insert(topic);
  if (claimed_.contains(topic) && written_.contains(topic))
    world_.fail(check, joined("topic ", topic, " belongs to ", rival_owner, ", and has a stranger's record"));
}

client::routine<void> topic_rivals::claim_next(client::cluster_access& cluster) {
  const auto name = joined("o", round_);
  const client::new_topic wanted{name, partitions_, {}, {}};
  PESSOA_AWAIT_TRY(const auto found, client::ensure_topic(cluster, wanted));
  target_ = name;
  PESSOA_AWAIT_CHECK(pause(cluster, race_ms));
  const client::claimant writer{rival_owner, owners_id};
  const client::record_test is_own = [](const client::received& record) { return record.value == owners_id; };
  PESSOA_AWAIT(const auto claimed, client::claim_topic(cluster, found.topic, writer, is_own));
  if (!claimed && claimed.error().code != ec::topic_owned) co_return claimed.error();
  if (claimed && *claimed) {
    note(claimed_, name);
    target_ = name;
    PESSOA_AWAIT(const auto written, commit_one_record(cluster, owners_id, name));
    if (!written && written.error().code == ec::topic_owned)
      world_.fail(check, "the owner was refused: " + written.error().message);
  }
  round_ = std::min(round_ + 1, rival_rounds_max);
  PESSOA_AWAIT_CHECK(pause(cluster, 400));
  co_return client::result<void>{};
}

client::routine<void> topic_rivals::intrude(client::cluster_access& cluster) {
  PESSOA_AWAIT_CHECK(pause(cluster, race_ms));
  const auto name = std::exchange(target_, {});
  if (name.empty()) co_return client::result<void>{};
  if (chance(world_.random().workload, 50)) {
    PESSOA_AWAIT_CHECK(commit_one_record(cluster, strangers_id, name));
  } else {
    client::record_writer writer{cluster};
    const std::vector<client::record> records(1, client::record{.value = "plain"});
    PESSOA_AWAIT_CHECK(writer.write(name, records));
  }
  note(written_, name);
  co_return client::result<void>{};
}

} // namespace pessoa::sim
