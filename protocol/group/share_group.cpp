#include "protocol/group/share_group.hpp"

#include "protocol/queue/queue_config.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/probes.hpp"
#include "schema/records/queue_defaults.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

// Dispatchers report each second.
constexpr duration first_reports_wait = std::chrono::seconds{2};
constexpr duration report_lifetime = std::chrono::seconds{3};
constexpr size_t share_member_id_bytes_max = 255;
constexpr const char* share_protocol_type = "share";

// Every key has the queue's name, so the records of all partitions may not fit one batch.
void decide_in_parts(std::vector<group_record> records, decision_queue& out) {
  constexpr std::ptrdiff_t part_records = 1'000;
  for (auto next = records.begin(); next != records.end();) {
    const auto end = next + std::min(part_records, records.end() - next);
    out.decide({std::make_move_iterator(std::exchange(next, end)), std::make_move_iterator(end)});
  }
}

} // namespace

// -- from the table ---

void share_group::apply(const group_record& record) {
  if (const auto* progress = std::get_if<progress_changed>(&record)) {
    progress_[progress->partition] = *progress;
  } else {
    header_ = std::get<queue_changed>(record);
    is_logged_ = may_lack_settings_ = true;
  }
}

void share_group::begin(instant now) { workers_known_at_ = now + first_reports_wait; }

void share_group::log_header(const group_context& at) {
  if (!std::exchange(is_logged_, true))
    header_.created = at.topics.feature_level() >= level_with_safe_defaults ? at.ids.next_claim() : 0;
  at.out.decide({header_});
}

// -- members ---

void share_group::handle(request_id id, const share_request& asked, const group_context& at) {
  if (is_blank()) {
    header_.settings = with_queue_defaults(header_.group, asked.first_settings);
    header_.chooser = asked.first_chooser;
  }
  // A dispatcher of release 0.6 would not create the dead-letter topic.
  if (may_lack_settings_ && at.topics.feature_level() >= level_with_safe_defaults)
    complete_stored_settings(at);
  std::visit([&](const auto& request) { perform(id, request, at); }, asked.what);
}

void share_group::perform(request_id id, const share_heartbeat& asked, const group_context& at) {
  const auto refuse = [&](std::string reason) {
    at.out.answer(id, consumer_group_heard{group_error::invalid_request, std::move(reason), asked.member});
  };
  if (asked.member.empty() || asked.member.size() > share_member_id_bytes_max)
    return refuse(joined("a member id has 1 to ", share_member_id_bytes_max, " bytes"));
  if (asked.epoch < share_heartbeat::leaves) return refuse("a member epoch is -1 or higher");
  if (asked.epoch == share_heartbeat::joins && !asked.topics)
    return refuse("a member that joins names its topics");
  if (asked.topics && asked.epoch != share_heartbeat::leaves) {
    if (asked.topics->size() > at.settings.queue_topics_max)
      return refuse(joined("a member subscribes to at most ", at.settings.queue_topics_max, " topics"));
    for (const auto& name : *asked.topics)
      if (is_dead_letter_topic(name) || is_internal_topic(name))
        return refuse(joined("topic ", pessoa::quoted(name),
                             is_internal_topic(name)
                                 ? " is internal: read it with a consumer group"
                                 : " has this group's dead letters: read it with another group"));
  }
  auto heard = members_.heartbeat(asked, at);
  if (is_blank() && !members_.empty()) log_header(at);
  at.out.answer(id, std::move(heard));
}

group_description share_group::describe(const group_context& at) {
  const auto state = listed(at.now).state;
  return {state,
          share_protocol_type,
          "simple",
          members_.epoch(),
          members_.describe(at.topics),
          group_type::share};
}

groups_listed::group share_group::listed(instant now) {
  members_.expire(now);
  return {header_.group, share_protocol_type, members_.empty() ? "Empty" : "Stable", group_type::share};
}

// -- dispatchers ---

void share_group::perform(request_id id, const peer::queue_request& asked, const group_context& at) {
  if (const auto* storing = std::get_if<peer::store_progress>(&asked)) return store(id, *storing, at);
  if (const auto* reporting = std::get_if<peer::report_workers>(&asked)) return report(id, *reporting, at);
  if (const auto* claiming = std::get_if<peer::claim_partition>(&asked)) return claim(id, *claiming, at);
  configure(id, std::get<peer::configure_queue>(asked), at);
}

