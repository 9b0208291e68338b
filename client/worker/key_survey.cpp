#include "client/worker/key_survey.hpp"

#include "client/backup/batch_calls.hpp"
#include "client/core/chunk_reader.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/worker/record_writer.hpp"
#include "client/worker/topic_access.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

// A few keys of each partition usually settle the partitioner.
constexpr uint32_t first_round_bytes = 16U << 10U, later_round_bytes = 1U << 20U;
// A table is surveyed whole. A stream's history has no bound, and may lie in a bucket.
constexpr int64_t stream_offsets_max = 10'000;
constexpr size_t decoded_records_max = 500;
constexpr duration idle_survey_interval = std::chrono::seconds{1};

} // namespace

routine<void> key_survey::check(cluster_access& cluster) {
  // Any survey that begins from now on serves this caller too.
  for (const auto wanted = begun_ + 1;
       (keys_->needs_survey() && completed_ < wanted) || find_doubted_mark();) {
    if (running_.expired())
      PESSOA_AWAIT_CHECK(survey(cluster));
    else
      PESSOA_AWAIT_CHECK(cluster.yield(buffer_pause));
  }
  co_return result<void>{};
}

bool key_survey::is_due(instant now) const {
  return keys_->has_strays() && keys_->needs_survey() && now >= due_at_ && running_.expired();
}

routine<void> key_survey::recall(cluster_access& cluster, topic_partition at, int64_t position,
                                 std::optional<key_mark> committed) {
  if (position <= recalled_[at]) co_return result<void>{};
  PESSOA_AWAIT_TRY(auto parts, find_parts(cluster, at.topic, at.partition));
  if (committed) committed->end = std::min(committed->end, position);
  if (committed && committed->end > recalled_[at] && keys_->trusts(*committed)) {
    skipped_[at] = *committed;
    keys_->skip(at.partition, *committed);
    PESSOA_AWAIT_CHECK(check(cluster));
    recalled_[at] = committed->end;
  }
  for (auto& part : parts) {
    part.range = {std::max(part.range.start, recalled_[at]), std::min(part.range.end, position)};
    while (part.range.start < part.range.end) {
      PESSOA_AWAIT_CHECK(read_next(cluster, part, later_round_bytes, true));
      // Once a survey has settled the partitioner, no further key takes memory.
      PESSOA_AWAIT_CHECK(check(cluster));
      recalled_[at] = std::min(part.range.start, position);
    }
  }
  co_return result<void>{};
}

std::optional<key_mark> key_survey::mark(const topic_partition& at, int64_t end) const {
  auto out = keys_->mark(at.partition, end);
  if (const auto skipped = skipped_.find(at); out && skipped != skipped_.end())
    out->fitting = out->fitting & skipped->second.fitting;
  return out && keys_->trusts(*out) ? out : std::nullopt;
}

std::optional<topic_partition> key_survey::find_doubted_mark() const {
  for (const auto& [at, before] : skipped_)
    if (!keys_->trusts(before)) return at;
  return std::nullopt;
}

routine<void> key_survey::use_skipped_keys(cluster_access& cluster, topic_partition at) {
  const auto end = skipped_.at(at).end;
  PESSOA_AWAIT_TRY(auto parts, find_parts(cluster, at.topic, at.partition));
  for (auto& part : parts)
    while (part.range.start < std::min(part.range.end, end))
      PESSOA_AWAIT_CHECK(read_next(cluster, part, later_round_bytes, true));
  // A task may have opened with a later mark meanwhile.
  if (skipped_.at(at).end == end) skipped_.erase(at);
  co_return result<void>{};
}

