#include "services/lake/table_writer.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/lake/file_rewriter.hpp"
#include "services/lake/misfits.hpp"
#include "services/lake/topic_offsets.hpp"
#include "services/program/values.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::lake {

namespace {

constexpr size_t flushed_files_max = 64;

} // namespace

table_writer::table_writer(std::unique_ptr<table> of, row_layout layout, table_options options,
                           type_finder find_types, connect::sink_events& events)
    : table_(std::move(of)), options_(std::move(options)), find_types_(std::move(find_types)),
      events_(events), topic_(table_->metadata().property(topic_property)),
      is_keyed_(table_->metadata().property(rows_property) == latest_rows), layout_(std::move(layout)),
      last_column_id_(table_->metadata().document.at("last-column-id")), offsets_(table_->offsets()),
      changes_(options_.memory_bytes / 4), content_(*table_),
      upkeep_(*table_, content_, layout_, options_, events) {}

result<std::unique_ptr<table_writer>> table_writer::open(std::unique_ptr<table> of, table_options options,
                                                         type_finder find_types,
                                                         connect::sink_events& events) {
  PESSOA_TRY(auto layout, row_layout::make(of->columns()));
  std::unique_ptr<table_writer> out{
      new table_writer{std::move(of), std::move(layout), std::move(options), std::move(find_types), events}};
  PESSOA_CHECK(out->content_.follow_table());
  return out;
}

result<void> table_writer::follow_table() {
  PESSOA_CHECK(table_->refresh());
  return content_.follow_table();
}

// -- columns ---

result<void> table_writer::adapt_columns(std::span<const parsed_record> records,
                                         std::vector<const json_value*> objects) {
  PESSOA_TRY(const auto types, find_types_());
  schema_draft draft{layout_.columns()};
  follow_description(draft, types);
  const bool is_retyped_by_description = !draft.retyped.empty();
  const auto size = content_.bytes();
  const bool may_rewrite = static_cast<size_t>(size) <= options_.rewrite_bytes_max;
  for (const auto& each : records)
    if (each.object) objects.push_back(&*each.object);
  follow_values(draft, types, objects, {may_rewrite, options_.keeps_misfits});
  for (const auto& each : records)
    add_needed_columns(each, options_.keeps_misfits, draft.columns);
  if (!may_rewrite && options_.keeps_misfits && !is_retyped_by_description) draft.retyped.clear();
  const auto defaults = find_defaults(types, draft.columns, layout_.columns());
  for (const auto& each : defaults)
    draft.retyped.push_back(each.path.back() + " to its default in older rows");
  if (!draft.retyped.empty() && !may_rewrite)
    return connect::blocked(
        joined("the table of topic ", topic_, " needs to change ", program::join(draft.retyped, ", "),
               ", and is too large for rewrite_limit"),
        joined("to have the table rewritten, start the sink with rewrite_limit = \"", (size >> 30) + 1,
               "GiB\"",
               is_retyped_by_description || !defaults.empty() ? "" : joined("; or, ", misfit_remedy)));
  if (draft.columns != layout_.columns()) PESSOA_CHECK(set_columns(std::move(draft), defaults));
  resolver_ = {types, layout_.columns()};
  return {};
}

result<void> table_writer::set_columns(schema_draft draft, const field_defaults& defaults) {
  for (const auto& spec : table_->specs())
    if (spec.by != partitioning::unit::none && !index_of(draft.columns, spec.source_id))
      return connect::blocked(
          joined("the table of topic ", topic_,
                 " is partitioned by a column whose type changes: ", program::join(draft.retyped, ", ")),
          joined("write to a new table; or, if its values have made it change, ", misfit_remedy));
  PESSOA_CHECK(upkeep_.claim());
  PESSOA_CHECK(seal());
  assign_ids(draft.columns, last_column_id_);
  PESSOA_TRY(auto layout, row_layout::make(std::move(draft.columns)));
  if (!draft.retyped.empty() && has_rows()) {
    std::map<partition_value, std::vector<std::string>> partitions;
    for (const auto& [path, each] : content_.files())
      partitions[each.file->partition].push_back(path);
    for (const auto& [partition, paths] : partitions)
      PESSOA_CHECK(rewrite_files(*table_, content_, paths, layout_, layout, options_, defaults));
    may_have_misfits_ = !options_.keeps_misfits;
    events_.warnings.push_back(joined("the table of topic ", topic_, " is rewritten to change ",
                                      program::join(draft.retyped, ", ")));
  }
  layout_ = std::move(layout);
  events_.counts["table_changes"] += 1;
  if (spec_ && partition_source_) partition_source_ = index_of(layout_.columns(), spec_->source_id);
  if (spec_ && spec_->by != partitioning::unit::none && !partition_source_)
    return connect::unavailable("the type of the column by which the table of topic " + topic_
                                + " is partitioned has changed");
  return {};
}

