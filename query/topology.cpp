#include "query/topology.hpp"

#include "query/day_calendar.hpp"
#include "query/part_decoder.hpp"
#include "schema/base/crc32c.hpp"
#include "sql/execution/result_row.hpp"
#include "sql/text/time_text.hpp"
#include "sql/values/value_codec.hpp"
#include "streams/core/failure.hpp"
#include "streams/core/statement_tag.hpp"
#include "streams/core/store.hpp"

// read() needs a codec, although each source has a decoder of its own.
template <class Item>
struct pessoa::streams::codec<pessoa::cli::sql_topology::decoded<Item>> {
  static cli::sql_topology::decoded<Item> decode(std::string_view) {
    throw std::logic_error{"a source lacks its decoder"};
  }
};

// docs/internals/formats/streams.md has the bytes of these three.

template <>
struct pessoa::streams::codec<pessoa::cli::sql_topology::item> {
  static const std::string& encode(const cli::sql_topology::item& of) { return of.value.value(); }
  static cli::sql_topology::item decode(std::string_view bytes) { return {.value = std::string{bytes}}; }
};

template <>
struct pessoa::streams::codec<pessoa::cli::sql_topology::side_row> {
  static std::string encode(const cli::sql_topology::side_row& of) {
    std::string out;
    sql::append_integer(out, of.row.origin.partition);
    sql::append_integer(out, of.row.origin.offset);
    sql::append_value(out, of.record_key ? sql::value{*of.record_key} : sql::value{});
    sql::append_values(out, of.row.columns);
    return out;
  }
  static cli::sql_topology::side_row decode(std::string_view bytes) {
    cli::sql_topology::side_row out;
    out.row.origin = {static_cast<int32_t>(sql::take_integer(bytes)), sql::take_integer(bytes)};
    if (const auto key = sql::take_value(bytes); !sql::is_null(key)) out.record_key = sql::to_text(key);
    sql::take_values(bytes, out.row.columns);
    return out;
  }
};

template <>
struct pessoa::streams::codec<pessoa::cli::sql_topology::stored_group> {
  static std::string encode(const cli::sql_topology::stored_group& of) {
    std::string out;
    sql::append_integer(out, of.is_visible ? 1 : 0);
    of.totals.encode(out);
    return out;
  }
  static cli::sql_topology::stored_group decode(std::string_view bytes) {
    const bool is_visible = sql::take_integer(bytes) != 0;
    return {sql::group::decode(bytes), is_visible};
  }
};

namespace pessoa::cli {

namespace {

// The names of stored state.
constexpr const char *groups_name = "groups", *totals_name = "totals", *matches_name = "matches";
constexpr const char* side_names[] = {"left", "right"};

constexpr size_t record_results_bytes_max = 64 << 20;

template <class Work>
auto stopping_worker(Work work) {
  try {
    return work();
  } catch (const sql::query_failure& failure) {
    throw streams::task_failure{failure.why};
  }
}

// Only the gate sees the tombstones of a stream.
std::function<bool(const client::received&)> gate_of(sql::row_reader& reader, stream_schemas& schemas) {
  if (!reader.watches_versions()) return schemas.gate();
  return [&reader, has_schemas = schemas.gate()](const client::received& record) {
    reader.watch_version(record);
    return !has_schemas || has_schemas(record);
  };
}

} // namespace

sql_topology::sql_topology(const sql::plan& of, const std::string& application, const std::string& target,
                           std::chrono::milliseconds grace, followed_tables* tables, stream_schemas& schemas)
    : plan_(of), grace_(grace), tables_(tables), schemas_(schemas),
      mapper_(of, tables != nullptr ? tables->tables() : std::vector<const sql::row_table*>{}),
      app_(application) {
  readers_.emplace_back(of, 0, make_part_decoder(schemas.decoding));
  if (of.stream_join) readers_.emplace_back(of, 1, make_part_decoder(schemas.decoding));
  const auto mapped = of.stream_join ? join_streams() : read_first_source();
  (of.grouping ? aggregate(mapped) : mapped)
      .map(&item::value)
      .write(target, stale_id_headers(of.grouping || of.stream_join, true));
}

void sql_topology::record_statement(std::string_view text, sql::rule_set rules) {
  bool is_quoted = false;
  std::string compact;
  for (const char c : text) {
    is_quoted = is_quoted != (c == '\'');
    if (is_quoted || (c != ';' && std::isspace(static_cast<unsigned char>(c)) == 0)) compact += c;
  }
  app_.tag(streams::statement_tag, std::to_string(crc32c(as_bytes(compact)))
                                       + (rules == sql::rule_set::current ? current_rules_suffix : ""));
}

std::vector<std::string> sql_topology::take_warnings(bool at_end) {
  auto out = tables_ != nullptr ? tables_->take_warnings() : std::vector<std::string>{};
  for (auto& reader : readers_)
    for (auto& each : reader.take_warnings(at_end))
      out.push_back(std::move(each));
  for (auto& each : mapper_.take_warnings(at_end))
    out.push_back(std::move(each));
  return out;
}

std::string sql_topology::value_of(sql::values result) const {
  return schemas_.encoded_value(sql::to_json_object(plan_, std::move(result)));
}

// State that is made of _key would get a second spelling of each key. Members have no value until they are decoded.
std::string sql_topology::with_key_decoding(const std::string& definition) const {
  const bool reads_key = std::ranges::any_of(
      std::span{plan_.sources}.first(readers_.size()), [](const sql::source_plan& source) {
        return std::ranges::count(source.fields, sql::field::origin::key, &sql::field::from) > 0;
      });
  return reads_key ? schemas_.with_key_decoding(definition) : definition;
}

sql_topology::item sql_topology::pack(sql::values made) const {
  if (!plan_.grouping) return {.value = value_of(std::move(made))};
  item out{sql::group_key(*plan_.grouping, made), std::string{}};
  if (out.key->size() > streams::key_bytes_max)
    throw sql::data_error{"the keys of its group have more than " + std::to_string(streams::key_bytes_max)
                          + " bytes"};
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
    const auto ms = sql::is_null(found) ? 0 : std::get<sql::time_value>(found).micros / sql::micros_per_ms;
    return ms - clock_skew_ms_max > record.timestamp_ms
               ? 0
               : std::max<int64_t>(0, std::min(ms, record.timestamp_ms));
  } catch (const sql::data_error&) {
    return 0;
  }
}

