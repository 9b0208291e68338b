#include "services/program/connection.hpp"

#include "client/core/default_port.hpp"
#include "client/settings_file.hpp"
#include "schema/base/text.hpp"
#include "schema/host_port.hpp"
#include "schema/topic_config.hpp"
#include "services/program/profile.hpp"
#include "services/program/values.hpp"

namespace pessoa::program {

namespace {

// Returns HOST:PORT[,HOST:PORT...], every one of them callable.
result<std::string> complete_addresses(std::string_view text, std::string_view origin) {
  auto addresses = split_at(text, ',');
  for (auto& address : addresses) {
    address = client::with_default_port(address);
    if (const auto one = parse_host_port(address); !one || one->port == 0)
      return error{ec::invalid_argument, std::string{origin} + ": " + pessoa::quoted(address)
                                             + " is not HOST:PORT, such as 127.0.0.1:18880"};
  }
  return join(addresses, ",");
}

using setting_map = std::map<std::string, std::string>;

result<setting_map> settings_of_files(const std::string& secret_file, const std::string& settings_file) {
  PESSOA_TRY(auto out, settings_file.empty() ? result<setting_map>{setting_map{}}
                                             : client::read_settings_file(settings_file));
  if (!secret_file.empty()) out["cluster.secret.file"] = secret_file;
  return out;
}

result<setting_map> login_settings(const connection_options& options, const console& term) {
  if (options.secret_file || options.client_settings)
    return settings_of_files(options.secret_file.value_or(""), options.client_settings.value_or(""));
  PESSOA_TRY(auto out,
             settings_of_files(term.variable("PESSOA_SECRET_FILE"), term.variable("PESSOA_CLIENT_SETTINGS")));
  if (const auto secret = term.variable("PESSOA_SECRET"); !secret.empty()) out["cluster.secret"] = secret;
  return out;
}

result<target> resolve_address(const connection_options& options, console& term,
                               const std::string& of_settings) {
  if (options.bootstrap) {
    if (options.profile)
      term.warn("--bootstrap wins over --profile " + *options.profile + ", whose login is not used either");
    PESSOA_TRY(const auto addresses, complete_addresses(*options.bootstrap, "--bootstrap"));
    return target{addresses, "--bootstrap", {}};
  }
  if (auto text = term.variable("PESSOA_BOOTSTRAP"); !text.empty()) {
    if (options.profile) term.warn("PESSOA_BOOTSTRAP is set and wins over --profile " + *options.profile);
    PESSOA_TRY(const auto addresses, complete_addresses(text, "PESSOA_BOOTSTRAP"));
    return target{addresses, "PESSOA_BOOTSTRAP", {}};
  }
  if (!of_settings.empty() && !options.profile) {
    PESSOA_TRY(const auto addresses, complete_addresses(of_settings, "bootstrap.servers"));
    return target{addresses, "the client settings", {}};
  }
  profile_store store{term.env()};
  auto name = options.profile ? *options.profile : store.selected();
  if (name.empty()) return target{"127.0.0.1:18880", "default", {}};
  PESSOA_TRY(auto found, store.load(name));
  PESSOA_TRY(const auto addresses, complete_addresses(join(found.bootstrap, ","), "profile " + name));
  PESSOA_TRY(auto login, settings_of_files(found.secret_file, found.client_settings));
  return target{addresses, "profile " + name, found.cluster_id, std::move(login)};
}

} // namespace

void add_connection(command app, connection_options& options) {
  app.add_text("-b,--bootstrap,--bootstrap-server,--brokers,--broker-list", options.bootstrap,
               "HOST[:PORT][,...] of the cluster (PESSOA_BOOTSTRAP, the selected profile, 127.0.0.1:18880)");
  app.add_text("--profile", options.profile, "The profile that names the cluster");
  app.add_text("--secret-file", options.secret_file, "Log in with the cluster's secret (PESSOA_SECRET_FILE)");
  app.add_text("--client-settings", options.client_settings,
               "Log in with the settings in this file (PESSOA_CLIENT_SETTINGS)");
}

result<target> resolve(const connection_options& options, console& term) {
  PESSOA_TRY(auto login, login_settings(options, term));
  const auto named = login.extract("bootstrap.servers");
  PESSOA_TRY(auto out, resolve_address(options, term, named ? named.mapped() : ""));
  for (const auto& [key, value] : login)
    if (const auto valid = client::settings{}.set(key, value); !valid)
      return error{ec::invalid_config, valid.error().message};
  for (const auto& warning : client::doubtful_credentials(login))
    term.warn(warning);
  if (!login.empty()) out.settings = std::move(login);
  out.settings.erase("bootstrap.servers");
  return out;
}

client::settings settings_for(const target& to) {
  client::settings out;
  out.set("bootstrap.servers", to.bootstrap).value();
  out.set("client.id", "pessoa-cli").value();
  out.set_all(to.settings).value();
  if (!to.cluster_id.empty()) out.set("cluster.id", to.cluster_id).value();
  return out;
}

client::result<client::cluster> connect(const connection_options& options, console& term) {
  auto to = resolve(options, term);
  if (!to) return to.error();
  auto connected = client::cluster::connect(settings_for(*to));
  if (connected || to->origin == "--bootstrap") return connected;
  // The user has not typed this address, so the error says where it came from.
  auto e = connected.error();
  e.message += " (address from: " + to->origin + ")";
  return e;
}

int fail(console& term, const client::error& e) {
  if (e.code == ec::invalid_argument && e.hint == describe(e.code).hint && e.last_causes.empty())
    return term.fail({e.code, e.message, e.reason});
  term.flush();
  term.report_error(client::explain(e));
  return status_of(e.code);
}

void announce(console& term, const client::cluster& cluster) {
  if (!term.is_part()) term.say("cluster " + cluster.id() + " (" + cluster.address() + ")");
}

} // namespace pessoa::program
