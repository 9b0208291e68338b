#include "persistence/log/transaction_index.hpp"

#include "persistence/log/segment_tail.hpp"
#include "schema/probes.hpp"

namespace pessoa::persistence {

namespace {

constexpr std::string_view markers_file = "markers";
constexpr size_t transaction_file_bytes_max = 256U << 20;
constexpr size_t cached_tables_max = 4;

bool is_same_content(const segment_facts& one, const segment_facts& other) {
  return one.size == other.size && one.end == other.end && one.last_append == other.last_append;
}

result<transaction_table> decode_markers_file(byte_view data) {
  PESSOA_TRY(const auto in, file_reader::open(data, file_kind::markers));
  return transaction_table::decode(in.rest());
}

result<transaction_table> decode_segment_table(byte_view data, const segment_facts& expected) {
  PESSOA_TRY(auto in, file_reader::open(data, file_kind::transactions));
  segment_facts facts;
  facts.size = in.get<uint64_t>();
  facts.end = offset{in.get<int64_t>()};
  facts.last_append = timestamp{in.get<int64_t>()};
  if (!is_same_content(facts, expected)) return error{ec::corrupt_data, "it belongs to other records"};
  return transaction_table::decode(in.rest());
}

} // namespace

result<transaction_table> load_last_markers(const log_directory& directory, const log_state& state,
                                            offset first_base) {
  if (!state.has_transactions()) return transaction_table{};
  auto data = read_whole_file(directory.env(), directory.path_of(markers_file), transaction_file_bytes_max);
  if (!data && data.error().code == ec::not_found && first_base <= state.transactions_from)
    return transaction_table{};
  auto table = data ? decode_markers_file(*data) : result<transaction_table>{data.error()};
  // After a crash the file may already cover segments that are still there.
  if (table) return table->last_markers(first_base);
  if (table.error().code == ec::storage_failed) return table;
  return error{ec::corrupt_data, directory.log_name() + ": file 'markers': " + table.error().message};
}

result<void> save_last_markers(const log_directory& directory, const transaction_table& table) {
  file_writer out{file_kind::markers};
  out.put_rest(table.encode());
  return replace_file(directory.env(), directory.path_of(markers_file), std::move(out).finish());
}

std::string transaction_index::path_of(offset base) const {
  return directory_.path_of(file_name(base, transactions_suffix));
}

// -- reading ---

transaction_index::table_ptr transaction_index::remember(const segment_entry& entry,
                                                         transaction_table table) {
  if (cache_.size() == cached_tables_max) cache_.pop_front();
  cache_.push_back({entry.file, entry.facts, std::make_shared<const transaction_table>(std::move(table))});
  return cache_.back().table;
}

transaction_index::table_ptr transaction_index::find(const segment_entry& entry, const log_state& state) {
  for (const auto& cached : cache_)
    if (cached.file.lock() == entry.file && is_same_content(cached.facts, entry.facts)) return cached.table;
  if (entry.facts.end <= state.transactions_from) return std::make_shared<const transaction_table>();
  const auto data = read_whole_file(directory_.env(), path_of(entry.base()), transaction_file_bytes_max);
  if (!data) return nullptr;
  auto table = decode_segment_table(*data, entry.facts);
  if (!table) return nullptr;
  // Files of earlier releases may repeat ranges of the segments before. librdkafka takes a range that is listed
  // twice for two, and drops committed batches.
  table->forget_aborted_below(entry.base());
  return remember(entry, std::move(*table));
}

result<transaction_table> transaction_index::fold(transaction_table table, const segment_entry& entry,
                                                  offset end) const {
  table.forget_aborted_below(entry.base());
  auto add = [&](const frame_view& view, uint64_t /*position*/, byte_view /*frame*/) {
    if (view.header.base >= end) return false;
    if (view.marker)
      table.add_marker(*view.marker, view.header.base, view.header.append_time);
    else if (view.batch.transactional() && !view.batch.control())
      table.add_batch(view.batch.producer, view.batch.pepoch, view.header.base, view.header.append_time);
    return true;
  };
  PESSOA_TRY(const auto file, entry.file->file());
  PESSOA_TRY(const auto walked, walk_frames(*file, directory_.key(), {0, entry.base(), std::nullopt},
                                            entry.facts.size, walk_depth::heads, add));
  if (walked.defect != frame_defect::none)
    return error{ec::corrupt_data, describe_damage(*entry.file, walked.position, walked.defect)};
  return table;
}

result<transaction_index::table_ptr> transaction_index::at_end_of(const segment_list& segments, size_t index,
                                                                  const log_state& state) {
  const mutex_lock lock{mutex_};
  table_ptr table;
  size_t next = index + 1; // the first segment to fold
  for (; next > 0; --next) {
    table = find(segments[next - 1], state);
    if (table) break;
  }
  if (!table) {
    PESSOA_TRY(auto markers, load_last_markers(directory_, state, segments[0].base()));
    table = std::make_shared<const transaction_table>(std::move(markers));
  }
  for (; next <= index; ++next) {
    PESSOA_PROBE("transaction_index_rebuilt");
    const auto& entry = segments[next];
    PESSOA_TRY(auto folded, fold(*table, entry, entry.facts.end));
    table = remember(entry, std::move(folded));
    if (next + 1 == segments.size()) break;
    entry.file->release();
    (void)write_file(entry, *table); // without it, the next reader folds again
  }
  return table;
}

result<transaction_table> transaction_index::last_markers_below(const segment_list& segments, offset end,
                                                                const log_state& state) {
  const auto index = segments.index_of(end).value_or(0);
  transaction_table table;
  if (index == 0) {
    PESSOA_TRY(table, load_last_markers(directory_, state, segments[0].base()));
  } else {
    PESSOA_TRY(const auto before, at_end_of(segments, index - 1, state));
    table = before->last_markers(segments[index].base());
  }
  if (end <= segments[index].base()) return table;
  PESSOA_TRY(const auto folded, fold(std::move(table), segments[index], end));
  return folded.last_markers(end);
}

result<void> transaction_index::find_aborted(const segment_list& segments, const log_state& state,
                                             offset from, offset end, offset markers_end,
                                             std::vector<aborted_range>& out) {
  for (auto i = segments.index_of(from).value_or(0); i < segments.size() && segments[i].base() < markers_end;
       ++i) {
    PESSOA_TRY(const auto table, at_end_of(segments, i, state));
    table->find_aborted(from, end, out);
    if (table->oldest_open().value_or(segments[i].facts.end) >= end) break;
  }
  std::erase_if(out, [markers_end](auto& range) { return range.marker >= markers_end; });
  return {};
}

// -- writing ---

result<void> transaction_index::write_file(const segment_entry& sealed, const transaction_table& table) {
  file_writer out{file_kind::transactions};
  out.put<uint64_t>(sealed.facts.size);
  out.put<int64_t>(sealed.facts.end.value());
  out.put<int64_t>(sealed.facts.last_append.value());
  out.put_rest(table.encode());
  return replace_file(directory_.env(), path_of(sealed.base()), std::move(out).finish());
}

result<void> transaction_index::save(const segment_entry& sealed, const transaction_table& table) {
  const mutex_lock lock{mutex_};
  return write_file(sealed, table);
}

result<void> transaction_index::remove(offset base) {
  const mutex_lock lock{mutex_};
  std::erase_if(cache_, [base](auto& cached) {
    const auto file = cached.file.lock();
    return !file || file->base() == base;
  });
  return directory_.env().remove_file(path_of(base));
}

result<void> transaction_index::remove_orphans(const segment_list& segments) {
  PESSOA_TRY(const auto names, directory_.env().list_directory(directory_.path()));
  for (const auto& name : names) {
    const auto base = parse_file_name(name, transactions_suffix);
    if (!base) continue;
    const auto index = segments.index_of(*base);
    if (!index || segments[*index].base() != *base || *index + 1 == segments.size())
      PESSOA_CHECK(remove(*base));
  }
  return {};
}

} // namespace pessoa::persistence
