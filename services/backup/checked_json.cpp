#include "services/backup/checked_json.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"

namespace pessoa::backup {

namespace {

result<void> check_envelope(const program::json& file) {
  constexpr auto newest = static_cast<int64_t>(backup_format::with_due_times);
  if (const auto format = file.at("format").get<int64_t>(); format < 1 || format > newest)
    return error{ec::unsupported_version,
                 joined("it has format ", format, ", and this release reads formats 1 to ", newest)};
  if (crc32c(as_bytes(program::print(file.at("backup")))) != file.at("crc32c").get<uint32_t>())
    return error{ec::corrupt_data, "it does not match its checksum"};
  return {};
}

} // namespace

std::string to_manifest_text(std::string_view bytes) {
  return percent_encode(bytes, R"( !"#$&'()*+,/:;<=>?@[\]^`{|})"); // all printable ASCII but '%'
}

std::string from_manifest_text(std::string_view text) {
  return percent_decode(text, bad_escape::keep).value_or("");
}

std::string encode_checked_json(const program::json& body, backup_format format) {
  const program::json file{{"format", static_cast<int>(format)},
                           {"crc32c", crc32c(as_bytes(program::print(body)))},
                           {"backup", body}};
  return json_io::print(file, {.indent = 1}) + "\n";
}

result<void> decode_checked_json(std::string_view text,
                                 const std::function<result<void>(const program::json&)>& read) {
  constexpr int depth_max = 16; // printing recurses
  bool too_deep = false;
  const auto file =
      json_io::try_parse<program::json>(text, [&](int depth, program::json::parse_event_t, program::json&) {
        return !(too_deep |= depth > depth_max);
      });
  if (file.is_discarded() || too_deep) return error{ec::corrupt_data, "it is cut short, or is no JSON"};
  try {
    PESSOA_CHECK(check_envelope(file));
    return read(file.at("backup"));
  } catch (const program::json::exception& e) {
    return error{ec::corrupt_data, std::string{"a field is missing or has a wrong type: "} + e.what()};
  }
}

} // namespace pessoa::backup
