#include "services/sql/execution/row_reader.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/remedies.hpp"
#include "schema/row_headers.hpp"
#include "services/sql/evaluator/similar_names.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/described_fields.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::sql {

namespace {

constexpr size_t sampled_records = 1000, listed_names_max = 20;

value text_or_null(const std::optional<std::string_view>& bytes) {
  return bytes ? value{std::string{*bytes}} : value{};
}

struct record_parts {
  std::optional<std::string_view> key, value, stored_key;
};

template <class Part>
Part unwrapped(result<Part> part) {
  if (!part) throw data_error{part.error().message};
  return *part;
}

// No JSON begins with a zero byte, and a schema id has four more.
void extract(json_paths& paths, std::string_view text, const char* subject, values& out,
             std::vector<bool>& found, remedy_wording wording) {
  if (text.size() > 4 && text.front() == '\0' && text.find_first_not_of('\0') <= 4)
    throw data_error{std::string{subject} + " is not JSON, but begins with a schema id; "
                     + remedy_text(remedy_code::decode, wording)};
  paths.extract(text, subject, out, found);
}

value metadata_of(const client::received& record, const record_parts& parts, const field& wanted) {
  switch (wanted.from) {
  case field::origin::key:
    return text_or_null(parts.key);
  case field::origin::stored_key:
    return text_or_null(parts.stored_key);
  case field::origin::value:
    return text_or_null(parts.value);
  case field::origin::time:
    return record.timestamp_ms < 0 ? value{}
                                   : make_time(__int128_t{record.timestamp_ms} * types::micros_per_ms);
  case field::origin::topic:
    return std::string{record.topic};
  case field::origin::partition:
    return int64_t{record.partition};
  case field::origin::offset:
    return record.offset;
  default:
    for (auto at = record.headers.rbegin(); at != record.headers.rend(); ++at)
      if (at->key == wanted.path.front().name) return text_or_null(at->value);
    return {};
  }
}

// A query that reads the header has decided about such rows.
void refuse_repeated_row(const client::received& record, const source_plan& source) {
  const auto header = captured_row::repeat_header_of(record);
  if (header.empty()) return;
  for (const auto& each : source.fields)
    if (each.from == field::origin::header && each.path.front().name == header) return;
  throw data_error{joined(
      "a new snapshot ", header == captured_row::again_header ? "has" : "may have",
      " sent this row again, so it could count twice. Read the topic as a table; or, if the query has seen "
      "the earlier records, which compaction removes, add WHERE header('",
      header, "') IS NULL; or count such rows too, with WHERE (header('", header, "') IS NULL OR true)")};
}

// A query that reads the header `op` has decided about updates and deletes.
std::optional<version_watch> make_version_watch(const plan& of, const source_plan& source) {
  if (!of.grouping || !source.reads_changes) return std::nullopt;
  for (const auto& each : source.fields)
    if (each.from == field::origin::header && each.path.front().name == "op") return std::nullopt;
  return version_watch{
      source.is_compacted,
      "changes() counts every version of a row and ignores deletes. To aggregate the present "
      "rows, write FROM "
          + table_reference(source.topic, source.is_compacted) + ", with a new --name and output topic."};
}

std::string list_names(const named_values& members) {
  std::string out;
  size_t count = 0;
  for (const auto& [name, member] : members)
    if (++count <= listed_names_max) out += (count == 1 ? "; the first record has " : ", ") + describe(name);
  return count > listed_names_max ? out + " and more" : out;
}

// The expressions of streams and connectors have these names without an underscore.
std::string suggest_record_column(std::string_view name) {
  if (name != "key" && name != "value" && name != "timestamp") return {};
  return joined("; a record's own ", name, " is _", name == "timestamp" ? "time" : name);
}

// As a statement spells it. The names may come from a record, and must not command the terminal.
std::string spell_member(field::origin part, member_path path) {
  if (part == field::origin::key_member) path.insert(path.begin(), path_step{"_key"});
  const auto text = to_sql(path);
  return is_printable_line(text) ? text : describe(value{text});
}

} // namespace

std::string describe(const std::string& topic, record_origin of) {
  return joined("topic ", topic, ", partition ", of.partition, ", offset ", of.offset);
}