result<void> table_writer::choose_partitioning() {
  using unit = partitioning::unit;
  partitioning wanted{.by = options_.partition_unit};
  if (wanted.by != unit::none) {
    const auto& name = options_.partition_column;
    partition_source_ = index_of(layout_.columns(), name);
    const auto* source = partition_source_ ? &layout_.columns()[*partition_source_] : nullptr;
    const auto kind = source != nullptr ? source->kind : type_kind::string;
    if (kind != type_kind::instant && kind != type_kind::timestamp
        && (kind != type_kind::date || wanted.by == unit::hour))
      return connect::blocked(
          joined("the table of topic ", topic_, " cannot be partitioned by ", name, ", which ",
                 source == nullptr ? "is none of its columns" : "has the type " + type_name(*source)),
          joined("name a column with timestamps in partition_by, such as _timestamp; or give it that type "
                 "with: ",
                 command_for("topic columns", topic_, "--set FILE")));
    wanted.source_id = source->id;
    wanted.field_id = table_->metadata().document.at("last-partition-id").get<int32_t>() + 1;
    wanted.name = joined(wanted.by == unit::day ? "_day_of_" : "_hour_of_", source->id);
  }
  for (const auto& each : table_->specs()) {
    wanted.id = std::max(wanted.id, each.id + 1);
    if (each.by == wanted.by && each.source_id == wanted.source_id) spec_ = each;
  }
  if (!spec_) spec_ = wanted;
  return {};
}

// -- rows ---

result<connect::rejections> table_writer::stage(const connect::sink_batch& batch,
                                                const connect::record_writers& writers, int64_t from) {
  PESSOA_ASSERT(writers.size() == batch.records.size(), topic_);
  PESSOA_CHECK(upkeep_.claim());
  connect::rejections refused;
  bool has_adapted = false;
  for (size_t i = 0; i < batch.records.size(); ++i) {
    const auto& record = batch.records[i];
    if (!record.value && !is_keyed_) events_.counts["records_filtered"] += 1;
    if (record.offset < from) continue;
    if (!record.value) {
      if (is_keyed_ && refused.empty()) changes_.note(record, key_changes::tombstone, 0);
      continue;
    }
    auto reason = fill_row(record, writers[i]);
    if ((outcome_ != row_layout::outcome::complete || !reason.empty() || !spec_)
        && !std::exchange(has_adapted, true)) {
      const auto rest = std::span{batch.records}.subspan(i);
      PESSOA_CHECK(adapt_columns(std::vector<parsed_record>(rest.begin(), rest.end())));
      reason = fill_row(record, writers[i]);
    }
    if (!reason.empty()) refused.push_back({i, std::move(reason)});
    if (refused.empty()) PESSOA_CHECK(add_row(record));
  }
  const auto next = refused.empty() ? batch.next : batch.records[*refused.front().index].offset;
  advance_offset(offsets_, {batch.of, batch.from, next, {}});
  if (changes_.bytes() >= options_.memory_bytes / 4) PESSOA_CHECK(seal());
  return refused;
}

// Returns why the record is bad, if it is. A keyed table takes a misfit for now, since a later record may replace it.
std::string table_writer::fill_row(const client::received& record, const types::record_description* writer) {
  parsed_.assign(record);
  auto reason =
      parsed_.object && writer != nullptr ? resolver_.resolve(*parsed_.object, *writer) : std::string{};
  outcome_ = layout_.fill(parsed_, row_);
  if (!reason.empty() || options_.keeps_misfits) return reason;
  if (!parsed_.object && has_fields(layout_.columns()))
    return joined("its value is no JSON object, as the table's other rows are; ", misfit_remedy);
  if (outcome_ != row_layout::outcome::has_rest || (is_keyed_ && options_.stops_at_bad_records)) return {};
  return joined(describe_misfit(layout_.columns(), row_[layout_.rest_index()].text), "; ", misfit_remedy);
}

// Days and hours are those of UTC.
result<void> table_writer::add_row(const client::received& record) {
  PESSOA_ASSERT(outcome_ != row_layout::outcome::lacks_column, topic_, record.offset);
  if (outcome_ == row_layout::outcome::has_rest && options_.keeps_misfits)
    events_.counts["rows_with_rest"] += 1;
  if (outcome_ == row_layout::outcome::has_rest && !options_.keeps_misfits) may_have_misfits_ = true;
  if (!spec_) PESSOA_CHECK(choose_partitioning());
  std::optional<int32_t> units;
  if (partition_source_ && !row_[*partition_source_].is_null) {
    const auto time = static_cast<int64_t>(row_[*partition_source_].integer);
    const auto unit = spec_->by == partitioning::unit::day ? types::micros_per_day : types::micros_per_hour;
    units = static_cast<int32_t>(
        layout_.columns()[*partition_source_].kind == type_kind::date ? time : types::floor_div(time, unit));
  }
  auto file = open_.find(units);
  if (file == open_.end()) {
    auto writer = std::make_unique<data_writer>(layout_.columns(), table_->new_name("data/", ".parquet"),
                                                partition_value{spec_->id, units});
    const auto number = is_keyed_ ? changes_.add_file(table_->store().path_of(writer->name())) : 0;
    file = open_.emplace(units, open_file{std::move(writer), number}).first;
  }
  auto& writer = *file->second.writer;
  file->second.used_at = ++row_count_;
  const auto position = writer.add(row_);
  if (is_keyed_) changes_.note(record, file->second.number, position);
  if (writer.buffered_bytes() < group_bytes_max(options_)) return {};
  PESSOA_CHECK(flush(writer));
  return is_full(writer, options_) ? close_file(file) : result<void>{};
}

