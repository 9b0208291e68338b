// The part of sql_topology that joins two streams.
#include "services/query/topology.hpp"
#include "services/sql/values/value_codec.hpp"
#include "services/streams/core/store.hpp"
#include "services/types/time_text.hpp"

// docs/internals/formats/streams.md has the bytes.
template <>
struct pessoa::streams::codec<pessoa::query::sql_topology::side_row> {
  static std::string encode(const pessoa::query::sql_topology::side_row& of) {
    std::string out;
    sql::append_integer(out, of.row.origin.partition);
    sql::append_integer(out, of.row.origin.offset);
    sql::append_value(out, of.record_key ? sql::value{*of.record_key} : sql::value{});
    sql::append_values(out, of.row.columns);
    return out;
  }
  static auto decode(std::string_view bytes) { return pessoa::query::sql_topology::side_row::decode(bytes); }
};

namespace pessoa::query {

sql_topology::side_row sql_topology::side_row::decode(std::string_view bytes) {
  side_row out;
  out.row.origin = {static_cast<int32_t>(sql::take_integer(bytes)), sql::take_integer(bytes)};
  if (const auto key = sql::take_value(bytes); !sql::is_null(key)) out.record_key = sql::to_text(key);
  sql::take_values(bytes, out.row.columns);
  return out;
}

sql_topology::decoded<sql_topology::side_row> sql_topology::decode_side(size_t source,
                                                                        const client::received& record) {
  const auto& joined = plan_.sources[1];
  const auto& time = plan_.stream_join->times[source];
  if (!readers_[source].read(record, row_)) return {time_of_dropped(time, source, record)};
  const auto in = readers_[source].alone(row_);
  decoded<side_row> out{types::floor_div(sql::event_time(time, in), types::micros_per_ms)};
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
                                                    .gate = gate_of(source)})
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

} // namespace pessoa::query
