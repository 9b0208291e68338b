#include "tools/cli/sql/earlier_results.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/json_members.hpp"
#include "services/query/topic_reader.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

constexpr size_t earlier_results_fetch_bytes = 1 << 20;

// The names of the keys that are plain members whose empty text is NULL.
std::set<std::string> never_empty_keys(const sql::grouping_plan& grouping) {
  std::set<std::string> out;
  for (size_t i = 0; i < grouping.keys.size(); ++i)
    if (const auto& key = grouping.keys[i];
        !key.label.empty() && key.members.size() == 1 && key.members.front()->is_never_empty)
      out.insert(grouping.key_names[i]);
  return out;
}

bool has_empty_member(std::string_view key, const std::set<std::string>& names) {
  if (key.find(R"("")") == std::string_view::npos) return false;
  const auto object = formats::validate_json_object(key);
  return object
         && std::ranges::any_of(formats::json_members(*object), [&names](const formats::json_member& each) {
              return each.text == R"("")" && names.contains(each.name);
            });
}

// Those that no tombstone has deleted.
client::result<std::set<std::string>> find_empty_keys(query::topic_reader& reader,
                                                      const std::set<std::string>& names,
                                                      const schemas::record_schemas& schemas) {
  registry::record_decoder decoder{schemas.decoding.source};
  std::set<std::string> found;
  std::string json;
  const auto visit = [&](const client::received& record) {
    auto key = record.key.value_or("");
    if (schemas.encoders.keys)
      if (const auto decoded = decoder.decode(registry::record_part::of(record, true), json);
          decoded && *decoded)
        key = json;
    if (!has_empty_member(key, names)) return;
    if (record.value)
      found.emplace(key);
    else
      found.erase(std::string{key});
  };
  while (!reader.is_done())
    PESSOA_CHECK(reader.read(visit));
  return found;
}

} // namespace

client::result<void> check_earlier_results(const client::cluster& cluster, const sql::plan& plan,
                                           const std::string& target, const schemas::record_schemas& schemas,
                                           program::console& term) {
  // A worker needs no right to read its target, and reports the other failures itself.
  auto topic = cluster.topic(target);
  if (!plan.grouping || !plan.writes_table() || !topic || !is_compacted(*topic)) return {};
  auto reader = query::topic_reader::open(cluster, std::move(*topic), earlier_results_fetch_bytes,
                                          [&term](const std::string& text) { term.say(text); });
  if (!reader || !reader->note_ends() || reader->is_done()) return {};
  const auto deletion = command_for("topic delete", target, "--yes");
  if (const auto names = never_empty_keys(*plan.grouping); !names.empty())
    if (const auto keys = find_empty_keys(*reader, names, schemas); keys && !keys->empty())
      return sql::query_failure{
          ec::invalid_config,
          joined(target, " has an earlier result with the key ", pessoa::quoted(*keys->begin(), 200),
                 ", which would stay beside the one that this query writes with null for the empty text"),
          "insert into another topic; or let the query create this one anew, after: " + deletion}
          .why;
  term.warn(joined(target,
                   " has earlier results, which stay unless this query writes their keys again; to drop "
                   "them, reset the query and run: ",
                   deletion));
  return {};
}

} // namespace pessoa::cli
