// pessoa topic accept-loss NAME -p N
#include "tools/cli/operations.hpp"
#include "tools/cli/topic/topic.hpp"

#include <memory>
#include <optional>
#include <string>

namespace pessoa::cli {

namespace {

struct acceptance_options {
  program::connection_options connection;
  std::string name;
  std::optional<int32_t> partition;
};

int run_loss_acceptance(program::console& term, const acceptance_options& o) {
  if (!o.partition) return term.usage("name the partition: -p N", "pessoa topic accept-loss");
  return run_operation(
      term, o.connection,
      [&o](const client::admin& admin) {
        // The node copies the whole partition, and a repeated call waits for the same copy.
        auto done = admin.accept_loss({o.name, *o.partition});
        while (!done && done.error().code == ec::unknown_result) {
          auto repeated = admin.accept_loss({o.name, *o.partition});
          if (!repeated && repeated.error().code == ec::election_not_needed) break;
          done = std::move(repeated);
        }
        return done;
      },
      "the partition is served again; its old files are set aside");
}

} // namespace

void add_topic_accept_loss(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand(
      "accept-loss", "Continue a partition whose only replica is damaged, without the lost records");
  auto o = std::make_shared<acceptance_options>();
  add_topic_name(app, o->name);
  add_partition_index(app, o->partition, "The damaged partition");
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_loss_acceptance(term, *o); }; });
}

} // namespace pessoa::cli
