// pessoa topic list
#include "schema/internal_topics.hpp"
#include "services/common/program/json.hpp"
#include "services/common/program/table.hpp"
#include "services/common/reports/mirror_status.hpp"
#include "tools/cli/topic/topic.hpp"
#include "tools/cli/view_check.hpp"

namespace pessoa::cli {

namespace {

struct list_options {
  connection_options connection;
  bool as_json = false, internal = false;
};

int show_topics(console& term, const list_options& o, const client::cluster& cluster) {
  auto topics = cluster.topics();
  if (!topics) return fail(term, topics.error());
  // Internal topics are not listed.
  if (!o.internal) std::erase_if(*topics, [](auto& topic) { return is_hidden_topic(topic.name); });
  json rows = json::array();
  table text{{"name", ">partitions", ">replicas", "id"}};
  for (auto& topic : *topics) {
    rows.push_back(topic_summary_as_json(topic));
    text.row({topic.name, std::to_string(topic.partitions.size()), std::to_string(replicas_of(topic)),
              topic.id + (is_unpromoted_mirror(topic) ? "  mirror" : "")});
  }
  if (o.as_json)
    term.line(print(rows));
  else if (topics->empty())
    term.say("there are no topics; 'pessoa topic create NAME' makes one");
  else
    term.write(text.text());
  return exit_ok;
}

int list(console& term, const list_options& o) {
  auto cluster = connect(o.connection, term);
  if (!cluster) return fail(term, cluster.error());
  return show_checked_view(term, *cluster, [&] { return show_topics(term, o, *cluster); });
}

} // namespace

void add_topic_list(command topic, invocation& inv) {
  auto app = topic.add_subcommand("list", "All topics");
  auto o = std::make_shared<list_options>();
  app.add_flag("--internal", o->internal, "Include internal topics");
  add_output(app, o->as_json);
  add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return list(term, *o); }; });
}

} // namespace pessoa::cli
