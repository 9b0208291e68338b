#include "simulations/workload/mirror_client.hpp"

#include "actors/environment.hpp"
#include "actors/route_handles.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"
#include "client/backup/batch_calls.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr int64_t mirrored_batch_records = 2;
constexpr size_t produced_records_wanted = 3; // in each mirror
constexpr world_time mirror_retry_mean = 100 * millisecond;

std::string mirrored_value(int64_t at) { return joined("mirrored", at); }

// The same bytes each time, so that a repetition is recognised.
std::vector<uint8_t> source_batch(int64_t base, timestamp time) {
  batch_builder builder;
  for (auto at = base; at < base + mirrored_batch_records; ++at) {
    const auto value = mirrored_value(at);
    builder.add({time, std::nullopt, as_bytes(value), {}});
  }
  auto out = builder.finish();
  auto header = parse_batch_header(out).value();
  header.base_offset = offset{base};
  write_batch_header(out.data(), header);
  return out;
}

} // namespace

mirror_client::mirror_client(client_process& in, const history& past,
                             std::map<std::string, std::string> settings)
    : process_(in), past_(past), settings_(std::move(settings)) {
  // Every record must stay, also when a clock has jumped.
  std::erase_if(settings_, [](const auto& each) { return each.first.starts_with("flush."); });
  settings_["retention.ms"] = settings_["retention.bytes"] = "-1";
  settings_["message.timestamp.before.max.ms"] = settings_["message.timestamp.after.max.ms"] =
      joined(INT64_MAX);
}

mirror_client::~mirror_client() {
  process_.loop().enter([this] {
    producer_.reset();
    consumer_.reset();
  });
}

void mirror_client::later(world_time mean, std::function<void()> work) {
  process_.after(around(process_.of().random().workload, mean), [this, work = std::move(work)] {
    if (!process_.core()->stopped()) work(); // a paused process runs its overdue timers while it is ended
  });
}

void mirror_client::fail(const mirror& about_which, const std::string& what) {
  if (!past_.any_damaged()) process_.of().fail(check, "mirror " + about_which.topic.name + ": " + what);
}

std::optional<std::string> mirror_client::open() const {
  if (current_ == nullptr || past_.any_damaged()) return std::nullopt;
  return joined("mirror ", current_->topic.name, " is copied up to offset ", current_->copied,
                " and read up to ", current_->read, ", and its producer has stored ",
                current_->acknowledged.size(), " records");
}

void mirror_client::start() {
  producer_ = std::make_shared<client::producer_engine>(process_.core(), process_.config());
  process_.core()->add(producer_);
  producer_->start([this](const client::result<void>& started) {
    if (stopped_) return;
    if (!started)
      return later(mirror_retry_mean, [this, why = started.error()] {
        producer_->end(why);
        process_.core()->remove(producer_.get());
        start();
      });
    consumer_ = std::make_shared<client::consumer_engine>(process_.core(), process_.config());
    process_.core()->add(consumer_);
    begin_next();
  });
}

void mirror_client::begin_next() {
  if (stopped_ && current_ == nullptr) return;
  const client::new_topic wanted{joined("m", completed_ + 1), 1, 3, settings_};
  current_ = std::make_shared<mirror>(mirror{{}, process_.on().wall()});
  current_->topic.name = wanted.name;
  process_.run(client::begin_restore(*process_.core(), wanted, completed_ + 1, {}, true)
                   .then([this](const client::result<client::topic_info>& made) {
                     if (!made) return later(mirror_retry_mean, [this] { begin_next(); });
                     current_->topic = *made;
                     copy(current_);
                     assign(current_);
                   }));
}

// -- writing ---

void mirror_client::copy(const mirror_ptr& to) {
  const auto batch = bytes::take(source_batch(to->copied, to->began));
  process_.run(client::restore_batches(*process_.core(), to->topic, 0, batch)
                   .then([this, to](const client::result<bool>& sent) {
                     if (sent) to->copied += mirrored_batch_records;
                     if (sent || sent.error().code != ec::denied)
                       return later(sent ? 40 * millisecond : mirror_retry_mean, [this, to] { copy(to); });
                     if (!to->promoting)
                       fail(*to, "a batch is refused before the promotion: " + sent.error().message);
                     to->copying = false;
                   }));
}

