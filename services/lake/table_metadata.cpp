#include "services/lake/table_metadata.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <algorithm>
#include <charconv>
#include <set>

namespace pessoa::lake {

namespace {

constexpr const char *gc_property = "gc.enabled",
                     *snapshot_age_property = "history.expire.max-snapshot-age-ms",
                     *snapshot_count_property = "history.expire.min-snapshots-to-keep";

// Null if it is missing.
const json& member_of(const json& object, const char* name) {
  static const json none;
  return object.contains(name) ? object.at(name) : none;
}

std::map<int64_t, const json*> snapshots_by_id(const json& document) {
  std::map<int64_t, const json*> out;
  for (const auto& each : member_of(document, "snapshots"))
    out[each.at("snapshot-id")] = &each;
  return out;
}

// The snapshot itself first, as far as they are left.
std::vector<const json*> ancestors_of(const json& id, const std::map<int64_t, const json*>& all) {
  std::vector<const json*> out;
  for (const auto* at = &id; at->is_number() && all.contains(*at) && out.size() < all.size();
       at = &member_of(*out.back(), "parent-snapshot-id"))
    out.push_back(all.at(*at));
  return out;
}

table_offsets decode_offsets(const std::string& text) {
  table_offsets out;
  if (text.empty()) return out;
  const auto parsed = json_io::parse<json>(text);
  for (const auto& [id, partitions] : parsed.items())
    for (size_t index = 0; index < partitions.size(); ++index)
      if (!partitions.at(index).is_null()) out[id][static_cast<int32_t>(index)] = partitions.at(index);
  return out;
}

template <class Predicate>
void erase_elements(json& document, const char* name, const Predicate& goes) {
  if (document.contains(name)) std::erase_if(document[name].get_ref<json::array_t&>(), goes);
}

void remove_snapshots(json& document, const json& ids) {
  const auto gone = ids.get<std::set<int64_t>>();
  const auto goes = [&gone](const json& each) { return gone.contains(each.at("snapshot-id")); };
  for (const auto* name : {"snapshots", "statistics", "partition-statistics"})
    erase_elements(document, name, goes);
  // A gap in the log would give a wrong snapshot for a time within it.
  auto& log = document["snapshot-log"].get_ref<json::array_t&>();
  log.erase(log.begin(), std::find_if(log.rbegin(), log.rend(), goes).base());
}

void apply_update(json& document, const json& update, int64_t now_ms) {
  const auto& action = update.at("action");
  if (action == "add-schema") {
    document["schemas"].push_back(update.at("schema"));
    document["last-column-id"] = update.at("last-column-id");
  } else if (action == "set-current-schema") {
    document["current-schema-id"] = document["schemas"].back().at("schema-id");
  } else if (action == "add-spec") {
    document["partition-specs"].push_back(update.at("spec"));
    for (const auto& each : update.at("spec").at("fields"))
      document["last-partition-id"] =
          std::max(document["last-partition-id"].get<int>(), each.at("field-id").get<int>());
  } else if (action == "set-default-spec") {
    document["default-spec-id"] =
        update.at("spec-id") == -1 ? document["partition-specs"].back().at("spec-id") : update.at("spec-id");
  } else if (action == "add-snapshot") {
    document["snapshots"].push_back(update.at("snapshot"));
    document["last-sequence-number"] = update.at("snapshot").at("sequence-number");
  } else if (action == "set-snapshot-ref") {
    auto& main = document["refs"]["main"] = update;
    main.erase("action");
    main.erase("ref-name");
    document["current-snapshot-id"] = update.at("snapshot-id");
    document["snapshot-log"].push_back({{"snapshot-id", update.at("snapshot-id")}, {"timestamp-ms", now_ms}});
  } else if (action == "set-properties") {
    document["properties"].update(update.at("updates"));
  } else {
    PESSOA_ASSERT(action == "remove-snapshots");
    remove_snapshots(document, update.at("snapshot-ids"));
  }
}

} // namespace

std::string encode_offsets(const table_offsets& offsets) {
  auto out = json::object();
  for (const auto& [id, partitions] : offsets)
    for (const auto& [index, next] : partitions)
      out[id][static_cast<size_t>(index)] = next;
  return json_io::print(out);
}

std::string table_metadata::property(const char* name) const {
  const auto& value = member_of(member_of(document, "properties"), name);
  return value.is_string() ? value.get<std::string>() : "";
}

std::optional<int64_t> table_metadata::number_property(const char* name) const {
  const auto text = property(name);
  int64_t number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
  return read.ec == std::errc{} && read.ptr == text.data() + text.size() && number >= 0
             ? std::optional{number}
             : std::nullopt;
}

int64_t table_metadata::epoch() const { return number_property(epoch_property).value_or(0); }

const json& table_metadata::schema() const {
  const auto& all = document.at("schemas");
  const auto is_current = [this](const json& each) {
    return each.at("schema-id") == document.at("current-schema-id");
  };
  return all.at(static_cast<size_t>(std::find_if(all.begin(), all.end(), is_current) - all.begin()));
}

result<std::vector<partitioning>> table_metadata::specs() const {
  std::vector<partitioning> out;
  for (const auto& each : document.at("partition-specs")) {
    const auto& parts = each.at("fields");
    out.push_back({each.at("spec-id")});
    if (parts.empty()) continue;
    const auto& only = parts.front();
    if (parts.size() > 1 || (only.at("transform") != "day" && only.at("transform") != "hour"))
      return connect::blocked("another writer has partitioned the table by " + json_io::print(parts),
                              "the sink knows only one day or hour; write to a new table");
    out.back() = {each.at("spec-id"),
                  only.at("transform") == "day" ? partitioning::unit::day : partitioning::unit::hour,
                  only.at("source-id"), only.at("field-id"), only.at("name")};
  }
  return out;
}

const json* table_metadata::find_snapshot(const json& id) const {
  for (const auto& each : member_of(document, "snapshots"))
    if (each.at("snapshot-id") == id) return &each;
  return nullptr;
}

const json* table_metadata::current_snapshot() const {
  return find_snapshot(member_of(document, "current-snapshot-id"));
}

bool table_metadata::has_commit(const std::string& id) const {
  const auto& all = member_of(document, "snapshots");
  return std::any_of(all.begin(), all.end(), [&id](const json& each) {
    return member_of(member_of(each, "summary"), commit_id_property) == id;
  });
}

table_offsets table_metadata::starts() const { return decode_offsets(property(starts_property)); }

// The snapshots of other writers have no offsets, and may be the only ones that are left.
result<table_offsets> table_metadata::offsets() const {
  const auto stored = property(offsets_property);
  for (const auto* each :
       ancestors_of(member_of(document, "current-snapshot-id"), snapshots_by_id(document))) {
    const auto& own = member_of(member_of(*each, "summary"), offsets_property);
    if (!own.is_string()) continue;
    if (stored.empty() || own == stored) return decode_offsets(own);
    return connect::blocked(
        "the table was rolled back, so it lacks records that the sink has written",
        joined("undo that; or, to write those records again, remove the table's property ",
               offsets_property));
  }
  if (stored.empty() && current_snapshot() != nullptr)
    return connect::blocked(joined("the table has lost its property ", offsets_property,
                                   ", so the sink cannot tell which records it has"),
                            "restore that property, or write to a new table");
  return decode_offsets(stored);
}

// Iceberg's library takes any other text than "true" for false, and expires nothing if a number is malformed.
std::string table_metadata::protection() const {
  if (const auto enabled = property(gc_property); !enabled.empty() && lower_case(enabled) != "true")
    return joined(gc_property, '=', enabled);
  for (const auto* name : {snapshot_age_property, snapshot_count_property})
    if (!property(name).empty() && !number_property(name)) return joined(name, '=', property(name));
  return {};
}

std::optional<int64_t> table_metadata::snapshot_age_ms() const {
  return number_property(snapshot_age_property);
}

std::vector<int64_t> table_metadata::expired_snapshots(int64_t cutoff_ms, int64_t now_ms) const {
  const auto all = snapshots_by_id(document);
  std::set<int64_t> kept;
  if (const auto* current = current_snapshot()) kept.insert(current->at("snapshot-id").get<int64_t>());
  for (const auto& reference : member_of(document, "refs")) {
    const auto usual_count =
        reference.at("type") == "branch" ? number_property(snapshot_count_property) : std::nullopt;
    const auto count_min = std::max<size_t>(
        1, reference.value("min-snapshots-to-keep", static_cast<size_t>(usual_count.value_or(1))));
    const auto age_max = reference.value("max-snapshot-age-ms", int64_t{-1});
    const auto line = ancestors_of(reference.at("snapshot-id"), all);
    for (size_t i = 0; i < line.size(); ++i)
      if (i < count_min || now_ms - line[i]->at("timestamp-ms").get<int64_t>() <= age_max)
        kept.insert(line[i]->at("snapshot-id").get<int64_t>());
  }
  // A reader may have begun with a snapshot until its child came.
  for (const auto& [id, each] : all) {
    if (each->at("timestamp-ms").get<int64_t>() <= cutoff_ms) continue;
    kept.insert(id);
    if (const auto& parent = member_of(*each, "parent-snapshot-id"); parent.is_number())
      kept.insert(parent.get<int64_t>());
  }
  std::vector<int64_t> out;
  for (const auto& [id, each] : all)
    if (!kept.contains(id)) out.push_back(id);
  return out;
}

json new_metadata(const std::string& uuid, const std::string& location, const fields& columns,
                  int32_t last_column_id, const json& properties, int64_t now_ms) {
  auto schema = schema_to_json(columns);
  schema["schema-id"] = 0;
  const auto only = [](const char* id_name) {
    return json::array({{{id_name, 0}, {"fields", json::array()}}});
  };
  return {{"format-version", 2},
          {"table-uuid", uuid},
          {"location", location},
          {"last-sequence-number", 0},
          {"last-updated-ms", now_ms},
          {"last-column-id", last_column_id},
          {"current-schema-id", 0},
          {"schemas", json::array({schema})},
          {"default-spec-id", 0},
          {"partition-specs", only("spec-id")},
          {"last-partition-id", 999},
          {"default-sort-order-id", 0},
          {"sort-orders", only("order-id")},
          {"properties", properties},
          {"refs", json::object()},
          {"snapshots", json::array()},
          {"snapshot-log", json::array()},
          {"metadata-log", json::array()}};
}

void apply_updates(json& document, const json& updates, int64_t now_ms) {
  now_ms = std::max(now_ms, document.at("last-updated-ms").get<int64_t>());
  for (const auto& update : updates)
    apply_update(document, update, now_ms);
  document["last-updated-ms"] = now_ms;
}

} // namespace pessoa::lake
