// pessoa topic list
#include "schema/internal_topics.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/reports/mirror_status.hpp"
#include "tools/cli/topic/topic.hpp"
#include "tools/cli/view_check.hpp"

namespace pessoa::cli {

namespace {

struct list_options {
  program::connection_options connection;
  bool as_json = false, internal = false;
};

int show_topics(program::console& term, const list_options& o, const client::cluster& cluster) {
  auto topics = cluster.topics();
  if (!topics) return program::fail(term, topics.error());
  // Internal topics are not listed.
  if (!o.internal) std::erase_if(*topics, [](auto& topic) { return is_hidden_topic(topic.name); });
  program::json rows = program::json::array();
  program::table text{{"name", ">partitions", ">replicas", "id"}};
  for (auto& topic : *topics) {
    rows.push_back(reports::topic_summary_as_json(topic));
    text.row({topic.name, std::to_string(topic.partitions.size()),
              std::to_string(reports::replicas_of(topic)),
              topic.id + (reports::is_unpromoted_mirror(topic) ? "  mirror" : "")});
  }
  if (o.as_json)
    term.data_line(program::print(rows));
  else if (topics->empty())
    term.say("there are no topics; 'pessoa topic create NAME' makes one");
  else
    term.write(text.text());
  return program::exit_ok;
}

int list(program::console& term, const list_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  return show_checked_view(term, *cluster, [&] { return show_topics(term, o, *cluster); });
}

} // namespace

void add_topic_list(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("list", "All topics");
  auto o = std::make_shared<list_options>();
  app.add_flag("--internal", o->internal, "Include internal topics");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return list(term, *o); }; });
}

} // namespace pessoa::cli
