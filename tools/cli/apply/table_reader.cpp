#include "tools/cli/apply/table_reader.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

std::optional<std::string> scalar_as_text(const toml::node& value) {
  if (const auto* text = value.as_string()) return text->get();
  if (const auto* number = value.as_integer()) return std::to_string(number->get());
  if (const auto* number = value.as_floating_point()) return fmt::format("{}", number->get());
  if (const auto* flag = value.as_boolean()) return flag->get() ? "true" : "false";
  return std::nullopt;
}

std::optional<std::string> setting_as_text(const toml::node& value) {
  const auto* list = value.as_array();
  if (list == nullptr) return scalar_as_text(value);
  if (!list->is_homogeneous(toml::node_type::string)) return std::nullopt;
  std::vector<std::string> parts;
  for (const auto& each : *list)
    parts.push_back(each.as_string()->get());
  return program::join(parts, ",");
}

std::string remedy_for_key(const std::string& key, const toml::node& value,
                           const table_reader::key_list& known) {
  const auto knows = [&known](std::string_view name) { return std::ranges::count(known, name) > 0; };
  const auto word = lower_case(key);
  if (word == "password" && knows("password_file"))
    return "keep the password out of this file, and give password_file or password_env";
  if (word.starts_with("replication") && knows("replicas")) return "did you mean replicas?";
  if (word == "queries" && knows("query")) return "did you mean query?";
  if (word == "settings" && knows("config")) return "did you mean config?";
  if (const auto near = nearest(word, known); !near.empty()) return "did you mean " + near + '?';
  auto remedy = "its keys are " + program::join(known, ", ");
  const bool is_dotted = value.is_table() || key.find('.') != std::string::npos;
  if (is_dotted && knows("config")) remedy += "; settings belong into config";
  if (value.is_table() && !knows("name")) remedy += "; a name with a dot needs quotes";
  return remedy;
}

} // namespace

table_reader::table_reader(const toml::table& table, std::string subject, const key_list& known,
                           mistake_list& mistakes)
    : table_(table), subject_(std::move(subject)), mistakes_(mistakes), lines_{table.source().begin.line} {
  for (const auto& [key, value] : table) {
    const std::string name{key.str()};
    lines_.keys[name] = key.source().begin.line;
    if (std::ranges::count(known, name) == 0)
      mistakes_.push_back({lines_.of(name), joined(subject_, " has no key ", pessoa::quoted(name), "; ",
                                                   remedy_for_key(name, value, known))});
  }
}

void table_reader::refuse(const std::string& key, const std::string& why) {
  mistakes_.push_back({lines_.of(key), subject_ + ": " + why});
}

std::optional<std::string> table_reader::text(const std::string& key) {
  const auto* given = table_.get_as<std::string>(key);
  if (given != nullptr && !given->get().empty()) return given->get();
  if (has(key)) refuse(key, key + " must be a string in quotes, and not empty");
  return std::nullopt;
}

std::vector<std::string> table_reader::texts(const std::string& key) {
  std::vector<std::string> out;
  const auto add = [&](const toml::node& value) {
    const auto* given = value.as_string();
    if (given == nullptr || given->get().empty())
      return refuse(key, key + R"( must be a list of strings that are not empty, such as ["a", "b"])");
    if (std::ranges::count(out, given->get()) == 0) out.push_back(given->get());
  };
  if (const auto* list = table_.get_as<toml::array>(key)) {
    for (const auto& each : *list)
      add(each);
  } else if (const auto* one = table_.get(key)) {
    add(*one);
  }
  return out;
}

bool table_reader::flag(const std::string& key) {
  if (const auto* given = table_.get_as<bool>(key)) return given->get();
  if (has(key)) refuse(key, key + " must be true or false, without quotes");
  return false;
}

std::optional<std::string> table_reader::scalar(const std::string& key) {
  if (!has(key)) return std::nullopt;
  auto given = scalar_as_text(*table_.get(key));
  if (!given) refuse(key, key + " must be a number or a string");
  return given;
}

setting_map table_reader::settings(const std::string& key) {
  setting_map out;
  if (const auto* table = table_.get_as<toml::table>(key))
    add_settings(*table, "", out);
  else if (has(key))
    refuse(key, key + R"( must be a table, such as { "KEY" = "VALUE" })");
  return out;
}

void table_reader::add_settings(const toml::table& table, const std::string& prefix, setting_map& out) {
  for (const auto& [key, value] : table) {
    const auto name = joined(prefix, key.str());
    if (const auto* nested = value.as_table()) {
      add_settings(*nested, name + '.', out);
      continue;
    }
    lines_.keys[name] = key.source().begin.line;
    if (const auto given = setting_as_text(value); !given)
      refuse(name, name + " must be a string, a number, true or false");
    else if (!out.emplace(name, *given).second)
      refuse(name, name + " is given twice");
  }
}

void table_reader::for_each_named(const std::string& key, const std::string& noun, const key_list& known,
                                  const std::function<void(const std::string&, table_reader&)>& visit) {
  const auto remedy = joined("each ", noun, " is a table of its own: write [", key, ".NAME]");
  const auto* all = table_.get_as<toml::table>(key);
  if (all == nullptr) {
    if (has(key)) mistakes_.push_back({lines_.of(key), remedy});
    return;
  }
  for (const auto& [name, value] : *all) {
    if (!value.is_table()) {
      mistakes_.push_back({name.source().begin.line, remedy});
      continue;
    }
    table_reader one{*value.as_table(), joined(noun, ' ', name.str()), known, mistakes_};
    visit(std::string{name.str()}, one);
  }
}

void table_reader::for_each_listed(const std::string& key, const std::string& subject, const key_list& known,
                                   const std::function<void(table_reader&)>& visit) {
  if (!has(key)) return;
  const auto* all = table_.get_as<toml::array>(key);
  if (all == nullptr || !(all->empty() || all->is_array_of_tables()))
    return mistakes_.push_back(
        {lines_.of(key), joined(key, " is a list of tables: write [[", key, "]] above each one")});
  for (const auto& each : *all) {
    table_reader one{*each.as_table(), subject, known, mistakes_};
    visit(one);
  }
}

} // namespace pessoa::cli::apply