// -- a stream or a table, and the tables that it joins ---

sql_topology::items sql_topology::read_first_source() {
  streams::read_options<decoded<item>> options{.time = &decoded<item>::time,
                                               .decode =
                                                   [this](const client::received& record) {
                                                     return stopping_worker(
                                                         [&] { return decode_first_source(record); });
                                                   },
                                               .skips_null_values = !plan_.sources.front().is_table,
                                               .gate = gate_of(readers_.front(), schemas_),
                                               .is_table = plan_.sources.front().is_table};
  if (tables_ != nullptr)
    options.gate = [this, has_schemas = options.gate](const client::received& record) {
      return tables_->admits(record) && (!has_schemas || has_schemas(record));
    };
  return app_.read<streams::unkeyed, decoded<item>>(plan_.sources.front().topic, std::move(options))
      .flat_map(&decoded<item>::items);
}

sql_topology::decoded<sql_topology::item> sql_topology::decode_first_source(const client::received& record) {
  const bool is_table = plan_.sources.front().is_table;
  const auto* window = plan_.window();
  if (is_table && !record.key) throw sql::data_error{"it has no key, which a table's row needs"};
  decoded<item> out{std::max<int64_t>(0, record.timestamp_ms)};
  if (record.value && readers_.front().read(record, row_)) {
    const auto held = tables_ != nullptr ? tables_->lock() : std::unique_lock<std::mutex>{};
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
  }
  if (window != nullptr && out.items.empty()) out.time = time_of_dropped(window->time, 0, record);
  if (is_table && out.items.size() > 1)
    throw sql::data_error{"the join gives " + std::to_string(out.items.size())
                          + " rows, and a table has one for each key"};
  if (is_table && out.items.empty()) out.items.emplace_back();
  return out;
}

// -- two streams ---

sql_topology::decoded<sql_topology::side_row> sql_topology::decode_side(size_t source,
                                                                        const client::received& record) {
  const auto& joined = plan_.sources[1];
  const auto& time = plan_.stream_join->times[source];
  if (!readers_[source].read(record, row_)) return {time_of_dropped(time, source, record)};
  const auto in = readers_[source].alone(row_);
  decoded<side_row> out{sql::floor_div(sql::event_time(time, in), sql::micros_per_ms)};
  const auto key = sql::join_key(source == 0 ? joined.probe_keys : joined.keys, in);
  if (!key && (source == 1 || !joined.is_left_join)) return out;
  // The empty key meets no right row. A long one can be cut, since the condition compares all of it.
  out.items.push_back({key.value_or("").substr(0, streams::key_bytes_max),
                       source == 0 && !plan_.grouping ? std::optional<std::string>{record.key} : std::nullopt,
                       row_});
  return out;
}

