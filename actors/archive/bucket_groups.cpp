#include "actors/archive/bucket_groups.hpp"

#include "actors/route_handles.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::actors {

namespace {

// Of an object without a time of writing.
uint32_t checksum_of_offsets(byte_view encoded) {
  return crc32c(encoded.subspan(protocol::catalog_header_bytes));
}

} // namespace

group_saver::group_saver(const bucket_context& context, const catalog_keeper& catalogs, upload_survey& survey,
                         partition_id partition, const partition_route& route)
    : context_(&context), catalogs_(&catalogs), survey_(&survey),
      gate_(context.env->bucket->settings().interval), reader_(context, catalogs.archive(), partition),
      callbacks_(context), partition_(partition), key_(protocol::groups_key(catalogs.archive(), partition)),
      epoch_(route.epoch), coordinator_(route.coordinator) {}

void group_saver::advance() {
  const auto now = context_->now();
  const bool has_permit = catalogs_->watch().has_permit();
  if (!has_permit) saved_checksum_.reset(); // another cluster may overwrite it meanwhile
  if (!attempts_.may_begin(now)) return;
  if (is_seeded_) apply_rewinds();
  const auto known = context_->env->bucket->groups().of(partition_);
  // Consumers commit the same offsets again and again, so a change alone does not say that the bucket lacks any.
  const bool is_unsure = !is_seeded_ || (!known.is_saved(epoch_) && !differs_);
  const bool compares = is_unsure && now >= compare_due_ && catalogs_->watch().may_upload();
  only_compares_ = !has_permit || now < due_;
  if (only_compares_ && !compares) return;
  attempts_.begin(*context_);
  read_at_ = now;
  read_changes_ = known.changes;
  read_page("");
}

// They are saved at once, because the topic with the old results may be gone already.
void group_saver::apply_rewinds() {
  if (!gate_.rewind(context_->env->bucket->groups().take_rewinds(partition_, epoch_))) return;
  is_rewound_ = true;
  due_ = std::min(due_, rewind_due_);
  if (rewind_due_ <= context_->now()) rewind_due_ = context_->now() + waiting_pause();
}

duration group_saver::waiting_pause() const {
  constexpr duration pause_max = std::chrono::seconds{15};
  const auto interval = context_->env->bucket->settings().interval;
  return std::min(interval / protocol::offset_gate::readings_per_interval, pause_max);
}

bool group_saver::has_stored_offsets() const {
  return stored_checksum_ && *stored_checksum_ != checksum_of_offsets(protocol::encode_saved_groups({}));
}

std::optional<error> group_saver::problem() const {
  return catalogs_->watch().has_permit() ? attempts_.problem() : std::nullopt;
}

std::optional<error> group_saver::delay() const {
  constexpr duration failover_time = std::chrono::minutes{1};
  if (!catalogs_->watch().has_permit()) return std::nullopt;
  const auto blocker = gate_.blocked_by();
  if (!blocker
      || context_->now() - blocker->since < 2 * context_->env->bucket->settings().interval + failover_time)
    return std::nullopt;
  const auto* topic = context_->routes->find(blocker->partition.topic);
  if (topic == nullptr) return std::nullopt; // the next round no longer waits for it
  return error{
      ec::timed_out,
      joined("the offsets of groups are not saved, because they wait for the uploads of ", topic->name, "/",
             blocker->partition.index.value(),
             ", which may have their results: ", cited("pessoa bucket --topic " + shell_word(topic->name)),
             " shows whether it lacks a leader, fails, or has an open transaction, and ",
             cited(command_for("topic describe", topic->name)), " whether it has too few in-sync replicas")};
}

void group_saver::read_page(std::string from) {
  auto command = std::make_shared<group_command>();
  command->what = protocol::list_offsets{std::move(from)};
  command->reply = make_responder<protocol::group_answer>(callbacks_.of<protocol::group_answer>(
      [this](result<protocol::group_answer> answer) { on_page(std::move(answer)); }));
  caf::anon_send(coordinator_->actor, std::move(command));
}

