#include "simulations/workload/group_member.hpp"

#include <algorithm>

namespace pessoa::sim {

using client::topic_partition;

namespace {

place place_of(const topic_partition& at) { return {at.topic, at.partition}; }

} // namespace

group_member::group_member(client_process& in, history& past, group_history& group,
                           group_member_options options)
    : process_(in), history_(past), group_(group), options_(std::move(options)) {}

group_member::~group_member() {
  process_.loop().enter([this] {
    if (!member_) return;
    const client::error why{ec::shutting_down, "the workload is over"};
    for (auto part : {std::static_pointer_cast<client::engine_part>(member_),
                      std::static_pointer_cast<client::engine_part>(consumer_)}) {
      part->end(why);
      process_.core()->remove(part.get());
    }
    member_.reset();
    consumer_.reset();
  });
}

void group_member::start() {
  consumer_ = std::make_shared<client::consumer_engine>(process_.core(), process_.config());
  member_ = std::make_shared<client::group_engine>(process_.core(), process_.config(), [] {});
  process_.core()->add(consumer_);
  process_.core()->add(member_);
  member_->subscribe(options_.topics);
  look();
}

void group_member::leave(std::function<void()> gone) { gone_ = std::move(gone); }

// -- reading ---

void group_member::look() {
  process_.after(around(process_.of().random().workload, options_.pause_mean), [this] {
    tend();
    if (gone_) return say_goodbye();
    auto records = std::make_shared<std::vector<std::pair<place, int64_t>>>();
    // With one record for each pause, a lone member would not catch up before the run ends.
    for (int polls = process_.config().poll_records_max == 1 ? 4 : 1; polls > 0; --polls) {
      auto got = consumer_->take();
      if (!got.ok()) break;
      for (auto& record : *got) {
        records->emplace_back(place{std::string{record.topic}, record.partition}, record.offset);
        history_.read(records->back().first, record.offset, std::string{record.value.value_or("")});
      }
    }
    auto work = records->empty() ? 0 : around(process_.of().random().workload, options_.work_mean);
    process_.after(work, [this, records] {
      for (auto& [at, offset] : *records)
        group_.processed(at, offset);
      look();
    });
  });
}

void group_member::say_goodbye() {
  auto done = processed(all());
  for (auto& position : done)
    (void)group_.sent(process_.name(), place_of(position.at), position.offset);
  process_.run(member_->leave(std::move(done)).then([this](client::result<bool>) { gone_(); }));
}

// -- what the group decides ---

void group_member::tend() {
  member_->polled();
  for (auto& change : member_->take_changes()) {
    if (!change.taken_up.empty()) take_up(change);
    if (!change.given_up.empty()) give_up(change);
  }
  if (process_.of().now() - committed_at_ < options_.commits_apart) return;
  committed_at_ = process_.of().now();
  commit_all();
}

void group_member::take_up(const client::group_change& change) {
  std::vector<std::pair<topic_partition, topic_id>> assigned;
  std::vector<const client::group_position*> fresh;
  for (auto& taken : change.taken_up) {
    if (!parts_.try_emplace(taken.at, part{taken.topic, taken.offset}).second) continue; // it never went
    // Commits acknowledged since the question are not known here; a commit that goes back would show an
    // error.
    group_.told(process_.name(), place_of(taken.at), taken.offset, -1);
    fresh.push_back(&taken);
  }
  for (auto& [at, known] : parts_)
    assigned.emplace_back(at, known.topic);
  consumer_->assign(assigned);
  for (auto* taken : fresh)
    (void)(taken->offset >= 0 ? consumer_->seek(taken->at, taken->offset, taken->epoch)
                              : consumer_->seek(taken->at, client::at_start{}));
}

void group_member::give_up(const client::group_change& change) {
  auto done = change.lost ? std::vector<client::group_position>{} : processed(change.given_up);
  for (auto& position : done)
    (void)group_.sent(process_.name(), place_of(position.at), position.offset);
  std::vector<std::pair<topic_partition, topic_id>> assigned;
  for (auto& at : change.given_up)
    parts_.erase(at);
  for (auto& [at, known] : parts_)
    assigned.emplace_back(at, known.topic);
  consumer_->assign(assigned);
  member_->confirm(change, std::move(done));
}

// -- commits ---

std::vector<topic_partition> group_member::all() const {
  std::vector<topic_partition> out;
  for (auto& [at, known] : parts_)
    out.push_back(at);
  return out;
}

std::vector<client::group_position> group_member::processed(const std::vector<topic_partition>& of) {
  std::vector<client::group_position> out;
  for (auto& at : of) {
    auto known = parts_.find(at);
    if (known == parts_.end()) continue;
    auto position = consumer_->position(at);
    if (position.ok() && *position && **position != known->second.committed)
      out.push_back({at, known->second.topic, **position, false, consumer_->epoch(at, **position)});
  }
  return out;
}

void group_member::commit_all() {
  auto done = processed(all());
  if (done.empty()) return;
  auto sent = std::make_shared<std::vector<group_history::commit>>();
  for (auto& position : done)
    sent->push_back(group_.sent(process_.name(), place_of(position.at), position.offset));
  process_.run(member_->commit(std::move(done)).then([this, sent](client::result<bool> stored) {
    if (!stored.ok()) return; // some of it may be stored
    for (auto& commit : *sent) {
      group_.acknowledged(commit);
      auto known = parts_.find({commit.at.topic, commit.at.partition});
      if (known != parts_.end()) known->second.committed = std::max(known->second.committed, commit.offset);
    }
  }));
}

} // namespace pessoa::sim
