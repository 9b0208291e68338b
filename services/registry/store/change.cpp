#include "services/registry/store/change.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "services/registry/formats/json_text.hpp"

#include <array>
#include <nlohmann/json.hpp>

namespace pessoa::registry {

namespace {

using nlohmann::json;

constexpr int64_t record_format = 1;

// In the order of the enumerations.
constexpr std::array<std::string_view, 7> level_names{
    "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"};
constexpr std::array<std::string_view, 3> mode_names{"READWRITE", "READONLY", "IMPORT"};
constexpr std::array<std::string_view, 3> origin_names{"unknown", "assigned", "imported"};

template <class Enum, size_t Count>
std::optional<Enum> find_name(const std::array<std::string_view, Count>& names, std::string_view name) {
  for (size_t i = 0; i < Count; ++i)
    if (lower_case(name) == lower_case(names.at(i))) return static_cast<Enum>(i);
  return std::nullopt;
}

template <class Enum>
json name_or_null(const std::optional<Enum>& value) {
  return value ? json(to_string(*value)) : json();
}

json flag_or_null(std::optional<bool> value) { return value ? json(*value) : json(); }

struct step_writer {
  json operator()(const put_schema& s) const {
    auto references = json::array();
    for (const auto& [name, subject, version, id] : s.schema.references)
      references.push_back({{"name", name}, {"subject", subject}, {"version", version}, {"id", id}});
    return {{"step", "schema"},
            {"id", s.id},
            {"type", to_string(s.schema.format)},
            {"text", s.schema.text},
            {"origin", origin_names.at(static_cast<size_t>(s.origin))},
            {"sourceCluster", s.source_cluster},
            {"references", std::move(references)}};
  }
  json operator()(const put_version& s) const {
    return {{"step", "version"},
            {"subject", s.subject},
            {"version", s.version},
            {"id", s.id},
            {"deleted", s.deleted}};
  }
  json operator()(const remove_version& s) const {
    return {{"step", "remove"}, {"subject", s.subject}, {"version", s.version}};
  }
  json operator()(const set_compatibility& s) const {
    return {{"step", "compatibility"}, {"subject", s.subject}, {"level", name_or_null(s.level)}};
  }
  json operator()(const set_mode& s) const {
    return {{"step", "mode"}, {"subject", s.subject}, {"mode", name_or_null(s.mode)}};
  }
  json operator()(const set_guarded& s) const {
    return {{"step", "guard"}, {"subject", s.subject}, {"guarded", s.guarded}};
  }
  json operator()(const set_validation& s) const {
    return {{"step", "validation"}, {"subject", s.subject}, {"validates", flag_or_null(s.validates)}};
  }
  json operator()(const set_fixed_scales& s) const {
    return {{"step", "scales"}, {"subject", s.subject}, {"fixed", flag_or_null(s.are_fixed)}};
  }
  json operator()(const set_provenance& s) const {
    auto ranges = json::array();
    for (const auto& each : s.known.ranges)
      ranges.push_back({{"ends", each.ends},
                        {"lastSharedId", each.last_shared_id},
                        {"differingIds", each.differing_ids},
                        {"compared", each.is_compared}});
    return {{"step", "provenance"},
            {"topic", s.topic},
            {"ranges", std::move(ranges)},
            {"foreignIds", s.known.foreign_ids},
            {"trusted", flag_or_null(s.known.is_trusted)}};
  }
};

// Earlier releases ignore notes and origins, so a malformed one must not keep its change from counting.
std::optional<step> read_note(const json& in) try {
  const auto flag = [&](const char* name) {
    return in.at(name).is_null() ? std::nullopt : std::optional{in.at(name).get<bool>()};
  };
  if (in.at("step") == "validation")
    return set_validation{in.at("subject").get<std::string>(), flag("validates")};
  if (in.at("step") == "scales") return set_fixed_scales{in.at("subject").get<std::string>(), flag("fixed")};
  if (in.at("step") != "provenance") return std::nullopt;
  topic_provenance known{{}, in.at("foreignIds").get<std::set<int32_t>>(), flag("trusted")};
  for (const auto& each : in.at("ranges"))
    known.ranges.push_back(
        {each.at("ends").get<std::vector<int64_t>>(), each.at("lastSharedId").get<int32_t>(),
         each.at("differingIds").get<std::set<int32_t>>(), each.at("compared").get<bool>()});
  return set_provenance{in.at("topic").get<std::string>(), std::move(known)};
} catch (const json::exception&) {
  return std::nullopt;
}

put_schema with_origin(put_schema read, const json& in) {
  if (const auto name = in.find("origin"); name != in.end() && name->is_string())
    read.origin = find_name<id_origin>(origin_names, name->get<std::string>()).value_or(id_origin::unknown);
  if (const auto source = in.find("sourceCluster"); source != in.end() && source->is_number_unsigned())
    read.source_cluster = source->get<uint32_t>();
  return read;
}

// Reads the members of a record, and remembers whether one was missing or wrong.
class change_reader {
public:
  [[nodiscard]] bool failed() const { return failed_; }

