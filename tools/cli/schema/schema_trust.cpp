// pessoa schema trust TOPIC [--off]
#include "tools/cli/schema/schema.hpp"

#include "services/program/json.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

struct trust_options : schema_verb_options {
  std::string topic;
  bool off = false;
};

int trust_topic(program::console& term, const trust_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto topic = cluster->topic(o.topic);
  if (!topic) return program::fail(term, topic.error());
  const std::vector<registry::set_provenance> wanted{{topic->id, {{}, {}, !o.off}}, {topic->name, {}}};
  const auto stored = registry::store{*cluster}.write([&](const registry::store_view& view) {
    registry::decision<> out;
    for (const auto& each : wanted)
      if (view.state.provenance_of(each.topic) != each.known) out.steps.emplace_back(each);
    return registry::outcome{std::move(out)};
  });
  if (!stored) return fail(term, stored.error());
  if (o.as_json)
    term.data_line(program::print({{"topic", o.topic}, {"trusted", !o.off}}));
  else
    term.say("topic " + o.topic + " is decoded "
             + (o.off ? "only with another registry" : "by this cluster's schemas"));
  return program::exit_ok;
}

} // namespace

void add_schema_trust(program::command schema, program::invocation& inv) {
  const auto o = std::make_shared<trust_options>();
  const auto verb =
      add_schema_verb(schema, inv, "trust",
                      "Declare that the schema ids in a topic's records are this cluster's", o, trust_topic);
  add_topic_name(verb, o->topic);
  verb.add_flag("--off", o->off, "Declare that they are another registry's");
}

} // namespace pessoa::cli
