// pessoa topic owner NAME [--source NAME | --query NAME | --clear], and pessoa topic isolation NAME [--committed | --as-asked]
#include "schema/topic_ownership.hpp"
#include "schema/base/joined.hpp"
#include "services/program/json.hpp"
#include "tools/cli/topic/topic.hpp"
#include "tools/cli/view_check.hpp"

#include <algorithm>
#include <array>

namespace pessoa::cli {

namespace {

struct ownership_options {
  program::connection_options connection;
  std::string name;
  std::optional<std::string> source, query;
  bool clears = false, committed = false, as_asked = false, as_json = false;
};

enum class shown_part : uint8_t { owner, isolation };

using ownership_change = std::function<client::result<void>(const client::admin&)>;

int show_ownership(program::console& term, const ownership_options& o, const client::cluster& cluster,
                   shown_part part) {
  const auto topic = cluster.topic(o.name);
  if (!topic) return program::fail(term, topic.error());
  if (o.as_json) {
    auto out = reports::topic_summary_as_json(*topic);
    out["committedOnly"] = topic->committed_only;
    term.data_line(program::print(out));
  } else if (part == shown_part::isolation) {
    term.line(std::string{isolation_in_words(topic->committed_only)});
  } else if (topic->owner.empty()) {
    term.say("topic " + o.name + " has no owner, so anybody may write it");
  } else {
    term.line(topic->owner);
  }
  return program::exit_ok;
}

int change_and_show(program::console& term, const ownership_options& o, shown_part part,
                    const ownership_change& change) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto show = [&] { return show_ownership(term, o, *cluster, part); };
  if (!change) return show_checked_view(term, *cluster, show);
  program::announce(term, *cluster);
  if (const auto done = change(client::admin{*cluster}); !done)
    return program::fail_at_runtime(term, done.error());
  if (o.clears) term.say("a running source claims its table again, unless it has shared = true");
  return show();
}

int run_owner(program::console& term, const ownership_options& o) {
  const auto given =
      std::ranges::count(std::array{o.source.has_value(), o.query.has_value(), o.clears}, true);
  if (given > 1) return term.usage("give only one of --source, --query and --clear", "pessoa topic owner");
  if (given == 0) return change_and_show(term, o, shown_part::owner, nullptr);
  const auto owner = o.source  ? joined(source_owner_prefix, *o.source)
                     : o.query ? joined(query_owner_prefix, *o.query)
                               : "";
  if (const auto valid = check_owner(owner); !valid && !o.clears)
    return term.usage(valid.error().message, "pessoa topic owner");
  return change_and_show(term, o, shown_part::owner,
                         [&](const client::admin& admin) { return admin.set_owner(o.name, owner); });
}

int run_isolation(program::console& term, const ownership_options& o) {
  if (o.committed && o.as_asked)
    return term.usage("give either --committed or --as-asked", "pessoa topic isolation");
  if (!o.committed && !o.as_asked) return change_and_show(term, o, shown_part::isolation, nullptr);
  return change_and_show(term, o, shown_part::isolation, [&o](const client::admin& admin) {
    return admin.set_committed_only(o.name, o.committed);
  });
}

} // namespace

std::string_view isolation_in_words(bool committed_only) {
  return committed_only ? "committed records only" : "as each consumer asks";
}

void add_topic_owner(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("owner", "Show a topic's owner, or hand the topic over");
  auto o = std::make_shared<ownership_options>();
  add_topic_name(app, o->name);
  app.add_text("--source", o->source,
               "Give it to this source, with all its records; other writers are refused");
  app.add_text("--query", o->query, "Give it to this query or stream application");
  app.add_flag("--clear", o->clears, "Let anybody write it");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_owner(term, *o); }; });
}

void add_topic_isolation(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("isolation",
                                  "Show or change whether Kafka's consumers can get uncommitted records");
  auto o = std::make_shared<ownership_options>();
  add_topic_name(app, o->name);
  app.add_flag("--committed", o->committed, "Serve only committed records, whatever a consumer asks for");
  app.add_flag("--as-asked", o->as_asked, "Follow each consumer's isolation.level, as Kafka does");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_isolation(term, *o); }; });
}

} // namespace pessoa::cli