  change read(const json& in) {
    change out{number(in, "revision", 1, INT64_MAX), text(in, "token"), {}};
    for (const auto& each : member(in, "steps", json::value_t::array))
      out.steps.push_back(read_step(each));
    if (const auto notes = in.find("notes"); notes != in.end())
      for (const auto& each : *notes)
        if (auto note = read_note(each)) out.steps.push_back(std::move(*note));
    return out;
  }

private:
  const json& member(const json& in, const char* name, json::value_t type) {
    static const json none;
    const auto found = in.find(name);
    if (found != in.end() && found->type() == type) return *found;
    failed_ = true;
    return none;
  }
  std::string text(const json& in, const char* name) {
    const auto& found = member(in, name, json::value_t::string);
    return found.is_string() ? found.get<std::string>() : "";
  }
  bool flag(const json& in, const char* name) { return member(in, name, json::value_t::boolean) == true; }
  int64_t number(const json& in, const char* name, int64_t low, int64_t high) {
    const auto found = in.find(name);
    const bool fits = found != in.end() && found->is_number_integer() && found->get<int64_t>() >= low
                      && found->get<int64_t>() <= high;
    failed_ |= !fits;
    return fits ? found->get<int64_t>() : low;
  }
  int32_t positive(const json& in, const char* name) {
    return static_cast<int32_t>(number(in, name, 1, INT32_MAX));
  }
  // An import may bring references to nothing.
  int32_t any_number(const json& in, const char* name) {
    return static_cast<int32_t>(number(in, name, INT32_MIN, INT32_MAX));
  }
  std::string subject(const json& in) {
    auto name = text(in, "subject");
    failed_ |= name.empty();
    return name;
  }
  template <class Enum>
  std::optional<Enum> setting(const json& in, const char* name,
                              std::optional<Enum> (*parse)(std::string_view)) {
    if (const auto found = in.find(name); found != in.end() && found->is_null()) return std::nullopt;
    const auto value = parse(text(in, name));
    failed_ |= !value;
    return value;
  }

  schema_text read_schema(const json& in) {
    const auto format = parse_schema_format(text(in, "type"));
    failed_ |= !format;
    schema_text out{format.value_or(schema_format::avro), text(in, "text")};
    for (const auto& each : member(in, "references", json::value_t::array))
      out.references.push_back(
          {text(each, "name"), text(each, "subject"), any_number(each, "version"), any_number(each, "id")});
    return out;
  }

  step read_step(const json& in) {
    const auto kind = text(in, "step");
    if (kind == "schema") return with_origin({positive(in, "id"), read_schema(in)}, in);
    if (kind == "version")
      return put_version{subject(in), positive(in, "version"), positive(in, "id"), flag(in, "deleted")};
    if (kind == "remove") return remove_version{subject(in), positive(in, "version")};
    if (kind == "compatibility")
      return set_compatibility{text(in, "subject"), setting(in, "level", parse_compatibility)};
    if (kind == "mode") return set_mode{text(in, "subject"), setting(in, "mode", parse_write_mode)};
    failed_ |= kind != "guard";
    return set_guarded{subject(in), flag(in, "guarded")};
  }

  bool failed_ = false;
};

} // namespace

std::string_view to_string(compatibility level) { return level_names.at(static_cast<size_t>(level)); }
std::string_view to_string(write_mode mode) { return mode_names.at(static_cast<size_t>(mode)); }
std::optional<compatibility> parse_compatibility(std::string_view name) {
  return find_name<compatibility>(level_names, name);
}
std::optional<write_mode> parse_write_mode(std::string_view name) {
  return find_name<write_mode>(mode_names, name);
}

std::string encode_change(const change& what) {
  json out{{"format", record_format},
           {"revision", what.revision},
           {"token", what.token},
           {"steps", json::array()}};
  for (const auto& each : what.steps) {
    const bool is_note = std::holds_alternative<set_validation>(each)
                         || std::holds_alternative<set_fixed_scales>(each)
                         || std::holds_alternative<set_provenance>(each);
    out[is_note ? "notes" : "steps"].push_back(std::visit(step_writer{}, each));
  }
  return json_io::print(out);
}

result<std::optional<change>> decode_change(std::string_view record) {
  const std::optional<change> malformed;
  if (is_nested_deeper(record, nesting_max)) return malformed;
  const auto in = json_io::try_parse<json>(record);
  const auto format = in.find("format");
  if (format == in.end() || !format->is_number_unsigned() || *format == 0 || !in.contains("revision"))
    return malformed;
  if (*format != record_format)
    return error{ec::unsupported_version,
                 joined("it has a record of format ", format->get<uint64_t>(),
                        ", and this release reads format ", record_format, ": upgrade this program")};
  change_reader reader;
  auto out = reader.read(in);
  return reader.failed() ? malformed : std::optional{std::move(out)};
}

} // namespace pessoa::registry
