// pessoa schema compatibility|mode|scales [SUBJECT], and pessoa schema require TOPIC
#include "tools/cli/schema/schema.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "services/registry/store/topic_guards.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

using registry::outcome;
using registry::store_view;

constexpr std::string_view mode_names = "READWRITE, READONLY, IMPORT";

enum class subject_setting : uint8_t { compatibility, mode, scales };

std::optional<bool> parse_fixed_scales(std::string_view name) {
  const auto word = lower_case(name);
  return word == "fixed" || word == "free" ? std::optional{word == "fixed"} : std::nullopt;
}

struct setting_options : schema_verb_options {
  std::string subject; // empty: the global setting
  subject_setting which = subject_setting::compatibility;
  std::optional<registry::compatibility> level;
  std::optional<registry::write_mode> mode;
  std::optional<bool> has_fixed_scales;
  bool unset = false, force = false;
};

struct setting_in_force {
  std::string value, source;
  bool is_unused = false; // by a subject without versions
};

std::string value_in_force(const registry::store_state& state, const setting_options& o) {
  if (o.which == subject_setting::scales) return state.has_fixed_scales(o.subject) ? "FIXED" : "FREE";
  return std::string{o.which == subject_setting::mode ? to_string(state.mode_of(o.subject))
                                                      : to_string(state.level_of(o.subject))};
}

setting_in_force find_setting(const registry::store_state& state, const setting_options& o) {
  const auto is_set = [&](const std::string& subject) {
    const auto& own = state.subject(subject);
    if (o.which == subject_setting::scales) return own.has_fixed_scales.has_value();
    return o.which == subject_setting::mode ? own.mode.has_value() : own.level.has_value();
  };
  return {value_in_force(state, o),
          !o.subject.empty() && is_set(o.subject) ? "subject"
          : is_set("")                            ? "global"
                                                  : "default",
          !o.subject.empty() && state.subject(o.subject).versions.empty()};
}

outcome<registry::decision<>> decide_setting(const registry::store_state& state, const setting_options& o) {
  if (o.unset && find_setting(state, o).source != "subject" && !state.subject(o.subject).versions.empty())
    return registry::decision<>{};
  if (o.which == subject_setting::scales)
    return registry::decide_fixed_scales(state, o.subject, o.has_fixed_scales);
  if (o.which == subject_setting::mode) {
    PESSOA_TRY(auto decided, registry::decide_mode(state, o.subject, o.mode, o.force));
    return registry::decision<>{{}, std::move(decided.steps)};
  }
  PESSOA_TRY(auto decided, registry::decide_compatibility(state, o.subject, o.level));
  return registry::decision<>{{}, std::move(decided.steps)};
}

int run_setting(program::console& term, const setting_options& o) {
  const bool is_mode = o.which == subject_setting::mode, is_scales = o.which == subject_setting::scales;
  const std::string name = is_scales ? "scales" : is_mode ? "mode" : "compatibility";
  const bool sets = o.level || o.mode || o.has_fixed_scales.has_value();
  if (sets && o.unset) return term.usage("give either --set or --unset", command_for("schema", name));
  // Otherwise `pessoa schema compatibility FULL` would seem to succeed.
  const bool names_value = is_scales ? parse_fixed_scales(o.subject).has_value()
                           : is_mode ? registry::parse_write_mode(o.subject).has_value()
                                     : registry::parse_compatibility(o.subject).has_value();
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  registry::store store{*cluster};
  if (sets || o.unset) {
    program::announce(term, *cluster);
    const auto changed = store.write([&](const store_view& view) { return decide_setting(view.state, o); });
    if (!changed) return fail(term, changed.error());
  }
  const auto found = store.read(
      [&](const store_view& view) -> outcome<setting_in_force> { return find_setting(view.state, o); });
  if (!found) return fail(term, found.error());
  if (found->is_unused && names_value && found->source != "subject")
    return term.usage("there is no subject " + o.subject + "; to change the setting, give --set "
                          + shell_word(o.subject),
                      command_for("schema", name));
  if (found->is_unused) term.warn("subject " + o.subject + " has no version");
  if (o.as_json)
    term.data_line(
        program::print({{"subject", o.subject.empty() ? program::json() : program::json(o.subject)},
                        {name, found->value},
                        {"source", found->source}}));
  else
    term.line(found->value);
  return program::exit_ok;
}

template <class Value>
void add_setting(program::command verb, setting_options& o, std::optional<Value>& target,
                 std::optional<Value> (*parse)(std::string_view), std::string_view names) {
  add_subject_name(verb, o.subject, "The subject (the global setting)");
  verb.add_parsed(
      "--set", target,
      [parse, names](const std::string& text) -> result<Value> {
        if (const auto value = parse(text)) return *value;
        return error{ec::invalid_argument, joined(pessoa::quoted(text), " is not one of ", names)};
      },
      joined("One of ", names));
  verb.add_flag("--unset", o.unset, "Return to the global setting, or to the default");
}

struct requirement_options : schema_verb_options {
  registry::guarded_part part;
  bool off = false;
};

int require_schemas(program::console& term, const requirement_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  registry::store store{*cluster};
  const auto& [topic, keys] = o.part;
  outcome<std::vector<int32_t>> ids;
  if (!o.off)
    ids = store.require(topic, keys);
  else if (const auto stopped = store.stop_requiring(topic, keys); !stopped)
    ids = stopped.error();
  if (!ids) return fail(term, ids.error());
  const auto* part = keys ? "keys" : "values";
  if (o.as_json)
    term.data_line(program::print(
        {{"topic", topic}, {"subject", o.part.subject()}, {"required", !o.off}, {"ids", *ids}}));
  else if (o.off)
    term.say(joined("topic ", topic, " takes any ", part));
  else
    term.say(joined("topic ", topic, " refuses ", part, " without a schema of ", o.part.subject(),
                    ", whose ids are now: ", ids->empty() ? "none" : program::join(*ids, ", ")));
  return program::exit_ok;
}

} // namespace

void add_schema_settings(program::command schema, program::invocation& inv) {
  const auto level = std::make_shared<setting_options>(), mode = std::make_shared<setting_options>();
  mode->which = subject_setting::mode;
  add_setting(add_schema_verb(schema, inv, "compatibility",
                              "Show or set how new versions must fit earlier ones", level, run_setting),
              *level, level->level, registry::parse_compatibility, level_names);
  const auto mode_verb =
      add_schema_verb(schema, inv, "mode", "Show or set whether schemas can be changed", mode, run_setting);
  add_setting(mode_verb, *mode, mode->mode, registry::parse_write_mode, mode_names);
  mode_verb.add_flag("--force", mode->force, "Set IMPORT although there are schemas");
  const auto scales = std::make_shared<setting_options>();
  scales->which = subject_setting::scales;
  add_setting(add_schema_verb(schema, inv, "scales",
                              "Show or set whether Avro's decimals and times must keep their scale and unit",
                              scales, run_setting),
              *scales, scales->has_fixed_scales, parse_fixed_scales, "FIXED, FREE");

  const auto o = std::make_shared<requirement_options>();
  const auto verb =
      add_schema_verb(schema, inv, "require", "Make a topic refuse values without a schema of TOPIC-value", o,
                      require_schemas);
  add_topic_name(verb, o->part.topic);
  verb.add_flag("--keys", o->part.keys, "The keys instead, by TOPIC-key");
  verb.add_flag("--off", o->off, "End the requirement");
}

} // namespace pessoa::cli