void group_saver::on_page(result<protocol::group_answer> answer) {
  auto* page = answer ? std::get_if<protocol::offsets_listed>(&*answer) : nullptr;
  if (page == nullptr) { // the coordinator loads or is deposed, which is no problem of the bucket
    pages_ = {};
    attempts_.end(*context_, {});
    compare_due_ = context_->now()
                   + std::min<duration>(context_->env->bucket->settings().interval, std::chrono::seconds{1});
    due_ = std::max(due_, compare_due_);
    return;
  }
  for (auto& entry : page->offsets)
    if (context_->routes->find(entry.partition.topic) != nullptr)
      pages_.push_back({std::move(entry.group), entry.partition, entry.next, std::move(entry.metadata)});
  if (!page->next.empty()) return read_page(std::move(page->next));
  on_read({no_timestamp, std::exchange(pages_, {})});
}

void group_saver::on_read(protocol::saved_groups content) {
  if (is_seeded_ && (stored_checksum_ || !only_compares_)) return decide(std::move(content));
  const auto size = protocol::encode_saved_groups(content).size();
  read_stored(std::move(content), size);
}

void group_saver::decide(protocol::saved_groups content) {
  const auto checksum = checksum_of_offsets(protocol::encode_saved_groups(content));
  if (only_compares_) return compare(checksum);
  const bool is_stored = !is_rewound_ && (checksum == saved_checksum_ || checksum == stored_checksum_);
  const bool is_new = !is_stored && !content.offsets.empty();
  if (is_new) {
    if (!has_moved_groups_) return await_uploads(std::move(content), checksum);
    // Their objects are being overwritten or deleted, so not even a survey is waited for.
    gate_.limit(content.offsets);
    return save_passed(checksum);
  }
  gate_.pass({content.offsets, read_at_, read_changes_});
  if (checksum != saved_checksum_) return write(std::move(content), checksum);
  note_stored(checksum);
  if (context_->now() < check_due_) return end({});
  // A late request of an earlier coordinator, or of this one, may have brought older offsets back.
  auto on_header = [this, content = std::move(content), checksum](const result<bytes>& header) mutable {
    if (!header && header.error().code != ec::not_found) return end(header.error());
    if (!header || !same_bytes(*header, saved_header_)) {
      context_->env->bucket->groups().note_change(partition_, context_->now());
      return write(std::move(content), checksum);
    }
    check_due_ = context_->now() + context_->check_interval();
    end({});
  };
  context_->store().read(key_, 0, protocol::catalog_header_bytes, callbacks_.of<bytes>(std::move(on_header)));
}

void group_saver::await_uploads(protocol::saved_groups content, uint32_t checksum) {
  survey_->request(callbacks_.of<upload_survey::outcome>(
      [this, offsets = std::move(content.offsets), checksum](const result<upload_survey::outcome>& uploads) {
        gate_.advance({offsets, read_at_, read_changes_}, **uploads);
        save_passed(checksum);
      }));
}

void group_saver::save_passed(uint32_t newest_checksum) {
  const auto& passed = gate_.passed();
  if (!passed) return end({});
  protocol::saved_groups content{no_timestamp, passed->offsets};
  const auto checksum = checksum_of_offsets(protocol::encode_saved_groups(content));
  if (checksum != newest_checksum) { // the status goes on saying that newer ones wait
    read_at_ = passed->at;
    read_changes_ = passed->changes;
  }
  if (checksum != saved_checksum_) return write(std::move(content), checksum);
  note_stored(checksum);
  end({});
}

void group_saver::read_stored(protocol::saved_groups content, size_t size) {
  auto done = [this, content](result<stored_groups> stored) {
    if (!stored) return attempts_.end(*context_, stored.error());
    if (stored->own) stored->own->written = no_timestamp;
    if (!stored->is_damaged)
      stored_checksum_ =
          checksum_of_offsets(protocol::encode_saved_groups(stored->own.value_or(protocol::saved_groups{})));
    if (!std::exchange(is_seeded_, true)) seed_gate(std::move(*stored));
    decide(content);
  };
  reader_.read(content.offsets, size, std::move(done));
}

