#include "services/mirror/partition_check.hpp"

#include "client/worker/reader_position.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::mirror {

namespace {

struct partition_survey {
  partition_copy_ptr copy;
  std::optional<client::error> failure = {};
  bool is_suspect = false; // the failure stops the partition if it lasts
  source_place place = {};
  std::optional<int64_t> delete_retention_ms = {};
  std::vector<std::string> owners = {};
  int64_t source_start = 0, source_end = 0, start = 0;
  std::optional<int64_t> end = {};
  std::optional<log_anchor> anchor = {};

  [[nodiscard]] client::position_fate fate() const {
    return client::check_position({.offset = end.value_or(0)}, {.start = source_start, .end = source_end}).is;
  }
  void note(const client::result<void>& outcome) {
    if (!outcome && !failure) failure = outcome.error();
  }
  void suspect(std::string reason) {
    failure = client::error{ec::not_found, std::move(reason)};
    is_suspect = true;
  }
};

class partition_check {
public:
  partition_check(mirror_context& mirror, const std::vector<partition_copy_ptr>& partitions, bucket_wait wait)
      : mirror_(mirror), access_(mirror.destination), wait_(wait) {
    for (const auto& copy : partitions)
      surveys_.push_back({copy});
  }

  // Another mirror may be writing. So the copy's end is read after the source's start, and before the source's end.
  void run() {
    const auto found = find_places();
    for (auto& survey : surveys_)
      survey.note(found);
    read_source_bound(source_bound::start, &partition_survey::source_start);
    for (auto& survey : surveys_)
      survey.note(read_copy_bounds(survey));
    asked_ms_ = mirror_time_ms();
    read_source_bound(source_bound::end, &partition_survey::source_end);
    for (auto& survey : surveys_) {
      if (!survey.failure) survey.note(resume(survey));
      if (survey.failure) give_up(survey, *survey.failure);
      mirror_.changed.notify_all();
    }
  }

private:
  client::result<void> find_places() {
    std::vector<std::string> names;
    for (const auto& survey : surveys_)
      if (const auto& name = survey.copy->topic->info.name; names.empty() || names.back() != name)
        names.push_back(name);
    PESSOA_TRY(const auto found, mirror_.source->metadata(names));
    PESSOA_TRY(const auto settings, mirror_.source->settings(names));
    for (auto& survey : surveys_) {
      const auto& name = survey.copy->topic->info.name;
      const auto at = static_cast<size_t>(std::ranges::find(names, name) - names.begin());
      survey.note(find_place(survey, find_source_topic(found, name), settings[at]));
    }
    return {};
  }

  client::result<void> find_place(partition_survey& survey, const source_topic* topic,
                                  const client::result<std::map<std::string, std::string>>& given) const {
    const auto same = check_same_topic(survey.copy->topic->info, mirror_.source_id, topic);
    if (!same && same.error().code == ec::unknown_topic) survey.suspect(same.error().message);
    PESSOA_CHECK(same);
    if (survey.copy->index >= std::ssize(topic->partitions)) {
      survey.suspect("the source's topic lacks this partition, so the copy has to be deleted");
      return {};
    }
    survey.place = place_in(*topic, survey.copy->index);
    if (!knows_source_topic_id(survey.copy->topic->info, mirror_.source_id)) survey.place.id = {};
    PESSOA_CHECK(given);
    PESSOA_TRY(const auto settings, mirrored_settings(*given));
    survey.delete_retention_ms = delete_retention_of(settings);
    survey.owners = possible_repartition_owners(survey.copy->topic->info.name, settings);
    return {};
  }

  void read_source_bound(source_bound bound, int64_t partition_survey::*into) {
    std::vector<partition_survey*> asked;
    std::vector<source_place> places;
    for (auto& survey : surveys_) {
      if (survey.failure) continue;
      asked.push_back(&survey);
      places.push_back(survey.place);
    }
    if (places.empty()) return;
    const auto found = mirror_.source->offsets(places, bound);
    for (size_t i = 0; i < asked.size(); ++i) {
      if (found[i])
        asked[i]->*into = *found[i];
      else
        asked[i]->note(found[i].error());
    }
  }

  // Also if the source has failed: the report that says so needs a position.
  client::result<void> read_copy_bounds(partition_survey& survey) const {
    const std::vector<client::partition_ref> one{{&survey.copy->topic->info, survey.copy->index}};
    PESSOA_TRY(const auto end, access_.offsets(one, client::log_bound::high_watermark));
    PESSOA_TRY(const auto start, access_.offsets(one, client::log_bound::start));
    survey.start = start.front();
    survey.end = end.front();
    return {};
  }

  // A stream application deletes the records of its repartition topics after it has committed their offsets.
  [[nodiscard]] client::result<bool> has_processed_removed_records(const partition_survey& survey) const {
    if (survey.fate() != client::position_fate::expired) return false;
    const std::pair at{survey.place.topic, survey.place.index};
    const auto is_past = [&](const source_commit& commit) {
      return std::pair{commit.topic, commit.index} == at && commit.position >= survey.source_start;
    };
    // A busy application's offsets are rarely stable, but its deletion may overtake the marker of its commit.
    for (const bool require_stable : {false, true})
      for (const auto& group : mirror_.source->committed(survey.owners, require_stable)) {
        if (!group && group.error().code == ec::group_denied) continue;
        PESSOA_CHECK(group);
        if (std::ranges::any_of(group->commits, is_past)) return true;
        if (std::ranges::count(group->unstable, at) > 0)
          return client::error{ec::timed_out, "its application's offset is in an open transaction"};
      }
    return false;
  }

