#include "services/lake/table_comparison.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/runtime/input_transform.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/lake/data_reader.hpp"
#include "services/lake/record_rows.hpp"
#include "services/lake/table_content.hpp"
#include "services/lake/topic_offsets.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <deque>
#include <set>
#include <span>
#include <tuple>
#include <utility>

namespace pessoa::lake {

namespace {

constexpr size_t examples_max = 5;

struct compared_item {
  enum class side : uint8_t { row, record, tombstone, bad_record, newer_record };
  key_hash identity; // the key, or the partition and the offset
  side is = side::row;
  int32_t partition = 0;
  int64_t offset = 0, timestamp_ms = 0;
  uint64_t digest = 0;
};
using item_side = compared_item::side;

uint64_t mixed(uint64_t digest, uint64_t value) {
  const std::array pair{digest, value};
  return std::hash<std::string_view>{}({reinterpret_cast<const char*>(pair.data()), sizeof pair});
}

uint64_t digest_of_cell(const field& of, const cell& value) {
  if (value.is_null) return 0;
  uint64_t digest = 1;
  for (size_t i = 0; of.is_nested() && i < value.parts.size(); ++i)
    digest = mixed(digest, digest_of_cell(of.parts[i % of.parts.size()], value.parts[i]));
  if (of.is_nested()) return digest;
  if (of.kind == type_kind::string || of.kind == type_kind::uuid || of.kind == type_kind::binary)
    return mixed(digest, std::hash<std::string>{}(value.text));
  if (of.kind == type_kind::float32 || of.kind == type_kind::float64)
    return mixed(digest, std::isnan(value.real) ? 1 : std::hash<double>{}(value.real));
  return mixed(mixed(digest, static_cast<uint64_t>(value.integer)),
               static_cast<uint64_t>(value.integer >> 64));
}

// A rewrite may reorder the members of `_rest`, and respell a number that has been in a column.
uint64_t digest_of_json(const json_value& value) {
  cell number;
  const bool is_number =
      !value.text.empty() && read_scalar({"", type_kind::decimal, 0, 38, 9}, value, number) == fit::exact;
  auto digest =
      is_number ? mixed(2, static_cast<uint64_t>(number.integer)) : std::hash<std::string>{}(value.text);
  for (const auto& child : value.children)
    if (value.is == json_kind::array)
      digest = mixed(digest, digest_of_json(child));
    else if (child.is != json_kind::null)
      digest += mixed(std::hash<std::string>{}(child.name), digest_of_json(child));
  return digest;
}

// Older rows of such a field have another spelling or precision than their records would get now.
bool was_converted(const field& before, const field& now) {
  if (!before.is_nested() || before.kind != now.kind)
    return (now.kind == type_kind::string && (before.kind != now.kind || before.is_json != now.is_json))
           || (before.kind == type_kind::float32 && now.kind != before.kind);
  return std::ranges::any_of(now.parts, [&before](const field& part) {
    const auto index = index_of(before.parts, part.name);
    return index && was_converted(before.parts[*index], part);
  });
}

void tally(row_tally& into, const compared_item& item) {
  if (++into.count <= examples_max)
    into.examples.push_back(joined("partition ", item.partition, ", offset ", item.offset));
}

class comparer {
public:
  comparer(const client::cluster& cluster, const connect::definition& of, const client::topic_info& topic,
           table& with, row_layout layout, const row_rules& rules)
      : cluster_(cluster), of_(of), topic_(topic), table_(with), layout_(std::move(layout)), content_(with),
        resolver_(rules.types, layout_.columns()), keeps_misfits_(rules.keeps_misfits),
        is_keyed_(with.metadata().property(rows_property) == latest_rows),
        is_skipped_(layout_.columns().size()) {}

  result<comparison> run(size_t memory_bytes) {
    PESSOA_CHECK(content_.follow_table());
    PESSOA_CHECK(find_converted_columns());
    PESSOA_TRY(auto item_count, find_ranges());
    for (const auto& [path, each] : content_.files())
      item_count += static_cast<uint64_t>(each.file->rows - each.dead_count);
    if (of_.selection) PESSOA_CHECK(of_.selection->open_input(topic_, is_keyed_));
    passes_ = 1 + item_count * sizeof(compared_item) / memory_bytes;
    for (pass_ = 0; pass_ < passes_; ++pass_) {
      PESSOA_CHECK(read_table());
      PESSOA_CHECK(read_topic());
      std::ranges::sort(items_, {}, [](const compared_item& each) {
        return std::tie(each.identity, each.is, each.partition, each.offset);
      });
      for (auto begin = items_.begin(); begin != items_.end();) {
        const auto end = std::find_if(begin, items_.end(),
                                      [&](const auto& each) { return each.identity != begin->identity; });
        judge({std::exchange(begin, end), end});
      }
      items_ = {};
    }
    return std::move(out_);
  }

private:
  result<void> find_converted_columns() {
    for (const auto& schema : table_.metadata().document.at("schemas")) {
      PESSOA_TRY(const auto earlier, schema_from_json(schema));
      for (size_t i = 0; i < is_skipped_.size(); ++i) {
        const auto& column = layout_.columns()[i];
        const auto index = index_of(earlier, column.name);
        if (index && earlier[*index].id != column.id) retyped_.insert(column.name);
        if (is_skipped_[i] || !index || !was_converted(earlier[*index], column)) continue;
        is_skipped_[i] = true;
        out_.converted_columns.push_back(column.name);
      }
    }
    return {};
  }

