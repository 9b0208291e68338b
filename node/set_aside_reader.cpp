#include "node/set_aside_reader.hpp"

#include "persistence/commit/journal_marker.hpp"
#include "persistence/commit/journal_recovery.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/log/log_directory.hpp"
#include "persistence/log/set_aside.hpp"
#include "protocol/archive/object_format.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/batch/marker.hpp"

#include <algorithm>
#include <filesystem>

namespace pessoa::node {

namespace {

using persistence::set_aside_store;

result<void> load(persistence::storage_env& disk, const std::string& data, set_aside_store& store) {
  PESSOA_TRY(auto kind, persistence::data_directory::inspect(disk, data));
  if (kind != persistence::directory_kind::known)
    return error{ec::invalid_argument, data + " holds no node: give --data the data directory of one"};
  return store.load();
}

enum class transaction_outcome : uint8_t { committed, aborted, undecided };

// The transactions of an entry, as far as its own markers decide them.
class transaction_outcomes {
public:
  // In the order of offsets.
  void add(const batch_header& header, byte_view batch) {
    // A damaged batch may have been the marker of any open transaction.
    if (std::exchange(next_, header.next_offset()) != header.base_offset) open_.clear();
    if (const auto marker = read_marker(batch)) {
      if (const auto first = open_.extract(marker->producer))
        decided_[{marker->producer, header.base_offset}] = {first.mapped(), marker->commit};
    } else if (header.transactional()) {
      open_.emplace(header.producer, header.base_offset);
    }
  }

  [[nodiscard]] transaction_outcome of(const batch_header& header) const {
    if (!header.transactional()) return transaction_outcome::committed;
    const auto found = decided_.lower_bound({header.producer, header.base_offset});
    if (found == decided_.end() || found->first.first != header.producer
        || found->second.first > header.base_offset)
      return transaction_outcome::undecided;
    return found->second.commit ? transaction_outcome::committed : transaction_outcome::aborted;
  }

private:
  struct decision {
    offset first;
    bool commit = false;
  };

