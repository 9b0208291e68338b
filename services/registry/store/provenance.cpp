#include "services/registry/store/provenance.hpp"

#include "services/registry/store/schema_cache.hpp"
#include "services/registry/store/topic_guards.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace {

// For records whose store nobody could compare with this one.
bool is_presumed_shared(const store_state& state, int32_t id, const client::topic_info& topic) {
  const auto& entry = state.about(id);
  // It may have been imported.
  if (entry.origin == id_origin::unknown)
    return !topic.mirror || !subject_of_other_topic(state, id, topic.name);
  return entry.origin == id_origin::imported
         && (!topic.mirror || entry.source_cluster == 0 || entry.source_cluster == mirrored_cluster(topic));
}

bool is_shared(const foreign_range& range, int32_t id) {
  return id <= range.last_shared_id && !range.differing_ids.contains(id);
}

// Whether the mirror or the restore that has brought the topic has also brought the id.
bool has_come_with(const id_entry& id, const client::topic_info& topic, const client::topic_info& store) {
  if (store.restore_source == 0 || mirrored_cluster(store) != mirrored_cluster(topic)) return false;
  // A restore from a backup leaves a note unless it brings the store.
  if (!topic.mirror && topic.restore_source != store.restore_source) return true;
  return store.origins.empty() || store.origins.front().ends.empty()
         || id.offset < store.origins.front().ends.front();
}

} // namespace

void record_prefix::extend_to(const std::vector<int64_t>& ends) {
  is_all_ |= ends.empty();
  ends_.resize(std::max(ends_.size(), ends.size()));
  for (size_t i = 0; i < ends.size(); ++i)
    ends_[i] = std::max(ends_[i], ends[i]);
}

bool record_prefix::contains(int32_t partition, int64_t offset) const {
  const auto index = static_cast<size_t>(partition);
  return is_all_ || (index < ends_.size() && offset < ends_[index]);
}

uint32_t mirrored_cluster(const client::topic_info& topic) {
  return topic.mirror ? static_cast<uint32_t>(topic.restore_source >> 32U) : 0;
}

record_prefix find_foreign_records(const store_state& state, int32_t id, const client::topic_info& topic,
                                   const client::topic_info& store_topic) {
  const auto copied = topic.origins.empty() ? std::vector<int64_t>{} : topic.origins.front().ends;
  record_prefix out;
  const auto add = [&](const topic_provenance& known, const std::vector<int64_t>& all) {
    if (known.is_trusted == false || known.foreign_ids.contains(id)) out.extend_to(all);
    if (known.is_trusted) return;
    for (const auto& range : known.ranges)
      if (!is_shared(range, id) && (range.is_compared || !is_presumed_shared(state, id, topic)))
        out.extend_to(range.ends.empty() ? copied : range.ends);
  };
  const auto& own = state.provenance_of(topic.id);
  add(own, {});
  add(state.provenance_of(topic.name), {});
  if (own.is_trusted || topic.origins.empty()) return out;
  if (topic.mirror) add(state.provenance_of(topic.origins.front().id), copied);
  // A topic from a bucket keeps its id, so its notes are older than that restore.
  const bool is_compared =
      topic.origins.front().id != topic.id && std::ranges::any_of(own.ranges, &foreign_range::is_compared);
  if (!is_compared && !has_come_with(state.about(id), topic, store_topic)
      && !is_presumed_shared(state, id, topic))
    out.extend_to(copied);
  return out;
}

bool is_of_topic(const store_state& state, int32_t id, const std::string& topic) {
  for (const bool keys : {false, true})
    for (const auto& each : state.subject(guarded_part{topic, keys}.subject()).versions)
      if (each.second.id == id) return true;
  return false;
}

std::optional<std::string> subject_of_other_topic(const store_state& state, int32_t id,
                                                  const std::string& topic) {
  if (is_of_topic(state, id, topic)) return std::nullopt;
  const auto versions = state.versions_with_id(id, true);
  const auto is_free = [](const subject_version& each) { return !guarded_part::of_subject(each.subject); };
  if (versions.empty() || std::ranges::any_of(versions, is_free)) return std::nullopt;
  return versions.front().subject;
}

bool are_alike(const parsed_schema& one, const parsed_schema& other) {
  return one.format() == other.format() && one.outline(leeway::generated) == other.outline(leeway::generated);
}

foreign_range compare_ids(const store_state& own, const store_state& other) {
  foreign_range out{{}, std::min(own.highest_id(), other.highest_id()), {}, !other.schemas().empty()};
  schema_cache own_cache, other_cache;
  const auto is_same = [&](int32_t id) {
    if (!own.schemas().contains(id) || !other.schemas().contains(id)) return false;
    const auto &here = own.schemas().at(id), &there = other.schemas().at(id);
    if (here == there || here.references != there.references) return here == there;
    const auto one = own_cache.parsed(own, id), another = other_cache.parsed(other, id);
    return one && another && are_alike(**one, **another);
  };
  for (const auto* state : {&own, &other})
    for (const auto& each : state->schemas())
      if (each.first <= out.last_shared_id && !is_same(each.first)) out.differing_ids.insert(each.first);
  const auto differs = [&](const reference& to) { return !is_shared(out, to.id); };
  for (bool has_grown = true; std::exchange(has_grown, false);)
    for (const auto& [id, schema] : own.schemas())
      if (is_shared(out, id) && std::ranges::any_of(schema.references, differs))
        has_grown = out.differing_ids.insert(id).second;
  return out;
}

std::vector<step> steps_to_add(const store_state& state, const std::vector<set_provenance>& notes) {
  std::vector<step> steps;
  for (const auto& [topic, more] : notes) {
    auto known = state.provenance_of(topic);
    // A mirror's comparison replaces its last one.
    std::erase_if(known.ranges, [&ranges = more.ranges](const foreign_range& old) {
      return std::ranges::any_of(ranges, [&](const foreign_range& next) {
        return next == old || (next.ends.empty() && old.ends.empty());
      });
    });
    known.ranges.insert(known.ranges.end(), more.ranges.begin(), more.ranges.end());
    known.foreign_ids.insert(more.foreign_ids.begin(), more.foreign_ids.end());
    if (known != state.provenance_of(topic)) steps.emplace_back(set_provenance{topic, std::move(known)});
  }
  return steps;
}

} // namespace pessoa::registry