routine<void> key_survey::survey(cluster_access& cluster) {
  const auto running = std::make_shared<bool>();
  running_ = running;
  for (auto at = find_doubted_mark(); at; at = find_doubted_mark())
    PESSOA_AWAIT_CHECK(use_skipped_keys(cluster, *at));
  const auto number = ++begun_;
  std::vector<unread_part> parts;
  for (const auto& topic : keys_->scope().topics) {
    PESSOA_AWAIT_TRY(auto all, find_parts(cluster, topic, std::nullopt));
    for (auto& part : all) {
      const auto known = positions_.find({topic, part.partition});
      const auto wanted = known != positions_.end()               ? known->second
                          : keys_->scope().tables.contains(topic) ? 0
                                                                  : part.range.end - stream_offsets_max;
      part.range.start = std::max(part.range.start, wanted);
      if (part.range.start < part.range.end) parts.push_back(std::move(part));
    }
  }
  for (auto bytes = positions_.empty() ? first_round_bytes : later_round_bytes;
       !parts.empty() && keys_->needs_survey(); bytes = later_round_bytes) {
    for (auto& part : parts) {
      PESSOA_AWAIT_CHECK(read_next(cluster, part, bytes, false));
      positions_[{part.topic.name, part.partition}] = part.range.start;
    }
    std::erase_if(parts, [](const unread_part& part) { return part.range.start >= part.range.end; });
    keys_->end_round();
  }
  // The next survey is for a stray key, whose other records may be anywhere.
  if (!keys_->needs_survey()) positions_.clear();
  completed_ = number;
  due_at_ = cluster.now() + idle_survey_interval;
  co_return result<void>{};
}

routine<std::vector<key_survey::unread_part>>
key_survey::find_parts(cluster_access& cluster, std::string topic, std::optional<int32_t> only) {
  PESSOA_AWAIT_TRY(const auto found, find_topic(cluster, topic));
  const auto& info = found.info;
  keys_->set_partitions(static_cast<int32_t>(info.partitions.size()));
  std::vector<unread_part> parts;
  if (info.partitions.size() == 1) co_return parts;
  std::vector<place_question> questions;
  for (const auto& each : info.partitions) {
    if (only && each.index != *only) continue;
    questions.push_back({{topic, each.index}, at_start{}, true});
    questions.push_back({{topic, each.index}, at_end{}, true});
  }
  auto asking = cluster.call<std::vector<place_found>>(
      [questions](engine& core) { return find_places(core, questions); });
  PESSOA_AWAIT_TRY(const auto places, std::move(asking));
  for (size_t i = 0; i < questions.size(); i += 2)
    parts.push_back({{info.name, info.id, -1, {}, {}},
                     questions[i].at.partition,
                     {places[i].offset.value_or(0), places[i + 1].offset.value_or(0)}});
  co_return parts;
}

routine<void> key_survey::read_next(cluster_access& cluster, unread_part& part, uint32_t bytes_max,
                                    bool is_used) {
  const topic_partition at{part.topic.name, part.partition};
  const auto from = part.range.start;
  auto fetching = cluster.call<fetched_batches>([part, bytes_max](engine& core) {
    return fetch_batches(core, part.topic, part.partition, part.range.start, bytes_max, {});
  });
  PESSOA_AWAIT(auto fetched, std::move(fetching));
  // Retention has passed the survey, and the task's next attempt begins at the new start.
  if (!fetched && fetched.error().code == ec::offset_out_of_range)
    co_return error{ec::timed_out, fetched.error().message};
  if (!fetched) co_return fetched.error();
  chunk_reader reader{{at, 0, from, from, bytes::take(committed_part(std::move(*fetched), from).data)}};
  const bool is_table = keys_->scope().tables.contains(at.topic);
  while (!reader.done()) {
    std::vector<received> records;
    std::vector<std::shared_ptr<const void>> owners;
    PESSOA_CO_CHECK(reader.read(decoded_records_max, records, owners));
    for (const auto& record : records) {
      if (!record.key) continue;
      const split_keys::keyed_record keyed{*record.key, at.partition, record.value.has_value(),
                                           is_table ? std::nullopt : std::optional{record.timestamp_ms}};
      PESSOA_CO_CHECK(is_used ? keys_->use(keyed) : keys_->see(keyed));
    }
  }
  PESSOA_ASSERT(reader.position() > from, to_string(at), from);
  part.range.start = reader.position();
  co_return result<void>{};
}

} // namespace pessoa::client
