#include "services/registry/store/store_log.hpp"

#include "client/runtime.hpp"
#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"

#include "pessoa/admin.hpp"
#include "pessoa/consumer.hpp"
#include "pessoa/threads.hpp"

namespace pessoa::registry {

namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds right_lasts = 5s, check_wait = 500ms;

client::topic_partition store_partition() { return {std::string{schemas_topic}, 0}; }

bool is_gone(const client::error& e) { return e.code == ec::unknown_topic || e.code == ec::unknown_topic_id; }

client::result<void> check_usable(const client::topic_info& topic) {
  if (topic.restoring && !topic.mirror)
    return {ec::topic_restoring,
            joined("topic ", topic.name, " is being restored: let 'pessoa restore' finish")};
  if (topic.partitions.size() == 1) return {};
  return {ec::invalid_partitions, joined("topic ", topic.name, " has ", topic.partitions.size(),
                                         " partitions, so it is no schema store: delete it")};
}

} // namespace

std::chrono::milliseconds api_timeout(const client::cluster& cluster) {
  return std::chrono::milliseconds{std::stoll(cluster.settings().get("default.api.timeout.ms").value())};
}

// A node's metadata may be behind. An empty change goes to the controller, whose answer is confirmed.
client::result<std::optional<client::topic_info>> store_log::find_topic() const {
  auto found = cluster_.topic(schemas_topic);
  if (!found && is_gone(found.error()))
    found = client::admin{cluster_}.alter_topic({std::string{schemas_topic}, {}, {}});
  if (!found && is_gone(found.error())) return std::optional<client::topic_info>{};
  PESSOA_CHECK(found);
  PESSOA_CHECK(check_usable(*found));
  return std::optional{std::move(*found)};
}

client::result<uint64_t> store_log::catch_up() {
  for (const auto deadline = now() + api_timeout(cluster_);; sleep_for(10ms)) {
    auto from = copy_->where();
    const auto done = try_to_catch_up(from);
    if (done && *done) return from.generation;
    if (!done && !is_gone(done.error()) && !done.error().in_doubt()
        && done.error().code != ec::offset_out_of_range) {
      const std::lock_guard lock{mutex_};
      if (store_failure(done.error()).code == refusal_code::denied) read_at_.reset();
      return done.error();
    }
    if (now() >= deadline)
      return {ec::timed_out,
              done ? joined("topic ", schemas_topic, " keeps being replaced") : done.error().message};
  }
}

// False: the topic is not the one that the copy was made from.
client::result<bool> store_log::try_to_catch_up(store_copy::position& from) {
  PESSOA_TRY(const auto topic, find_topic());
  const auto id = topic ? topic->id : "";
  if (id != from.topic_id) {
    copy_->begin_anew(from, id);
    from = copy_->where();
  }
  if (id != from.topic_id || !topic) return id == from.topic_id;
  PESSOA_TRY(const auto asker, create_lone_consumer(cluster_, {{"isolation.level", "read_uncommitted"}}));
  PESSOA_TRY(const auto range, asker.offsets(store_partition()));
  if (range.start > 0)
    return {ec::corrupt_data,
            joined("topic ", schemas_topic, " lacks its first records: restore it from a backup")};
  if (range.end == from.next_offset && (range.end == 0 || has_read_lately())) return true;
  if (range.end >= from.next_offset) {
    PESSOA_TRY(const bool is_same, read_up_to(from, range.end));
    if (is_same) return true;
  }
  copy_->begin_anew(from, id);
  return false;
}

// Begins with the last record that the copy has. That proves the right to read, and that the topic has not lost records.
client::result<bool> store_log::read_up_to(const store_copy::position& from, int64_t end) {
  const auto began = now();
  PESSOA_TRY(auto reader, client::scan::open(cluster_, {.deleted = client::on_deleted::fail,
                                                        .settings = {{"isolation.level", "read_uncommitted"},
                                                                     {"fetch.min.bytes", "1"}}}));
  PESSOA_CHECK(reader.add({{store_partition(), {std::max<int64_t>(from.next_offset - 1, 0), end}}}));
  PESSOA_TRY(const auto topic, cluster_.topic(schemas_topic));
  if (topic.id != from.topic_id) return false;
  while (!reader.is_done()) {
    PESSOA_TRY(const auto records, reader.next());
    PESSOA_TRY(const bool is_same, copy_->take(from, records));
    if (!is_same) return false;
  }
  const std::lock_guard lock{mutex_};
  read_at_ = began;
  return true;
}

bool store_log::has_read_lately() {
  const std::lock_guard lock{mutex_};
  return read_at_ && now() < *read_at_ + right_lasts;
}

bool store_log::may_read_copy() {
  if (has_read_lately()) return true;
  std::unique_lock lock{mutex_};
  if (!read_at_) return false;
  if (!check_began_) {
    check_began_ = now();
    // Not joined, because it lasts as long as the connection's timeout while the cluster is down.
    client::current_runtime().spawn([self = shared_from_this()] {
      (void)self->catch_up(); // a denial resets read_at_
      const std::lock_guard ended{self->mutex_};
      self->check_began_.reset();
      self->checked_.notify_all();
    });
  }
  if (const auto left = *check_began_ + check_wait - now(); left > 0s)
    client::current_runtime().wait(
        lock, checked_, [this] { return !check_began_; }, left);
  return read_at_.has_value();
}

client::result<void> store_log::create_topic() const {
  const auto created =
      client::admin{cluster_}.create_topic({std::string{schemas_topic}, 1, std::nullopt, {}});
  if (created || created.error().code == ec::topic_exists) return {};
  return created.error();
}

client::result<void> store_log::append(const std::string& record) {
  if (copy_->where().topic_id.empty()) PESSOA_CHECK(create_topic());
  if (!producer_) {
    PESSOA_TRY(const auto topic, cluster_.topic(schemas_topic));
    if (topic.mirror && topic.restoring)
      return {ec::topic_restoring,
              "the schemas are a mirror: change them at its source, or after 'pessoa mirror promote'"};
    // A record that arrives twice counts once, so it needs no producer id.
    client::settings settings;
    PESSOA_CHECK(settings.set_all({{"acks", "all"},
                                   {"enable.idempotence", "false"},
                                   {"transactional.id", ""},
                                   {"linger.ms", "0"},
                                   {"max.request.size", schemas_topic_config().at("max.message.bytes")},
                                   {"buffer.memory", "33554432"},
                                   {"max.block.ms", "3000"},
                                   {"delivery.timeout.ms", "3000"}}));
    PESSOA_TRY(producer_, client::producer::create(cluster_, settings));
  }
  auto stored = producer_->send(schemas_topic, {.value = record, .partition = 0}, {});
  if (stored) stored = producer_->flush(4s);
  if (stored) return {};
  producer_->close(0ms);
  producer_.reset();
  return stored;
}

} // namespace pessoa::registry
