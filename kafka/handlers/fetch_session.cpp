#include "kafka/handlers/fetch_session.hpp"

#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <limits>

namespace pessoa::kafka {

namespace {

constexpr int32_t initial_epoch = 0, final_epoch = -1;
constexpr int empty_responses_until_idle = 3;
// Then the partition is read once more, which brings its log start up to date.
constexpr duration watch_time = std::chrono::seconds{60};

} // namespace

fetch_session::lookup fetch_session::open(const exchange& x, const fetch_request& asked) {
  auto& current = x.from->fetches;
  const bool is_current = current != nullptr && current->id_ == asked.session_id;
  if (asked.session_epoch == final_epoch) {
    if (is_current) current.reset();
    return {};
  }
  if (asked.session_epoch == initial_epoch) {
    current.reset();
    current = std::make_shared<fetch_session>(x.to(), x.options->sessions, asked, x.version);
    if (!current->apply(asked) || current->partitions_.empty()) current.reset();
    return {current};
  }
  if (!is_current || current->uses_topic_ids_ != (x.version >= first_fetch_with_topic_ids))
    return {nullptr, +number::fetch_session_id_not_found};
  if (current->busy_ || asked.session_epoch != current->next_epoch_)
    return {nullptr, +number::invalid_fetch_session_epoch};
  current->next_epoch_ = asked.session_epoch % std::numeric_limits<int32_t>::max() + 1;
  if (current->apply(asked)) return {current};
  current.reset();
  return {nullptr, +number::fetch_session_id_not_found};
}

fetch_session::fetch_session(api::front& to, std::shared_ptr<fetch_session_pool> pool,
                             const fetch_request& asked, int16_t version)
    : to_(to), pool_(std::move(pool)),
      id_(static_cast<int32_t>(pool_->sessions_made++ % std::numeric_limits<int32_t>::max()) + 1),
      uses_topic_ids_(version >= first_fetch_with_topic_ids), isolation_level_(asked.isolation_level) {}

fetch_session::~fetch_session() noexcept { pool_->partitions -= reserved_; }

bool fetch_session::apply(const fetch_request& asked) {
  for (const auto& topic : asked.topics) {
    if (topic.topic.size() > topic_name_bytes_max) return false;
    for (const auto& partition : topic.partitions) {
      const auto which = partitions_.try_emplace({topic.topic_id, topic.topic, partition.partition}).first;
      which->second.asked = partition;
      which->second.watch.reset();
      activate(which);
    }
  }
  for (const auto& topic : asked.forgotten_topics_data) {
    if (topic.topic.size() > topic_name_bytes_max) return false;
    for (const auto partition : topic.partitions)
      if (const auto which = partitions_.find({topic.topic_id, topic.topic, partition});
          which != partitions_.end()) {
        active_.erase(which->second.turn);
        partitions_.erase(which);
      }
  }
  // A node that is cut off tells its clients to ask another one.
  if (to_.routes()->links.isolated) activate_all();
  // Idle partitions were watched for the records of the old level.
  if (std::exchange(isolation_level_, asked.isolation_level) != asked.isolation_level) activate_all();
  busy_ = true;
  const auto before = std::exchange(reserved_, partitions_.size());
  if (reserved_ <= before) {
    pool_->partitions -= before - reserved_;
    return true;
  }
  return (pool_->partitions += reserved_ - before) <= pool_->partitions_max
         && check_partition_count(reserved_, partitions_per_node_max).ok();
}

void fetch_session::activate(partitions::iterator which) {
  auto& state = which->second;
  state.empty_responses = 0;
  if (state.turn == 0) active_.emplace(state.turn = ++turns_, which);
}

void fetch_session::activate_all() {
  for (auto which = partitions_.begin(); which != partitions_.end(); ++which) {
    which->second.watch.reset();
    activate(which);
  }
}

std::vector<fetch_request::topic> fetch_session::take_active_topics() {
  woken_ = false;
  std::vector<fetch_request::topic> out;
  for (const auto& [turn, which] : active_) {
    const auto& name = which->first;
    if (out.empty() || out.back().topic_id != name.id || out.back().topic != name.name) {
      auto& topic = out.emplace_back();
      topic.topic_id = name.id;
      topic.topic = name.name;
    }
    out.back().partitions.push_back(which->second.asked);
  }
  return out;
}

kj::Promise<void> fetch_session::when_woken() {
  if (woken_) return kj::READY_NOW;
  auto signal = kj::newPromiseAndFulfiller<void>();
  on_woken_ = kj::mv(signal.fulfiller);
  return kj::mv(signal.promise);
}

void fetch_session::make_idle(partitions::iterator which, const partition_read& read) {
  active_.erase(std::exchange(which->second.turn, 0));
  auto command = std::make_shared<actors::fetch_command>();
  command->from = read.from;
  command->bytes_min = command->bytes_max = 1; // no batch is that small, so the answer holds no memory
  command->whole_batch = false;
  command->deadline = to_.time().now() + watch_time;
  command->known_epoch = read.known_epoch;
  command->committed = read.committed;
  command->locality = read.locality;
  which->second.watch = to_.fetch(read.topic, read.partition, std::move(command))
                            .then([this, which](const result<actors::fetched>& /*outcome*/) { wake(which); })
                            .eagerlyEvaluate(nullptr);
}

void fetch_session::wake(partitions::iterator which) {
  PESSOA_PROBE("idle_partition_woken");
  activate(which);
  woken_ = true;
  if (on_woken_) on_woken_->fulfill();
}

bool fetch_session::update(partitions::iterator which, const partition_read& read,
                           const fetch_response::topic::partition& out) {
  auto& state = which->second;
  const offsets now{out.high_watermark, out.last_stable_offset, out.log_start_offset};
  const bool changed = std::exchange(state.told, now) != now;
  if (!read.got.batches.empty()) {
    // Behind the others, so that a full response does not starve them.
    auto place = active_.extract(state.turn);
    if (place) {
      place.key() = state.turn = ++turns_;
      active_.insert(std::move(place));
    }
    activate(which);
    return true;
  }
  if (read.settled() || read.has_data() || read.is_ahead())
    state.empty_responses = 0;
  else if (++state.empty_responses >= empty_responses_until_idle && state.turn != 0)
    make_idle(which, read);
  return changed || read.settled();
}

void fetch_session::finish(const std::vector<partition_read>& reads, bool incremental, fetch_response& out) {
  busy_ = false;
  out.session_id = id_;
  auto read = reads.begin();
  for (auto& topic : out.topics) {
    key name{topic.topic_id, topic.topic};
    auto kept = topic.partitions.begin();
    for (auto& partition : topic.partitions) {
      name.partition = partition.partition_index;
      const auto which = partitions_.find(name);
      const bool has_news = which == partitions_.end() || update(which, *read, partition);
      ++read;
      if (!has_news && incremental) continue;
      if (&*kept != &partition) *kept = std::move(partition);
      ++kept;
    }
    topic.partitions.erase(kept, topic.partitions.end());
  }
  if (incremental) std::erase_if(out.topics, [](const auto& topic) { return topic.partitions.empty(); });
}

} // namespace pessoa::kafka
