#include "services/mirror/broker_copier.hpp"

#include "schema/base/joined.hpp"

#include <future>

namespace pessoa::mirror {

namespace {

// One partition in one fetch, and in the write that follows.
struct copy_step {
  partition_copy_ptr copy;
  uint64_t checks = 0;
  std::optional<log_anchor> anchor = {}; // at the time of the fetch
  copied_batches batches = {};

  [[nodiscard]] bool is_current() const { return copy->is_copying() && copy->checks == checks; }
};

bool is_about_content(ec code) {
  return code == ec::invalid_record || code == ec::corrupt_message || code == ec::message_too_large
         || code == ec::unsupported_compression;
}

void write_steps(mirror_context& mirror, const std::vector<copy_step>& steps) {
  std::vector<client::partition_restore> writes;
  writes.reserve(steps.size());
  for (const auto& step : steps)
    writes.push_back({step.copy->topic->info, step.copy->index, step.batches.requests});
  const auto began_ms = mirror_time_ms();
  const auto outcomes = client::restore_partitions(mirror.destination, std::move(writes));
  for (size_t i = 0; i < steps.size(); ++i) {
    const auto& outcome = outcomes[i];
    // A node gives the same errors for a batch that another mirror has written with other gaps.
    const auto storable = !outcome && is_about_content(outcome.error().code)
                              ? check_storable(steps[i].batches)
                              : client::result<void>{};
    const std::lock_guard lock{mirror.mutex};
    if (!steps[i].is_current()) continue;
    auto& copy = *steps[i].copy;
    if (!outcome) {
      if (!storable) copy.progress.stop(storable.error().message);
      copy.fail({outcome.error().code, "the destination does not store it: " + reason_of(outcome.error())},
                began_ms);
      continue;
    }
    copy.progress.moved_to(steps[i].batches.end);
    copy.succeed();
  }
}

// Its end waits for the write.
struct running_write {
  std::set<partition_copy_ptr> partitions;
  std::future<void> done;

  [[nodiscard]] bool has(const copy_step& step) const { return partitions.contains(step.copy); }
};

class broker_copier {
public:
  broker_copier(mirror_context& mirror, int32_t broker) : mirror_(mirror), broker_(broker) {}

  void run() {
    constexpr std::chrono::milliseconds idle_pause{50};
    for (;;) {
      const auto began = std::chrono::steady_clock::now();
      const bool has_copied = copy_once();
      // A broker that answers at once without records is not asked in a tight loop.
      const bool pauses = !has_copied && std::chrono::steady_clock::now() - began < idle_pause;
      std::unique_lock lock{mirror_.mutex};
      if (!mirror_.wait(lock, idle_pause, [&] { return !pauses; })) return;
    }
  }

private:
  bool copy_once() {
    source_fetch request;
    auto steps = plan(request);
    if (steps.empty()) return false;
    const auto asked_ms = mirror_time_ms();
    const auto answers = mirror_.source->fetch(request);
    std::vector<client::result<copied_batches>> copied;
    for (size_t i = 0; i < steps.size(); ++i)
      copied.push_back(answers ? read_answer((*answers)[i], request.items[i].from) : answers.error());
    const auto is_same_log = answers ? check_anchors(steps, request, *answers) : std::vector<bool>{};
    const bool is_idle =
        answers && std::ranges::all_of(*answers, [](const auto& one) { return one.batches.empty(); });
    bool must_wait = !answers || is_idle;
    for (size_t i = 0; i < steps.size(); ++i)
      must_wait |= newer_.has(steps[i]) && (!copied[i] || !copied[i]->requests.empty());
    older_ = {};
    if (must_wait) newer_ = {};

    std::vector<copy_step> writes;
    const std::lock_guard lock{mirror_.mutex};
    for (size_t i = 0; i < steps.size(); ++i) {
      if (!steps[i].is_current() || newer_.has(steps[i])) continue;
      if (!answers) {
        steps[i].copy->fail(answers.error(), asked_ms);
      } else if (!is_same_log[i]) {
        steps[i].copy->check_again();
      } else if (accept(*steps[i].copy, (*answers)[i], copied[i], asked_ms, is_idle)) {
        steps[i].batches = std::move(*copied[i]);
        writes.push_back(std::move(steps[i]));
      }
    }
    if (writes.empty()) return false;
    last_served_ = {writes.back().copy->topic->info.name, writes.back().copy->index};
    older_ = std::exchange(newer_, {});
    for (const auto& step : writes)
      newer_.partitions.insert(step.copy);
    newer_.done = std::async(std::launch::async, write_steps, std::ref(mirror_), std::move(writes));
    return true;
  }

