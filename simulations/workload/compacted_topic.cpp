#include "simulations/workload/compacted_topic.hpp"

#include <algorithm>

namespace pessoa::sim {

using client::topic_partition;

namespace {

constexpr uint64_t changes_per_row = 10, rows_alive = 8;

} // namespace

void compacted_topic::fail(const std::string& name, const std::string& what) {
  world_.fail(check, options_.topic + ", key " + name + ": " + what);
}

// -- writing ---

void compacted_topic::start(client_process& in) {
  writer_ = &in;
  auto made = std::make_shared<client::producer_engine>(in.core(), in.config());
  in.core()->add(made);
  made->start([this, made](client::result<void> started) {
    if (started.ok()) {
      producer_ = made;
      return start_readers();
    }
    made->end(started.error());
    writer_->core()->remove(made.get());
    writer_->after(200 * millisecond, [this] { start(*writer_); });
  });
}

// The first record is written once the awaited reader is known to its coordinator.
void compacted_topic::start_readers() {
  const bool has_group = options_.awaits == awaited_reader::group;
  copy_.emplace(
      *writer_, options_.topic, [this](const std::string& name) { return find_last_deletion(name); },
      has_group ? "slow group" : "");
  const auto begin = [this] {
    copy_->start();
    go_on();
  };
  if (has_group) {
    pass_days();
    return copy_->join_group(options_.partitions, begin);
  }
  if (options_.awaits != awaited_reader::queue) return begin();
  worker_.emplace(*writer_, options_.topic).start(begin);
}

void compacted_topic::pass_days() {
  constexpr world_time over_a_day = 25 * 3600 * second;
  writer_->after(2 * second, [this] {
    if (stopped_) return;
    for (auto& node : world_.nodes())
      node.on().jump_wall(over_a_day);
    pass_days();
  });
}

void compacted_topic::stop() {
  stopped_ = true;
  if (worker_) worker_->hurry();
}

void compacted_topic::end() {
  if (writer_ == nullptr) return;
  stopped_ = true; // after a failure it still runs, and entering the loop fires the timers that are due
  writer_->loop().enter([this] {
    if (copy_) copy_->end();
    if (worker_) worker_->end();
    if (!producer_) return;
    producer_->end({ec::shutting_down, "the workload is over"});
    writer_->core()->remove(producer_.get());
    producer_.reset();
  });
  writer_ = nullptr;
}

void compacted_topic::go_on() {
  writer_->after(around(world_.random().workload, options_.pause_mean), [this] {
    if (stopped_) return;
    change_one();
    if (++changes_ % changes_per_row == 0) replace_row();
    go_on();
  });
}

void compacted_topic::change_one() {
  auto& random = world_.random().workload;
  auto name = "key" + std::to_string(between(random, 1, options_.keys));
  if (chance(random, options_.deletions_percent)) return send(name, std::nullopt);
  send(name, new_value(static_cast<size_t>(between(random, 0, options_.padding_max))));
}

void compacted_topic::replace_row() {
  send("row" + std::to_string(++rows_), new_value(0));
  if (rows_ > rows_alive) send("row" + std::to_string(rows_ - rows_alive), std::nullopt);
}

std::string compacted_topic::new_value(size_t padding) {
  return "value" + std::to_string(next_++) + "-" + std::string(padding, 'x');
}

std::optional<int64_t> compacted_topic::find_last_deletion(const std::string& name) const {
  const auto found = keys_.find(name);
  if (!name.starts_with("row") || found == keys_.end()) return std::nullopt;
  for (const auto& [offset, value] : found->second.known)
    if (!value) return offset;
  return std::nullopt;
}

void compacted_topic::send(const std::string& name, const std::optional<std::string>& value) {
  auto& key = keys_[name];
  if (value) key.sent.insert(*value);
  client::record_ref record;
  record.key = name;
  if (value) record.value = *value;
  ++open_;
  auto answered = [this, &key, value](const client::result<client::delivery>& outcome) {
    --open_;
    if (outcome.ok()) {
      key.known[outcome->offset] = value;
      if (options_.awaits != awaited_reader::none) ++awaited_records_;
      if (worker_) worker_->note_written(outcome->partition, outcome->offset);
    } else if (!value) {
      key.deleted_perhaps = key.deleted_perhaps || outcome.error().in_doubt();
    } else if (!outcome.error().in_doubt()) {
      key.refused.insert(*value);
    }
  };
  if (auto taken = producer_->append(options_.topic, record, answered); !taken.ok()) answered(taken.error());
}

// -- the last look ---

void compacted_topic::look(client_process& in, std::function<void()> done) {
  in.run(in.core()->topic(options_.topic).then([this, &in, done](client::result<client::known_topic> topic) {
    if (!topic.ok()) return in.after(200 * millisecond, [this, &in, done] { look(in, done); });
    in.core()->follow(options_.topic);
    auto look = std::make_shared<last_look>();
    look->reader = std::make_shared<client::consumer_engine>(in.core(), in.config());
    in.core()->add(look->reader);
    std::vector<std::pair<topic_partition, topic_id>> all;
    for (auto& partition : topic->info.partitions)
      all.emplace_back(topic_partition{options_.topic, partition.index}, topic->id);
    look->reader->assign(all);
    for (auto& [at, id] : all)
      (void)look->reader->seek(at, client::at_start{});
    find_ends(in, look, *topic, done);
  }));
}

void compacted_topic::find_ends(client_process& in, std::shared_ptr<last_look> look,
                                client::known_topic topic, std::function<void()> done) {
  if (look->ends.size() == topic.info.partitions.size()) return read_on(in, look, done);
  topic_partition at{options_.topic, static_cast<int32_t>(look->ends.size())};
  auto asking = in.core()->ask_leader<client::place_found>(
      "finding an end", client::link_role::consume, at,
      [at](client::link& to, const client::known_topic& known) {
        return client::offset_call(to, known.id, at.partition, client::at_end{});
      });
  in.run(asking.then([=, this, &in](client::result<client::place_found> end) {
    if (!end.ok() || !end->offset)
      return in.after(200 * millisecond, [=, this, &in] { find_ends(in, look, topic, done); });
    look->ends[at] = *end->offset;
    find_ends(in, look, topic, done);
  }));
}

void compacted_topic::read_on(client_process& in, const std::shared_ptr<last_look>& look,
                              const std::function<void()>& done) {
  if (auto got = look->reader->take(); got.ok())
    for (auto& record : *got) {
      auto name = std::string{record.key.value_or("")};
      auto& seen = look->seen[name];
      if (!seen.empty() && seen.rbegin()->first >= record.offset)
        return fail(name, "offset " + std::to_string(record.offset) + " is read after "
                              + std::to_string(seen.rbegin()->first));
      seen[record.offset] = record.value ? std::optional{std::string{*record.value}} : std::nullopt;
    }
  bool all = std::all_of(look->ends.begin(), look->ends.end(), [&](auto& entry) {
    auto position = look->reader->position(entry.first);
    return position.ok() && *position && **position >= entry.second;
  });
  if (!all) return in.after(10 * millisecond, [this, &in, look, done] { read_on(in, look, done); });
  look->reader->end({ec::shutting_down, "all is read"});
  in.core()->remove(look->reader.get());
  if (!history_.any_damaged()) compare(*look);
  done();
}

void compacted_topic::compare(const last_look& look) {
  if (copy_ && copy_->violation()) return world_.fail(table_reader::check, *copy_->violation());
  if (copy_ && copy_->group_violation())
    return world_.fail(table_reader::group_check, *copy_->group_violation());
  for (auto& [name, seen] : look.seen)
    if (!keys_.contains(name)) return fail(name, "nobody has written it");
  for (auto& [name, known] : keys_) {
    auto found = look.seen.find(name);
    compare(name, known, found == look.seen.end() ? decltype(found->second){} : found->second);
    if (world_.failed()) return;
  }
}

void compacted_topic::compare(const std::string& name, const key& known,
                              const std::map<int64_t, std::optional<std::string>>& seen) {
  for (auto& [offset, value] : seen) {
    auto acknowledged = known.known.find(offset);
    if (value && (!known.sent.contains(*value) || known.refused.contains(*value)))
      return fail(name, "offset " + std::to_string(offset)
                            + " holds a value that nobody has written: " + value->substr(0, 30));
    if (acknowledged != known.known.end() && acknowledged->second != value)
      return fail(name, "offset " + std::to_string(offset)
                            + " holds another value than the one that was acknowledged there");
  }
  if (known.known.empty()) return;
  auto& [last, value] = *known.known.rbegin();
  if (seen.contains(last) || (!seen.empty() && seen.rbegin()->first > last)) return;
  // A deletion goes after a while, when all that it deleted has gone.
  if ((!value || known.deleted_perhaps) && seen.empty()) return;
  fail(name, "offset " + std::to_string(last) + " held the last " + (value ? "value" : "deletion")
                 + ", and is gone; " + std::to_string(seen.size()) + " older records are there");
}

} // namespace pessoa::sim
