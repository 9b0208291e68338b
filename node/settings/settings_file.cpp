// The TOML file of a node's settings: flat, the keys of the table. Read, and written with every setting explained.
#include "node/settings/settings.hpp"
#include "node/settings/settings_values.hpp"
#include "schema/base/units.hpp"
#include "schema/files/toml_file.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

std::optional<std::string> scalar_text(const toml::node& value) {
  if (auto* text = value.as_string()) return text->get();
  if (auto* number = value.as_integer()) return std::to_string(number->get());
  if (auto* flag = value.as_boolean()) return std::string{flag->get() ? "true" : "false"};
  return std::nullopt;
}

std::string place(std::string_view name, const toml::source_region& source) {
  return std::string{name} + " line " + std::to_string(source.begin.line);
}

std::string in_quotes(std::string_view text) {
  std::string out = "\"";
  for (char c : text) {
    auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7f) {
      constexpr std::string_view digits = "0123456789ABCDEF";
      out += {'\\', 'u', '0', '0', digits[byte >> 4], digits[byte & 15]};
      continue;
    }
    if (c == '"' || c == '\\') out.push_back('\\');
    out.push_back(c);
  }
  return out + "\"";
}

std::string as_toml(const setting_info& info, std::string_view text) {
  if (info.type == "count")
    if (auto count = parse_count(text, 0, UINT64_MAX))
      return std::to_string(*count); // 007 is no number of TOML
  if (info.type == "switch")
    if (auto on = parse_switch(text)) return *on ? "true" : "false";
  if (info.type != "host:port list" && info.type != "host list") return in_quotes(text);
  std::string out = "[";
  for (size_t at = 0; at <= text.size();) {
    auto end = std::min(text.find(',', at), text.size());
    out += (at == 0 ? "" : ", ") + in_quotes(text.substr(at, end - at));
    at = end + 1;
  }
  return out + "]";
}

// NOLINTNEXTLINE(misc-no-recursion): no deeper than the names of settings
result<void> add_entries(const toml::table& table, const std::string& prefix, std::string_view name,
                         std::map<std::string, std::string>& out) {
  for (auto&& [key, value] : table) {
    const auto whole_key = prefix + std::string{key.str()};
    const auto begins_with_key = [&](const setting_info& info) {
      return info.name.starts_with(whole_key + '.');
    };
    // TOML reads log.retention.ms as tables within tables.
    if (const auto* inner = value.as_table();
        inner != nullptr && std::ranges::any_of(setting_table(), begins_with_key)) {
      PESSOA_CHECK(add_entries(*inner, whole_key + '.', name, out));
      continue;
    }
    std::string joined;
    if (auto* list = value.as_array()) {
      for (auto& element : *list) {
        auto one = scalar_text(element);
        if (!one)
          return error{ec::invalid_argument, place(name, element.source()) + ": expected a list of strings"};
        if (!joined.empty()) joined.push_back(',');
        joined.append(*one);
      }
    } else if (auto one = scalar_text(value)) {
      joined = *one;
    } else {
      return error{ec::invalid_argument,
                   place(name, value.source()) + ": " + pessoa::quoted(whole_key)
                       + " must be a string, a whole number, true or false, or a list of strings"};
    }
    out.emplace(whole_key, std::move(joined));
  }
  return {};
}

} // namespace

result<std::map<std::string, std::string>> parse_settings_file(std::string_view text, std::string_view name) {
  PESSOA_TRY(const auto table, parse_toml(text, std::string{name}));
  std::map<std::string, std::string> out;
  PESSOA_CHECK(add_entries(table, "", name, out));
  return out;
}

std::string write_settings_file(const std::map<std::string, std::string>& given) {
  std::string out;
  for (auto& info : setting_table()) {
    out += (out.empty() ? "# " : "\n# ") + std::string{info.about} + "\n# (" + std::string{info.type};
    if (!info.range.empty()) out += ", " + std::string{info.range};
    out += ")\n";
    auto found = given.find(std::string{info.name});
    // Without a default its type shows what belongs there.
    auto text = found != given.end()        ? std::string_view{found->second}
                : info.default_text.empty() ? info.type
                                            : info.default_text;
    out += (found != given.end() ? "" : "#") + std::string{info.name} + " = " + as_toml(info, text) + "\n";
  }
  return out;
}

} // namespace pessoa::node
