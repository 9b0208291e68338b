#include "services/query/topology.hpp"

#include "services/query/part_decoder.hpp"
#include "services/sql/values/value_codec.hpp"
#include "services/streams/core/bad_row.hpp"
#include "services/types/time_text.hpp"

namespace pessoa::query {

namespace {

constexpr size_t record_results_bytes_max = 64 << 20;

} // namespace

sql_topology::sql_topology(const sql::plan& of, const std::string& application, const std::string& target,
                           std::chrono::milliseconds grace, followed_tables* tables, stream_schemas& schemas)
    : query_topology(of, application, tables, schemas), grace_(grace),
      trial_reader_(of, 0, make_part_decoder(schemas.decoding)) {
  const auto mapped = of.stream_join ? join_streams() : read_first_source();
  (of.grouping ? aggregate(mapped) : mapped)
      .map(&item::value)
      .write(target, stale_id_headers(of.grouping || of.stream_join, true));
}

sql_topology::item sql_topology::pack(sql::values made) const {
  if (!plan_.grouping) return {.value = value_of(std::move(made))};
  item out{sql::group_key(*plan_.grouping, made), std::string{}};
  check_group_key(*out.key);
  // The record's timestamp carries the time.
  if (plan_.window() != nullptr) made.pop_back();
  sql::append_values(*out.value, made);
  return out;
}

// A record without a result need not have a time. If it has one, that moves event time, but not beyond the record's
// timestamp: a booking that WHERE leaves out must not close the windows of the present.
int64_t sql_topology::time_of_dropped(const sql::expression& time, size_t source,
                                      const client::received& record) const {
  constexpr int64_t clock_skew_ms_max = 60'000;
  try {
    const auto found = time.evaluate(readers_[source].alone(row_));
    const auto ms = sql::is_null(found) ? 0 : std::get<sql::time_value>(found).micros / types::micros_per_ms;
    return ms - clock_skew_ms_max > record.timestamp_ms
               ? 0
               : std::max<int64_t>(0, std::min(ms, record.timestamp_ms));
  } catch (const sql::data_error&) {
    return 0;
  }
}

sql_topology::items sql_topology::read_first_source() {
  streams::read_options<decoded<item>> options{.time = &decoded<item>::time,
                                               .decode =
                                                   [this](const client::received& record) {
                                                     return stopping_worker(
                                                         [&] { return decode_or_refuse_row(record); });
                                                   },
                                               .skips_null_values = !plan_.sources.front().is_table,
                                               .gate = gate_of(0),
                                               .is_table = plan_.sources.front().is_table};
  if (tables_ != nullptr) options.is_unmatched = &decoded<item>::is_unmatched;
  if (tables_ != nullptr)
    options.gate = [this, admits = options.gate](const client::received& record) {
      return admits(record) && !awaits_row(record);
    };
  return app_.read<streams::unkeyed, decoded<item>>(plan_.sources.front().topic, std::move(options))
      .flat_map(&decoded<item>::items);
}

// Decoding meets a failure again, and reports it.
bool sql_topology::awaits_row(const client::received& record) {
  if (const auto held = lock_tables(); !record.value || !tables_->may_wait(record)) return false;
  try {
    if (!trial_reader_.read(record, row_)) return false;
    const auto held = lock_tables();
    mapper_.map(row_, [](const sql::values&) {});
    return mapper_.unmatched_source().has_value();
  } catch (const sql::data_error&) {
    return false;
  } catch (const sql::query_failure&) {
    return false;
  }
}

sql_topology::decoded<sql_topology::item> sql_topology::decode_or_refuse_row(const client::received& record) {
  try {
    return decode_first_source(record);
  } catch (const sql::data_error& e) {
    if (!plan_.sources.front().is_table || !record.key || !record.value) throw;
    if (rules_ >= sql::rule_set::second) throw streams::bad_row{e.what()};
    throw sql::data_error{std::string{e.what()} + "; the row's earlier result stays in the output"};
  }
}

sql_topology::decoded<sql_topology::item> sql_topology::decode_first_source(const client::received& record) {
  const bool is_table = plan_.sources.front().is_table;
  const auto* window = plan_.window();
  if (is_table && !record.key) throw sql::data_error{"it has no key, which a table's row needs"};
  decoded<item> out{std::max<int64_t>(0, record.timestamp_ms)};
  if (record.value && readers_.front().read(record, row_)) {
    const auto held = lock_tables();
    struct {
      decoded<item>& out;
      size_t bytes = 0;
    } made{out};
    mapper_.map(row_, [this, &made](sql::values one) {
      if (plan_.window() != nullptr) made.out.time = sql::time_ms_of(one);
      made.bytes += sizeof(item) + made.out.items.emplace_back(pack(std::move(one))).value->size();
      if (made.bytes > record_results_bytes_max)
        throw sql::data_error{"its results have more than " + std::to_string(record_results_bytes_max >> 20)
                              + " MiB"};
    });
    if (const auto source = mapper_.unmatched_source(); source && !is_table)
      out.is_unmatched = tables_->note_unmatched(*source, record);
  }
  if (window != nullptr && out.items.empty()) out.time = time_of_dropped(window->time, 0, record);
  if (is_table) check_one_result(out.items.size());
  if (is_table && out.items.empty()) out.items.emplace_back();
  return out;
}

} // namespace pessoa::query
