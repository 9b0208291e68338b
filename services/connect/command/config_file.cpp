#include "services/connect/command/config_file.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/command/config_table.hpp"
#include "services/connect/command/description.hpp"
#include "services/connect/command/repeat_setting.hpp"
#include "services/connect/runtime/describable_sink.hpp"
#include "services/connect/runtime/staged_sink.hpp"
#include "services/connect/runtime/stored_state.hpp"
#include "services/connect/select/select_setting.hpp"
#include "services/program/file_keys.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <filesystem>

namespace pessoa::connect {

namespace {

constexpr size_t memory_bytes_min = 1 << 20;

using entries = std::map<std::string, settings::entry>;

error mistake_at(const std::string& path, const toml::source_region& at, const std::string& what,
                 std::string remedy) {
  return blocked(joined(path, " line ", at.begin.line, ": ", what), std::move(remedy));
}

std::optional<secret> secret_in(const toml::table& table, const std::string& path) {
  if (table.size() != 1) return std::nullopt;
  if (const auto* name = table.get_as<std::string>("env"))
    return secret{secret::place::variable, name->get()};
  if (const auto* name = table.get_as<std::string>("file"))
    return secret{secret::place::file, std::filesystem::absolute(path).parent_path() / name->get()};
  return std::nullopt;
}

void flatten(const toml::table& table, const std::string& prefix, const std::string& path, entries& into) {
  for (const auto& [key, node] : table) {
    settings::entry made{{}, node.source().begin.line};
    const auto name = prefix + std::string{key.str()};
    const auto* nested = node.as_table();
    const auto hidden = nested != nullptr ? secret_in(*nested, path) : std::nullopt;
    if (nested != nullptr && !hidden) {
      flatten(*nested, name + '.', path, into);
      continue;
    }
    if (hidden) made.value = *hidden;
    if (const auto* text = node.as_string()) made.value = text->get();
    if (const auto* number = node.as_integer()) made.value = number->get();
    if (const auto* flag = node.as_boolean()) made.value = flag->get();
    if (const auto* list = node.as_array();
        list != nullptr && (list->empty() || list->is_homogeneous(toml::node_type::string))) {
      auto& texts = made.value.emplace<std::vector<std::string>>();
      for (const auto& each : *list)
        texts.push_back(each.as_string()->get());
    }
    into[name] = std::move(made);
  }
}

// None: a secret.
std::optional<std::string> plain_text(const settings::entry& given) {
  if (const auto* text = std::get_if<std::string>(&given.value)) return *text;
  if (const auto* number = std::get_if<int64_t>(&given.value)) return std::to_string(*number);
  if (const auto* flag = std::get_if<bool>(&given.value)) return *flag ? "true" : "false";
  if (const auto* list = std::get_if<std::vector<std::string>>(&given.value))
    return program::join(*list, "\n");
  return std::nullopt;
}

// Workers may differ in how they reach the other system, and in their tuning.
std::map<std::string, uint32_t> routing_digest(const entries& given) {
  std::set<std::string> local{"url",        "user",          "access_key", "ca_file",  "headers",
                              "addressing", "on_bad_record", "truncate",   "interval", "object_size",
                              "object_age", "partitions",    "replicas",   "shared"};
  // Other types may have settings of these names, whose checksums are stored.
  if (const auto type = given.find("type"); type != given.end() && plain_text(type->second) == "s3")
    local.insert({"credentials_from", "profile", "encryption", "kms_key", "on_doubt"});
  if (const auto type = given.find("type"); type != given.end() && plain_text(type->second) == "file")
    local.insert("on_doubt");
  if (const auto type = given.find("type"); type != given.end() && plain_text(type->second) == "iceberg")
    local.insert({"credentials_from", "profile", "encryption", "kms_key", "login", "keep_snapshots",
                  "rewrite_limit", "skip_gaps", "file_size", "keep_misfits"});
  std::map<std::string, uint32_t> digest;
  for (const auto& [key, each] : given)
    if (const auto text = plain_text(each); text && !local.contains(key.substr(0, key.find('.'))))
      digest[key] = crc32c(as_bytes(*text));
  return digest;
}

std::optional<int32_t> optional_count(settings& given, const std::string& key, int64_t max) {
  return given.has(key) ? std::optional{static_cast<int32_t>(given.number(key, 1, 1, max))} : std::nullopt;
}

// The maker gets a copy of the settings for each object. `first`: the object that has checked them.
template <class Connector>
result<std::function<std::unique_ptr<Connector>()>>
find_maker(const std::map<std::string, std::function<std::unique_ptr<Connector>(settings&)>>& types,
           settings& given, std::unique_ptr<Connector>& first) {
  std::vector<std::string> names;
  names.reserve(types.size());
  for (const auto& [name, make] : types)
    names.push_back(name);
  const auto type = types.find(given.text("type", ""));
  if (type == types.end()) {
    for (const auto& [key, each] : given.entries())
      static_cast<void>(given.has(key));
    given.refuse("type", names.empty() ? "has no known value in this program"
                                       : "must be one of " + program::join(names, ", "));
    return given.verdict().error();
  }
  first = type->second(given);
  return std::function<std::unique_ptr<Connector>()>{[make = type->second, given] {
    auto copy = given;
    return make(copy);
  }};
}

result<definition> define(settings given, const std::string& section, const registry& types,
                          const extension_reader& read_extensions) {
  definition out{given.name(), section + ' ' + given.text("type", ""), routing_digest(given.entries())};
  if (section == "source") {
    std::unique_ptr<source> first;
    PESSOA_TRY(out.make_source, find_maker(types.sources, given, first));
    out.tasks = first->tasks();
    out.partitions = optional_count(given, "partitions", 10'000);
    out.is_shared = given.flag("shared");
  } else {
    std::unique_ptr<sink> first;
    PESSOA_TRY(out.make_sink, find_maker(types.sinks, given, first));
    out.topics = given.texts("topics");
    out.is_staged = dynamic_cast<staged_sink*>(first.get()) != nullptr;
  }
  for (const auto& topic : out.topics) {
    auto name = topic;
    if (out.is_staged) std::ranges::replace(name, '*', '_');
    if (const auto valid = check_topic_name(name); !valid)
      given.refuse("topics", "has a wrong name: " + valid.error().message);
    if (topic == state_topic_of(out.name) || topic == out.dead_letter_topic())
      given.refuse("topics", "has a topic that this connector writes");
  }
  out.replicas = optional_count(given, "replicas", 100);
  const auto policy = given.choice("on_bad_record", {"stop", "skip", "dead-letter"});
  out.on_bad_record = policy == "stop"   ? bad_record_policy::stop
                      : policy == "skip" ? bad_record_policy::skip
                                         : bad_record_policy::dead_letter;
  read_select(given, out);
  if (!out.is_source()) out.make_repeat_filter = read_repeat_setting(given);
  if (read_extensions) {
    read_extensions(given, out);
    std::erase_if(out.digest, [](const auto& entry) { return entry.first.starts_with("registry."); });
  }
  PESSOA_CHECK(given.verdict());
  return out;
}

// The type becomes part of the connector's stored state, so all its spellings must end as one.
template <class Makers>
void respell_type(entries& given, const Makers& known) {
  const auto entry = given.find("type");
  auto* type = entry == given.end() ? nullptr : std::get_if<std::string>(&entry->second.value);
  if (type == nullptr || known.contains(*type)) return;
  auto usual = lower_case(*type);
  if (usual == "postgresql") usual = "postgres";
  if (known.contains(usual)) *type = usual;
}

result<void> add_connectors(const toml::table& table, const std::string& path, const std::string& section,
                            const registry& types, const extension_reader& read_extensions,
                            config_file& out) {
  PESSOA_TRY(const auto all, read_section(table, path, section));
  for (const auto& each : all) {
    const auto& name = each.name();
    if (std::ranges::contains(out.connectors, name, &definition::name))
      return mistake_at(path, table[section][name].node()->source(), "a source is called " + name + " too",
                        "give each connector a name of its own");
    auto given = each.entries();
    if (section == "source")
      respell_type(given, types.sources);
    else
      respell_type(given, types.sinks);
    PESSOA_CHECK(
        add_connector({path, section, name, std::move(given)}, section, types, read_extensions, out));
  }
  return {};
}

result<void> add_worker_setting(const std::string& path, const std::string& key, const toml::node& node,
                                config_file& out) {
  const auto text = node.value<std::string>();
  const auto* plain = node.as_integer();
  if (const auto amount = program::parse_amount(
          plain != nullptr ? std::to_string(plain->get()) : text.value_or(""), "a size");
      key == "memory" && amount && *amount >= memory_bytes_min) {
    out.memory_bytes = *amount;
  } else if (key == "memory" && text && !amount) {
    return mistake_at(path, node.source(), "memory: " + amount.error().message, R"(write memory = "64MiB")");
  } else if (key == "bootstrap" && text) {
    out.bootstrap = text;
  } else if (key == "client" && node.is_table()) {
    entries given;
    flatten(*node.as_table(), "", path, given);
    for (const auto& [name, each] : given) {
      const auto* hidden = std::get_if<secret>(&each.value);
      PESSOA_TRY(const auto value,
                 hidden != nullptr ? hidden->reveal() : result<std::string>{plain_text(each).value_or("")});
      out.client_settings[name] = value;
      if (const auto set = client::settings{}.set(name, value); !set)
        return blocked(joined(path, " line ", each.line, ": ", set.error().message),
                       "docs/reference/client-settings.md lists the client's settings");
    }
  } else {
    return mistake_at(
        path, node.source(), pessoa::quoted(key) + " is unknown, or has a wrong value",
        R"(a file has [source.NAME], [query.NAME], [sink.NAME], [worker.NAME] and [client]; above them, bootstrap = "HOST:PORT" and memory = "64MiB" (1MiB or more))");
  }
  return {};
}

} // namespace

result<void> add_connector(settings given, const std::string& section, const registry& types,
                           const extension_reader& read_extensions, config_file& into) {
  PESSOA_TRY(auto made, define(std::move(given), section, types, read_extensions));
  into.connectors.push_back(std::make_shared<definition>(std::move(made)));
  return {};
}

std::string config_file::with_path(std::string text) const {
  constexpr std::string_view placeholder = "FILE";
  for (const auto& [usual, own] : commands)
    for (auto at = text.find(usual); at != std::string::npos; at = text.find(usual, at + own.size()))
      text.replace(at, usual.size(), own);
  if (path.empty()) return text;
  const auto word = shell_word(path);
  for (const auto* verb : {"reset", "snapshot", "acknowledge"}) {
    const auto command = command_for("connect", verb) + ' ', wanted = joined(command, placeholder, ' ');
    for (auto at = text.find(wanted); at != std::string::npos; at = text.find(wanted, at + 1)) {
      auto name_at = at + wanted.size();
      if (text[name_at] == '-') name_at = std::min(text.find("-- -", name_at), text.size() - 3) + 3;
      const auto name = text.substr(name_at, text.find_first_of(" ;,'\n", name_at) - name_at);
      if (std::ranges::count(connectors, name, &definition::name) > 0)
        text.replace(at + command.size(), placeholder.size(), word);
    }
  }
  return text;
}

error config_file::with_path(error why) const {
  why.hint = with_path(std::move(why.hint));
  return why;
}

result<toml::table> read_config_table(const std::string& path) {
  auto table = read_toml_file(path);
  if (table) return std::move(*table);
  return blocked(table.error().message, table.error().code == ec::invalid_argument
                                            ? "docs/reference/settings.md has the rules for files of settings"
                                            : "give a TOML file that this user can read");
}

result<std::vector<settings>> read_section(const toml::table& table, const std::string& path,
                                           const std::string& section) {
  std::vector<settings> out;
  const auto* node = table.get(section);
  if (node == nullptr) return out;
  const std::string kind = section == "source" || section == "sink" ? "connector" : section;
  const auto remedy = joined("begin each ", kind, " with [", section, ".NAME]");
  if (!node->is_table())
    return mistake_at(path, node->source(),
                      section + " is not a table of " + (kind == "query" ? "queries" : kind + 's'), remedy);
  for (const auto& [key, body] : *node->as_table()) {
    const std::string name{key.str()};
    if (!body.is_table())
      return mistake_at(path, body.source(), pessoa::quoted(name) + " belongs to no " + kind, remedy);
    if (!is_connector_name(name))
      return mistake_at(path, body.source(), joined(pessoa::quoted(name), " cannot be a ", kind, "'s name"),
                        joined("use up to ", connector_name_bytes_max, " letters, digits, '_' and '-'"));
    entries given;
    flatten(*body.as_table(), "", path, given);
    out.emplace_back(path, section, name, std::move(given));
  }
  return out;
}

result<config_file> read_config(const toml::table& table, const std::string& path, const registry& types,
                                const extension_reader& read_extensions, client_table client) {
  config_file out;
  std::error_code failure;
  if (!path.starts_with("/dev/") && std::filesystem::is_regular_file(path, failure))
    out.path = std::filesystem::absolute(path, failure).string();
  for (const auto& [key, node] : table) {
    const std::string name{key.str()};
    if (name == "query" || name == "worker") {
      PESSOA_TRY(const auto parts, read_section(table, path, name));
      if (out.other_part.empty() && !parts.empty()) out.other_part = name + '.' + parts.front().name();
    } else if (name != "source" && name != "sink" && (name != "client" || client == client_table::read)
               && !std::ranges::contains(program::keys_of_apply, name)) {
      PESSOA_CHECK(add_worker_setting(path, name, node, out));
    }
  }
  for (const auto* section : {"source", "sink"})
    PESSOA_CHECK(add_connectors(table, path, section, types, read_extensions, out));
  return out;
}

result<config_file> load_config(const std::string& path, const registry& types,
                                const extension_reader& read_extensions, client_table client) {
  PESSOA_TRY(const auto table, read_config_table(path));
  PESSOA_TRY(auto out, read_config(table, path, types, read_extensions, client));
  if (out.connectors.empty() && out.other_part.empty())
    return blocked(path + " has no connector",
                   "add a [source.NAME] or a [sink.NAME]; docs/connect.md has recipes");
  return out;
}

result<client::cluster> connect_as_configured(const config_file& config, program::connection_options flags,
                                              program::console& term) {
  PESSOA_TRY(const auto where,
             program::resolve(program::with_default_bootstrap(std::move(flags), config.bootstrap), term));
  auto given = program::settings_for(where);
  // Readers wait so long for the transaction of a dead worker that nobody replaces.
  PESSOA_CHECK(given.set("transaction.timeout.ms", "10000"));
  PESSOA_CHECK(given.set_all(config.client_settings));
  return client::cluster::connect(given);
}

definition with_positions(definition of, const position_reader& read) {
  if (of.is_source()) return of;
  of.make_sink = [make = of.make_sink, read] {
    auto made = make();
    made->use_positions(read);
    return made;
  };
  return of;
}

definition with_descriptions(definition of, const client::cluster* cluster) {
  if (of.is_source() || cluster == nullptr) return of;
  of.make_sink = [make = of.make_sink, cluster] {
    auto made = make();
    if (auto* reader = dynamic_cast<describable_sink*>(made.get())) reader->use_cluster(*cluster);
    return made;
  };
  return of;
}

definition with_cluster(const definition& of, const client::cluster& cluster) {
  auto out = with_positions(with_descriptions(of, &cluster), committed_positions(cluster));
  if (out.make_conversion) out.conversion = out.make_conversion(cluster);
  if (out.make_selection) {
    out.selection = out.make_selection(cluster, out.conversion);
    out.transform = [selection = out.selection](const auto& record) { return selection->apply(record); };
  }
  if (out.make_repeat_filter) out.passes_repeat = out.make_repeat_filter(cluster);
  return out;
}

std::unique_ptr<connector> make_connector(const definition& of) {
  if (of.is_source()) return of.make_source();
  return of.make_sink();
}

} // namespace pessoa::connect
