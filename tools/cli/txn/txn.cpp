// pessoa txn list | describe ID | abort ID --yes
#include "pessoa/admin.hpp"
#include "schema/setting_units.hpp"
#include "schema/topic_config.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/view_check.hpp"

namespace pessoa::cli {

namespace {

struct txn_options {
  program::connection_options connection;
  std::string id;
  bool only_open = false;
  bool yes = false;
  bool as_json = false;
};

std::string transaction_table_text(const std::vector<client::transaction_info>& transactions) {
  program::table text{{"id", "state", "producer", "epoch", "timeout", "open since"}};
  for (const auto& each : transactions)
    text.row({each.id, each.state, std::to_string(each.producer_id), std::to_string(each.producer_epoch),
              setting_with_unit("retention.ms", std::to_string(each.timeout.count())),
              each.started_ms ? program::format_time(timestamp{*each.started_ms}) : "-"});
  return text.text();
}

int list_txn(program::console& term, const txn_options& o, const client::admin& admin) {
  auto all = admin.list_transactions();
  if (!all) return program::fail(term, all.error());
  if (o.only_open) std::erase_if(*all, [](const auto& each) { return !each.started_ms; });
  if (o.as_json) {
    program::json rows = program::json::array();
    for (const auto& each : *all)
      rows.push_back(reports::transaction_as_json(each));
    term.data_line(program::print(rows));
  } else if (all->empty()) {
    term.say(o.only_open ? "no transaction that you may describe is open"
                         : "there are no transactional ids that you may describe; a producer with a "
                           "transactional.id creates one");
  } else {
    term.write(transaction_table_text(*all));
  }
  return program::exit_ok;
}

int describe_txn(program::console& term, const txn_options& o, const client::admin& admin) {
  const auto found = admin.describe_transaction(o.id);
  if (!found) return program::fail(term, found.error());
  auto out = reports::transaction_as_json(*found);
  out["partitions"] = program::json::array();
  program::table partitions{{"topic", "partition"}};
  for (const auto& at : found->partitions) {
    out["partitions"].push_back({{"topic", at.topic}, {"partition", at.partition}});
    partitions.row({at.topic, std::to_string(at.partition)});
  }
  if (o.as_json)
    term.data_line(program::print(out));
  else
    term.write(transaction_table_text({*found})
               + (found->partitions.empty() ? "" : "\n" + partitions.text()));
  return program::exit_ok;
}

int abort_txn(program::console& term, const txn_options& o, const client::admin& admin) {
  if (auto aborted = admin.abort_transaction(o.id); !aborted) return program::fail(term, aborted.error());
  term.say("the transaction of " + pessoa::quoted(o.id) + " is aborted");
  return program::exit_ok;
}

using txn_action = int (*)(program::console&, const txn_options&, const client::admin&);

int run_txn(program::console& term, const txn_options& o, txn_action action) {
  if (action == abort_txn && !o.yes)
    return term.usage("this discards the records and offsets of the open transaction: confirm with --yes",
                      "pessoa txn abort");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  if (action == abort_txn) program::announce(term, *cluster);
  const auto act = [&] { return action(term, o, client::admin{*cluster}); };
  return action == list_txn ? show_checked_view(term, *cluster, act) : act();
}

} // namespace

void add_txn(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("txn", "Transactions: list, describe and abort them");
  app.require_subcommand();
  auto o = std::make_shared<txn_options>();
  auto add = [&](const char* name, const char* about, txn_action action) {
    auto sub = app.add_subcommand(name, about);
    if (action != list_txn) sub.add_text("ID,--transactional-id", o->id, "The transactional id").required();
    sub.callback(
        [&inv, o, action] { inv.run = [&term = inv.term, o, action] { return run_txn(term, *o, action); }; });
    return sub;
  };
  auto listing = add("list", "The transactional ids that you may describe", list_txn);
  listing.add_flag("--open", o->only_open, "Only those with an open transaction");
  program::add_output(listing, o->as_json);
  program::add_connection(listing, o->connection);
  auto one = add("describe", "One transactional id, and the partitions of its transaction", describe_txn);
  program::add_output(one, o->as_json);
  program::add_connection(one, o->connection);
  auto ending =
      add("abort", "Abort an open transaction, so that readers need not wait for its timeout", abort_txn);
  ending.add_flag("--yes", o->yes, "Do not ask");
  program::add_connection(ending, o->connection);
}

} // namespace pessoa::cli