void share_group::claim(request_id id, const peer::claim_partition& asked, const group_context& at) {
  const auto& key = asked.partition;
  if (is_blank()) return at.out.answer(id, group_refused{{ec::not_found, "there is no such queue"}});
  if (is_dead_letter_topic(at.topics.name_of(key.topic)))
    return at.out.answer(id,
                         group_refused{{ec::invalid_argument, "the topic has this queue's dead letters"}});
  auto [found, is_new] = progress_.try_emplace(key, progress_changed{header_.group, key});
  auto& record = found->second;
  if (is_new) record.progress = encode(queue_progress{});
  if (asked.epoch < record.claimed_in) {
    PESSOA_PROBE("queue_claim_fenced");
    return at.out.answer(id,
                         group_refused{{ec::invalid_argument, "a later leader has claimed the partition"}});
  }
  const auto [topic, is_first_read] = header_.topics.try_emplace(key.topic, asked.topic_partitions);
  if (is_first_read) log_header(at);
  record.claim = at.ids.next_claim();
  record.claimed_in = asked.epoch;
  record.sequence = 0;
  at.out.decide({record});
  at.out.answer(
      id, peer::queue_answer{peer::partition_claimed{record.claim, header_.settings, record.progress,
                                                     key.index.value() >= topic->second, header_.chooser}});
}

progress_changed* share_group::find_claimed(const peer::claimed_progress& claimed) {
  const auto found = progress_.find(claimed.partition);
  return found != progress_.end() && found->second.claim == claimed.claim ? &found->second : nullptr;
}

void share_group::store(request_id id, const peer::store_progress& asked, const group_context& at) {
  peer::claims_checked out{{}, header_.settings, header_.chooser};
  std::vector<group_record> records;
  for (const auto& claimed : asked.partitions) {
    auto* record = find_claimed(claimed);
    if (record == nullptr) {
      out.ended.push_back(claimed.claim);
    } else if (asked.sequence > record->sequence) {
      record->sequence = asked.sequence;
      record->progress = claimed.progress;
      records.emplace_back(*record);
    }
  }
  if (!records.empty()) at.out.decide(std::move(records));
  at.out.answer_proven(id, peer::queue_answer{std::move(out)});
}

void share_group::report(request_id id, const peer::report_workers& asked, const group_context& at) {
  workers_[asked.node] = {asked.workers, at.now};
  peer::claims_checked out{{}, header_.settings, header_.chooser};
  for (const auto& claimed : asked.partitions)
    if (find_claimed(claimed) == nullptr) out.ended.push_back(claimed.claim);
  at.out.answer(id, peer::queue_answer{std::move(out)});
}

// -- settings ---

// Nobody's rights can be checked here, so its letters have no copies, and go to no topic that exists.
void share_group::complete_stored_settings(const group_context& at) {
  may_lack_settings_ = false;
  const auto usual = default_letter_topic(header_.group);
  auto settings = with_safe_queue_settings(header_.settings,
                                           at.topics.find(usual) ? spare_letter_topic(header_.group) : usual);
  if (settings == header_.settings) return;
  header_.settings = std::move(settings);
  log_header(at);
}

void share_group::configure(request_id id, const peer::configure_queue& asked, const group_context& at) {
  members_.expire(at.now);
  const auto sets = [](const auto& change) {
    return !change.second.empty() || change.first == dead_letter_topic_setting;
  };
  if (is_blank() && std::ranges::none_of(asked.changes, sets))
    return at.out.answer_proven(id, peer::queue_answer{peer::queue_configured{}});
  auto settings = changed_settings(asked, at.topics);
  if (!settings) return at.out.answer(id, group_refused{settings.error()});
  const auto chooser = is_blank() || asked.chooses_letters() ? asked.caller : header_.chooser;
  if (!asked.validate_only && (is_blank() || *settings != header_.settings || chooser != header_.chooser)) {
    header_.settings = *settings;
    header_.chooser = chooser;
    log_header(at);
  }
  const auto names = topic_names(at.topics);
  at.out.answer_proven(
      id, peer::queue_answer{peer::queue_configured{std::move(*settings), {names.begin(), names.end()}}});
}

result<share_settings> share_group::changed_settings(const peer::configure_queue& asked,
                                                     const group_topics& topics) const {
  const auto filled = with_queue_defaults(header_.group, asked.changes);
  auto out = asked.replace ? filled : header_.settings;
  for (const auto& [name, value] : asked.changes)
    out[name] = filled.contains(name) ? filled.at(name) : value;
  std::erase_if(out, [](const auto& setting) { return setting.second.empty(); });
  PESSOA_TRY(const auto config, queue_config::parse(out));
  const auto& target = config.dead_letter_topic;
  if (target.empty() || (!is_blank() && is_dead_letter_topic(target))) return out;
  const auto refusal = [&](const char* why) {
    return error{ec::invalid_config,
                 joined(dead_letter_topic_setting, " names topic ", pessoa::quoted(target), why)};
  };
  if (topics.is_compacted(target)) return refusal(", which is compacted and would lose dead letters");
  if (topic_names(topics).contains(target)) return refusal(", which this group reads");
  return out;
}

