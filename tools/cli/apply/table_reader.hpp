// Reads typed values from one table of a TOML file. A wrong value or an unknown key is recorded as a mistake with its line,
// and then counts as missing, so that one run reports all mistakes. No mistake quotes the value of an unknown key.
#pragma once

#include "schema/base/result.hpp"
#include "schema/files/toml_file.hpp"
#include "tools/cli/apply/wanted_state.hpp"

#include <functional>

namespace pessoa::cli::apply {

class table_reader {
public:
  using key_list = std::vector<std::string_view>;
  // `subject` names the table in messages: "topic orders". The table and the mistakes outlive the reader.
  table_reader(const toml::table& table, std::string subject, const key_list& known, mistake_list& mistakes);

  [[nodiscard]] const table_lines& lines() const { return lines_; }
  [[nodiscard]] bool has(const std::string& key) const { return table_.contains(key); }
  void refuse(const std::string& key, const std::string& why);
  // Records the error, if there is one.
  template <class T>
  bool accept(const std::string& key, const result<T>& outcome) {
    if (!outcome) refuse(key, outcome.error().message);
    return outcome.ok();
  }

  // A string that is not empty.
  std::optional<std::string> text(const std::string& key);
  // A list of such strings, or a single one.
  std::vector<std::string> texts(const std::string& key);
  bool flag(const std::string& key);
  // A string or a number, by the parser of the same flag.
  template <class Parse>
  auto parsed(const std::string& key, const Parse& parse)
      -> std::optional<typename decltype(parse(key))::value_type> {
    const auto given = scalar(key);
    if (!given) return std::nullopt;
    auto value = parse(*given);
    if (value) return std::move(*value);
    refuse(key, key + ": " + value.error().message);
    return std::nullopt;
  }
  // Dotted keys are joined again, and lists with commas. lines() gains the settings.
  setting_map settings(const std::string& key);

  // Visits each [KEY.NAME].
  void for_each_named(const std::string& key, const std::string& noun, const key_list& known,
                      const std::function<void(const std::string& name, table_reader&)>& visit);
  // Visits each [[KEY]].
  void for_each_listed(const std::string& key, const std::string& subject, const key_list& known,
                       const std::function<void(table_reader&)>& visit);

private:
  std::optional<std::string> scalar(const std::string& key);
  void add_settings(const toml::table& table, const std::string& prefix, setting_map& out);

  const toml::table& table_;
  std::string subject_;
  mistake_list& mistakes_;
  table_lines lines_;
};

} // namespace pessoa::cli::apply
