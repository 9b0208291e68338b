#include "services/view/step_reader.hpp"

#include "client/rpc/place_questions.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "services/sql/values/value_codec.hpp"

#include <algorithm>

namespace pessoa::view {

namespace {

constexpr duration cut_pause = std::chrono::milliseconds{200}, decoder_pause = std::chrono::milliseconds{5};

using places = std::vector<client::place_found>;

client::pending<places> ask_places(client::cluster_access& cluster,
                                   const std::vector<client::place_question>& asked) {
  return cluster.call<places>([asked](client::engine& core) { return find_places(core, asked); });
}

client::error as_outdated_if_gone(const client::error& why) {
  const bool is_gone = why.code == ec::unknown_topic || why.code == ec::unknown_topic_id
                       || why.code == ec::offset_out_of_range;
  return is_gone ? outdated(why.message) : why;
}

// Empty if nothing has changed on which the plan or the steps depend.
std::string find_change(const client::topic_info& before, const client::topic_info& now) {
  if (now.id != before.id) return "was deleted and created again";
  if (now.columns_digest != before.columns_digest) return "has another description";
  if (now.partitions.size() != before.partitions.size()) return "has more partitions";
  if (now.owner != before.owner || now.restoring != before.restoring) return "has another writer";
  for (const auto* key : {"cleanup.policy", "retention.ms", "retention.bytes"})
    if (now.config.contains(key) && now.config.at(key) != before.config.at(key))
      return joined("has another ", key);
  return {};
}

routine<std::vector<client::known_topic>> find_same_topics(client::cluster_access& cluster,
                                                           std::vector<client::topic_info> topics) {
  std::vector<client::pending<client::known_topic>> answers;
  answers.reserve(topics.size());
  for (const auto& each : topics)
    answers.push_back(find_topic(cluster, each.name));
  std::vector<client::known_topic> out;
  for (size_t i = 0; i < topics.size(); ++i) {
    PESSOA_AWAIT(auto found, answers[i]);
    if (!found) co_return as_outdated_if_gone(found.error());
    if (const auto change = find_change(topics[i], found->info); !change.empty())
      co_return outdated(joined("topic ", topics[i].name, ' ', change));
    out.push_back(std::move(*found));
  }
  co_return out;
}

uint32_t checksum_of(const client::received& record) {
  return crc32c(as_bytes(record.key.value_or(""))) ^ crc32c(as_bytes(record.value.value_or("")))
         ^ static_cast<uint32_t>(record.timestamp_ms);
}

} // namespace

client::error outdated(const std::string& why) {
  return {ec::offset_out_of_range, "the view reads its topics again: " + why};
}

bool is_outdated(const client::error& why) { return why.code == ec::offset_out_of_range; }

step_reader::step_reader(client::cluster_access& cluster, std::vector<client::topic_info> inputs,
                         visitor visit)
    : cluster_(cluster), inputs_(std::move(inputs)), visit_(std::move(visit)) {}

routine<void> step_reader::open() {
  PESSOA_AWAIT_TRY(const auto topics, find_same_topics(cluster_, inputs_));
  std::vector<client::place_question> questions;
  for (const auto& each : inputs_)
    for (const auto& known : each.partitions)
      questions.push_back({{each.name, known.index}, client::at_start{}});
  PESSOA_AWAIT_TRY(const auto starts, ask_places(cluster_, questions));
  std::string_view saved = saved_;
  for (size_t input = 0; input < topics.size(); ++input)
    for (const auto& known : inputs_[input].partitions)
      add_partition(input, topics[input], known.index, starts.at(partitions_.size()).offset.value_or(0),
                    saved);
  co_return result<void>{};
}

// A saved position begins with its last record again. Older disks can have another one under that offset and epoch.
void step_reader::add_partition(size_t input, const client::known_topic& topic, int32_t index, int64_t start,
                                std::string_view& saved) {
  const auto take = [&saved](int64_t otherwise) {
    return saved.empty() ? otherwise : sql::take_integer(saved);
  };
  const auto log_start = take(start), passed_end = take(0), checksum = take(0), epoch = take(-1),
             mark = take(-1);
  client::reader_position from;
  if (passed_end > 0)
    from = {.offset = passed_end - 1,
            .epoch = static_cast<int32_t>(epoch),
            .deletions = client::deletion_watch::resume(mark >= 0 ? std::optional{mark} : std::nullopt)};
  auto& added = partitions_.emplace_back(cluster_, input, topic, index, from);
  added.log_start = log_start;
  added.fetched_end = std::max(start, from.offset);
  added.passed_end = passed_end;
  added.last_checksum = static_cast<uint32_t>(checksum);
}

std::string step_reader::save() const {
  std::string out;
  for (const auto& each : partitions_)
    for (const auto number :
         {each.log_start, each.passed_end, int64_t{each.last_checksum},
          int64_t{each.reader.epoch(each.passed_end)}, each.reader.deletions().began_at().value_or(-1)})
      sql::append_integer(out, number);
  return out;
}

// False: a table has no cut yet.
routine<bool> step_reader::find_ends() {
  has_met_gap_ = false;
  auto asking = cluster_.call<client::table_cuts>(
      [inputs = inputs_](client::engine& core) { return find_cuts(core, inputs); });
  PESSOA_AWAIT_TRY(const auto cuts, std::move(asking));
  std::vector<client::place_question> questions;
  for (const auto& each : partitions_)
    if (!cuts.contains(each.reader.at().topic))
      questions.push_back({each.reader.at(), client::at_end{}, true});
  PESSOA_AWAIT_TRY(const auto stable, ask_places(cluster_, questions));
  std::vector<int64_t> offsets(inputs_.size());
  auto answer = stable.begin();
  for (auto& each : partitions_) {
    const auto& at = each.reader.at();
    const auto cut = cuts.find(at.topic);
    each.step_end = cut != cuts.end() ? client::end_in(cut->second.ends, at.partition)
                                      : std::max(each.passed_end, answer++->offset.value_or(0));
    offsets[each.input] += each.step_end;
    if (cut != cuts.end() && cut->second.exists && each.step_end < each.passed_end)
      co_return outdated(joined("the cut of ", to_string(at), " has gone back"));
  }
  awaited_.clear();
  for (size_t input = 0; input < inputs_.size(); ++input) {
    const auto cut = cuts.find(inputs_[input].name);
    if (cut != cuts.end() ? !cut->second.exists : awaits_first_snapshot(inputs_[input], offsets[input] == 0))
      awaited_ = describe_missing_cut(inputs_[input], cut != cuts.end() ? cut->second : client::table_cut{});
  }
  co_return awaited_.empty();
}

// Returns whether the reader has got further.
result<bool> step_reader::fetch(partition& at) {
  PESSOA_ASSERT(!at.holds_records());
  auto slice = at.reader.read();
  if (!slice)
    return at.reader.truncated_at() ? outdated(slice.error().message) : as_outdated_if_gone(slice.error());
  if (slice->missed) return outdated(to_string(*slice->missed));
  has_met_gap_ = has_met_gap_ || slice->has_met_compaction;
  at.held = std::move(slice->records);
  at.next = 0;
  if (at.holds_records() && at.position() < at.passed_end
      && checksum_of(at.held[at.next++]) != at.last_checksum)
    return outdated(to_string(at.reader.at()) + " has other records than the saved state has read");
  const auto before = std::exchange(at.fetched_end, std::max(at.fetched_end, slice->position.value_or(0)));
  return at.fetched_end > before;
}

// Passes on one slice. Returns whether it has got further.
result<bool> step_reader::advance(partition& at) {
  bool has_moved = false;
  if (!at.holds_records()) {
    PESSOA_TRY(has_moved, fetch(at));
  }
  const auto first = at.next;
  for (; at.holds_records() && at.position() < at.step_end; ++at.next, ++records_read_) {
    if (!visit_(at.input, at.held[at.next])) {
      cluster_.step_within(decoder_pause);
      break;
    }
    at.passed_end = at.position() + 1;
    has_moved = true;
  }
  if (at.next > first) at.last_checksum = checksum_of(at.held[at.next - 1]);
  return has_moved;
}

// The later topics come first, so that fewer rows of outer joins are without a match for a while. The others leave the
// budget for fetching to the topic that is read.
routine<void> step_reader::read_to_ends() {
  const auto is_behind = [](const partition& each) { return each.position() < each.step_end; };
  std::map<client::topic_partition, int64_t> ends;
  for (const auto& each : partitions_)
    if (is_behind(each)) ends[each.reader.at()] = each.step_end;
  auto watching = watch_open_transactions(cluster_, ends);
  for (auto input = inputs_.size(); input-- > 0;)
    while (std::ranges::any_of(partitions_,
                               [&](const auto& each) { return each.input == input && is_behind(each); })) {
      watching.poll();
      bool has_moved = false;
      for (auto& each : partitions_) {
        const bool is_wanted = each.input == input && is_behind(each);
        each.reader.pause(
            !is_wanted && (each.holds_records() || is_behind(each) || each.reader.end() > each.fetched_end));
        if (!is_wanted) continue;
        PESSOA_CO_TRY(const bool moved, advance(each));
        has_moved = has_moved || moved;
      }
      PESSOA_AWAIT_CHECK(cluster_.yield(has_moved ? duration::zero() : duration::max()));
    }
  for (auto& each : partitions_)
    each.reader.pause(false);
  co_return result<void>{};
}

routine<void> step_reader::read_step() {
  if (partitions_.empty()) PESSOA_AWAIT_CHECK(open());
  for (bool is_complete = false; !is_complete;) {
    PESSOA_AWAIT(const auto has_ends, find_ends());
    if (!has_ends) co_return as_outdated_if_gone(has_ends.error());
    if (*has_ends) PESSOA_AWAIT_CHECK(read_to_ends());
    if (!*has_ends) PESSOA_AWAIT_CHECK(cluster_.sleep(cut_pause));
    is_complete = *has_ends && !has_met_gap_;
    // An owner describes its records before it writes them, and rows may have been truncated before those that were read.
    PESSOA_AWAIT_CHECK(check_inputs());
  }
  co_return result<void>{};
}

void step_reader::pause() {
  for (auto& each : partitions_)
    each.reader.pause(true);
}

result<bool> step_reader::has_news() {
  for (auto& each : partitions_) {
    each.reader.pause(false);
    if (!each.holds_records()) PESSOA_CHECK(fetch(each));
    if (each.holds_records()) return true;
  }
  return false;
}

routine<void> step_reader::check_inputs() {
  std::vector<client::place_question> questions;
  questions.reserve(partitions_.size());
  for (const auto& each : partitions_)
    questions.push_back({each.reader.at(), client::at_start{}});
  auto asking_starts = ask_places(cluster_, questions);
  PESSOA_AWAIT_CHECK(find_same_topics(cluster_, inputs_));
  PESSOA_AWAIT(const auto starts, std::move(asking_starts));
  if (!starts) co_return as_outdated_if_gone(starts.error());
  auto start = starts->begin();
  for (const auto& each : partitions_)
    if (start++->offset.value_or(0) > each.log_start)
      co_return outdated(to_string(each.reader.at()) + " has lost its first records");
  co_return result<void>{};
}

std::vector<client::group_position> step_reader::positions() const {
  std::vector<client::group_position> out;
  out.reserve(partitions_.size());
  for (const auto& each : partitions_)
    out.push_back({each.reader.at(), each.id, each.position()});
  return out;
}

int64_t step_reader::lag() const {
  int64_t out = 0;
  for (const auto& each : partitions_)
    out += std::max<int64_t>(std::max(each.reader.end(), each.step_end) - each.position(), 0);
  return out;
}

} // namespace pessoa::view