row_reader::row_reader(const plan& of, size_t source, part_decoder decode, content_finder find_content,
                       bool is_sample)
    : source_(of.sources[source]), index_(place_in_row(source)), wording_(of.wording),
      decode_(std::move(decode)), found_(source_.fields.size()), was_absent_(source_.fields.size()),
      looks_ahead_(find_content != nullptr), refuses_repeats_(!source_.is_table && !of.only_lists),
      refuses_unknown_names_(of.tree || of.samples), empty_cells_(source_, find_content),
      spellings_(of, source, find_content),
      checks_(source_, std::move(find_content), is_sample || looks_ahead_),
      order_(of, source, is_sample || looks_ahead_), similar_(source_.fields.size()),
      versions_(make_version_watch(of, source_)) {
  if (source_.description && source_.description->has_envelope) {
    envelope_.emplace();
    uses_value_ = true;
  }
  for (const auto& name : source_.hidden_members)
    in_value_.add({path_step{name}}, std::nullopt);
  for (size_t slot = 0; slot < source_.fields.size(); ++slot) {
    const auto& each = source_.fields[slot];
    uses_key_ = uses_key_ || each.from == field::origin::key || each.from == field::origin::key_member;
    uses_value_ = uses_value_ || each.from == field::origin::value || each.from == field::origin::member;
    if (each.from == field::origin::member || each.from == field::origin::key_member) {
      (each.from == field::origin::member ? in_value_ : in_key_).add(each.path, slot);
      if (each.use.is_read_as_json) json_slots_.push_back(slot);
      found_[slot] = has_default(source_, each);
      if (is_undescribed(source_, each) && !each.is_guess && !each.is_tested_for_null
          && !each.has_alternative)
        undescribed_slots_.push_back(slot);
      if (auto meant = find_meant_path(source_, each))
        similar_[slot] = spell_member(each.from, std::move(*meant));
    } else {
      metadata_slots_.push_back(slot);
      found_[slot] = true;
    }
  }
}

bool row_reader::read_columns(const client::received& record, source_row& out, bool wants_all_parts) {
  out.origin = {record.partition, record.offset};
  out.columns.clear();
  out.columns.resize(source_.fields.size());
  record_parts parts{record.key, record.value, record.key};
  if (decode_ && uses_key_ && parts.key) parts.key = decode_(true, *parts.key);
  if (decode_ && uses_value_) parts.value = decode_(false, *parts.value);
  if (envelope_) {
    parts.value = unwrapped(envelope_->row_of(record.key, *parts.value));
    if (!parts.value) return false;
    if (parts.key && parts.key == parts.stored_key)
      parts.key = parts.stored_key = unwrapped(envelope_->key_of(*parts.key));
  }
  defaults_.preset(out.columns);
  if (given_)
    in_value_.place(*std::exchange(given_, std::nullopt), out.columns, found_);
  else if (!in_value_.empty())
    extract(in_value_, defaults_.complete(*parts.value), "its value", out.columns, found_, wording_);
  if (!in_key_.empty() && parts.key) extract(in_key_, *parts.key, "its key", out.columns, found_, wording_);
  if (in_value_.has_similar_name()) note_similar_names(field::origin::member, *parts.value);
  if (in_key_.has_similar_name() && parts.key) note_similar_names(field::origin::key_member, *parts.key);
  for (const auto slot : metadata_slots_)
    out.columns[slot] = metadata_of(record, parts, source_.fields[slot]);
  parts_.find(out.columns, found_, wants_all_parts);
  for (const auto slot : json_slots_)
    note_json_text(slot, out.columns[slot]);
  for (const auto slot : undescribed_slots_)
    if (is_null(out.columns[slot])) was_absent_[slot] = true;
  if (++records_ == 1 && !in_value_.empty()) first_value_ = *parts.value;
  if (records_ == sampled_records) found_in_sample_ = found_;
  return true;
}

bool row_reader::read(const client::received& record, source_row& out) {
  if (!read_columns(record, out, !looks_ahead_)) {
    if (record.key) note_deleted_row(*record.key);
    return false;
  }
  empty_cells_.replace(out.columns);
  if (!source_.hidden_members.empty()) check_hidden_members();
  if (record.key) order_.remove(*record.key);
  const auto judge = [&](values& columns) {
    order_.add(record.key, columns);
    checks_.check(columns);
    spellings_.respell(columns);
  };
  judge(out.columns);
  if (parts_.any())
    parts_.for_each_further_row([&](values& columns) {
      empty_cells_.replace(columns);
      judge(columns);
    });
  if (!all_hold(source_.filter, alone(out))) return false;
  if (refuses_repeats_) refuse_repeated_row(record, source_);
  return true;
}

void row_reader::watch_version(const client::received& record) {
  if (auto warning = versions_ ? versions_->check(record) : std::nullopt)
    version_warning_ = std::move(warning);
}

row row_reader::alone(const source_row& of) const {
  row out{};
  out[index_] = of.columns.data();
  return out;
}

void row_reader::note_similar_names(field::origin part, std::string_view text) {
  for (size_t slot = 0; slot < found_.size(); ++slot)
    if (const auto& wanted = source_.fields[slot];
        !found_[slot] && similar_[slot].empty() && wanted.from == part)
      if (auto path = find_similar_member(text, wanted.path);
          path && !are_both_described(source_, wanted, *path))
        similar_[slot] = spell_member(part, std::move(*path));
}

