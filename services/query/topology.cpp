#include "services/query/topology.hpp"

#include "schema/base/joined.hpp"
#include "services/query/part_decoder.hpp"
#include "services/query/statement_record.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/planner/type_record.hpp"
#include "services/sql/values/value_codec.hpp"
#include "services/streams/core/bad_row.hpp"
#include "services/streams/core/column_tags.hpp"
#include "services/streams/core/statement_tag.hpp"
#include "services/streams/core/store.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <span>

namespace pessoa::query {

namespace {

constexpr size_t record_results_bytes_max = 64 << 20;

int64_t given_time_ms(const sql::value& given, const types::time_zone& zone) {
  const auto time = sql::convert(given, sql::type::timestamp, zone);
  if (sql::is_null(time)) throw sql::data_error{"its new _time is NULL; WHERE can leave such records out"};
  return types::floor_div(std::get<sql::time_value>(time).micros, types::micros_per_ms);
}

} // namespace

sql_topology::sql_topology(const sql::plan& of, const std::string& application, const std::string& target,
                           const topology_options& options, stream_schemas& schemas)
    : plan_(of), tables_(options.tables), schemas_(schemas),
      mapper_(of, tables_ != nullptr ? tables_->tables() : std::vector<const sql::row_table*>{}),
      app_(application), grace_(options.grace), emits_updates_(options.emits_updates),
      earlier_rows_(options.earlier_rows) {
  for (size_t source = 0; source < of.sources.size() && (source == 0 || !of.sources[source].is_table);
       ++source)
    readers_.emplace_back(of, source, make_part_decoder(schemas.decoding));
  if (of.tree) open_tree();
  std::vector<items> inputs;
  if (of.stream_join) inputs.push_back(join_streams());
  for (size_t source = 0; source < readers_.size() && !of.stream_join; ++source)
    if (&*std::ranges::find(of.sources, of.sources[source].topic, &sql::source_plan::topic)
        == &of.sources[source])
      inputs.push_back(read_input(source));
  if (of.grouping) inputs = {aggregate(std::ranges::fold_left_first(inputs, &items::merge).value())};
  for (const auto& each : inputs)
    (of.sets_key && !of.grouping ? each.with_key(&item::key) : each)
        .map(&item::value)
        .write(target, stale_id_headers(of.grouping || of.stream_join || of.sets_key, true));
}

void sql_topology::open_tree() {
  sql::operator_hooks hooks{.on_failure = [](const sql::row_failure& failure,
                                             int64_t /*weight*/) { throw sql::data_error{failure.reason}; },
                            .on_work = [] {},
                            .decode = make_part_decoder(schemas_.decoding),
                            .on_unmatched = [this](size_t source) { unmatched_source_ = source; }};
  if (tables_ != nullptr) hooks.tables = tables_->tables();
  operators_.emplace(plan_, memory_, std::move(hooks),
                     [this](sql::values row, int64_t /*weight*/) { (*add_)(std::move(row)); });
}

void sql_topology::record_statement(std::string_view text) {
  const auto types = sql::type_record::of(plan_);
  app_.tag(streams::statement_tag, record_of_statement(text, types.digest_of_state()));
  app_.tag(streams::types_tag, types.encode());
}

void sql_topology::tag_descriptions(const std::vector<client::topic_info>& sources, const std::string& target,
                                    const std::set<std::string>& read_columns) {
  for (const auto& each : sources)
    app_.tag(streams::source_tag + each.name, streams::description_version(each));
  app_.tag(streams::output_tag + target, types::encode_description(plan_.results));
  for (const auto& each : read_columns)
    app_.tag(streams::read_column_tag + each, {});
}

std::vector<std::string> sql_topology::take_warnings(bool at_end) {
  auto out = tables_ != nullptr ? tables_->take_warnings() : std::vector<std::string>{};
  for (auto& reader : readers_)
    for (auto& each : reader.take_warnings(at_end))
      out.push_back(std::move(each));
  return out;
}

std::string sql_topology::value_of(sql::values result) const {
  return schemas_.encoded_value(sql::to_record_value(plan_, std::move(result)));
}

std::optional<std::string> sql_topology::key_of(const sql::value& given) const {
  return sql::is_null(given) ? std::nullopt : std::optional{schemas_.encoded_key(sql::to_text(given))};
}

// State that is made of _key would get a second spelling of each key. Members have no value until they are decoded.
std::string sql_topology::with_key_decoding(const std::string& definition) const {
  const bool reads_key = std::ranges::any_of(
      std::span{plan_.sources}.first(readers_.size()), [](const sql::source_plan& source) {
        return std::ranges::count(source.fields, sql::field::origin::key, &sql::field::from) > 0;
      });
  return reads_key ? schemas_.with_key_decoding(definition) : definition;
}

void sql_topology::tag_totals() {
  app_.tag(totals_name, schemas_.with_key_encoding(with_key_decoding(plan_.grouping->definition)));
}

std::function<bool(const client::received&)> sql_topology::gate_of(size_t source) {
  auto gate = schemas_.gate();
  // A preview waits while it decodes. The scan decodes other records, so it comes first.
  if (checks_repeats(source) && schemas_.preview_signals == nullptr)
    gate = [this, find_use = use_finder_of(source), has_schemas = gate](const client::received& record) {
      return earlier_rows_->is_ready(record, find_use) && (!has_schemas || has_schemas(record));
    };
  // Only the gate sees the tombstones of a stream.
  if (auto& reader = readers_[source]; reader.watches_versions())
    gate = [&reader, has_schemas = gate](const client::received& record) {
      reader.watch_version(record);
      return !has_schemas || has_schemas(record);
    };
  const auto awaits_sample = [&](const sql::source_plan& each) {
    return each.awaits_sample && each.topic == plan_.sources[source].topic;
  };
  if (std::ranges::any_of(plan_.sources, awaits_sample))
    gate = [this, next = gate](const client::received& record) {
      if (!on_first_record_ || !record.value) return !next || next(record);
      on_first_record_();
      return false;
    };
  if (tables_ == nullptr) return gate;
  return [tables = tables_, next = std::move(gate)](const client::received& record) {
    return tables->admits(record) && (!next || next(record));
  };
}

void sql_topology::check_group_key(const std::string& key) {
  if (key.size() > streams::key_bytes_max)
    throw sql::data_error{"the keys of its group have more than " + std::to_string(streams::key_bytes_max)
                          + " bytes"};
}

sql_topology::item sql_topology::pack(sql::values made) const {
  if (!plan_.grouping) {
    auto key = plan_.sets_key ? key_of(made[plan_.columns.size()]) : std::nullopt;
    return {std::move(key), value_of(std::move(made))};
  }
  if (plan_.sets_key && plan_.writes_table() && !plan_.grouping->keys.empty() && sql::is_null(made.front()))
    throw sql::data_error{"its _key is NULL; WHERE can leave such records out"};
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

int64_t sql_topology::time_of_dropped(size_t source, const client::received& record) {
  if (!plan_.tree) return time_of_dropped(plan_.window()->time, source, record);
  readers_[source].read(record, row_);
  return time_of_dropped(plan_.sources[source].window_time.value(), source, record);
}

sql_topology::items sql_topology::read_input(size_t source) {
  const auto& input = plan_.sources[source];
  const auto decode = [this, source](const client::received& record) {
    return stopping_worker([&] { return decode_or_refuse_row(source, record); });
  };
  streams::read_options<decoded<item>> options{.time = &decoded<item>::time,
                                               .decode = decode,
                                               .skips_null_values = !input.is_table,
                                               .gate = gate_of(source),
                                               .is_table = input.is_table};
  if (tables_ != nullptr) options.is_unmatched = &decoded<item>::is_unmatched;
  if (tables_ != nullptr && tables_->keeps_unmatched()) options.drop_reason = &decoded<item>::drop_reason;
  if (tables_ != nullptr)
    options.gate = [this, admits = options.gate](const client::received& record) {
      return admits(record) && !awaits_row(record);
    };
  return app_.read<streams::unkeyed, decoded<item>>(input.topic, std::move(options))
      .flat_map(&decoded<item>::items);
}

// Returns a table in which the record has found no row.
std::optional<size_t> sql_topology::map_record(size_t source, const client::received& record,
                                               const sql::row_mapper::item_sink& add) {
  if (!operators_) {
    if (!readers_[source].read(record, row_)) return std::nullopt;
    const auto held = lock_tables();
    mapper_.map(row_, add);
    return mapper_.unmatched_source();
  }
  const auto held = lock_tables();
  add_ = &add;
  unmatched_source_.reset();
  for (size_t each = source; each < readers_.size(); ++each)
    if (plan_.sources[each].topic == plan_.sources[source].topic) operators_->scan(each).add(record);
  return unmatched_source_;
}

// Decoding meets a failure again, and reports it.
bool sql_topology::awaits_row(const client::received& record) {
  if (const auto held = lock_tables(); !record.value || !tables_->may_wait(record)) return false;
  try {
    return map_record(0, record, [](const sql::values&) {}).has_value();
  } catch (const sql::data_error&) {
    return false;
  } catch (const sql::query_failure&) {
    return false;
  }
}

sql_topology::decoded<sql_topology::item> sql_topology::decode_or_refuse_row(size_t source,
                                                                             const client::received& record) {
  try {
    return decode_input(source, record);
  } catch (const sql::data_error& e) {
    if (!plan_.sources[source].is_table || !record.key || !record.value) throw;
    throw streams::bad_row{e.what()};
  }
}

sql_topology::decoded<sql_topology::item> sql_topology::decode_input(size_t source,
                                                                     const client::received& record) {
  const bool is_table = plan_.sources[source].is_table, has_window = plan_.window() != nullptr;
  if (is_table && !record.key) throw sql::data_error{"it has no key, which a table's row needs"};
  decoded<item> out{std::max<int64_t>(0, record.timestamp_ms)};
  if (is_counted_already(source, record)) return {};
  size_t bytes = 0;
  const auto add = [&](sql::values one) {
    if (has_window || plan_.sets_time) {
      const auto time = has_window ? sql::time_ms_of(one) : given_time_ms(one.back(), plan_.zone);
      if (std::exchange(out.time, time) != time && !out.items.empty())
        throw sql::data_error{"its rows have different times; insert them into a topic first"};
    }
    bytes += sizeof(item) + out.items.emplace_back(pack(std::move(one))).value->size();
    if (bytes > record_results_bytes_max)
      throw sql::data_error{joined("its results have more than ", record_results_bytes_max >> 20, " MiB")};
  };
  if (const auto table = record.value ? map_record(source, record, std::cref(add)) : std::nullopt) {
    const auto held = lock_tables();
    out.is_unmatched = tables_->note_unmatched(*table, record);
    if (out.is_unmatched && !plan_.sources[*table].is_left_join)
      out.drop_reason = joined(out.items.empty() ? "it" : "one of its rows", " has found no row in table ",
                               plan_.sources[*table].topic);
  }
  if (has_window && out.items.empty()) out.time = time_of_dropped(source, record);
  if (is_table && out.items.empty()) out.items.emplace_back();
  return out;
}

} // namespace pessoa::query
