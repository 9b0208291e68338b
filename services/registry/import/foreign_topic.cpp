#include "services/registry/import/foreign_topic.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/topic_config.hpp"
#include "services/registry/formats/json_text.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace pessoa::registry {

namespace {

using nlohmann::json;

error invalid(std::string why) { return error{ec::invalid_record, std::move(why)}; }

// Null for a tombstone.
result<json> parse_object(std::optional<std::string_view> bytes, const char* part) {
  if (!bytes || bytes->empty()) return json();
  if (!is_nested_deeper(*bytes, nesting_max))
    if (auto parsed = json_io::try_parse<json>(*bytes); parsed.is_object() || parsed.is_null()) return parsed;
  return invalid(joined("its ", part, " is no JSON object"));
}

const json& member(const json& object, const char* name) {
  static const json none;
  const auto found = object.find(name);
  return found == object.end() ? none : *found;
}

result<std::string> text_in(const json& object, const char* name, const char* if_null = nullptr) {
  const auto& found = member(object, name);
  if (found.is_string()) return found.get<std::string>();
  if (found.is_null() && if_null) return std::string{if_null};
  return invalid(joined("its ", name, " is missing, or no string"));
}

result<int32_t> number_in(const json& object, const char* name, int32_t least = 1) {
  const auto& found = member(object, name);
  if (found.is_number_integer() && found.get<double>() >= least && found.get<double>() <= INT32_MAX)
    return found.get<int32_t>();
  return invalid(joined("its ", name, " is no number from ", least, " to ", INT32_MAX));
}

// Without the prefix of the default context.
result<std::string> subject_in(const json& object, const char* if_null = nullptr) {
  PESSOA_TRY(const auto subject, text_in(object, "subject", if_null));
  return subject.starts_with(":.:") ? subject.substr(3) : subject;
}

// Registries write absent rules and metadata as null, or as an object of empty lists.
bool has_content(const json& value) {
  return value.is_structured() ? std::any_of(value.begin(), value.end(), has_content)
                               : !value.is_null() && value != false;
}

result<std::optional<foreign_version>> read_version(const json& value) {
  if (value.empty()) return std::optional<foreign_version>{};
  foreign_version out;
  PESSOA_TRY(out.id, number_in(value, "id"));
  PESSOA_TRY(out.schema.text, text_in(value, "schema"));
  PESSOA_TRY(const auto type, text_in(value, "schemaType", "AVRO"));
  const auto format = parse_schema_format(type);
  if (!format) return invalid("its schemaType " + pessoa::quoted(type) + " is unknown");
  out.schema.format = *format;
  for (const auto& each : member(value, "references")) {
    auto& next = out.schema.references.emplace_back();
    PESSOA_TRY(next.name, text_in(each, "name"));
    PESSOA_TRY(next.subject, subject_in(each));
    PESSOA_TRY(next.version, number_in(each, "version", -1));
  }
  out.deleted = member(value, "deleted") == true;
  out.has_rules = has_content(member(value, "ruleSet"));
  out.has_metadata = has_content(member(value, "metadata"));
  return std::optional{std::move(out)};
}

result<foreign_config> read_config(const json& value) {
  foreign_config out;
  PESSOA_TRY(const auto level, text_in(value, "compatibilityLevel", ""));
  out.level = parse_compatibility(level);
  if (!out.level && !level.empty())
    return invalid("its compatibilityLevel " + pessoa::quoted(level) + " is unknown");
  out.has_rules =
      has_content(member(value, "defaultRuleSet")) || has_content(member(value, "overrideRuleSet"));
  for (const char* name :
       {"alias", "compatibilityGroup", "compatibilityPolicy", "defaultMetadata", "overrideMetadata"})
    if (has_content(member(value, name))) out.other_settings.emplace_back(name);
  return out;
}

} // namespace

void foreign_topic::take(int64_t offset, std::optional<std::string_view> key_bytes,
                         std::optional<std::string_view> value_bytes) {
  auto meaning = "bytes " + std::string{key_bytes.value_or("")};
  const auto taken = [&]() -> result<void> {
    // A tombstone is how junk is removed.
    if (!value_bytes && invalid_.erase(meaning) > 0) return {};
    PESSOA_TRY(const auto key, parse_object(key_bytes, "key"));
    PESSOA_TRY(const auto type, text_in(key, "keytype"));
    // A mode is about the other registry, which is usually READONLY for the move. A context matters only by its subjects.
    if (type == "NOOP" || type == "MODE" || type == "CONTEXT") return {};
    if (type == "ASSOC") {
      has_associations_ = true;
      return {};
    }
    if (type != "SCHEMA" && type != "CONFIG" && type != "DELETE_SUBJECT" && type != "CLEAR_SUBJECT")
      return invalid("its keytype " + pessoa::quoted(type) + " is unknown");
    PESSOA_TRY(const auto subject,
               subject_in(key, type == "CONFIG" || type == "CLEAR_SUBJECT" ? "" : nullptr));
    PESSOA_TRY(const auto version, type == "SCHEMA" ? number_in(key, "version") : 0);
    meaning = joined(type, " ", version, " ", subject);
    PESSOA_TRY(const auto value, parse_object(value_bytes, "value"));
    if (type == "SCHEMA") {
      PESSOA_TRY(auto next, read_version(value));
      put({subject, version}, std::move(next));
    } else if (type == "CONFIG") {
      PESSOA_TRY(configs_[subject], read_config(value));
    } else if (type == "DELETE_SUBJECT" && !value.is_null()) {
      PESSOA_TRY(const auto last, number_in(value, "version", 0));
      delete_subject(subject, last);
    } else if (!value.is_null()) {
      clear_deleted(subject);
    }
    return {};
  }();
  if (taken.ok()) {
    has_valid_records_ = true;
    invalid_.erase(meaning);
  } else if (value_bytes) {
    invalid_[meaning] = {offset, taken.error().message};
  }
}

void foreign_topic::put(const version_key& key, std::optional<foreign_version> next) {
  auto& slot = versions_[key];
  if (next) {
    for (auto& each : next->schema.references)
      if (const auto target = versions_.find({each.subject, each.version});
          target != versions_.end() && target->second.present)
        each.id = target->second.present->id;
    slot.ids.insert(next->id);
    if (!is_in_context(key.first)) schemas_[next->id] = next->schema;
  }
  slot.present = std::move(next);
}

void foreign_topic::delete_subject(const std::string& subject, int32_t last_version) {
  const auto end = versions_.upper_bound({subject, last_version});
  for (auto each = versions_.lower_bound({subject, 0}); each != end; ++each)
    if (auto& present = each->second.present) present->deleted = true;
}

// The subject may also be a whole context, or empty for all.
void foreign_topic::clear_deleted(const std::string& subject) {
  const bool is_prefix =
      subject.empty() || (is_in_context(subject) && subject.find(':', 1) == subject.size() - 1);
  for (auto each = versions_.lower_bound({subject, 0}); each != versions_.end(); ++each) {
    auto& [key, slot] = *each;
    if (is_prefix ? !key.first.starts_with(subject) : key.first != subject) break;
    if (slot.present && slot.present->deleted) slot.present.reset();
  }
}

std::vector<std::string> foreign_topic::invalid_records() const {
  std::map<int64_t, std::string> by_offset;
  for (const auto& each : invalid_)
    by_offset.insert(each.second);
  std::vector<std::string> lines;
  for (const auto& [offset, why] : by_offset)
    lines.push_back(joined("offset ", offset, ": ", why));
  return lines;
}

} // namespace pessoa::registry
