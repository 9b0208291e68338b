#include "services/connect/command/sink_pages.hpp"

#include "schema/exposure.hpp"
#include "services/connect/command/serving_sink.hpp"

namespace pessoa::connect {

namespace {

// Readers would send their token in plain text.
pessoa::result<void> check_token_exposure(program::console& term, const command_options& o,
                                          const std::string& sink) {
  if (!o.http_tls.certificate_file.empty()) return {};
  PESSOA_TRY(const auto insecure, program::is_insecure(term, o.http_tls));
  PESSOA_TRY(const auto risk, check_exposure({"catalog of sink " + sink,
                                              {o.http_address->host},
                                              "its serve_token would cross the network without TLS",
                                              "give --tls-cert and --tls-key"},
                                             insecure));
  if (!risk.empty()) term.warn(risk);
  return {};
}

} // namespace

void add_http_listener(const program::command& to, command_options& into, const std::string& about) {
  to.add_parsed("--http-listen", into.http_address, parse_host_port, about);
  program::add_served_tls(to, into.http_tls, "Take a sink's serve_token beyond loopback without TLS");
}

pessoa::result<program::metrics_page::page_maker> pages_of_sinks(program::console& term,
                                                                 const command_options& o,
                                                                 const config_file& config,
                                                                 const client::cluster& cluster) {
  std::vector<std::shared_ptr<sink>> sinks;
  std::vector<serving_sink*> servers;
  for (const auto& each : config.connectors) {
    if (!each->is_staged) continue;
    auto* server =
        dynamic_cast<serving_sink*>(sinks.emplace_back(with_descriptions(*each, &cluster).make_sink()).get());
    if (server == nullptr) continue;
    if (server->takes_token()) PESSOA_CHECK(check_token_exposure(term, o, each->name));
    for (const auto& warning : server->listen_on(*o.http_address))
      term.warn(each->name + ": " + warning);
    servers.push_back(server);
  }
  if (servers.empty()) return program::metrics_page::page_maker{};
  return program::metrics_page::page_maker{[sinks, servers](const program::page_request& request) {
    return servers.front()->serve(request, servers);
  }};
}

pessoa::result<std::unique_ptr<program::metrics_page>>
start_listener(program::console& term, const command_options& o, program::metrics_page::page_maker pages) {
  PESSOA_TRY(auto tls, program::make_tls(o.http_tls));
  if (!o.http_address && tls)
    return pessoa::error{ec::invalid_argument,
                         "--tls-cert is for the listener of --http-listen: give that too"};
  if (!o.http_address) return std::unique_ptr<program::metrics_page>{};
  PESSOA_TRY(auto page, program::metrics_page::start(*o.http_address, std::move(pages), std::move(tls)));
  term.say("metrics at " + url_of(*page, o) + "/metrics");
  return page;
}

std::string url_of(const program::metrics_page& page, const command_options& o) {
  return (o.http_tls.certificate_file.empty() ? "http://" : "https://") + page.address();
}

} // namespace pessoa::connect
