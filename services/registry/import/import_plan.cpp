#include "services/registry/import/import_plan.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/registry/store/written_alike.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace {

std::string describe(const std::string& subject) {
  return subject.empty() ? "the global configuration" : "subject " + pessoa::quoted(subject, 300);
}

std::string describe(const foreign_topic::version_key& key) {
  return joined("version ", key.second, " of subject ", pessoa::quoted(key.first, 300));
}

// With the envelope of a change, so a sum of these is an upper bound.
size_t encoded_size(const step& one) {
  return encode_change({INT64_MAX, std::string(32, '0'), {one}}).size();
}

// Compaction and later deletions can put a schema's record before those of its references.
schema_text with_reference_ids(schema_text schema, const foreign_topic& topic) {
  const auto& versions = topic.versions();
  for (auto& each : schema.references) {
    for (auto at = versions.upper_bound({each.subject, INT32_MAX});
         each.version == latest_version && at != versions.begin();) {
      const auto& [key, slot] = *--at;
      if (key.first != each.subject) break;
      if (slot.present && !slot.present->deleted) each.version = key.second;
    }
    const auto target = versions.find({each.subject, each.version});
    if (each.id != 0 || target == versions.end() || target->second.ids.empty()) continue;
    each.id = target->second.present ? target->second.present->id : *target->second.ids.rbegin();
  }
  return schema;
}

bool has_schema(const store_view& store, int32_t id, const schema_text& wanted) {
  if (is_written_alike(store.state.schemas().at(id), wanted)) return true;
  const auto parsed = parse_candidate(store.state, wanted, true);
  return parsed && store.cache.is_equal(store.state, id, *parsed);
}

store_state state_of(const foreign_topic& topic) {
  change all{1, "", {}};
  // An id keeps its first schema, so those of present versions come before those of removed ones.
  for (const auto& [key, slot] : topic.versions()) {
    if (!slot.present || is_in_context(key.first)) continue;
    all.steps.emplace_back(put_schema{slot.present->id, with_reference_ids(slot.present->schema, topic)});
    all.steps.emplace_back(put_version{key.first, key.second, slot.present->id, slot.present->deleted});
  }
  for (const auto& [id, schema] : topic.schemas())
    all.steps.emplace_back(put_schema{id, with_reference_ids(schema, topic)});
  store_state state;
  state.apply(all);
  return state;
}

// Returns false after adding an obstacle.
bool check_name(const std::string& subject, const std::string& described, import_source& source) {
  if (is_in_context(subject))
    source.obstacles.push_back(
        described + " is in a context, and Pessoa has only the default one: delete it permanently there");
  else if (const auto checked = check_subject_name(subject); !checked)
    source.obstacles.push_back(checked.error().message);
  else
    return true;
  return false;
}

void check_versions(import_source& source) {
  schema_cache cache;
  for (const auto& [key, slot] : source.topic.versions()) {
    if (!slot.present || !check_name(key.first, describe(key), source)) continue;
    const auto& present = *slot.present;
    if (present.has_rules)
      source.obstacles.push_back(
          describe(key)
          + " has a rule set, which may encrypt fields, and Pessoa has none: delete it permanently there");
    if (present.has_metadata) source.losses.push_back("the metadata of " + describe(key));
    if (!has_schema({source.state, cache}, present.id, with_reference_ids(present.schema, source.topic))) {
      const auto first = source.state.versions_with_id(present.id, true).front();
      source.obstacles.push_back(joined("id ", present.id, " has two schemas, in ",
                                        describe(std::pair{first.subject, first.version}), " and ",
                                        describe(key), ": delete the wrong one permanently there"));
    }
  }
}

void check_configs(import_source& source) {
  for (const auto& [subject, config] : source.topic.configs()) {
    if (config.level && !subject.empty()) check_name(subject, "the level of " + describe(subject), source);
    if (config.has_rules)
      source.obstacles.push_back(
          describe(subject)
          + " has a rule set, which may encrypt fields, and Pessoa has none: remove it there");
    for (const auto& name : config.other_settings)
      source.losses.push_back(joined("the setting ", name, " of ", describe(subject)));
  }
}

class planner {
public:
  planner(const import_source& source, const store_view& store)
      : source_(source), store_(store), plan_{source.obstacles, source.warnings, {}} {}

