#include "tools/run/pipeline_file.hpp"

#include "schema/base/joined.hpp"
#include "services/connect/command/config_table.hpp"
#include "services/connect/command/verbs.hpp"
#include "services/connect/runtime/topic_naming.hpp"
#include "services/connect/runtime/topic_patterns.hpp"
#include "services/program/values.hpp"
#include "tools/cli/apply/wanted_file.hpp"
#include "tools/run/query_part.hpp"
#include "tools/run/worker_part.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::run {

namespace {

struct entry_printer {
  std::string operator()(std::monostate /*none*/) const { return {}; }
  std::string operator()(const std::string& text) const { return text; }
  std::string operator()(const std::vector<std::string>& texts) const { return program::join(texts, "\n"); }
  std::string operator()(int64_t number) const { return std::to_string(number); }
  std::string operator()(bool flag) const { return flag ? "true" : "false"; }
  std::string operator()(const connect::secret& hidden) const {
    const auto text = hidden.reveal();
    return text ? *text : text.error().message;
  }
};

std::string describe_settings(const connect::settings& given, const surroundings& around) {
  auto out = around.connection.bootstrap.value_or("");
  for (const auto& [key, value] : around.config.client_settings)
    out += joined('\0', key, '\0', value);
  for (const auto& [key, each] : given.entries())
    out += joined('\0', key, '\0', std::visit(entry_printer{}, each.value));
  return out;
}

part make_connector_part(const std::string& section, const std::string& name,
                         const std::shared_ptr<const surroundings>& around) {
  const auto& of = **std::ranges::find(around->config.connectors, name, &connect::definition::name);
  part out{joined(section, '.', name), of.topics};
  const auto made = connect::make_connector(of);
  if (const auto* naming = dynamic_cast<const connect::topic_naming*>(made.get());
      naming != nullptr && of.is_source())
    out.outputs = naming->named_topics();
  if (of.on_bad_record == connect::bad_record_policy::dead_letter)
    out.outputs.push_back(of.dead_letter_topic());
  out.run = [around, name](program::console& term, const program::metrics_output& report) {
    return connect::run_connector(term, around->connection, around->config, name, report);
  };
  out.settings = std::to_string(around->config.memory_bytes);
  return out;
}

// Two patterns are taken to meet if one begins as the other does.
bool may_be_same_topic(std::string_view one, std::string_view other) {
  if (!connect::is_topic_pattern(one) || !connect::is_topic_pattern(other))
    return connect::matches_topic(one, other) || connect::matches_topic(other, one);
  one = one.substr(0, one.find('*'));
  other = other.substr(0, other.find('*'));
  return one.starts_with(other) || other.starts_with(one);
}

bool has_topic(const std::vector<std::string>& names, const std::string& topic) {
  return std::ranges::any_of(names, std::bind_front(may_be_same_topic, topic));
}

void find_awaited_topics(std::vector<part>& parts, const cli::apply::wanted_state& declared) {
  for (auto& each : parts) {
    for (const auto& [topic, wanted] : declared.topics) {
      if (std::ranges::contains(each.inputs, topic) || has_topic(each.outputs, topic))
        each.declared_topics.push_back(topic);
      for (const auto& input : each.inputs)
        if (input != topic && connect::matches_topic(input, topic))
          each.writers.emplace(input, "topics." + topic);
    }
    for (const auto& input : each.inputs)
      for (const auto& other : parts)
        if (&other != &each && has_topic(other.outputs, input)) each.writers.emplace(input, other.name);
  }
}

class pipeline_reader {
public:
  explicit pipeline_reader(std::shared_ptr<const surroundings> around) : out_{std::move(around), {}} {}

  client::result<void> add(const std::string& section, connect::settings given) {
    PESSOA_TRY(auto made, section == "query"    ? read_distinct_query(given)
                          : section == "worker" ? read_worker(given, out_.around)
                                                : make_connector_part(section, given.name(), out_.around));
    made.settings += describe_settings(given, *out_.around);
    out_.parts.push_back(std::move(made));
    return {};
  }

  pipeline finish(const cli::apply::wanted_state& declared) {
    find_awaited_topics(out_.parts, declared);
    out_.declared_topics.insert_range(std::views::keys(declared.topics));
    return std::move(out_);
  }

private:
  // Two statements of one application would replace each other for ever.
  client::result<part> read_distinct_query(connect::settings& given) {
    PESSOA_TRY(auto query, read_query(given, out_.around));
    const auto [first, is_new] = applications_.emplace(query.application, query.is.name);
    if (!is_new)
      given.refuse(given.has("name")  ? "name"
                   : given.has("sql") ? "sql"
                                      : "file",
                   joined("makes it the application ", query.application, ", as [", first->second,
                          "] is; give one another name"));
    PESSOA_CHECK(given.verdict());
    return std::move(query.is);
  }

  pipeline out_;
  std::map<std::string, std::string> applications_; // their parts
};

} // namespace

client::result<pipeline> read_pipeline(const file_request& wanted, const connector_types& types) {
  PESSOA_TRY(const auto table, connect::read_config_table(wanted.path));
  PESSOA_TRY(auto config,
             connect::read_config(table, wanted.path, types.known, types.read_extensions, wanted.client));
  const auto declared = cli::apply::outline_wanted_file(table);
  if (!declared.mistakes.empty())
    return connect::blocked(cli::apply::mistakes_as_text(wanted.path, declared.mistakes).front(),
                            "'pessoa apply --help' lists the keys of these tables");
  auto connection = program::with_default_bootstrap(wanted.connection, config.bootstrap);
  pipeline_reader reader{
      std::make_shared<surroundings>(std::move(config), std::move(connection), wanted.state_dir)};
  for (const auto* section : {"source", "sink", "query", "worker"}) {
    PESSOA_TRY(const auto all, connect::read_section(table, wanted.path, section));
    for (const auto& given : all)
      PESSOA_CHECK(reader.add(section, given));
  }
  return reader.finish(declared.wanted);
}

} // namespace pessoa::run