  client::result<void> resume(partition_survey& survey) {
    const auto end = survey.end.value_or(0);
    if (survey.fate() == client::position_fate::truncated) {
      survey.suspect(
          joined(went_back(survey), "it ends at offset ", survey.source_end, ", and the copy at ", end));
      return {};
    }
    PESSOA_TRY(const bool were_processed, has_processed_removed_records(survey));
    auto& copy = *survey.copy;
    std::unique_lock lock{mirror_.mutex};
    if (survey.delete_retention_ms) copy.topic->delete_retention_ms = survey.delete_retention_ms;
    const bool is_compacted = copy.topic->delete_retention_ms.has_value();
    copy.progress.moved_to(end);
    // The stored report says whether a start above the position is a loss.
    if (!copy.progress.awaits_report() && !were_processed) copy.progress.saw_start(survey.source_start);
    if (copy.progress.awaits_report() || !copy.is_active()) {
      copy.progress.saw_end(survey.source_end, 0);
      copy.phase = copy_phase::unchecked;
      return {};
    }
    lock.unlock();
    const auto compared = compare(survey, is_compacted);
    if (!compared && compared.error().code == ec::timed_out && wait_ == bucket_wait::none) {
      lock.lock();
      copy.progress.saw_end(survey.source_end, 0);
      if (!copy.deferred_at) copy.deferred_at = std::chrono::steady_clock::now();
      copy.check_again();
      return {};
    }
    PESSOA_CHECK(compared);
    if (!compared->differs_at) return begin_copying(survey, end, compared->last_epoch);
    PESSOA_CHECK(mirror_.look_at_destination());
    lock.lock();
    copy.progress.stop(
        joined(went_back(survey), "it has other records than the copy at offset ", *compared->differs_at));
    copy.phase = copy_phase::unchecked;
    return {};
  }

  static const char* went_back(const partition_survey& survey) {
    return survey.place.id.is_nil() ? "the source went back, or its topic was created again: "
                                    : "the source went back: ";
  }

  // Reads of the destination always wait. A failure to describe the topic is left to them.
  bool is_copy_evicted(const partition_copy& copy, int64_t from) {
    const auto [known, is_new] = described_.try_emplace(copy.topic->info.name);
    auto& partitions = known->second;
    if (is_new)
      if (auto found = client::admin{mirror_.destination}.describe_topic(known->first))
        partitions = std::move(found->partitions);
    return copy.index < std::ssize(partitions)
           && partitions[static_cast<size_t>(copy.index)].local_start > from;
  }

  client::result<tail_comparison> compare(partition_survey& survey, bool is_compacted) {
    const auto start = std::max(survey.start, survey.source_start), end = survey.end.value_or(0);
    if (wait_ == bucket_wait::none && start < end
        && is_copy_evicted(*survey.copy, std::max(start, end - first_compared_offsets)))
      return {ec::timed_out, "the copy's last records are in the destination's bucket"};
    // Before the comparison, which then vouches for it.
    if (survey.place.id.is_nil() && start < end) {
      PESSOA_TRY(survey.anchor, read_anchor(mirror_, survey.place, end - 1, wait_));
    }
    return compare_with_source(mirror_, survey.copy->topic->info, survey.place, start, end, is_compacted,
                               wait_);
  }

  client::result<void> begin_copying(const partition_survey& survey, int64_t end, int32_t last_epoch) {
    auto& copy = *survey.copy;
    if (survey.fate() == client::position_fate::expired) {
      PESSOA_CHECK(client::restore_partitions(
                       mirror_.destination,
                       {{copy.topic->info, copy.index, copy_gap(end, survey.source_start).requests}})
                       .front());
      end = survey.source_start;
    }
    const std::lock_guard lock{mirror_.mutex};
    copy.progress.moved_to(end);
    copy.progress.saw_end(survey.source_end, asked_ms_);
    copy.next = {survey.place, end, last_epoch};
    copy.source_start = survey.source_start;
    copy.anchor = survey.anchor;
    copy.deferred_at.reset();
    copy.phase = copy_phase::copying;
    return {};
  }

  void give_up(const partition_survey& survey, const client::error& why) {
    // The records of a promoted topic are its own.
    const bool is_suspect = survey.is_suspect && mirror_.look_at_destination().ok();
    auto& copy = *survey.copy;
    const std::lock_guard lock{mirror_.mutex};
    if (survey.end) copy.progress.moved_to(*survey.end);
    if (!is_suspect) return copy.fail(why);
    copy.progress.suspect(why.message, mirror_time_ms());
    copy.check_again();
  }

  mirror_context& mirror_;
  const client::backup_access access_;
  const bucket_wait wait_;
  std::vector<partition_survey> surveys_;
  std::map<std::string, std::vector<client::partition_description>> described_; // of the destination
  int64_t asked_ms_ = 0;
};

} // namespace

source_place place_in(const source_topic& topic, int32_t index) {
  const auto& partition = topic.partitions[static_cast<size_t>(index)];
  return {topic.name, topic.id, index, partition.leader, partition.leader_epoch};
}

void check_partitions(mirror_context& mirror, const std::vector<partition_copy_ptr>& partitions,
                      bucket_wait wait) {
  partition_check{mirror, partitions, wait}.run();
}

} // namespace pessoa::mirror