  import_plan run() && {
    plan_schemas();
    for (const auto& [key, slot] : source_.topic.versions())
      plan_version(key, slot);
    for (const auto& [subject, config] : source_.topic.configs())
      if (config.level != store_.state.subject(subject).level)
        add(subject, set_compatibility{subject, config.level});
    return std::move(plan_);
  }

private:
  void add(const std::string& subject, step next) {
    if (store_.state.mode_of(subject) == write_mode::read_only && read_only_.insert(subject).second)
      plan_.obstacles.push_back(describe(subject) + " is READONLY here: set the mode IMPORT or READWRITE");
    plan_.steps.push_back(std::move(next));
  }

  // The highest id comes first, so that a registration between two changes takes none of them. But a schema follows
  // its references, because readers remember that they could not parse it.
  void plan_schemas() {
    const auto& schemas = source_.state.schemas();
    std::vector<int32_t> open;
    for (const auto& each : schemas)
      open.push_back(each.first);
    std::set<int32_t> opened, planned;
    while (!open.empty()) {
      const auto id = open.back();
      if (opened.insert(id).second) {
        for (const auto& each : schemas.at(id).references)
          if (schemas.contains(each.id) && !opened.contains(each.id)) open.push_back(each.id);
        continue;
      }
      open.pop_back();
      if (planned.insert(id).second) plan_schema(id, schemas.at(id));
    }
  }

  void plan_schema(int32_t id, const schema_text& schema) {
    const bool is_needed = source_.state.is_in_use(id);
    if (store_.state.schemas().contains(id)) {
      if (has_schema(store_, id, schema)) return;
      plan_.obstacles.push_back(
          joined("id ", id, is_needed ? "" : " was deleted there, and",
                 " has another schema here, and records name schemas by id: import into a "
                 "cluster that has not registered schemas of its own"));
      return;
    }
    put_schema next{id, schema, id_origin::imported, source_.source_cluster};
    if (encoded_size(next) <= import_change_bytes_max)
      plan_.steps.emplace_back(std::move(next));
    else if (is_needed)
      plan_.obstacles.push_back(joined("schema ", id, " takes more than ", import_change_bytes_max,
                                       " bytes: delete it permanently there"));
  }

  void plan_version(const foreign_topic::version_key& key, const foreign_slot& slot) {
    const auto& [subject, version] = key;
    const auto& versions = store_.state.subject(subject).versions;
    const auto found = versions.find(version);
    const auto* here = found == versions.end() ? nullptr : &found->second;
    if (!slot.present) {
      if (here) plan_removal(key, slot, here->id);
    } else if (here && !slot.ids.contains(here->id)) {
      plan_.obstacles.push_back(joined(describe(key), " has the id ", here->id, " here and ",
                                       slot.present->id, " there: delete it permanently in one of them"));
    } else if (!here || here->id != slot.present->id || here->deleted != slot.present->deleted) {
      add(subject, put_version{subject, version, slot.present->id, slot.present->deleted});
    }
  }

  // The number may have been registered here since, and then the tombstone is not about this version. Where compaction
  // has left only the tombstone, the id tells: one that is registered here is new, or that of an equal schema.
  void plan_removal(const foreign_topic::version_key& key, const foreign_slot& slot, int32_t id) {
    if (slot.ids.empty() ? id <= source_.state.highest_id() && !source_.state.is_in_use(id)
                         : slot.ids.contains(id))
      add(key.first, remove_version{key.first, key.second});
    else if (slot.ids.empty())
      plan_.warnings.push_back(describe(key)
                               + " stays: it was deleted there, but may have been registered here since");
  }

  const import_source& source_;
  const store_view& store_;
  import_plan plan_;
  std::set<std::string> read_only_;
};

} // namespace

import_source::import_source(const foreign_topic& folded) : topic(folded), state(state_of(folded)) {
  check_versions(*this);
  check_configs(*this);
  if (topic.has_associations()) losses.emplace_back("associations");
  schema_cache cache;
  for (const auto& each : state.schemas())
    if (state.is_in_use(each.first))
      if (const auto parsed = cache.parsed(state, each.first); !parsed)
        warnings.push_back(joined(
            "schema ", each.first,
            " is kept and served, but Pessoa cannot decode or compare with it: ", parsed.error().message));
}

import_plan plan_import(const import_source& source, const store_view& store) {
  return planner{source, store}.run();
}

std::vector<step> first_change(std::vector<step> steps) {
  size_t bytes = 0, count = 0;
  while (count < steps.size()
         && ((bytes += encoded_size(steps[count])) <= import_change_bytes_max || count == 0))
    ++count;
  steps.resize(count);
  return steps;
}

} // namespace pessoa::registry
