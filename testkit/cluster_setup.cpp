#include "testkit/cluster_setup.hpp"

#include "pessoa/threads.hpp"
#include "schema/base/joined.hpp"
#include "simulations/world/node_flags.hpp"

namespace pessoa::testkit {

namespace {

constexpr int32_t nodes_max = 7;

// Reserved for documentation: a real thread that is given these addresses reaches nobody.
std::string node_address(size_t index) { return joined("192.0.2.", index + 1); }

sim::site_layout sites_of(const world_options& options) {
  return {options.sites, duration{options.round_trip}.count()};
}

void supervise_nodes(sim::world& in) {
  for (auto& each : in.nodes())
    each.start();
  in.time().after(250 * sim::millisecond, [&in] { supervise_nodes(in); });
}

} // namespace

std::vector<pessoa::node::node_settings> settings_of_nodes(const world_options& options) {
  if (options.nodes < 1 || options.nodes > nodes_max)
    throw failure{joined("a world has 1 to ", nodes_max, " nodes, not ", options.nodes)};
  const auto sites = sites_of(options);
  if (const auto why = sites.objection(static_cast<size_t>(options.nodes))) throw failure{*why};
  if (!sites.racks.empty() && options.node_settings.contains("rack"))
    throw failure{"node_settings: beside sites, the test kit sets 'rack' itself"};
  std::vector<pessoa::node::node_settings> all;
  for (size_t i = 0; i < static_cast<size_t>(options.nodes); ++i) {
    auto flags = sim::node_flags(node_address(i), i == 0 ? "" : node_address(0));
    flags.emplace("listen-first", "off");
    for (const auto& [name, value] : options.node_settings)
      if (name == "join" || !flags.emplace(name, value).second)
        throw failure{"node_settings: the test kit sets " + pessoa::quoted(name) + " itself"};
    sites.add_flags(i, flags);
    for (const auto& setting : pessoa::node::setting_table())
      if (sim::depends_on_machine(setting)) flags.emplace(setting.name, setting.tiny);
    auto loaded = pessoa::node::load_settings({flags, {}, std::nullopt});
    if (!loaded) throw failure{"node_settings: " + loaded.error().message};
    all.push_back(std::move(loaded->settings));
  }
  return all;
}

std::string start_nodes(sim::world& in, const world_options& options,
                        const std::vector<pessoa::node::node_settings>& settings) {
  std::string bootstrap;
  for (size_t i = 0; i < settings.size(); ++i) {
    in.add_node(in.add_machine(node_address(i)), settings[i]);
    bootstrap += joined(i == 0 ? "" : ",", node_address(i), ":18880");
  }
  in.net().set_sites(sites_of(options), in.addresses());
  supervise_nodes(in);
  return bootstrap;
}

client::result<client::cluster> connect_when_healthy(const std::string& bootstrap, size_t nodes) {
  using namespace std::chrono_literals;
  client::settings settings;
  PESSOA_CHECK(settings.set_all({{"bootstrap.servers", bootstrap}, {"bootstrap.wait.ms", "60000"}}));
  PESSOA_TRY(auto cluster, client::cluster::connect(settings));
  std::string missing;
  for (const auto deadline = pessoa::now() + 60s; pessoa::now() < deadline; pessoa::sleep_for(50ms)) {
    PESSOA_TRY(const auto info, cluster.info());
    PESSOA_TRY(const auto health, cluster.health());
    if (info.nodes.size() == nodes && health.healthy) return cluster;
    missing =
        health.reasons.empty() ? joined("it has ", info.nodes.size(), " nodes") : health.reasons.front();
  }
  return {ec::timed_out, missing};
}

} // namespace pessoa::testkit