sql_topology::items sql_topology::join_streams() {
  auto read_side = [this](size_t source) {
    auto decode = [this, source](const client::received& record) {
      return stopping_worker([&] { return decode_side(source, record); });
    };
    return app_
        .read<streams::unkeyed, decoded<side_row>>(plan_.sources[source].topic,
                                                   {.time = &decoded<side_row>::time,
                                                    .decode = decode,
                                                    .skips_null_values = true,
                                                    .gate = gate_of(readers_[source], schemas_)})
        .flat_map(&decoded<side_row>::items)
        .key_by(side_names[source], &side_row::join_key);
  };
  const auto left = read_side(0), right = read_side(1);
  auto matches = [this](const side_row& first, const side_row& second) {
    return stopping_worker([&] { return mapper_.matches(first.row, second.row); });
  };
  auto combine = [this](const side_row& first, const side_row* second) {
    std::vector<item> out;
    stopping_worker([&] {
      mapper_.map_pair(first.row, second != nullptr ? &second->row : nullptr,
                       [&](sql::values one) { out.push_back(pack(std::move(one))); });
    });
    if (!out.empty() && !plan_.grouping) out.front().key = first.record_key;
    return out;
  };
  // The library's window is symmetric, and in whole milliseconds. The condition has the exact bounds.
  const auto& bound = *plan_.stream_join;
  const std::chrono::microseconds distance{std::max(std::abs(bound.lower), std::abs(bound.upper))};
  const streams::join_window window{std::chrono::ceil<std::chrono::milliseconds>(distance), grace_};
  app_.tag(matches_name, with_key_decoding(bound.definition));
  auto combine_matched = [combine](const side_row& first, const side_row& second) {
    return combine(first, &second);
  };
  using pairs = streams::stream<std::string, std::vector<item>>;
  const auto joined = plan_.sources[1].is_left_join
                          ? pairs{left.left_join(matches_name, right, window, combine, matches)}
                          : pairs{left.join(matches_name, right, window, combine_matched, matches)};
  return joined.flat_map(std::identity{}).with_key(&item::key);
}

// -- groups ---

void sql_topology::add_to(stored_group& state, const item& input) {
  const auto& grouping = *plan_.grouping;
  try {
    std::string_view bytes = *input.value;
    sql::take_values(bytes, group_input_);
    state.totals.add(grouping, group_input_);
    if (!grouping.window)
      state.was_visible = std::exchange(state.is_visible, state.totals.satisfies_having(grouping));
  } catch (const sql::data_error& e) {
    throw streams::task_failure{sql::fail_result(state.totals.describe(grouping, {}), e).why};
  }
}

std::vector<sql_topology::item> sql_topology::result_of(const stored_group& state,
                                                        sql::window_bounds window) const {
  try {
    auto result = state.totals.result(plan_, window);
    if (!result && !state.was_visible) return {};
    return {{schemas_.encoded_key(state.totals.key_as_json(*plan_.grouping, window)),
             result ? std::optional{value_of(std::move(*result))} : std::nullopt}};
  } catch (const sql::data_error& e) {
    throw streams::task_failure{sql::fail_result(state.totals.describe(*plan_.grouping, window), e).why};
  }
}

sql_topology::items sql_topology::aggregate(const items& inputs) {
  using std::chrono::milliseconds;
  app_.tag(totals_name, schemas_.with_key_encoding(with_key_decoding(plan_.grouping->definition)));
  const auto keyed = inputs.key_by(groups_name, &item::key);
  auto add = [this](stored_group& state, const item& input) { add_to(state, input); };
  const auto* window = plan_.window();
  if (window == nullptr)
    return keyed.aggregate(totals_name, stored_group{}, add)
        .updates()
        .flat_map([this](const stored_group& state) { return result_of(state, {}); })
        .with_key(&item::key);
  auto merge = [this](stored_group& state, const stored_group& later) {
    state.totals.merge(*plan_.grouping, later.totals);
  };
  const milliseconds size{window->size_ms}, advance{window->advance_ms};
  const auto calendar = window->has_local_days ? std::optional{calendar_of(plan_.zone)} : std::nullopt;
  const auto closed = window->is_session ? keyed.window(streams::session{size, grace_})
                                               .aggregate(totals_name, stored_group{}, add, merge)
                                               .final()
                                         : keyed.window(streams::hopping{size, advance, grace_}, calendar)
                                               .aggregate(totals_name, stored_group{}, add)
                                               .final();
  return closed
      .flat_map([this](const streams::windowed<stored_group>& one) {
        return result_of(one.value, {one.start, one.end});
      })
      .with_key(&item::key);
}

} // namespace pessoa::cli