  offset next_ = no_offset;
  std::map<producer_id, offset> open_;                         // the first offset of each
  std::map<std::pair<producer_id, offset>, decision> decided_; // by producer and marker
};

result<void> visit_records(byte_view batch, transaction_outcome outcome, const set_aside_visitor& visit,
                           set_aside_summary& out) {
  PESSOA_TRY(auto reader, batch_reader::open(batch));
  for (;;) {
    PESSOA_TRY(auto next, reader.next());
    if (!next) return {};
    if (out.records++ == 0) out.first_offset = next->at;
    out.end_offset = next->at + 1;
    if (outcome == transaction_outcome::undecided) {
      ++out.undecided_records;
      next->record.headers.push_back({"pessoa.transaction", as_bytes(std::string_view{"undecided"})});
    }
    if (visit) visit(out, next->at, next->record);
  }
}

void visit_batch(const batch_header& header, byte_view batch, transaction_outcome outcome,
                 const set_aside_visitor& visit, set_aside_summary& out) {
  out.bytes += batch.size();
  if (header.record_count <= 0 || header.control()) return;
  if (outcome == transaction_outcome::aborted)
    out.aborted_records += static_cast<uint64_t>(header.record_count);
  else if (!visit_records(batch, outcome, visit, out))
    out.damaged_bytes += batch.size();
}

// All outcomes in an object are final.
result<void> visit_block(const bytes& data, const protocol::block_entry& entry,
                         const set_aside_visitor& visit, set_aside_summary& out) {
  PESSOA_TRY(const auto block, protocol::decode_block(data, entry));
  const aborted_batches aborted{block.aborted};
  for (auto rest = block.batches.view(); !rest.empty();) {
    PESSOA_TRY(const auto header, parse_batch_header(rest));
    visit_batch(header, rest.first(header.size()),
                aborted.contains(header) ? transaction_outcome::aborted : transaction_outcome::committed,
                visit, out);
    rest = rest.subspan(header.size());
  }
  return {};
}

// Returns how many bytes are damaged.
using batch_source = std::function<result<uint64_t>(const persistence::batch_visitor&)>;

result<set_aside_summary> read_records(const batch_source& read, set_aside_summary out,
                                       const set_aside_visitor& visit) {
  transaction_outcomes outcomes;
  PESSOA_CHECK(read([&](const batch_header& header, byte_view batch) { outcomes.add(header, batch); }));
  PESSOA_TRY(auto damaged, read([&](const batch_header& header, byte_view batch) {
               visit_batch(header, batch, outcomes.of(header), visit, out);
             }));
  out.damaged_bytes += damaged;
  return out;
}

result<set_aside_summary> read_entry(const set_aside_store& store, const set_aside_store::entry& entry,
                                     const set_aside_visitor& visit) {
  return read_records([&](const persistence::batch_visitor& each) { return store.read(entry, each); },
                      {entry.name, store.topic_of(entry), entry.key.index}, visit);
}

// By the last clean stop, the names of the segments, and the marks of the indexes.
result<offset> durable_end_of(const persistence::log_directory& folder, const persistence::log_state& state) {
  offset durable_end{0};
  PESSOA_TRY(const auto names, folder.env().list_directory(folder.path()));
  for (const auto& name : names) {
    if (const auto base = persistence::parse_file_name(name, persistence::segment_suffix))
      durable_end = std::max(durable_end, *base);
    if (const auto base = persistence::parse_file_name(name, persistence::index_suffix))
      durable_end =
          std::max(durable_end, folder.segment_at(*base)->index().durable_mark().value_or(offset{0}));
  }
  if (const auto checkpoint = folder.read_checkpoint(state.generation); checkpoint && *checkpoint)
    durable_end = std::max(durable_end, (*checkpoint)->log_end);
  return state.truncating ? std::min(durable_end, state.truncated_to) : durable_end;
}

result<set_aside_summary> read_partition(persistence::storage_env& disk, const std::string& data,
                                         const partition_key& key, const set_aside_visitor& visit) {
  // For its lock: a running node changes the files.
  PESSOA_TRY(const auto directory, persistence::data_directory::open(disk, data));
  auto found = persistence::journal_recovery::read(disk, directory->journal_path());
  if (!found && found.error().code != ec::not_found) return found.error();
  auto journal = found ? std::move(*found) : persistence::journal_recovery{};
  const bool journal_is_missing =
      journal.empty() && persistence::journal_marker{disk, directory->journal_path()}.exists();
  const auto frames = journal.take(key);
  set_aside_summary out{to_string(key), to_string(key.topic), key.index};
  out.journal_is_damaged = journal_is_missing || frames.damage || !frames.lost.empty() || journal.dropped();
  const persistence::log_directory folder{disk, directory->partition_path(key), key};
  if (const auto files = disk.list_directory(folder.path());
      files && files->empty() && frames.entries.empty())
    return error{ec::not_found,
                 folder.path() + " is empty: look for its records on another node or in a backup"};
  auto state = folder.read_state();
  if (!state) state = persistence::log_state{};
  out.is_folder = true;
  // From its local start on, a log has a batch for every offset, even after compaction.
  const auto start = state->local_start();
  uint64_t lost = 0;
  offset next = start;
  const auto skip_to = [&](offset at) { lost += static_cast<uint64_t>(std::max(at, next) - next); };
  const auto read = [&](const persistence::batch_visitor& each) {
    next = start;
    lost = 0;
    return persistence::read_intact_batches(disk, folder.path(), key, frames,
                                            [&](const batch_header& header, byte_view batch, timestamp) {
                                              skip_to(header.base_offset);
                                              next = std::max(next, header.next_offset());
                                              each(header, batch);
                                            });
  };
  PESSOA_TRY(auto summary, read_records(read, std::move(out), visit));
  PESSOA_TRY(const auto durable_end, durable_end_of(folder, *state));
  skip_to(durable_end);
  summary.lost_offsets = lost;
  summary.missing_offsets = static_cast<uint64_t>(start.value());
  return summary;
}

} // namespace

result<std::vector<set_aside_summary>> list_set_aside(const std::string& data) {
  auto disk = persistence::make_posix_storage_env();
  set_aside_store store{*disk, data};
  PESSOA_CHECK(load(*disk, data, store));
  std::vector<set_aside_summary> out;
  for (auto& entry : store.entries()) {
    auto summary = read_entry(store, entry, {});
    if (!summary && summary.error().code == ec::not_found) continue; // retention has removed it meanwhile
    PESSOA_CHECK(summary);
    out.push_back(std::move(*summary));
  }
  return out;
}

result<set_aside_summary> read_set_aside(const std::string& data, std::string file,
                                         const set_aside_visitor& visit) {
  auto disk = persistence::make_posix_storage_env();
  set_aside_store store{*disk, data};
  PESSOA_CHECK(load(*disk, data, store));
  while (file.ends_with('/'))
    file.pop_back();
  auto name = file.substr(file.rfind('/') + 1);
  for (auto& entry : store.entries())
    if (entry.name == name) return read_entry(store, entry, visit);
  std::filesystem::path folder{file};
  if (!persistence::parse_partition_name(name)) folder = folder.parent_path();
  if (const auto key = persistence::parse_partition_name(folder.filename().string())) {
    // A path from a node's message may not exist where this command runs.
    std::error_code ignored;
    if (folder.has_parent_path() && exists(folder, ignored)
        && !equivalent(folder, std::filesystem::path{data} / "topics" / folder.filename(), ignored))
      return error{ec::invalid_argument,
                   folder.string() + " is not in " + data + "/topics: give --data the directory that has it"};
    return read_partition(*disk, data, *key, visit);
  }
  return error{ec::not_found, "nothing is set aside as " + pessoa::quoted(name) + ": "
                                  + cited("pessoa set-aside --data " + shell_word(data))
                                  + " lists the names, and " + data
                                  + "/topics has the folders of the partitions"};
}

result<set_aside_summary> read_downloaded_object(const std::string& file, const bytes& content,
                                                 const set_aside_visitor& visit) {
  const auto header = protocol::decode_object_header(content);
  if (!header)
    return error{header.error().code, file + " is no readable object of a bucket: " + header.error().message,
                 header.error().reason};
  set_aside_summary out{file, to_string(header->key.topic), header->key.index};
  for (const auto& entry : header->blocks) {
    const auto position = header->encoded_size() + entry.position;
    if (position + entry.size > content.size()
        || !visit_block(content.slice(position, entry.size), entry, visit, out))
      out.damaged_bytes += entry.size;
  }
  return out;
}

} // namespace pessoa::node