  // Returns the number of offsets to read.
  result<uint64_t> find_ranges() {
    const auto known = connect::as_sinks_know(topic_);
    for (const auto& partition : topic_.partitions)
      partitions_.push_back({topic_.name, partition.index});
    PESSOA_TRY(const auto logs, client::find_readable_logs(cluster_, partitions_));
    uint64_t count = 0;
    for (size_t i = 0; i < partitions_.size(); ++i) {
      PESSOA_TRY(const auto next, find_next_offset(table_.offsets(), table_.metadata().starts(),
                                                   {known, partitions_[i].partition}));
      const auto& log = logs.ranges[i];
      starts_.push_back(log.start);
      ends_.push_back(next);
      out_.lost_offsets += static_cast<uint64_t>(std::max<int64_t>(0, log.start - next));
      out_.newer_offsets +=
          static_cast<uint64_t>(std::max<int64_t>(0, log.end - std::max(log.start, ends_.back())));
      count += static_cast<uint64_t>(log.end - log.start);
    }
    has_former_topic_ = has_former_topic(table_.offsets(), known);
    const auto foreign_id = find_foreign_id(table_.offsets(), known);
    is_stale_ = is_keyed_ && !foreign_id.empty() && !connect::continues_topic(known, foreign_id);
    if (is_stale_) { // unless the user has acknowledged it
      PESSOA_TRY(const auto stored, connect::read_committed_state(cluster_, of_.name));
      const auto accepted = stored.positions.find(joined(connect::input_prefix, topic_.name));
      is_stale_ = accepted == stored.positions.end() || !connect::continues_topic(known, accepted->second);
    }
    return count;
  }

  // Null if it belongs to another pass.
  compared_item* add(item_side is, const row_layout::origin& from) {
    const auto identity = is_keyed_ && from.key ? key_hash::of(*from.key)
                                                : key_hash{static_cast<uint64_t>(from.partition),
                                                           static_cast<uint64_t>(from.offset)};
    if ((identity.high + identity.low) % passes_ != pass_) return nullptr;
    return &items_.emplace_back(compared_item{identity, is, from.partition, from.offset, from.timestamp_ms});
  }

  [[nodiscard]] uint64_t digest_of_row(const row& values) const {
    uint64_t digest = 0;
    for (size_t i = 0; i < values.size(); ++i)
      if (i != layout_.rest_index() && !is_skipped_[i])
        digest = mixed(digest, digest_of_cell(layout_.columns()[i], values[i]));
    const auto& rest = values[layout_.rest_index()];
    if (rest.is_null) return digest;
    auto parsed = pessoa::registry::parse_json_value(rest.text);
    if (parsed)
      std::erase_if(parsed->children, [this](const auto& member) { return retyped_.contains(member.name); });
    return mixed(digest, parsed ? digest_of_json(*parsed) : 0);
  }

  // A value in `_rest` may have a column by now.
  result<void> read_table() {
    for (const auto& entry : content_.files())
      PESSOA_CHECK(
          read_rows(table_, *entry.second.file, layout_.columns(), [&](int64_t position, row& values) {
            auto* item =
                entry.second.is_dead(position) ? nullptr : add(item_side::row, layout_.origin_of(values));
            const bool has_rest = !values[layout_.rest_index()].is_null;
            if (item != nullptr && has_rest && !keeps_misfits_) tally(out_.misfits, *item);
            if (item != nullptr && has_rest) layout_.migrate(layout_, values, row_);
            if (item != nullptr) item->digest = digest_of_row(has_rest ? row_ : values);
            return result<void>{};
          }));
    return {};
  }

  // A keyed topic is read to its end, because compaction may have removed a row's record in favour of a newer one.
  result<void> read_topic() {
    PESSOA_TRY(auto scan,
               client::scan::open(cluster_, {.deleted = client::on_deleted::skip,
                                             .compaction = is_keyed_ ? client::on_compaction::read_past
                                                                     : client::on_compaction::ignore,
                                             .settings = {{"isolation.level", "read_committed"},
                                                          {"max.poll.records", "10000"}}}));
    PESSOA_CHECK(scan.add_to_end(partitions_, client::on_open_transaction::stop));
    while (!scan.is_done()) {
      PESSOA_TRY(auto read, scan.next());
      const std::deque<client::records> slices(1, std::move(read));
      if (of_.selection) PESSOA_CHECK(of_.selection->follow_input(topic_.name, slices));
      for (const auto& record : slices.front())
        PESSOA_CHECK(add_record(record));
    }
    // Retention may have gone on meanwhile.
    PESSOA_TRY(const auto logs, client::find_readable_logs(cluster_, partitions_));
    for (size_t i = 0; i < starts_.size(); ++i)
      starts_[i] = logs.ranges[i].start;
    return {};
  }

