#include "actors/controller/metadata_log.hpp"

#include "persistence/log/log_extents.hpp"
#include "schema/probes.hpp"
#include "schema/wire/metadata_codec.hpp"
#include "schema/wire/metadata_snapshot.hpp"

#include <algorithm>

namespace pessoa::actors {

partition_key metadata_key() {
  topic_id::bytes_type raw{};
  raw[15] = 1;
  return {topic_id{raw}, partition_id{0}};
}

namespace {

constexpr size_t read_bytes = 1 << 20;
constexpr node_id founder{1};

std::optional<voters_changed> voters_in(const std::vector<metadata_record>& records) {
  std::optional<voters_changed> out;
  for (auto& record : records)
    if (auto* said = std::get_if<voters_changed>(&record)) out = *said;
  return out;
}

result<void> append_batches(const bytes& batches, metadata_log& into) {
  for (size_t at = 0; at < batches.size();) {
    PESSOA_TRY(auto header, parse_batch_header(batches.view().subspan(at)));
    if (header.size() > batches.size() - at)
      return error{ec::corrupt_data, "metadata log: a batch is cut short"};
    auto batch = batches.slice(at, header.size());
    at += header.size();
    PESSOA_TRY(auto records, decode_proposal(batch));
    if (static_cast<int64_t>(records.size()) != header.next_offset() - header.base_offset)
      return error{ec::corrupt_data, "metadata log: a batch does not have one record for each offset"};
    into.entries.push_back(
        {header.base_offset, header.next_offset(), header.epoch, std::move(batch), voters_in(records)});
    into.records.insert(into.records.end(), std::make_move_iterator(records.begin()),
                        std::make_move_iterator(records.end()));
  }
  return {};
}

result<metadata_state> read_state(persistence::snapshot_files& files, offset end) {
  PESSOA_TRY(auto data, files.read(end));
  PESSOA_TRY(auto state, decode_state(std::move(data)));
  if (state.snapshot.end == end) return state;
  return error{ec::corrupt_data, "it ends at " + std::to_string(state.snapshot.end.value())};
}

result<void> find_state(metadata_log& into) {
  PESSOA_TRY(auto ends, into.snapshots->list());
  for (auto end = ends.rbegin(); end != ends.rend(); ++end) {
    auto state = read_state(*into.snapshots, *end);
    if (state) {
      into.state = std::move(*state);
      return {};
    }
    into.damage.push_back(into.snapshots->path(*end) + ": " + to_string(state.error()));
  }
  return {};
}

// The term that wrote the record before `end`. Requires: the log has it.
leader_epoch term_before(const persistence::partition_log& log, offset end) {
  auto term = no_epoch;
  for (auto& began : log.lineage())
    if (began.start < end) term = began.epoch;
  return term;
}

// The log goes on behind the snapshot. It does not yet when the installation of one was interrupted.
result<void> put_behind(const protocol::raft_snapshot& snapshot, persistence::partition_log& log) {
  auto start = log.log_start(), end = log.log_end();
  if (start == snapshot.end) return {};
  if (start < snapshot.end && snapshot.end <= end && term_before(log, snapshot.end) == snapshot.last_term)
    return {};
  if (start > snapshot.end)
    return error{ec::corrupt_data, "the metadata log begins at " + std::to_string(start.value())
                                       + ", and the newest snapshot that can be read ends at "
                                       + std::to_string(snapshot.end.value())
                                       + ": let this node join again, with an empty data directory"};
  PESSOA_PROBE("metadata_log_begins_anew");
  if (end > snapshot.end) PESSOA_CHECK(log.truncate(start));
  return log.begin_anew(snapshot.end);
}

} // namespace

voters_changed voters_of(const protocol::metadata_image& image) {
  if (!image.voters().voters.empty()) return image.voters();
  return {{{founder, directory_id{}}}, {}};
}

result<protocol::metadata_image> image_at_end(const metadata_log& opened) {
  auto image = opened.state.image;
  for (const auto& record : opened.records)
    PESSOA_CHECK(image.apply(record, image.last() + 1));
  return image;
}

bytes encode_state(const protocol::metadata_image& image, leader_epoch last_term) {
  return bytes::take(wire::encode_snapshot({offset{image.last().value() + 1}, last_term, image.summary()}));
}

result<metadata_state> decode_state(bytes data) {
  PESSOA_TRY(auto read, wire::decode_snapshot(data));
  metadata_state out;
  PESSOA_TRY(out.image,
             protocol::metadata_image::restored(read.records, metadata_index{read.end.value() - 1}));
  out.snapshot = {read.end, read.last_term, voters_of(out.image), std::move(data)};
  return out;
}

result<void> install(const protocol::raft_snapshot& snapshot, persistence::snapshot_files& files,
                     persistence::partition_log& log) {
  PESSOA_CHECK(files.write(snapshot.end, snapshot.data));
  PESSOA_CHECK(put_behind(snapshot, log));
  return log.log_end() > snapshot.end ? log.truncate(snapshot.end) : result<void>{};
}

result<metadata_log> open_metadata_log(persistence::storage_env& disk, const std::string& directory,
                                       persistence::commit_service& commits, bool clean_stop,
                                       persistence::recovery_report& report,
                                       const metadata_log_settings& wanted) {
  constexpr int64_t segment_bytes_min = 1024;
  persistence::log_settings settings;
  // Whole segments are removed, so there must be several between two snapshots.
  settings.segment_bytes =
      std::clamp(static_cast<int64_t>(wanted.snapshot_bytes / 2), segment_bytes_min, settings.segment_bytes);
  settings.may_use_reserve = true; // on a full disk topics can be deleted and a node can start (failures S14)
  metadata_log opened;
  opened.cut = wanted.cut;
  settings.extents = wanted.extents;
  auto key = metadata_key();
  auto journal = commits.recovered(key);
  if (wanted.accepts_lost_journal) journal = {.entries = std::move(journal.entries)};
  if (wanted.extents != nullptr) journal.extent = wanted.extents->find(key);
  PESSOA_TRY(opened.log, persistence::partition_log::open(disk, directory, key, settings, clean_stop,
                                                          std::move(journal), report));
  if (report.loss) return error{ec::corrupt_data, "the metadata log has lost data: " + *report.loss};
  opened.snapshots = std::make_shared<persistence::snapshot_files>(disk, directory);
  PESSOA_CHECK(find_state(opened));
  PESSOA_CHECK(put_behind(opened.state.snapshot, *opened.log));
  for (auto at = opened.state.snapshot.end; at < opened.log->log_end();) {
    PESSOA_TRY(auto part, opened.log->read(at, opened.log->log_end(), read_bytes));
    PESSOA_CHECK(append_batches(part.data, opened));
    if (part.first != at || part.next <= at)
      return error{ec::corrupt_data, "metadata log: no batch begins at " + std::to_string(at.value())};
    at = part.next;
  }
  PESSOA_TRY(opened.votes, persistence::vote_file::open(disk, directory + "/vote"));
  return opened;
}

bytes encode_proposal(const std::vector<metadata_record>& records, offset base, leader_epoch term,
                      timestamp now) {
  PESSOA_ASSERT(!records.empty());
  batch_builder builder;
  for (auto& record : records) {
    auto value = wire::encode_metadata(record);
    record_view view;
    view.time = now;
    view.value = byte_view{value};
    builder.add(view);
  }
  auto batch = builder.finish();
  stamp_batch(batch.data(), base, term);
  batch.shrink_to_fit(); // it stays in memory until the next snapshot
  return bytes::take(std::move(batch));
}

result<std::vector<metadata_record>> decode_proposal(byte_view batch) {
  std::vector<metadata_record> out;
  PESSOA_TRY(auto reader, batch_reader::open(batch));
  for (;;) {
    PESSOA_TRY(auto entry, reader.next());
    if (!entry) return out;
    if (!entry->record.value) return error{ec::corrupt_data, "metadata log: a record without value"};
    PESSOA_TRY(auto record, wire::decode_metadata(*entry->record.value));
    out.push_back(std::move(record));
  }
}

persistence::frame_input frame_of(const bytes& batch) {
  return {batch, parse_batch_header(batch).value().max_timestamp};
}

std::optional<voters_changed> voters_in(byte_view batch) {
  auto records = decode_proposal(batch);
  return records ? voters_in(*records) : std::nullopt;
}

} // namespace pessoa::actors
