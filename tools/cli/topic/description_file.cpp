#include "tools/cli/topic/description_file.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/program/json.hpp"
#include "services/types/description.hpp"

namespace pessoa::cli {

namespace {

// The members that `topic columns --output json` adds, and values that mean the same as no member.
bool may_be_dropped(const std::string& name, const program::json& value) {
  if (name == "source" || name == "publisher" || name == "type_text" || name == "default_text") return true;
  if (name == "default") return false;
  return value.is_null() || (name == "nullable" && value == true)
         || ((name == "open" || name == "padded" || name == "hex") && value == false)
         || ((name == "column" || name == "type_name") && value == program::json(""))
         || (name == "column_later_ms" && value == 0);
}

std::string known_type_names() {
  std::string out;
  for (uint8_t kind = 0; kind <= static_cast<uint8_t>(types::data_kind::other); ++kind)
    out += joined(kind == 0 ? "" : ", ", types::name_of(static_cast<types::data_kind>(kind)));
  return out;
}

// `kept` is `given`, decoded and encoded again.
result<void> check_all_is_kept(const program::json& given, const program::json& kept, std::string place) {
  if (given.is_array())
    for (size_t i = 0; i < given.size(); ++i)
      PESSOA_CHECK(check_all_is_kept(given[i], kept.at(i), place));
  if (!given.is_object()) return {};
  if (kept.contains("name")) place = pessoa::quoted(kept["name"].get<std::string>());
  const auto refuse = [&place](const std::string& why) {
    return error{ec::invalid_argument, "the description is invalid: " + place + " " + why};
  };
  if (kept.contains("type") && given["type"] != kept["type"])
    return refuse(joined("has the unknown type ", pessoa::quoted(given["type"].get<std::string>()),
                         "; the types are ", known_type_names()));
  for (const auto& [name, value] : given.items()) {
    if (kept.contains(name))
      PESSOA_CHECK(check_all_is_kept(value, kept[name], place));
    else if (!may_be_dropped(name, value))
      return refuse(name == "default"
                        ? "has a default, which only a schema in the registry can give; leave it out"
                        : "cannot have " + pessoa::quoted(name) + "; correct it or leave it out");
  }
  return {};
}

} // namespace

result<std::string> parse_description_file(std::string_view text) {
  PESSOA_TRY(const auto decoded, types::decode_description(text));
  auto encoded = types::encode_description(decoded);
  PESSOA_CHECK(
      check_all_is_kept(json_io::parse<program::json>(text), json_io::parse<program::json>(encoded), "it"));
  return encoded;
}

} // namespace pessoa::cli