// Offsets that the bucket has need not wait. A lost object is not replaced by an empty one, which would hide the loss.
void group_saver::seed_gate(stored_groups stored) {
  has_moved_groups_ = !stored.moved.empty();
  if (!stored.own && !has_moved_groups_) return;
  auto offsets = std::move(stored.moved);
  if (stored.own) offsets.insert(offsets.end(), stored.own->offsets.begin(), stored.own->offsets.end());
  const auto since = context_->env->bucket->groups().of(partition_).waiting_since;
  gate_.pass({std::move(offsets), since.value_or(read_at_), protocol::offsets_reading::unknown_changes});
}

void group_saver::compare(uint32_t checksum) {
  constexpr int pause_per_reading = 10; // so that this takes a small share of the coordinator's time
  differs_ = is_rewound_ || checksum != stored_checksum_;
  if (!differs_) note_stored(checksum);
  compare_due_ =
      context_->now()
      + std::min<duration>(pause_per_reading * (context_->now() - read_at_), std::chrono::seconds{10});
  attempts_.end(*context_, {});
}

void group_saver::note_stored(uint32_t checksum) {
  stored_checksum_ = checksum;
  differs_ = is_rewound_ = false;
  context_->env->bucket->groups().note_saved(partition_, epoch_, read_changes_, read_at_);
}

void group_saver::write(protocol::saved_groups content, uint32_t checksum) {
  if (!catalogs_->watch().has_permit()) return attempts_.end(*context_, {});
  content.written = context_->env->time->wall();
  auto encoded = protocol::encode_saved_groups(content);
  saved_header_.assign(encoded.begin(), encoded.begin() + protocol::catalog_header_bytes);
  // Late requests are likely after a failover or a failure, so the next round checks.
  const bool was_saved = std::exchange(saved_checksum_, std::nullopt).has_value();
  check_due_ = context_->now() + (was_saved ? context_->check_interval() : duration{0});
  context_->store().overwrite(key_, bytes::take(std::move(encoded)),
                              callbacks_.of<void>([this, checksum](const result<void>& written) {
                                stored_checksum_.reset();
                                if (written) saved_checksum_ = checksum;
                                if (written) note_stored(checksum);
                                end(written);
                                if (written && std::exchange(has_moved_groups_, false))
                                  due_ = context_->now();
                              }));
}

void group_saver::end(const result<void>& outcome) {
  attempts_.end(*context_, outcome);
  if (!outcome) return;
  const auto interval = context_->env->bucket->settings().interval;
  due_ = context_->now() + (gate_.blocked_by() ? waiting_pause() : interval);
}

void group_savers::advance() {
  const auto* topic = context_->routes->find(offsets_topic);
  if (topic == nullptr || catalogs_->rehearses()) return savers_.clear();
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const partition_id partition{static_cast<int32_t>(i)};
    const auto& route = topic->partitions[i];
    if (const auto known = savers_.find(partition);
        known != savers_.end() && (route.coordinator == nullptr || known->second.epoch() != route.epoch))
      savers_.erase(known);
    if (route.coordinator != nullptr)
      savers_.try_emplace(partition, *context_, *catalogs_, survey_, partition, route)
          .first->second.advance();
  }
  survey_.advance();
}

std::set<partition_id> group_savers::with_stored_offsets() const {
  std::set<partition_id> out;
  for (const auto& [partition, saver] : savers_)
    if (saver.has_stored_offsets()) out.insert(partition);
  return out;
}

std::optional<error> group_savers::problem() const {
  for (const auto& [partition, saver] : savers_)
    if (auto problem = saver.problem()) return problem;
  return std::nullopt;
}

std::optional<error> group_savers::delay() const {
  for (const auto& [partition, saver] : savers_)
    if (auto delay = saver.delay()) return delay;
  return std::nullopt;
}

} // namespace pessoa::actors
