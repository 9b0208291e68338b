#include "services/registry/store/provenance_notes.hpp"

#include "client/backup_access.hpp"
#include "schema/internal_topics.hpp"
#include "services/registry/import/import_plan.hpp"

#include <algorithm>
#include <span>

namespace pessoa::registry {

namespace {

// All are asked at once. One that is denied or deleted fails the request, which is then halved.
void note_present_ends(const client::backup_access& access, std::span<const client::topic_info> topics,
                       std::vector<set_provenance>& notes) {
  std::vector<client::partition_ref> partitions;
  for (const auto& topic : topics)
    for (const auto& each : topic.partitions)
      partitions.push_back({&topic, each.index});
  const auto ends = access.offsets(partitions, client::log_bound::high_watermark);
  if (!ends) {
    if (topics.size() <= 1 || ends.error().code == ec::timed_out) return;
    note_present_ends(access, topics.first(topics.size() / 2), notes);
    return note_present_ends(access, topics.subspan(topics.size() / 2), notes);
  }
  auto next = ends->begin();
  for (const auto& topic : topics) {
    foreign_range range{{next, next + std::ssize(topic.partitions)}};
    next += std::ssize(topic.partitions);
    if (std::ranges::any_of(range.ends, [](int64_t end) { return end > 0; }))
      notes.push_back({topic.id, {{std::move(range)}, {}, {}}});
  }
}

} // namespace

outcome<std::vector<set_provenance>> find_earlier_records(store& schemas) {
  std::vector<set_provenance> notes;
  PESSOA_TRY(const bool is_empty, schemas.read([](const store_view& view) -> outcome<bool> {
    return view.state.schemas().empty();
  }));
  if (!is_empty) return notes;
  auto topics = schemas.cluster().topics();
  if (!topics) return store_failure(topics.error());
  for (const auto& topic : *topics)
    if (topic.mirror && topic.restoring && !is_hidden_topic(topic.name))
      notes.push_back({topic.id, {{foreign_range{}}, {}, {}}});
  std::erase_if(*topics, [](const client::topic_info& topic) {
    return is_hidden_topic(topic.name) || topic.restoring
           || std::ranges::count(topic.partitions, -1, &client::partition_info::leader) > 0;
  });
  if (!topics->empty()) note_present_ends(client::backup_access{schemas.cluster()}, *topics, notes);
  return notes;
}

outcome<registered> register_schema(store& schemas, registration request) {
  PESSOA_TRY(request.earlier_records, find_earlier_records(schemas));
  return schemas.add(request);
}

outcome<> add_provenance(store& schemas, const std::vector<set_provenance>& notes) {
  for (bool has_more = !notes.empty(); has_more;) {
    PESSOA_TRY(has_more, schemas.write([&](const store_view& view) -> outcome<decision<bool>> {
      const auto all = steps_to_add(view.state, notes);
      auto steps = first_change(all);
      const bool leaves_some = steps.size() < all.size();
      return decision<bool>{leaves_some, std::move(steps)};
    }));
  }
  return {};
}

} // namespace pessoa::registry
