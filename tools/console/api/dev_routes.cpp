// dev: faults in a development cluster, and the sample load. A request names only a node id and a listed action.
#include "services/program/values.hpp"
#include "tools/console/api/dev_commands.hpp"
#include "tools/console/api/routes.hpp"
#include "tools/console/api/sample_load.hpp"

namespace pessoa::console {

namespace {

result<std::vector<std::string>> words_of_node_action(const call& c) {
  PESSOA_TRY(const auto node, program::parse_integer(c.names.at(0), 1, INT32_MAX, "a node id"));
  const auto& action = c.names.at(1);
  PESSOA_CHECK(check_name(action, {"kill", "pause", "resume", "start", "cut"}, "action"));
  if (action == "cut")
    return std::vector<std::string>{"fault", "cut_off", "node " + std::to_string(node), "--for", "20s"};
  return std::vector{action, std::to_string(node)};
}

} // namespace

void add_dev_routes(route_table& routes, const std::shared_ptr<dev_commands>& commands) {
  const auto load = std::make_shared<sample_load>();
  // Each route answers with the state after its action.
  const auto add = [&](const char* method, const char* path,
                       std::function<client::result<void>(const call&)> act) {
    routes.push_back({method, path, [commands, load, act = std::move(act)](const call& c) -> reply {
                        PESSOA_CHECK(commands->check_caller(*c.caller));
                        PESSOA_CHECK(act(c));
                        PESSOA_TRY(auto state, commands->status());
                        state["load"] = load->status();
                        return json_response(state);
                      }});
  };
  const auto run = [commands](std::vector<std::string> words) -> client::result<void> {
    PESSOA_CHECK(commands->run(std::move(words)));
    return {};
  };
  add("GET", "dev", [](const call&) { return client::result<void>{}; });
  add("POST", "dev/nodes/{node}/{action}", [run](const call& c) -> client::result<void> {
    PESSOA_TRY(auto words, words_of_node_action(c));
    return run(std::move(words));
  });
  add("POST", "dev/heal", [run](const call&) { return run({"heal"}); });
  add("POST", "dev/load", [load](const call& c) { return load->start(c.caller->cluster); });
  add("DELETE", "dev/load", [load](const call&) {
    load->stop();
    return client::result<void>{};
  });
}

} // namespace pessoa::console