std::set<std::string> share_group::topic_names(const group_topics& topics) const {
  auto out = members_.subscribed_topics();
  for (const auto& topic : this->topics())
    if (auto name = topics.name_of(topic); !name.empty()) out.insert(std::move(name));
  return out;
}

bool share_group::is_dead_letter_topic(const std::string& name) const {
  const auto found = header_.settings.find(dead_letter_topic_setting);
  return found != header_.settings.end() && found->second == name;
}

// -- administrators ---

void share_group::perform(request_id id, const describe_queue& /*asked*/, const group_context& at) {
  queue_described out;
  for (const auto& [key, record] : progress_) {
    const auto progress = decode_queue_progress(record.progress);
    if (!progress) return at.out.answer(id, group_refused{progress.error()});
    out.partitions[key] = {progress->start(), progress->end, record.claimed_in, progress->open_count(),
                           *progress};
  }
  out.exists = !is_blank();
  out.created = header_.created;
  out.chooser = header_.chooser;
  out.settings = header_.settings;
  out.topics = header_.topics;
  out.workers = count_workers(at.now);
  at.out.answer_proven(id, std::move(out));
}

void share_group::perform(request_id id, const open_queue& asked, const group_context& at) {
  const auto refuse = [&](ec code, std::string why) {
    at.out.answer_proven(id, group_refused{{code, std::move(why)}});
  };
  const bool existed = !is_blank();
  if (existed && asked.create_with) return at.out.answer_proven(id, queue_opened{true, topics()});
  if (!existed && !asked.create_with)
    return refuse(ec::not_found, "there is no queue " + pessoa::quoted(header_.group));
  auto next = header_;
  if (asked.create_with) {
    auto settings = changed_settings({*asked.create_with}, at.topics);
    if (!settings) return refuse(settings.error().code, settings.error().message);
    next.settings = std::move(*settings);
  }
  const auto target = next.settings.find(dead_letter_topic_setting);
  for (const auto& topic : asked.topics) {
    const auto name = at.topics.name_of(topic);
    const auto known = at.topics.find(name);
    if (!known) return refuse(ec::overloaded, "the coordinator has not heard of a topic yet");
    if (target != next.settings.end() && target->second == name)
      return refuse(ec::invalid_argument,
                    joined("topic ", pessoa::quoted(name),
                           " has this queue's dead letters: read it with another queue"));
    next.topics.try_emplace(topic, known->partitions);
  }
  if (next.topics.size() > std::max(at.settings.queue_topics_max, header_.topics.size()))
    return refuse(ec::invalid_argument,
                  joined("a queue has at most ", at.settings.queue_topics_max, " topics"));
  if (!asked.validate_only && (!existed || next != header_)) {
    header_ = std::move(next);
    log_header(at);
  }
  at.out.answer_proven(id, queue_opened{existed, topics()});
}

int32_t share_group::count_workers(instant now) {
  members_.expire(now);
  std::erase_if(workers_, [now](const auto& entry) {
    return entry.second.count == 0 || now >= entry.second.at + report_lifetime;
  });
  auto out = static_cast<int32_t>(members_.size());
  for (const auto& [node, reported] : workers_)
    out = std::max(out, reported.count);
  return out;
}

group_error share_group::check_unused(instant now) {
  if (count_workers(now) > 0) return group_error::non_empty_group;
  return now < workers_known_at_ ? group_error::coordinator_load_in_progress : group_error::none;
}

result<queue_progress> share_group::progress_after_seek(const partition_key& key, const seek_queue& asked,
                                                        const group_context& at) const {
  const auto position = asked.positions.at(key);
  queue_progress before;
  if (const auto stored = progress_.find(key); stored != progress_.end())
    if (auto decoded = decode_queue_progress(stored->second.progress)) before = std::move(*decoded);
  if (before.may_revive_letters(position)) {
    const auto letters = asked.letters.find(key);
    if (letters == asked.letters.end() || letters->second.read_after != before.letters)
      return error{ec::overloaded, "the queue has written dead letters meanwhile"};
    PESSOA_CHECK(revive_letters(before, position, letters->second));
  }
  const bool is_timed = before.timing || at.topics.has_due_times(key.topic);
  // A cursor that is ahead of the clock would open later jobs before their time.
  return before.moved_to(position, is_timed ? std::min(asked.keeps_due_after, at.wall) : no_timestamp);
}

