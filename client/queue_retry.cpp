// queue_admin::retry() and retry_dead_jobs(): read the dead letters, and submit them to the leaders of their records' partitions.
#include "client/cluster_state.hpp"
#include "client/letter_reader.hpp"
#include "client/rpc/queue_calls.hpp"
#include "client/worker/remedy.hpp"
#include "pessoa/dead_jobs.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <deque>
#include <set>

namespace pessoa::client {

namespace {

constexpr size_t letters_per_call = 1'000;
constexpr int64_t letters_per_step = 100'000; // that are read before they are submitted
constexpr duration room_pause = std::chrono::milliseconds{100};

class letter_retry {
public:
  letter_retry(const cluster& on, letter_reader letters, const retry_options& options, bool discards = false)
      : cluster_(on), home_(*on.internals()), letters_(std::move(letters)), options_(options),
        discards_(discards), report_{letters_.topic()} {}

  result<retry_report> retry_all() {
    const auto take = [this](const found_letter& found) -> result<bool> {
      if (found.status == letter_status::hidden) return letters_.denial_of(found.at.topic);
      if (found.status == letter_status::foreign) ++report_.foreign;
      if (found.status == letter_status::dead) add(found, 0);
      return true;
    };
    auto from = letters_.first_dead();
    for (bool goes_on = true; goes_on && from < letters_.end();) {
      const auto end = std::min(from + letters_per_step, letters_.end());
      PESSOA_CHECK(letters_.read({from, end}, take));
      report_.deleted = letters_.deleted();
      from = end;
      PESSOA_TRY(goes_on, submit_all());
    }
    report_.left += std::max<int64_t>(letters_.end() - from, 0);
    return report_;
  }

  // It reads the older letters too, to learn which of them stay dead.
  result<retry_report> retry_selected(std::set<int64_t> unseen) {
    if (unseen.empty()) return report_;
    std::map<topic_partition, int64_t> passed_over; // one past the last letter that stays dead
    const auto take = [&](const found_letter& found) -> result<bool> {
      const auto at = found.letter.offset;
      if (!unseen.contains(at)) {
        if (found.status == letter_status::dead) passed_over[found.at] = at + 1;
        return true;
      }
      if (found.status == letter_status::hidden) return letters_.denial_of(found.at.topic);
      if (found.status == letter_status::dead) add(found, passed_over[found.at]);
      if (found.status != letter_status::foreign) unseen.erase(at);
      return true;
    };
    PESSOA_CHECK(letters_.read(
        {std::min(letters_.first_dead(), *unseen.begin()), std::min(*unseen.rbegin(), letters_.end()) + 1},
        take));
    if (!unseen.empty())
      return with_remedy(ec::not_found,
                         joined("queue ", pessoa::quoted(letters_.queue().name), " has no letter ",
                                *unseen.begin(), " in ", letters_.topic(), "; nothing was ", verb()),
                         joined("'pessoa queue dead' shows the letters that can be ", verb()));
    PESSOA_CHECK(submit_all());
    return report_;
  }

private:
  struct pending_letters {
    int64_t series = 0;
    std::deque<letter_batch::letter> letters = {};
  };

  void add(const found_letter& found, int64_t from) {
    auto& pending = pending_[found.at];
    pending.series = found.series;
    pending.letters.push_back({found.letter.offset, found.record, from});
    ++report_.left;
  }

  [[nodiscard]] const char* verb() const { return discards_ ? "discarded" : "retried"; }
  [[nodiscard]] bool is_wanted() const { return !options_.on_progress || options_.on_progress(report_); }

  // Returns false if it was stopped, or has timed out.
  result<bool> submit_all() {
    if (pending_.empty()) return is_wanted();
    auto deadline = home_.time->now() + std::min<std::chrono::milliseconds>(options_.timeout, longest_wait);
    while (!pending_.empty()) {
      const auto left_before = report_.left;
      for (auto& [at, pending] : pending_) {
        PESSOA_CHECK(submit(at, pending));
        if (!is_wanted()) return false;
      }
      std::erase_if(pending_, [](const auto& entry) { return entry.second.letters.empty(); });
      if (report_.left < left_before)
        deadline = home_.time->now() + std::min<std::chrono::milliseconds>(options_.timeout, longest_wait);
      else if (home_.time->now() < deadline)
        home_.host->sleep_for(room_pause);
      else
        return false;
    }
    return true;
  }

