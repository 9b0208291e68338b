#include "services/lake/manifest.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/text.hpp"
#include "services/lake/avro_file.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <set>

namespace pessoa::lake {

namespace {

using entry_status = manifest_entry::status;

json required_member(int id, const std::string& name, json type) {
  return {{"name", name}, {"type", std::move(type)}, {"field-id", id}};
}

json optional_member(int id, const std::string& name, json type) {
  auto out = required_member(id, name, json::array({"null", std::move(type)}));
  out["default"] = nullptr;
  return out;
}

json avro_record(const std::string& name, const std::vector<json>& members) {
  return {{"type", "record"}, {"name", name}, {"fields", members}};
}

json map_by_field(int id, const std::string& name, int key_id, const char* value_type) {
  const auto pair =
      avro_record(joined('k', key_id, "_v", key_id + 1),
                  {required_member(key_id, "key", "int"), required_member(key_id + 1, "value", value_type)});
  return optional_member(id, name, {{"type", "array"}, {"logicalType", "map"}, {"items", pair}});
}

json entry_schema(const partitioning& spec) {
  std::vector<json> partition;
  if (spec.by != partitioning::unit::none)
    partition.push_back(optional_member(
        spec.field_id, joined("partition_", spec.field_id),
        spec.by == partitioning::unit::day ? json{{"type", "int"}, {"logicalType", "date"}} : json("int")));
  const auto file = avro_record(
      "r2",
      {required_member(134, "content", "int"), required_member(100, "file_path", "string"),
       required_member(101, "file_format", "string"),
       required_member(102, "partition", avro_record("r102", partition)),
       required_member(103, "record_count", "long"), required_member(104, "file_size_in_bytes", "long"),
       map_by_field(109, "value_counts", 119, "long"), map_by_field(110, "null_value_counts", 121, "long"),
       map_by_field(137, "nan_value_counts", 138, "long"), map_by_field(125, "lower_bounds", 126, "bytes"),
       map_by_field(128, "upper_bounds", 129, "bytes")});
  return avro_record("manifest_entry",
                     {required_member(0, "status", "int"), optional_member(1, "snapshot_id", "long"),
                      optional_member(3, "sequence_number", "long"),
                      optional_member(4, "file_sequence_number", "long"),
                      required_member(2, "data_file", file)});
}

json list_schema() {
  const auto summary = avro_record("r508", {required_member(509, "contains_null", "boolean"),
                                            optional_member(518, "contains_nan", "boolean"),
                                            optional_member(510, "lower_bound", "bytes"),
                                            optional_member(511, "upper_bound", "bytes")});
  return avro_record(
      "manifest_file",
      {required_member(500, "manifest_path", "string"), required_member(501, "manifest_length", "long"),
       required_member(502, "partition_spec_id", "int"), required_member(517, "content", "int"),
       required_member(515, "sequence_number", "long"), required_member(516, "min_sequence_number", "long"),
       required_member(503, "added_snapshot_id", "long"), required_member(504, "added_files_count", "int"),
       required_member(505, "existing_files_count", "int"),
       required_member(506, "deleted_files_count", "int"), required_member(512, "added_rows_count", "long"),
       required_member(513, "existing_rows_count", "long"),
       required_member(514, "deleted_rows_count", "long"),
       optional_member(507, "partitions", {{"type", "array"}, {"element-id", 508}, {"items", summary}})});
}

template <class Value>
void write_by_field(avro_output& out, const std::map<int32_t, Value>& values) {
  out.optional(true);
  out.array(values, [&out](const auto& entry) {
    out.number(entry.first);
    if constexpr (std::is_integral_v<Value>)
      out.number(entry.second);
    else
      out.text(entry.second);
  });
}

template <class Value>
void read_by_field(const json& file, const char* name, std::map<int32_t, Value>& into) {
  if (!file.contains(name)) return;
  for (const auto& entry : file.at(name)) {
    if constexpr (std::is_integral_v<Value>)
      into[entry.at("key")] = entry.at("value");
    else if (auto bytes = parse_base64(entry.at("value").template get<std::string>()))
      into[entry.at("key")] = std::move(*bytes);
  }
}

void write_partition_summary(avro_output& out, const manifest& of) {
  std::set<int32_t> values;
  bool has_null = false;
  for (const auto& entry : of.entries) {
    const auto& units = entry.file->partition.units;
    has_null = has_null || !units;
    if (units) values.insert(*units);
  }
  out.bytes += static_cast<char>(has_null);
  out.optional(true);
  out.bytes += '\0'; // no NaN
  for (const bool is_upper : {false, true}) {
    if (!out.optional(!values.empty())) continue;
    const int32_t bound = is_upper ? *values.rbegin() : *values.begin();
    out.text({reinterpret_cast<const char*>(&bound), sizeof bound});
  }
}

result<std::optional<int32_t>> read_partition_units(const json& partition) {
  if (partition.empty() || partition.front().is_null()) return std::optional<int32_t>{};
  if (partition.front().is_number()) return std::optional{partition.front().get<int32_t>()};
  const auto day = types::parse_calendar_time(partition.front().get<std::string>());
  if (!day) return {ec::invalid_record, "a partition is no day"};
  return std::optional{static_cast<int32_t>(day->micros / types::micros_per_day)};
}

int64_t own_or_inherited(const json& entry, const char* name, int64_t inherited) {
  return entry.contains(name) && !entry.at(name).is_null() ? entry.at(name).get<int64_t>() : inherited;
}

} // namespace

json partitioning::fields_json() const {
  auto out = json::array();
  if (by != unit::none)
    out.push_back({{"name", name},
                   {"transform", by == unit::day ? "day" : "hour"},
                   {"source-id", source_id},
                   {"field-id", field_id}});
  return out;
}

std::string encode_manifest(const manifest& content, const json& schema, const partitioning& spec) {
  avro_output out;
  for (const auto& entry : content.entries) {
    const auto& file = *entry.file;
    out.number(static_cast<int64_t>(entry.is));
    for (const auto number : {entry.snapshot_id, entry.sequence, entry.file_sequence}) {
      out.optional(true);
      out.number(number);
    }
    out.number(file.is_deletes ? 1 : 0);
    out.text(file.path);
    out.text("PARQUET");
    if (spec.by != partitioning::unit::none && out.optional(file.partition.units.has_value()))
      out.number(*file.partition.units);
    out.number(file.rows);
    out.number(file.bytes);
    for (const auto* counts : {&file.statistics.values, &file.statistics.nulls, &file.statistics.nans})
      write_by_field(out, *counts);
    write_by_field(out, file.statistics.lower_bounds);
    write_by_field(out, file.statistics.upper_bounds);
  }
  return make_avro_file(entry_schema(spec),
                        {{"schema", json_io::print(schema)},
                         {"schema-id", json_io::print(schema.at("schema-id"))},
                         {"partition-spec", json_io::print(spec.fields_json())},
                         {"partition-spec-id", std::to_string(spec.id)},
                         {"format-version", "2"},
                         {"content", content.has_deletes ? "deletes" : "data"}},
                        content.entries.size(), out.bytes);
}

std::string encode_manifest_list(const std::vector<manifest_ptr>& all, const std::vector<partitioning>& specs,
                                 std::map<std::string, std::string> properties) {
  avro_output out;
  for (const auto& each : all) {
    auto sequence_min = each->sequence;
    std::map<entry_status, int64_t> files, rows;
    for (const auto& entry : each->entries) {
      ++files[entry.is];
      rows[entry.is] += entry.file->rows;
      if (entry.is_live()) sequence_min = std::min(sequence_min, entry.sequence);
    }
    out.text(each->path);
    for (const int64_t number : {each->bytes, int64_t{each->spec_id}, int64_t{each->has_deletes},
                                 each->sequence, sequence_min, each->snapshot_id})
      out.number(number);
    for (auto* counts : {&files, &rows})
      for (const auto status : {entry_status::added, entry_status::existing, entry_status::deleted})
        out.number((*counts)[status]);
    out.optional(true);
    out.array(std::ranges::find(specs, each->spec_id, &partitioning::id)->fields_json(),
              [&](const json&) { write_partition_summary(out, *each); });
  }
  properties["format-version"] = "2";
  return make_avro_file(list_schema(), std::move(properties), all.size(), out.bytes);
}

result<std::vector<manifest>> decode_manifest_list(std::string_view file) {
  std::vector<manifest> out;
  PESSOA_CHECK(read_avro_file(file, [&out](const json& each) {
    out.push_back({each.at("manifest_path"), each.at("manifest_length"), each.at("partition_spec_id"),
                   each.at("content") != 0, each.at("added_snapshot_id"), each.at("sequence_number")});
    return result<void>{};
  }));
  return out;
}

result<void> decode_manifest(std::string_view file, manifest& into) {
  return read_avro_file(file, [&into](const json& entry) -> result<void> {
    const auto& described = entry.at("data_file");
    const auto status = static_cast<entry_status>(entry.at("status").get<int>());
    data_file read{described.at("file_path"),
                   described.at("content") != 0,
                   {into.spec_id},
                   described.at("record_count"),
                   described.at("file_size_in_bytes")};
    if (status != entry_status::deleted
        && (described.at("content") == 2
            || lower_case(described.at("file_format").get<std::string>()) != "parquet"))
      return connect::blocked(
          "another writer has added " + read.path + ", which has equality deletes or is not Parquet",
          "rewrite the table's files as Parquet, such as with Spark's rewrite_data_files");
    PESSOA_TRY(read.partition.units, read_partition_units(described.at("partition")));
    read_by_field(described, "value_counts", read.statistics.values);
    read_by_field(described, "null_value_counts", read.statistics.nulls);
    read_by_field(described, "nan_value_counts", read.statistics.nans);
    read_by_field(described, "lower_bounds", read.statistics.lower_bounds);
    read_by_field(described, "upper_bounds", read.statistics.upper_bounds);
    const auto sequence = own_or_inherited(entry, "sequence_number", into.sequence);
    into.entries.push_back({status, std::make_shared<data_file>(std::move(read)),
                            own_or_inherited(entry, "snapshot_id", into.snapshot_id), sequence,
                            own_or_inherited(entry, "file_sequence_number", sequence)});
    return {};
  });
}

} // namespace pessoa::lake