// A flushed file holds a descriptor, so it may close another one.
result<void> table_writer::flush(data_writer& writer) {
  const auto has_flushed = [](const auto& entry) { return entry.second.writer->has_flushed(); };
  if (!writer.has_flushed() && std::cmp_equal(std::ranges::count_if(open_, has_flushed), flushed_files_max))
    PESSOA_CHECK(close_file(std::ranges::min_element(open_, {}, [&has_flushed](const auto& entry) {
      return has_flushed(entry) ? entry.second.used_at : UINT64_MAX;
    })));
  return writer.flush();
}

result<void> table_writer::close_file(open_files::iterator file) {
  PESSOA_TRY(const auto written, file->second.writer->finish(table_->store()));
  content_.add(written);
  open_.erase(file);
  return {};
}

// Stores the open files, and finds the rows that theirs replace. Nothing is committed.
result<void> table_writer::seal() {
  while (!open_.empty())
    PESSOA_CHECK(close_file(open_.begin()));
  if (changes_.bytes() == 0) return {};
  PESSOA_CHECK(follow_table());
  PESSOA_CHECK(changes_.apply(*table_, layout_, content_));
  // The rows of a former topic of this name have its partitions.
  if (!changes_.split_key() || offsets_.size() > 1) return {};
  const auto why =
      client::split_key_error(client::key_scope::of_table(topic_), std::nullopt, *changes_.split_key());
  return connect::blocked(why.message, why.hint);
}

size_t table_writer::buffered_bytes() const {
  auto sum = changes_.bytes();
  for (const auto& [units, file] : open_)
    sum += file.writer->buffered_bytes();
  return sum;
}

result<void> table_writer::spill() {
  const auto before = buffered_bytes();
  if (changes_.bytes() > before / 2) return seal();
  const auto mean = (before - changes_.bytes()) / open_.size();
  for (auto& [units, file] : open_)
    if (file.writer->buffered_bytes() >= mean) PESSOA_CHECK(flush(*file.writer));
  return {};
}

// -- commits ---

// The columns may have been widened since a row was staged, or can be widened for the rows that a rewrite has carried over.
result<void> table_writer::settle_misfits() {
  for (bool has_refitted = false; may_have_misfits_; has_refitted = true) {
    PESSOA_TRY(const auto found, find_staged_misfits(*table_, content_, layout_));
    may_have_misfits_ = !found.paths.empty();
    if (!may_have_misfits_) break;
    const auto before = layout_;
    std::vector<const json_value*> objects;
    for (const auto& each : found.sample)
      objects.push_back(&each);
    PESSOA_CHECK(adapt_columns({}, std::move(objects)));
    if (has_refitted && layout_.columns() == before.columns())
      return connect::blocked(joined("the table cannot hold the row from topic ", topic_, ", ", found.first),
                              joined(is_keyed_ ? "correct or delete that row, and the sink goes on by itself"
                                               : "describe the column with a type that holds it",
                                     "; or, ", misfit_remedy));
    const auto refitted = layout_;
    for (const auto& path : found.paths)
      if (content_.files().contains(path))
        PESSOA_CHECK(rewrite_files(*table_, content_, {path}, layout_, refitted, options_));
  }
  return {};
}

result<void> table_writer::commit() {
  PESSOA_CHECK(follow_table());
  PESSOA_CHECK(adapt_columns({}));
  PESSOA_CHECK(seal());
  PESSOA_CHECK(settle_misfits());
  table_change change{.last_column_id = last_column_id_, .offsets = offsets_};
  if (options_.has_select) change.properties[selected_property] = "true";
  if (layout_.columns() != table_->columns()) change.columns = layout_.columns();
  if (spec_ && table_->metadata().document.at("default-spec-id") != spec_->id) change.spec = spec_;
  if (change.columns || offsets_ != table_->offsets()) {
    PESSOA_CHECK(upkeep_.commit(std::move(change)));
    events_.counts["commits"] += 1;
  } else {
    PESSOA_CHECK(table_->announce());
  }
  return options_.does_upkeep ? upkeep_.tidy() : result<void>{};
}

} // namespace pessoa::lake
