#include "services/mirror/foreign_schemas.hpp"

#include "schema/batch/record_batch.hpp"
#include "schema/batch/stored_batches.hpp"
#include "schema/internal_topics.hpp"
#include "services/mirror/log_comparison.hpp"
#include "services/mirror/partition_check.hpp"
#include "services/registry/store/provenance_notes.hpp"

namespace pessoa::mirror {

namespace {

result<void> fold_changes(const bytes& request, registry::store_state& state) {
  PESSOA_TRY(const auto batches, split_stored_batches(request));
  for (const auto& batch : batches) {
    if (batch.header.record_count == 0) continue;
    PESSOA_TRY(auto reader, batch_reader::open(batch.data));
    for (;;) {
      PESSOA_TRY(const auto next, reader.next());
      if (!next) break;
      PESSOA_TRY(const auto change,
                 registry::decode_change(as_text(next->record.value.value_or(byte_view{}))));
      if (change) state.apply(*change);
    }
  }
  return {};
}

// Empty if the source shows none.
client::result<registry::store_state> read_source_store(mirror_context& mirror,
                                                        const source_metadata& source) {
  registry::store_state state;
  const auto* topic = find_source_topic(source, std::string{schemas_topic});
  if (topic == nullptr || topic->partitions.empty()) return state;
  for (int64_t from = 0;;) {
    PESSOA_TRY(const auto read, read_at_source(mirror, place_in(*topic, 0), from));
    if (read.requests.empty()) return state;
    for (const auto& request : read.requests)
      PESSOA_CHECK(fold_changes(request, state));
    from = read.end;
  }
}

} // namespace

client::result<void> note_mirrored_ids(mirror_context& mirror, const source_metadata& source) {
  const auto own = mirror.destination.topic(schemas_topic);
  if (!own || own->restoring) return {};
  std::vector<registry::set_provenance> notes;
  {
    const std::lock_guard lock{mirror.mutex};
    for (const auto& each : mirror.copies)
      notes.push_back({each.second.front()->topic->info.id, {}});
  }
  if (notes.empty()) return {};
  PESSOA_TRY(const auto other, read_source_store(mirror, source));
  registry::store store{mirror.destination};
  const auto range = store.read([&](const registry::store_view& view) {
    return registry::outcome{registry::compare_ids(view.state, other)};
  });
  if (!range) return range.error().to_error();
  for (auto& note : notes)
    note.known.ranges = {*range};
  const auto noted = registry::add_provenance(store, notes);
  if (!noted) return noted.error().to_error();
  return {};
}

} // namespace pessoa::mirror
