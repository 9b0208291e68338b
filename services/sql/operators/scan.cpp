#include "services/sql/operators/scan.hpp"

#include "client/core/split_keys.hpp"
#include "services/sql/values/value_codec.hpp"

namespace pessoa::sql {

namespace {

content_finder bind_source(const operator_hooks& hooks, size_t source) {
  if (!hooks.find_content) return {};
  return [&hooks, source](const field& member) { return hooks.find_content(source, member); };
}

} // namespace

scan_operator::scan_operator(const operator_plan& node, const scan_plan& of, run_state& state,
                             std::vector<const order_watch*>& ended)
    : row_operator(node, state), plan_(of), source_(state.planned.sources[of.source]),
      reader_(state.planned, of.source, state.hooks.decode, bind_source(state.hooks, of.source)),
      ended_(ended), memory_(state.memory.open("the table " + source_.topic, "select fewer of its columns")) {
  for (const auto& [slot, column] : of.slots)
    columns_.push_back(column);
}

void scan_operator::add(const client::received& record) {
  source_.is_table ? add_to_table(record) : add_to_stream(record);
}

void scan_operator::fail(record_origin origin, std::string reason, int64_t weight) const {
  state_.hooks.on_failure({describe(source_.topic, origin), std::move(reason)}, weight);
}

void scan_operator::add_to_stream(const client::received& record) {
  if (!record.value) {
    ++tombstones_;
    return;
  }
  try {
    if (!reader_.read(record, scratch_)) return;
  } catch (const data_error& e) {
    return fail(scratch_.origin, e.what(), 1);
  }
  for (const auto& [slot, column] : plan_.slots)
    state_.columns[column] = std::move(scratch_.columns[slot]);
  state_.place_record(plan_.source, scratch_.origin);
  out_->push(1);
}

scan_operator::version scan_operator::read_version(const client::received& record) {
  const record_origin origin{record.partition, record.offset};
  if (!record.value) reader_.note_deleted_row(*record.key);
  try {
    if (!record.value || !reader_.read(record, scratch_)) return {};
  } catch (const data_error& e) {
    return {e.what(), origin, version::state::bad};
  }
  buffer_.clear();
  for (const auto& [slot, column] : plan_.slots)
    append_value(buffer_, scratch_.columns[slot]);
  return {buffer_, origin, version::state::live};
}

void scan_operator::add_to_table(const client::received& record) {
  if (!record.key)
    return fail({record.partition, record.offset}, "it has no key, which a table's row needs", 1);
  if (!state_.planned.ends) return add_to_view(record);
  const auto [slot, is_new] = rows_.insert(*record.key);
  if (is_new) memory_.grow(rows_.bytes_for(*record.key));
  if (const auto former = replace(rows_[slot], record))
    memory_.resize(heap_bytes(former->bytes), heap_bytes(rows_[slot].latest.bytes));
}

// Returns the former version, unless the row is the same.
std::optional<scan_operator::version> scan_operator::replace(table_row& stored,
                                                             const client::received& record) {
  auto& [latest, places] = stored;
  places.add(record.partition, record.value.has_value());
  if (places.is_split())
    throw query_failure{
        client::split_key_error(client::key_scope::of_table(source_.topic), record.key, places)};
  auto next = read_version(record);
  if (next.is == version::state::live && latest.is == next.is && latest.bytes == next.bytes)
    return std::nullopt;
  return std::exchange(latest, std::move(next));
}

void scan_operator::add_to_view(const client::received& record) {
  const auto key = record.key.value_or("");
  const auto stored = live_rows_.find(key);
  auto present = stored ? table_row::decode(*stored) : table_row{};
  const auto former = replace(present, record);
  if (!former) return;
  buffer_.clear();
  present.encode(buffer_);
  live_rows_.put(key, {}, buffer_);
  if (present.latest.is == version::state::absent) absent_.put(key, {}, {});
  // The new row comes first, so that a group or a match does not vanish in between.
  emit(present.latest, 1);
  emit(*former, -1);
}

void scan_operator::table_row::encode(std::string& out) const {
  for (const int64_t each :
       {int64_t{places.first}, int64_t{places.other}, int64_t{places.has_value ? 1 : 0},
        static_cast<int64_t>(latest.is), int64_t{latest.origin.partition}, latest.origin.offset})
    append_integer(out, each);
  out += latest.bytes;
}

scan_operator::table_row scan_operator::table_row::decode(std::string_view in) {
  const auto take_number = [&in] { return static_cast<int32_t>(take_integer(in)); };
  table_row out{.latest = {}, .places = {take_number(), take_number(), take_number() != 0}};
  out.latest.is = static_cast<version::state>(take_number());
  out.latest.origin = {take_number(), take_integer(in)};
  out.latest.bytes = in;
  return out;
}

void scan_operator::emit(const version& of, int64_t weight) {
  if (of.is == version::state::bad) fail(of.origin, of.bytes, weight);
  if (of.is != version::state::live) return;
  state_.load(columns_, of.bytes);
  state_.place_record(plan_.source, of.origin);
  out_->push(weight);
}

// Bad records come first, so that a query that stops at one prints nothing.
void scan_operator::emit_table() {
  for (const auto wanted : {version::state::bad, version::state::live})
    rows_.for_each_slot(wanted == version::state::live && node_.shows_order, [&](uint32_t slot) {
      auto& latest = rows_[slot].latest;
      if (latest.is != wanted) return true;
      state_.hooks.on_work();
      memory_.shrink(heap_bytes(latest.bytes));
      emit(std::exchange(latest, {}), 1);
      return wanted == version::state::bad || out_->wants_rows();
    });
  rows_ = {};
  memory_.clear();
}

void scan_operator::step() {
  if (!state_.planned.ends) {
    absent_.for_each([this](std::string_view key, std::string_view, std::string_view) {
      if (table_row::decode(live_rows_.find(key).value()).latest.is == version::state::absent)
        live_rows_.erase(key);
    });
    return absent_.clear();
  }
  state_.hooks.read(plan_.source);
  reader_.check_forms();
  ended_.insert(ended_.begin(), &reader_.order());
  order_watch::check(ended_);
  emit_table();
}

} // namespace pessoa::sql