void mirror_client::produce(const mirror_ptr& to) {
  if (to->acknowledged.size() >= produced_records_wanted) return;
  later(2 * mirror_retry_mean, [this, to] { produce(to); });
  if (to->sending > 0) return;
  const auto value = joined("produced", ++sent_);
  client::record_ref record;
  record.value = value;
  record.partition = 0;
  ++to->sending;
  const auto taken = producer_->append(to->topic.name, record,
                                       [this, to, value](const client::result<client::delivery>& done) {
                                         --to->sending;
                                         if (!done) return;
                                         if (!to->promoting)
                                           return fail(*to, value + " is acknowledged before the promotion");
                                         to->acknowledged[done->offset] = value;
                                         send_late_batch(*to, done->offset + 1);
                                       });
  if (!taken) --to->sending;
}

// As from a network thread that found the topic still a mirror, and has not run since. One thread cannot lose that race.
void mirror_client::send_late_batch(const mirror& to, int64_t at) {
  const partition_key key{topic_id{parse_uuid(to.topic.id).value()}, partition_id{0}};
  const auto batch = source_batch(at, to.began);
  for (auto& node : process_.of().nodes()) {
    if (!node.ready() || node.life()->paused()) continue;
    const auto routes = node.environment()->routes->load();
    const auto* route = routes->find_partition(key);
    // A deposed leader knows nothing of the producer's batch, and commits nothing.
    if (route == nullptr || route->local == nullptr) continue;
    auto command = std::make_shared<actors::produce_command>();
    command->batch = std::shared_ptr<uint8_t[]>(new uint8_t[batch.size()]);
    std::ranges::copy(batch, command->batch.get());
    command->facts.header = parse_batch_header(batch).value();
    command->facts.max_timestamp = to.began;
    command->restored = true;
    command->deadline = node.on().now() + std::chrono::seconds{5};
    command->reply =
        actors::make_responder<protocol::produced>([](const result<protocol::produced>& /*outcome*/) {});
    node.environment()->direct.send(route->local->actor, std::move(command));
  }
}

void mirror_client::promote(const mirror_ptr& which) {
  which->promoting = true;
  process_.run(client::finish_restore(*process_.core(), which->topic)
                   .then([this, which](const client::result<bool>& done) {
                     if (!done) later(mirror_retry_mean, [this, which] { promote(which); });
                   }));
}

// -- reading ---

void mirror_client::assign(const mirror_ptr& which) {
  const auto& name = which->topic.name;
  process_.run(process_.core()->topic(name).then(
      [this, which, &name](const client::result<client::known_topic>& found) {
        if (!found) return later(mirror_retry_mean, [this, which] { assign(which); });
        process_.core()->follow(name);
        consumer_->assign({{{name, 0}, found->id}});
        produce(which);
        poll(which);
      }));
}

void mirror_client::poll(const mirror_ptr& from) {
  const bool had_read = from->read > 0;
  if (const auto got = consumer_->take())
    for (const auto& record : *got)
      take(*from, record.offset, std::string{record.value.value_or("")});
  // So a mirror that cannot be read before its promotion never ends.
  if (!had_read && from->read > 0) later(second, [this, from] { promote(from); });
  if (!from->copying && from->acknowledged.size() >= produced_records_wanted
      && from->read > std::max(from->acknowledged.rbegin()->first, from->copied))
    return conclude(*from);
  later(30 * millisecond, [this, from] { poll(from); });
}

void mirror_client::take(mirror& from, int64_t at, const std::string& value) {
  if (const auto expected = std::exchange(from.read, at + 1); at != expected)
    return fail(from, joined("offset ", at, " is read instead of ", expected));
  from.records[at] = value;
  if (value.starts_with("produced")) {
    if (!from.promoting) fail(from, joined("offset ", at, " has a producer's record before the promotion"));
    if (!from.first_produced) from.first_produced = at;
  } else if (value != mirrored_value(at)) {
    fail(from, joined("offset ", at, " has ", value));
  } else if (from.first_produced) {
    fail(from, joined("offset ", at, " has a mirrored record, behind a producer's at offset ",
                      *from.first_produced));
  }
}

void mirror_client::conclude(const mirror& done) {
  PESSOA_PROBE("mirror_promoted");
  if (done.first_produced < done.copied)
    fail(done,
         joined("it was copied up to offset ", done.copied, ", and a producer's record lies below that"));
  for (const auto& [at, value] : done.acknowledged)
    if (const auto found = done.records.find(at); found == done.records.end() || found->second != value)
      fail(done, joined(value, " was acknowledged at offset ", at, ", and is not there"));
  ++completed_;
  current_ = nullptr;
  later(second, [this] { begin_next(); });
}

} // namespace pessoa::sim