  result<void> submit(const topic_partition& at, pending_letters& pending) {
    auto& letters = pending.letters;
    const auto count = static_cast<ptrdiff_t>(std::min(letters.size(), letters_per_call));
    const letter_batch batch{
        at, letters_.id(), pending.series, {letters.begin(), letters.begin() + count}, discards_};
    PESSOA_TRY(const auto removed, find_compacted(batch));
    PESSOA_TRY(const auto outcomes,
               home_.wait<std::vector<letter_outcome>>([queue = letters_.queue().name, batch](engine& core) {
                 return retry_letters(core, queue, batch);
               }));
    for (const auto outcome : outcomes) {
      const auto letter = letters.front();
      if (outcome == letter_outcome::too_many_ranges)
        return with_remedy(ec::invalid_argument,
                           joined("letter ", letter.at, " cannot be ", verb(),
                                  " on its own: too many older dead jobs of ", to_string(at),
                                  " were passed over"),
                           joined(discards_ ? "discard" : "retry",
                                  " the oldest letters of that partition first, or all letters"));
      letters.pop_front();
      --report_.left;
      if (outcome == letter_outcome::foreign)
        ++report_.foreign;
      else if (discards_)
        ++report_.discarded;
      else if (outcome == letter_outcome::expired || removed.contains(letter.record))
        report_.expired.push_back({letter.at, at, letter.record});
      else
        ++report_.retried;
    }
    return {};
  }

  // The records of these letters that compaction has removed. The node notices that only at their delivery.
  result<std::set<int64_t>> find_compacted(const letter_batch& batch) {
    constexpr int64_t gap_max = 1'000; // of offsets that are read in place of a seek
    const auto& at = batch.partition;
    if (!is_compacted_.contains(at.topic)) {
      PESSOA_TRY(auto topic, cluster_.topic(at.topic));
      is_compacted_[at.topic] = topic.config["cleanup.policy"].find("compact") != std::string::npos;
    }
    std::set<int64_t> missing;
    if (discards_ || !is_compacted_[at.topic]) return missing;
    PESSOA_TRY(auto reader, open_uncommitted_scan(cluster_));
    PESSOA_TRY(const auto range, reader.source().offsets(at));
    for (const auto& letter : batch.letters)
      if (letter.record >= range.start && letter.record < range.end) missing.insert(letter.record);
    const std::vector<int64_t> wanted{missing.begin(), missing.end()};
    for (auto first = wanted.begin(); first != wanted.end();) {
      auto last =
          std::adjacent_find(first, wanted.end(), [](int64_t a, int64_t b) { return b - a > gap_max; });
      if (last == wanted.end()) --last;
      PESSOA_CHECK(reader.add({{at, {*first, *last + 1}}}));
      PESSOA_CHECK(reader.for_each([&missing](const received& record) -> result<void> {
        missing.erase(record.offset);
        return {};
      }));
      first = last + 1;
    }
    return missing;
  }

  static constexpr std::chrono::milliseconds longest_wait = std::chrono::hours{24 * 365};

  const cluster& cluster_;
  const cluster::state& home_;
  letter_reader letters_;
  const retry_options& options_;
  const bool discards_;
  std::map<std::string, bool> is_compacted_;
  std::map<topic_partition, pending_letters> pending_;
  retry_report report_;
};

} // namespace

result<retry_report> queue_admin::retry(std::string_view name, const retry_options& options) const {
  PESSOA_TRY(auto reader, letter_reader::open(cluster_, std::string{name}));
  return letter_retry{cluster_, std::move(reader), options}.retry_all();
}

result<retry_report> retry_dead_jobs(const cluster& on, std::string_view queue,
                                     const std::vector<int64_t>& letters, const retry_options& options) {
  PESSOA_TRY(auto reader, letter_reader::open(on, std::string{queue}));
  return letter_retry{on, std::move(reader), options}.retry_selected({letters.begin(), letters.end()});
}

result<retry_report> queue_admin::discard(std::string_view name, const retry_options& options) const {
  PESSOA_TRY(auto reader, letter_reader::open(cluster_, std::string{name}));
  return letter_retry{cluster_, std::move(reader), options, true}.retry_all();
}

result<retry_report> discard_dead_jobs(const cluster& on, std::string_view queue,
                                       const std::vector<int64_t>& letters, const retry_options& options) {
  PESSOA_TRY(auto reader, letter_reader::open(on, std::string{queue}));
  return letter_retry{on, std::move(reader), options, true}.retry_selected({letters.begin(), letters.end()});
}

} // namespace pessoa::client