  // It begins behind the last partition that had batches, so that all get their turn.
  std::vector<copy_step> plan(source_fetch& request) {
    constexpr int32_t partitions_per_write = 2;
    std::vector<copy_step> steps;
    const std::lock_guard lock{mirror_.mutex};
    for (const auto& copy : mirror_.all_partitions())
      if (copy->is_copying() && copy->next.place.leader == broker_)
        steps.push_back({copy, copy->checks, copy->anchor});
    const auto first = std::ranges::find_if(steps, [this](const copy_step& step) {
      return client::topic_partition{step.copy->topic->info.name, step.copy->index} > last_served_;
    });
    std::rotate(steps.begin(), first, steps.end());
    request.broker = broker_;
    for (const auto& step : steps)
      request.items.push_back(step.copy->next);
    request.partition_bytes_max =
        request.bytes_max / std::clamp(static_cast<int32_t>(steps.size()), 1, partitions_per_write);
    return steps;
  }

  // For each step: false if its batches may be those of another log than the one that was copied.
  [[nodiscard]] std::vector<bool> check_anchors(const std::vector<copy_step>& steps,
                                                const source_fetch& request,
                                                const std::vector<source_fetched>& answers) const {
    std::vector<size_t> asked;
    std::vector<anchored_log> logs;
    for (size_t i = 0; i < steps.size(); ++i) {
      const auto& anchor = steps[i].anchor;
      if (!anchor || answers[i].batches.empty() || anchor->last_offset < answers[i].log_start) continue;
      asked.push_back(i);
      logs.push_back({request.items[i].place, *anchor});
    }
    std::vector<bool> out(steps.size(), true);
    const auto found = find_anchors(*mirror_.source, logs);
    for (size_t i = 0; i < asked.size(); ++i)
      out[asked[i]] = found[i];
    return out;
  }

  static client::result<copied_batches> read_answer(const source_fetched& answer, int64_t from) {
    if (answer.error) return *answer.error;
    if (answer.high_watermark < from)
      return {ec::offset_out_of_range,
              joined("the source ends at offset ", answer.high_watermark, ", and the copy at ", from)};
    return copy_batches(answer, from);
  }

  // Whether there is something to write. Requires: the partition is not being written.
  static bool accept(partition_copy& copy, const source_fetched& answer,
                     const client::result<copied_batches>& copied, int64_t asked_ms, bool is_idle) {
    const auto from = copy.next.from;
    if (answer.divergence)
      copy.progress.stop(joined("the source went back: its leader epoch ", answer.divergence->epoch,
                                " ends at offset ", answer.divergence->end, ", and the copy at ", from));
    else if (!copied && !answer.error && answer.high_watermark >= from
             && copied.error().code != ec::corrupt_message)
      copy.progress.stop(copied.error().message);
    else if (!copied)
      copy.fail(copied.error());
    if (!copy.is_copying()) return false;

    const auto now_ms = mirror_time_ms();
    const bool has_batches = copied->end > from;
    copy.source_start = std::max(copy.source_start, answer.log_start);
    copy.progress.saw_end(answer.high_watermark, asked_ms);
    const auto drained_end = copied->end >= answer.last_stable ? std::optional{copied->end} : std::nullopt;
    copy.progress.fetched({has_batches, copied->has_holes, drained_end, asked_ms},
                          copy.topic->delete_retention_ms, now_ms);
    if (copy.progress.awaits_report()) {
      copy.check_again();
      return false;
    }
    if (has_batches && copy.next.place.id.is_nil()) copy.anchor = anchor_in(answer.batches, copied->end);
    if (has_batches)
      copy.next = {copy.next.place, copied->end, copied->last_epoch};
    else if (from >= answer.last_stable)
      copy.succeed();
    else if (is_idle)
      copy.progress.obstruct(
          joined("the source returns no batch at offset ", from,
                 ", below its end: check its bucket, or else write a record to that partition"),
          now_ms);
    return has_batches;
  }

  mirror_context& mirror_;
  const int32_t broker_;
  client::topic_partition last_served_;
  running_write older_, newer_; // of different partitions, so that the destination does not idle between two
};

} // namespace

void copy_from_broker(mirror_context& mirror, int32_t broker) { broker_copier{mirror, broker}.run(); }

} // namespace pessoa::mirror
