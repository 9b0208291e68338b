#include "services/connect/runtime/row_index.hpp"

#include "client/rpc/place_questions.hpp"
#include "schema/row_headers.hpp"

namespace pessoa::connect {

namespace {

constexpr std::hash<std::string_view> hash_text;

// A column that is added without a default comes last, and older records stand for NULL by lacking it.
std::string_view without_trailing_nulls(std::string_view row) {
  if (!row.ends_with('}')) return row;
  row.remove_suffix(1);
  constexpr std::string_view null_member = "\":null";
  while (row.ends_with(null_member)) {
    const auto comma = row.substr(0, row.size() - null_member.size()).rfind(",\"");
    if (comma == std::string_view::npos) break;
    row = row.substr(0, comma);
  }
  return row;
}

template <class Record>
uint64_t hash_row(const Record& record) {
  return (record.value ? hash_text(without_trailing_nulls(*record.value)) : 0)
         ^ (hash_text(captured_row::header_of(record, captured_row::json_nulls_header)) << 1U);
}

} // namespace

result<bool> row_index::poll() {
  if (!reading_ || !reading_->poll()) return false;
  const auto read = reading_->take();
  reading_.reset();
  if (read) return true;
  // Retention may pass the reader, which is no reason to wait for a person.
  if (read.error().code == ec::offset_out_of_range) return unavailable(read.error().message);
  return read.error();
}

void row_index::compare(source_record& row) {
  if (!row.is_compared || row.only_marks || !row.refusal.empty() || row.topic != step_.topic) return;
  auto& record = row.record;
  const auto known = record.key ? rows_.find(hash_text(*record.key)) : rows_.end();
  if (known == rows_.end()) {
    if (step_.lacks_history || !record.key)
      record.headers.push_back({captured_row::maybe_again_header, "true"});
    return;
  }
  const auto hash = hash_row(record);
  const bool is_equal = std::exchange(known->second, hash) == hash; // a computed key may come again
  row.only_marks = is_equal && !step_.writes_equal_rows;
  // Unless only the columns have changed, a difference may be an update that no reader has seen.
  const bool is_repeated = is_equal || (!step_.lacks_changes && !has_computed_keys_);
  record.headers.push_back(
      {is_repeated ? captured_row::again_header : captured_row::maybe_again_header, "true"});
}

client::routine<void> row_index::read_topic() {
  std::unordered_map<uint64_t, uint64_t> of_partition;
  const client::record_visitor note = [&](const client::received& record) {
    if (!captured_row::header_of(record, "lsn").empty())
      writers_.insert(std::string{captured_row::header_of(record, captured_row::source_header)});
    if (record.key && record.value) of_partition[hash_text(*record.key)] = hash_row(record);
    if (record.key && !record.value) of_partition.erase(hash_text(*record.key));
    return result<void>{};
  };
  PESSOA_AWAIT_TRY(const auto found, find_topic(cluster_, step_.topic));
  std::vector<client::place_question> questions;
  for (const auto& partition : found.info.partitions) {
    PESSOA_AWAIT_CHECK(read_up_to(cluster_, found, partition.index, std::nullopt, note));
    rows_.merge(of_partition);
    // A key in two partitions has no latest row.
    for (const auto& twice : of_partition)
      rows_[twice.first] = 0;
    of_partition.clear();
    questions.push_back({{step_.topic, partition.index}, client::at_start{}});
  }
  auto asking = cluster_.call<std::vector<client::place_found>>(
      [questions](client::engine& core) { return find_places(core, questions); });
  PESSOA_AWAIT_TRY(const auto starts, std::move(asking));
  for (const auto& start : starts)
    if (start.offset.value_or(0) > 0) step_.lacks_history = true;
  co_return result<void>{};
}

} // namespace pessoa::connect