// An arrow also looks into a string that holds JSON, so the members below it need not be absent.
void row_reader::note_json_text(size_t slot, const value& cell) {
  const auto* text = std::get_if<std::string>(&cell);
  if (text == nullptr || !begins_json_tree(*text)) return;
  const auto& holder = source_.fields[slot];
  for (size_t i = 0; i < found_.size(); ++i)
    if (const auto& each = source_.fields[i];
        each.from == holder.from && std::ranges::mismatch(holder.path, each.path).in1 == holder.path.end())
      found_[i] = true;
}

bool row_reader::is_absence_expected(size_t slot) const {
  const auto& absent = source_.fields[slot];
  for (size_t i = 0; i < found_.size(); ++i) {
    const auto& other = source_.fields[i];
    if (other.from != absent.from) continue;
    const bool encloses = std::ranges::mismatch(other.path, absent.path).in1 == other.path.end();
    if (found_[i]
            ? (absent.has_alternative || !refuses_unknown_names_) && are_similar(other.path, absent.path)
            : encloses && other.is_tested_for_null)
      return true;
  }
  return absent.is_guess && !absent.use.is_in_using;
}

// An array may be shorter, and coalesce tests for NULL.
bool row_reader::is_unknown(size_t slot) const {
  const auto& absent = source_.fields[slot];
  return absent.described == nullptr && !absent.has_alternative && !absent.path.empty()
         && !absent.path.back().index && (records_ > 0 || is_undescribed(source_, absent));
}

std::string row_reader::list_other_names(size_t slot) const {
  return list_names(first_members()) + suggest_record_column(source_.fields[slot].name);
}

named_values row_reader::first_members() const {
  return first_value_.empty() ? named_values{} : members_of(first_value_);
}

bool row_reader::is_former_column(size_t slot) const { return found_[slot] && was_absent_[slot]; }

void row_reader::check_hidden_members() const {
  for (const auto& name : source_.hidden_members)
    if (in_value_.has_met(name))
      throw query_failure{
          ec::invalid_argument,
          joined(describe(name), " in GROUP BY is both an alias in the select list and a member of ",
                 source_.topic),
          "to group by the alias, write its position; to group by the member, choose another alias"};
}

std::vector<misspelling> row_reader::misspellings(bool with_unknown) const {
  const auto is_refused = [&](size_t slot) {
    return (refuses_unknown_names_ || with_unknown) && is_unknown(slot);
  };
  std::vector<misspelling> out;
  for (size_t slot = 0; slot < found_.size(); ++slot) {
    const auto& each = source_.fields[slot];
    const bool is_described = find_meant_path(source_, each).has_value();
    if (is_former_column(slot)
            ? refuses_unknown_names_ || (source_.is_table && is_described)
            : !found_[slot] && (!similar_[slot].empty() || is_refused(slot)) && !is_absence_expected(slot))
      out.push_back({slot, spell_member(each.from, each.path), similar_[slot], is_former_column(slot),
                     is_described, list_other_names(slot)});
  }
  return out;
}

std::vector<std::string> row_reader::take_warnings(bool at_end) {
  std::vector<std::string> out;
  if (auto warning = std::exchange(version_warning_, std::nullopt)) out.push_back(std::move(*warning));
  if (refuses_unknown_names_ || has_warned_ || records_ < (at_end ? 1 : sampled_records)) return out;
  has_warned_ = true;
  const auto& found = records_ < sampled_records ? found_ : found_in_sample_;
  const auto count = std::min(records_, sampled_records);
  const auto members = first_members();
  for (size_t slot = 0; slot < found.size(); ++slot)
    if (!found[slot] && !source_.fields[slot].is_guess)
      out.push_back(
          joined(source_.fields[slot].name, " is NULL so far: the first ", count,
                 count == 1 ? " record of " : " records of ", source_.topic, count == 1 ? " has" : " have",
                 " no such member",
                 similar_[slot].empty() ? list_names(members) : "; did you mean " + similar_[slot] + "?",
                 suggest_record_column(source_.fields[slot].name)));
  return out;
}

int64_t event_time(const expression& time, const row& in) {
  const auto result = time.evaluate(in);
  if (is_null(result))
    throw data_error{(time.label.empty() ? "its time" : "its time " + time.label)
                     + " is NULL; WHERE can leave such records out"};
  return make_time(std::get<time_value>(result).micros).micros;
}

std::optional<std::string> join_key(const expressions& keys, const row& in) {
  std::string out;
  for (const auto& each : keys) {
    const auto key = each.evaluate(in);
    if (is_null(key)) return std::nullopt;
    append_join_key(out, key);
  }
  return out;
}

} // namespace pessoa::sql
