// pessoa security secret | authority; the other verbs are in security_mode.cpp
#include "client/access_control.hpp"
#include "schema/access/cluster_secret.hpp"
#include "services/program/connection.hpp"
#include "tools/cli/access/security_mode.hpp"
#include "tools/cli/command/command.hpp"

namespace pessoa::cli {

namespace {

int print_authority(program::console& term, const program::connection_options& options) {
  const auto cluster = program::connect(options, term);
  if (!cluster) return program::fail(term, cluster.error());
  const auto all = client::access_control{*cluster}.list();
  if (!all) return program::fail(term, all.error());
  if (all->authorities.empty())
    return term.fail({ec::not_found, "this node shows the certificate of its --tls-cert: clients trust the "
                                     "authority that has signed it"});
  term.write(all->authorities);
  return program::exit_ok;
}

int print_new_secret(program::console& term) {
  term.line(cluster_secret::generate());
  return program::exit_ok;
}

} // namespace

void add_security(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("security", "The cluster's secret, certificate authority and mode");
  app.require_subcommand();
  app.add_subcommand("secret", "Print a new secret for --secret-file").callback([&inv] {
    inv.run = [&term = inv.term] { return print_new_secret(term); };
  });
  auto options = std::make_shared<program::connection_options>();
  auto authority = app.add_subcommand("authority", "Print the certificates that clients must trust, in PEM");
  program::add_connection(authority, *options);
  authority.callback(
      [&inv, options] { inv.run = [&term = inv.term, options] { return print_authority(term, *options); }; });
  add_security_mode(app, inv);
}

} // namespace pessoa::cli