  result<void> add_record(client::received record) {
    const bool is_newer = record.offset >= ends_[static_cast<size_t>(record.partition)];
    if (is_newer && !is_keyed_) return {};
    const auto passes = of_.passes_repeat ? of_.passes_repeat(record, nullptr) : result<bool>{true};
    auto output = connect::transform_input(of_, record);
    if (!output && output.error().code != ec::invalid_record) return output.error();
    if ((passes && !*passes) || (output && !*output)) return {};
    if (!output)
      if (auto deletion = connect::deletion_of_bad_input(of_, record)) {
        out_.bad_records += pass_ == 0 && !is_newer ? 1 : 0;
        output = std::move(deletion);
      }
    if (output) connect::replace_payload(record, **output);
    const auto is = is_newer                                                ? item_side::newer_record
                    : !output || !why_unstorable(record, is_keyed_).empty() ? item_side::bad_record
                    : record.value                                          ? item_side::record
                                                                            : item_side::tombstone;
    auto* item = add(is, {record.partition, record.offset, record.timestamp_ms, record.key});
    if (item != nullptr && is == item_side::record) judge_value(record, (*output)->written_as, *item);
    return {};
  }

  // A sink that stops at a bad record has skipped none, so its table must have a row for a misfit too.
  void judge_value(const client::received& record, const types::record_description* writer,
                   compared_item& item) {
    parsed_record parsed{record};
    const bool is_resolved =
        !parsed.object || writer == nullptr || resolver_.resolve(*parsed.object, *writer).empty();
    const auto outcome = layout_.fill(parsed, row_);
    const bool fits =
        keeps_misfits_
        || (parsed.object ? outcome == row_layout::outcome::complete : !has_fields(layout_.columns()));
    if ((!is_resolved || !fits) && of_.on_bad_record != connect::bad_record_policy::stop)
      item.is = item_side::bad_record;
    if (outcome != row_layout::outcome::lacks_column) item.digest = digest_of_row(row_);
  }

  // The items of one identity, ordered by side, partition and offset.
  void judge(const std::vector<compared_item>& items) {
    const auto count = [&items](item_side is) {
      return static_cast<size_t>(std::ranges::count(items, is, &compared_item::is));
    };
    std::map<int32_t, const compared_item*> newest;
    for (const auto& each : items)
      if (each.is == item_side::record || each.is == item_side::tombstone)
        if (auto& other = newest[each.partition]; other == nullptr || other->offset < each.offset)
          other = &each;
    const compared_item* latest = nullptr;
    for (const auto& [partition, each] : newest)
      if (latest == nullptr || each->timestamp_ms >= latest->timestamp_ms) latest = each;
    out_.bad_records += count(item_side::bad_record);

    const std::span rows{items.data(), count(item_side::row)};
    const bool is_expected = latest != nullptr && latest->is == item_side::record;
    const auto equal =
        is_expected ? static_cast<size_t>(std::ranges::count(rows, latest->digest, &compared_item::digest))
                    : 0;
    // The offsets of a former topic were used again.
    const bool may_have_others = has_former_topic_ && !is_keyed_;
    if (equal > 1 || (rows.size() > 1 && !may_have_others)) return tally(out_.doubled, rows.front());
    out_.equal += equal;
    if (is_expected && equal == 0) return tally(rows.empty() ? out_.missing : out_.changed, *latest);
    if (rows.size() == equal) return;
    const auto& stray = rows.front();
    const bool is_gone = stray.partition >= 0 && stray.partition < std::ssize(starts_) && stray.offset >= 0
                         && stray.offset < starts_[static_cast<size_t>(stray.partition)];
    if (may_have_others
        || (latest == nullptr && !is_stale_ && (is_gone || has_former_topic_ || items.size() > rows.size())))
      out_.without_records += rows.size() - equal;
    else
      tally(out_.extra, stray);
  }

  const client::cluster& cluster_;
  const connect::definition& of_;
  const client::topic_info& topic_;
  table& table_;
  row_layout layout_;
  table_content content_;
  record_resolver resolver_;
  bool keeps_misfits_;
  bool is_keyed_, has_former_topic_ = false;
  bool is_stale_ = false;         // all its keys are those of a replaced topic
  std::vector<bool> is_skipped_;  // by column
  std::set<std::string> retyped_; // columns whose older values a rewrite may have respelt in `_rest`
  std::vector<client::topic_partition> partitions_;
  std::vector<int64_t> starts_, ends_; // of the logs, and of what the table has
  uint64_t passes_ = 1, pass_ = 0;
  std::deque<compared_item> items_;
  row row_;
  comparison out_;
};

} // namespace

result<comparison> compare_table(const client::cluster& cluster, const connect::definition& of,
                                 const client::topic_info& topic, table& with, const row_rules& rules,
                                 size_t memory_bytes) {
  PESSOA_TRY(auto layout, row_layout::make(with.columns()));
  return comparer{cluster, of, topic, with, std::move(layout), rules}.run(memory_bytes);
}

} // namespace pessoa::lake
