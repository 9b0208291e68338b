#include "client/backup_access.hpp"

#include "client/backup/batch_calls.hpp"
#include "client/backup/cut_taking.hpp"
#include "client/call_admin.hpp"
#include "client/rpc/group_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/sought_epochs.hpp"
#include "schema/mirror_report.hpp"
#include "schema/wire/access_codec.hpp"

namespace pessoa::client {

namespace {

// Leaders do not answer consumers during a restore, but its records are written, so the present epoch covers them all. Offsets
// in a topic from a bucket, which is its own origin, need none: no election can lose the records before them.
result<void> add_restored_epochs(const cluster& of, std::vector<sought_offset>& wanted) {
  topic_info topic;
  for (auto& each : wanted) {
    if (each.epoch >= 0) continue;
    if (topic.name != each.at.topic) {
      PESSOA_TRY(topic, of.topic(each.at.topic));
    }
    const bool is_from_bucket = !topic.origins.empty() && topic.origins.front().id == topic.id;
    const auto index = static_cast<size_t>(each.at.partition);
    if (topic.restoring && !topic.mirror && !is_from_bucket && index < topic.partitions.size())
      each.epoch = topic.partitions[index].epoch;
  }
  return {};
}

} // namespace

result<std::unique_ptr<held_cluster>> held_cluster::begin(const cluster& on) {
  auto hold = std::make_shared<backup_hold>(*on.internals()->core);
  PESSOA_CHECK(on.internals()->wait<bool>([hold](engine& /*core*/) { return hold->begin(); }));
  return std::make_unique<held_cluster>(on, std::move(hold));
}

held_cluster::~held_cluster() {
  static_cast<void>(
      cluster_.internals()->wait<bool>([hold = hold_](engine& /*core*/) { return hold->end(); }));
}

result<cluster_cut> held_cluster::take_cut(const std::function<bool(const std::string& name)>& selected,
                                           std::chrono::milliseconds timeout) const {
  return cluster_.internals()->wait<cluster_cut>([hold = hold_, selected, timeout](engine& core) {
    return client::take_cut(core, hold, selected, timeout);
  });
}

void held_cluster::release(const topic_info& topic) const {
  if (const auto id = parse_uuid(topic.id))
    cluster_.internals()->run_on_loop([this, id = topic_id{*id}] { hold_->release(id); });
}

bool held_cluster::is_lost() const { return hold_->is_lost(); }

result<void> held_cluster::confirm() const {
  PESSOA_CHECK(
      cluster_.internals()->wait<bool>([hold = hold_](engine& /*core*/) { return hold->confirm(); }));
  return {};
}

result<std::vector<int64_t>> backup_access::offsets(const std::vector<partition_ref>& partitions,
                                                    log_bound bound) const {
  using found = result<std::vector<int64_t>>;
  const auto place = bound == log_bound::start ? place_to_find{at_start{}} : place_to_find{at_end{}};
  std::vector<place_question> asked;
  std::map<std::string, std::string> ids;
  for (const auto& [topic, index] : partitions) {
    asked.push_back({{topic->name, index}, place, bound == log_bound::last_stable});
    ids.emplace(topic->name, topic->id);
  }
  return cluster_.internals()->wait<std::vector<int64_t>>([asked, ids](engine& core) {
    return find_places(core, asked)
        .then([&core, ids](const result<std::vector<place_found>>& places) -> found {
          PESSOA_CHECK(places);
          // The questions went by name, and the metadata never goes back.
          for (const auto& [name, id] : ids) {
            const auto* known = core.metadata().topic(name);
            if (known == nullptr)
              return error{ec::unknown_topic, "topic " + name + " does not exist any more"};
            if (known->info.id != id) return topic_replaced(name);
          }
          std::vector<int64_t> out;
          for (const auto& one : *places)
            out.push_back(one.offset.value_or(0));
          return out;
        });
  });
}

result<committed_batches> backup_access::read(const topic_info& topic, int32_t partition, int64_t from,
                                              uint32_t bytes_max,
                                              const std::vector<aborted_range>& open) const {
  // Without the partitions, of which there may be thousands.
  const topic_info named{topic.name, topic.id, -1, {}, {}};
  PESSOA_TRY(auto fetched, cluster_.internals()->wait<fetched_batches>([=](engine& core) {
    return fetch_batches(core, named, partition, from, bytes_max, open);
  }));
  return committed_part(std::move(fetched), from);
}

result<access_changed> backup_access::export_access() const {
  return call_admin<access_changed>(
      *cluster_.internals(), "reading users and rules", engine::repeat::always,
      [](wire::Admin::Client& to) { return to.exportAccessRequest(); },
      [](engine& /*core*/, auto& answer) -> result<access_changed> {
        PESSOA_TRY(auto all, wire::read_access_change(answer.getAll()));
        return all;
      });
}

result<topic_info> backup_access::begin_restore(const new_topic& topic, uint64_t source,
                                                const std::vector<topic_origin>& origins) const {
  return cluster_.internals()->wait<topic_info>(
      [=](engine& core) { return client::begin_restore(core, topic, source, origins); });
}

result<void> backup_access::restore_batches(const topic_info& topic, int32_t partition, bytes batches) const {
  const topic_info named{topic.name, topic.id, -1, {}, {}};
  PESSOA_CHECK(
      cluster_.internals()->wait<bool>([named, partition, batches = std::move(batches)](engine& core) {
        return client::restore_batches(core, named, partition, batches);
      }));
  return {};
}

result<void> backup_access::finish_restore(const topic_info& topic) const {
  PESSOA_CHECK(cluster_.internals()->wait<bool>(
      [topic](engine& core) { return client::finish_restore(core, topic); }));
  return {};
}

result<void> backup_access::restore_group(const std::string& group,
                                          const std::vector<group_offset>& offsets) const {
  std::vector<sought_offset> wanted;
  for (const auto& [at, committed, metadata] : offsets)
    wanted.push_back({at, committed, metadata});
  if (!is_mirror_group(group)) { // whose offsets are reports, and must not wait for a leader
    add_epochs(cluster_, wanted);
    PESSOA_CHECK(add_restored_epochs(cluster_, wanted));
  }
  PESSOA_CHECK(cluster_.internals()->wait<bool>(
      [group, wanted](engine& core) { return seek_group(core, group, wanted); }));
  return {};
}

} // namespace pessoa::client
