#include "services/connect/select/select_setting.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "services/connect/runtime/key_digest.hpp"
#include "services/connect/select/connector_selection.hpp"
#include "services/connect/select/select_statement.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using reading = sql::source_syntax::reading;

constexpr const char* select_key = "select";

// Empty after a mistake.
std::vector<select_statement> compile_all(settings& given, const types::time_zone& zone) {
  std::vector<select_statement> out;
  for (const auto& text : given.texts(select_key)) {
    auto compiled = compile_select(text, zone, "the topic");
    if (!compiled) {
      given.refuse(select_key,
                   "is refused at its " + compiled.error().message + "\n  " + compiled.error().hint);
      return {};
    }
    out.push_back(std::move(*compiled));
  }
  return out;
}

types::time_zone read_time_zone(settings& given) {
  if (!given.has("time_zone")) return {};
  const auto zone = types::time_zone::find(given.text("time_zone"));
  if (!zone) given.refuse("time_zone", "is wrong: " + zone.error().message);
  return zone ? *zone : types::time_zone{};
}

void refuse_misfits(settings& given, const definition& of, const std::vector<select_statement>& all) {
  for (const auto& each : all) {
    if (each.topic.empty() && all.size() > 1)
      given.refuse(select_key, "has several statements, so each needs FROM with its topic");
    if (std::ranges::count(all, each.topic, &select_statement::topic) > 1)
      given.refuse(select_key, "has two statements for topic " + each.topic);
    if (!of.is_source() && !each.topic.empty() && std::ranges::count(of.topics, each.topic) == 0)
      given.refuse(select_key, "reads FROM " + each.topic + ", which is not in topics");
    if (of.is_source() && each.reads_position)
      given.refuse(select_key, "reads _partition or _offset, which a source's records do not have yet");
    if (of.is_source() && each.read_as == reading::changes)
      given.refuse(select_key, "reads changes(), which only a sink can; write FROM " + each.topic);
  }
  for (const auto& topic : of.topics)
    if (!all.empty() && !all.front().topic.empty()
        && std::ranges::count(all, topic, &select_statement::topic) == 0)
      given.refuse(select_key, "has no statement for topic " + topic + "; " + remedy_for_unselected(topic));
}

void refuse_former_settings(settings& given) {
  constexpr std::pair<const char*, const char*> examples[] = {{"where", "* WHERE state = 'open'"},
                                                              {"key", "*, _key.id AS _key"},
                                                              {"value", "id, lower(name) AS name"},
                                                              {"delete_unmatched", "* WHERE state = 'open'"}};
  for (const auto& [name, sql] : examples)
    if (given.has(name))
      given.refuse(name, joined("is replaced by SQL, as in select = \"", sql,
                                "\"; value->>'a' is a there, and key and value are _key and _value"));
}

void add_key_entry(const select_statement& of, std::map<std::string, uint32_t>& digest) {
  const uint32_t checksum = of.key ? crc32c(as_bytes(of.key_text)) : 0;
  if (!of.topic.empty())
    digest[topic_key_entry + of.topic] = checksum;
  else if (of.key)
    digest[common_key_entry] = checksum;
}

} // namespace

bool select_effects::is_table(const client::topic_info& topic) const {
  const auto chosen = read_as_table.find(topic.name);
  return !drops_keys && (chosen != read_as_table.end() ? chosen->second : client::is_compacted(topic));
}

select_effects read_select_effects(settings& given) {
  if (!given.has(select_key)) return {};
  const auto all = compile_all(given, {});
  select_effects out{.drops_keys = !all.empty()};
  for (const auto& each : all) {
    out.changes_values = out.changes_values || each.form != select_statement::value_form::unchanged;
    out.changes_keys = out.changes_keys || each.key != nullptr;
    out.drops_keys = out.drops_keys && each.drops_keys;
    if (each.key && !each.drops_keys) out.key_texts[each.topic] = each.key_text;
    if (each.read_as != reading::by_topic || each.drops_keys)
      out.read_as_table[each.topic] = each.read_as == reading::latest && !each.drops_keys;
  }
  return out;
}

selection_describer read_selection_describer(settings& given) {
  return [texts = given.texts(select_key)](const std::string& topic, const types::record_description& input) {
    const auto described = std::make_shared<const types::record_description>(input);
    for (const auto& text : texts)
      if (const auto compiled = compile_select(text, {}, topic, described);
          compiled && (compiled->topic.empty() || compiled->topic == topic))
        return selection_description{describe_selected(*compiled), compiled->computed};
    return selection_description{};
  };
}

void read_select(settings& given, definition& into) {
  refuse_former_settings(given);
  if (!given.has(select_key)) return;
  selection_rules rules{.connector = into.name,
                        .zone = read_time_zone(given),
                        .identifies_by_key = into.type == "sink elasticsearch",
                        .updates_rows = into.type == "sink elasticsearch" || into.type == "sink postgres"};
  const auto all = compile_all(given, rules.zone);
  refuse_misfits(given, into, all);
  const auto texts = given.texts(select_key);
  for (size_t i = 0; i < all.size(); ++i) {
    if (into.is_source()) add_key_entry(all[i], into.digest);
    rules.texts[all[i].topic] = texts[i];
    if (all[i].read_as == reading::latest) into.latest_topics.insert(all[i].topic);
    into.changes_keys = into.changes_keys || all[i].key != nullptr;
  }
  into.make_selection = [rules](const client::cluster& cluster,
                                std::shared_ptr<record_conversion> conversion) {
    return make_connector_selection(rules, cluster, std::move(conversion));
  };
}

} // namespace pessoa::connect
