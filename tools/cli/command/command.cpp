#include "tools/cli/command/command.hpp"

#include "services/backup/commands.hpp"
#include "services/mirror/mirror.hpp"
#include "tools/cli/apply/apply.hpp"
#include "tools/cli/queue/queue.hpp"
#include "tools/cli/schema/schema.hpp"
#include "tools/cli/status.hpp"
#include "tools/cli/top.hpp"
#include "tools/dev/dev.hpp"
#include "tools/kubernetes/kubernetes.hpp"

#include <algorithm>

namespace pessoa::cli {

void add_commands(program::command root, program::invocation& inv) {
  root.require_subcommand();
  add_simulate(root, inv);
  add_start(root, inv);
  dev::add_dev(root, inv);
  add_status(root, inv);
  add_top(root, inv);
  add_topic(root, inv);
  add_produce(root, inv);
  add_consume(root, inv);
  add_get(root, inv);
  add_group(root, inv);
  add_queue(root, inv);
  add_txn(root, inv);
  add_schema(root, inv);
  add_user(root, inv);
  add_acl(root, inv);
  add_quota(root, inv);
  add_security(root, inv);
  add_apply(root, inv);
  add_streams(root, inv);
  add_connect(root, inv);
  add_console(root, inv);
  add_cluster(root, inv);
  add_node(root, inv);
  kubernetes::add_kubernetes(root, inv);
  add_bucket(root, inv);
  backup::add_backup(root, inv);
  backup::add_restore(root, inv);
  mirror::add_mirror(root, inv);
  add_recover(root, inv);
  add_set_aside(root, inv);
  add_bench(root, inv);
  add_profile(root, inv);
  add_completion(root, inv);
  add_version(root, inv);
}

int run_command(const std::vector<std::string>& arguments, program::console& term) {
  auto words = arguments;
  if (!words.empty() && words.front() == "help") {
    words.erase(words.begin());
    // Before any --, behind which it would be an argument of a program to run.
    words.insert(std::ranges::find(words, "--"), "--help");
  }
  return program::run_program(
      "pessoa",
      "Pessoa stores streams of events durably, and lets you query, process and queue them. "
      "Kafka's clients work with it.",
      add_commands, words, term);
}

} // namespace pessoa::cli
