// pessoa schema list, and pessoa schema show SUBJECT|--id N
#include "schema/base/json_io.hpp"
#include "tools/cli/schema/schema.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/text.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/registry/store/topic_guards.hpp"

#include <unistd.h>

namespace pessoa::cli {

namespace {

using registry::outcome;

struct listing_options : schema_verb_options {
  std::string subject;
  std::optional<int32_t> version;
  std::optional<int64_t> id;
  bool with_deleted = false;
};

// In the shape of the console's API.
program::json describe_subject(const registry::store_state& state, const registry::subject_version& latest,
                               bool with_deleted) {
  const auto& entry = state.subject(latest.subject);
  const auto part = entry.guarded ? registry::guarded_part::of_subject(latest.subject) : std::nullopt;
  program::json out{{"name", latest.subject},
                    {"type", to_string(state.schemas().at(latest.id).format)},
                    {"versions", entry.version_numbers(false)},
                    {"latestId", latest.id},
                    {"compatibility", to_string(state.level_of(latest.subject))},
                    {"mode", to_string(state.mode_of(latest.subject))},
                    {"guardedTopic", part ? program::json(part->topic) : program::json()}};
  if (!with_deleted) return out;
  auto& deleted = out["deletedVersions"] = program::json::array();
  for (const auto& [version, each] : entry.versions)
    if (each.deleted) deleted.push_back(version);
  return out;
}

// "1-3,5"
std::string as_ranges(const std::vector<int64_t>& numbers) {
  std::vector<std::string> ranges;
  for (size_t first = 0, last = 0; first < numbers.size(); first = ++last) {
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1)
      ++last;
    ranges.push_back(first == last ? joined(numbers[first]) : joined(numbers[first], "-", numbers[last]));
  }
  return ranges.empty() ? "-" : program::join(ranges, ",");
}

std::string subject_table(const program::json& subjects, bool with_deleted) {
  std::vector<std::string> columns{"subject",       "type", "versions",   ">latest id",
                                   "compatibility", "mode", "required by"};
  if (with_deleted) columns.emplace_back("deleted");
  program::table out{columns};
  for (const auto& each : subjects) {
    const auto text = [&](const char* name) {
      return each.at(name).is_null() ? "-" : each.at(name).get<std::string>();
    };
    const auto ranges = [&](const char* name) {
      return as_ranges(each.at(name).get<std::vector<int64_t>>());
    };
    std::vector<std::string> cells{
        text("name"),          text("type"), ranges("versions"),  json_io::print(each.at("latestId")),
        text("compatibility"), text("mode"), text("guardedTopic")};
    if (with_deleted) cells.push_back(ranges("deletedVersions"));
    out.row(std::move(cells));
  }
  return out.text();
}

// The mark in the store outlives a topic that is deleted, or whose setting is changed by hand.
client::result<void> forget_lapsed_guard(const client::cluster& cluster, program::json& subject) {
  if (subject.at("guardedTopic").is_null()) return {};
  const auto guard =
      registry::topic_guards{cluster}.read(*registry::guarded_part::of_subject(subject.at("name")));
  if (guard ? !*guard : guard.error().code == ec::unknown_topic)
    subject["guardedTopic"] = nullptr;
  else if (!guard && guard.error().code != ec::topic_denied)
    return guard.error();
  return {};
}

int list_subjects(program::console& term, const listing_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  auto subjects = program::json::array();
  const auto listed = registry::store{*cluster}.read([&](const registry::store_view& view) -> outcome<> {
    for (const auto& each : view.state.subjects()) {
      auto latest = view.state.find_version(each.first, registry::latest_version);
      if (!latest && o.with_deleted)
        latest = view.state.find_version(each.first, registry::latest_version, true);
      if (latest) subjects.push_back(describe_subject(view.state, *latest, o.with_deleted));
    }
    return {};
  });
  if (!listed) return fail(term, listed.error());
  for (auto& each : subjects)
    if (const auto checked = forget_lapsed_guard(*cluster, each); !checked)
      return program::fail(term, checked.error());
  if (o.as_json)
    term.data_line(program::print({{"subjects", subjects}}));
  else if (subjects.empty())
    term.say("there is no subject; 'pessoa schema add SUBJECT FILE' registers a schema");
  else
    term.write(subject_table(subjects, o.with_deleted));
  return program::exit_ok;
}

struct shown_schema {
  int32_t id = 0;
  registry::schema_text source;
  std::vector<registry::subject_version> versions;
};

outcome<shown_schema> find_schema(const registry::store_view& view, const listing_options& o) {
  shown_schema out;
  if (o.id) {
    out.id = static_cast<int32_t>(*o.id);
    if (!view.state.schemas().contains(out.id))
      return registry::refusal{registry::refusal_code::schema_not_found,
                               joined("Schema ", out.id, " not found")};
    out.versions = view.state.versions_with_id(out.id, o.with_deleted);
  } else {
    PESSOA_TRY(
        const auto found,
        view.state.find_version(o.subject, o.version.value_or(registry::latest_version), o.with_deleted));
    out.id = found.id;
    out.versions = {found};
  }
  out.source = view.state.schemas().at(out.id);
  if (out.source.format == registry::schema_format::protobuf)
    if (const auto parsed = view.cache.parsed(view.state, out.id))
      out.source.text = (*parsed)->converted_text(false).value_or(out.source.text);
  return out;
}

program::json to_json(const shown_schema& shown) {
  auto versions = program::json::array(), references = program::json::array();
  for (const auto& each : shown.versions)
    versions.push_back({{"subject", each.subject}, {"version", each.version}, {"deleted", each.deleted}});
  for (const auto& each : shown.source.references)
    references.push_back({{"name", each.name}, {"subject", each.subject}, {"version", each.version}});
  return {{"id", shown.id},
          {"type", to_string(shown.source.format)},
          {"versions", versions},
          {"references", references},
          {"schema", shown.source.text}};
}

void print_schema(program::console& term, const shown_schema& shown) {
  term.say(joined("id ", shown.id, ", type ", to_string(shown.source.format)));
  for (const auto& each : shown.versions)
    term.say(joined("version ", each.version, " of ", each.subject, each.deleted ? " (deleted)" : ""));
  for (const auto& each : shown.source.references)
    term.say(joined("reference ", each.name, "=", each.subject, ":", each.version));
  const auto& text = shown.source.text;
  // Files and pipes get the exact text.
  if (::isatty(term.output()) == 0) return static_cast<void>(term.write(text));
  for (auto line : split_at(text.substr(0, text.size() - (text.ends_with('\n') ? 1 : 0)), '\n')) {
    if (line.ends_with('\r')) line.pop_back();
    term.data_line(printable_text(line));
  }
}

int show_schema(program::console& term, const listing_options& o) {
  if (o.id ? !o.subject.empty() || o.version : o.subject.empty())
    return term.usage("give either a subject, perhaps with --version, or --id", "pessoa schema show");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto shown =
      registry::store{*cluster}.read([&](const registry::store_view& view) { return find_schema(view, o); });
  if (!shown) return fail(term, shown.error());
  if (o.as_json)
    term.data_line(program::print(to_json(*shown)));
  else
    print_schema(term, *shown);
  return program::exit_ok;
}

} // namespace

void add_schema_listing(program::command schema, program::invocation& inv) {
  const auto o = std::make_shared<listing_options>();
  add_schema_verb(schema, inv, "list", "All subjects", o, list_subjects)
      .add_flag("--deleted", o->with_deleted, "Also deleted versions and subjects");
  const auto show = add_schema_verb(schema, inv, "show", "Print a schema", o, show_schema);
  add_subject_name(show, o->subject);
  show.add_parsed("--version", o->version, parse_schema_version, "A number, or latest (latest)");
  show.add_parsed(
      "--id", o->id,
      [](const std::string& text) { return program::parse_integer(text, 1, INT32_MAX, "a schema id"); },
      "The schema with this id, instead of a subject's");
  show.add_flag("--deleted", o->with_deleted, "Also find deleted versions");
}

} // namespace pessoa::cli