void share_group::perform(request_id id, const seek_queue& asked, const group_context& at) {
  if (asked.must_exist && is_blank())
    return at.out.answer_proven(id, group_acknowledged{group_error::group_id_not_found});
  if (const auto why = check_unused(at.now); why != group_error::none)
    return at.out.answer(id, group_acknowledged{why});
  std::map<partition_key, queue_progress> moved;
  for (const auto& [key, position] : asked.positions) {
    auto next = progress_after_seek(key, asked, at);
    if (!next) return at.out.answer(id, group_refused{next.error()});
    moved[key] = std::move(*next);
  }
  const auto topics_before = header_.topics;
  for (const auto& [key, position] : asked.positions)
    if (const auto topic = at.topics.find(at.topics.name_of(key.topic)))
      header_.topics.try_emplace(key.topic, topic->partitions);
  for (const auto& [topic, partitions] : asked.restored_topics)
    header_.topics[topic] = partitions;
  if (header_.topics != topics_before || (is_blank() && !asked.positions.empty())) log_header(at);
  std::vector<group_record> records;
  const auto record_of = [this](const partition_key& key) -> progress_changed& {
    return progress_.try_emplace(key, progress_changed{header_.group, key}).first->second;
  };
  const auto replace = [&records](progress_changed& record, const queue_progress& next) {
    record.claim = record.sequence = 0;
    record.progress = encode(next);
    records.emplace_back(record);
  };
  for (const auto& [key, next] : moved)
    replace(record_of(key), next);
  for (const auto& [key, saved] : asked.restored)
    replace(record_of(key), saved.for_restore());
  decide_in_parts(std::move(records), at.out);
  at.out.answer_proven(id, group_acknowledged{});
}

void share_group::perform(request_id id, const forget_queue_topics& asked, const group_context& at) {
  const auto why = is_blank() ? group_error::group_id_not_found : check_unused(at.now);
  if (why == group_error::none) forget(asked.topics, at);
  at.out.answer_proven(id, group_acknowledged{why});
}

void share_group::remove(request_id id, const group_context& at) {
  if (const auto why = check_unused(at.now); why != group_error::none)
    return at.out.answer(id, group_acknowledged{why});
  std::vector<group_record> records;
  for (const auto& [key, record] : std::exchange(progress_, {}))
    records.emplace_back(progress_removed{header_.group, key});
  records.emplace_back(queue_removed{header_.group});
  is_logged_ = false;
  decide_in_parts(std::move(records), at.out);
  at.out.answer(id, group_acknowledged{});
}

void share_group::forget(const std::set<topic_id>& topics, const group_context& at) {
  std::vector<group_record> records;
  std::erase_if(progress_, [&](const auto& entry) {
    if (topics.contains(entry.first.topic))
      records.emplace_back(progress_removed{header_.group, entry.first});
    return topics.contains(entry.first.topic);
  });
  if (std::erase_if(header_.topics, [&](const auto& entry) { return topics.contains(entry.first); }) > 0)
    records.emplace_back(header_);
  decide_in_parts(std::move(records), at.out);
}

std::set<topic_id> share_group::topics() const {
  std::set<topic_id> out;
  for (const auto& [key, record] : progress_)
    out.insert(key.topic);
  for (const auto& [topic, partitions] : header_.topics)
    out.insert(topic);
  return out;
}

void share_group::add_floors(const std::set<partition_key>& partitions, const group_topics& known,
                             floors_by_partition& floors) const {
  const auto oldest_job = [this](const partition_key& key) {
    const auto stored = progress_.find(key);
    if (stored == progress_.end()) return offset{0};
    const auto progress = decode_queue_progress(stored->second.progress);
    return progress ? std::max(progress->start(), offset{0}) : offset{0};
  };
  auto read = topics();
  for (const auto& name : members_.subscribed_topics())
    if (const auto topic = known.find(name)) read.insert(topic->id);
  for (const auto& topic : read)
    for (auto key = partitions.lower_bound({topic, partition_id{0}});
         key != partitions.end() && key->topic == topic; ++key)
      floors[*key].add({oldest_job(*key), header_.group, true});
}

// After `pessoa recover` a partition's epoch may have gone back, and the last claim would fence every leader. A dispatcher
// confirms its leadership after its claim, so a reset that was due only to outdated metadata does no harm.
void share_group::clean_up(const std::set<topic_id>& deleted, const group_context& at) {
  members_.expire(at.now);
  forget(deleted, at);
  const auto ahead_before = std::exchange(ahead_, {});
  for (auto& [key, record] : progress_) {
    const auto epoch = at.topics.epoch_of(key);
    if (epoch == no_epoch || record.claimed_in <= epoch) continue;
    ahead_.insert(key);
    if (!ahead_before.contains(key)) continue;
    record.claimed_in = epoch;
    at.out.decide({record});
  }
}

} // namespace pessoa::protocol
