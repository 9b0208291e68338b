#include "tools/cli/apply/apply.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/program/connection.hpp"
#include "services/program/values.hpp"
#include "tools/cli/apply/execution.hpp"
#include "tools/cli/apply/part_check.hpp"
#include "tools/cli/apply/plan_output.hpp"
#include "tools/cli/apply/wanted_file.hpp"

#include "pessoa/threads.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

constexpr std::chrono::milliseconds start_pause{250};

struct apply_options {
  program::connection_options connection;
  std::string file;
  std::chrono::milliseconds wait = std::chrono::seconds{15};
  bool dry_run = false, allow_destructive = false, prune = false, as_json = false;
};

struct prepared_plan {
  ownership_log log;
  plan planned;
};

class apply_run {
public:
  apply_run(program::console& term, const apply_options& options) : term_(term), o_(options) {}

  int run() {
    auto file = read_wanted_file(o_.file, term_);
    if (!file)
      return term_.refuse(program::status_of(file.error().code), file.error().message,
                          file.error().code == ec::invalid_argument
                              ? "docs/reference/settings.md has the rules for files of settings"
                              : "give a TOML file that this user can read");
    if (o_.prune && file->mistakes.empty() && !file->wanted.is_identified)
      file->mistakes.push_back(
          {0, R"(--prune must tell this file from others: begin it with name = "NAME")"});
    // A failed download or template leaves such a file.
    if (file->is_empty && o_.prune && !o_.allow_destructive)
      file->mistakes.push_back(
          {0, "the file is empty; to prune all that it has created, add --allow-destructive"});
    if (!file->mistakes.empty()) return refuse(file->mistakes);
    if (!file->text_with_parts.empty())
      if (const int status = check_parts(o_.file, file->text_with_parts, term_); status != program::exit_ok) {
        term_.say("nothing was changed");
        return status;
      }
    if (file->is_empty) term_.warn(file_name() + " is empty");
    deadline_ = now() + o_.wait;
    const auto cluster = connect_patiently(program::with_default_bootstrap(o_.connection, file->bootstrap));
    if (!cluster) return program::fail(term_, cluster.error());
    program::announce(term_, *cluster);
    auto prepared = prepare_patiently(*cluster, file->wanted);
    if (!prepared) return program::fail_at_runtime(term_, prepared.error());
    if (!prepared->planned.mistakes.empty()) return refuse(prepared->planned.mistakes);
    size_t done = 0;
    const int status = show_and_carry_out(*cluster, *prepared, done);
    if (o_.as_json) term_.data_line(program::print(plan_as_json(prepared->planned, done, o_.dry_run)));
    return status;
  }

private:
  [[nodiscard]] std::string file_name() const { return o_.file == "-" ? "stdin" : o_.file; }

  int refuse(const mistake_list& mistakes) {
    for (const auto& text : mistakes_as_text(file_name(), mistakes))
      term_.report_error(printable(text));
    term_.say("nothing was changed");
    return program::exit_usage;
  }

  // Returns false when the time is over.
  bool wait_for(const std::string& what) {
    if (now() >= deadline_) return false;
    if (std::exchange(awaited_, what) != what) term_.say("waiting for " + what + "; --wait says how long");
    sleep_for(start_pause);
    return true;
  }

  client::result<client::cluster> connect_patiently(const program::connection_options& connection) {
    for (;;) {
      auto cluster = program::connect(connection, term_);
      const bool may_be_starting =
          !cluster && (cluster.error().code == ec::disconnected || cluster.error().retriable());
      if (!may_be_starting || !wait_for("a node to answer")) return cluster;
    }
  }

  [[nodiscard]] client::result<prepared_plan> prepare(const client::cluster& cluster,
                                                      const wanted_state& wanted) const {
    // First, because its question to the controller brings the node's metadata up to date.
    PESSOA_TRY(auto log, ownership_log::read(cluster));
    PESSOA_TRY(const auto found, read_cluster_state(cluster, wanted, log.stored()));
    return prepared_plan{std::move(log), make_plan(wanted, found, o_.prune)};
  }

  client::result<prepared_plan> prepare_patiently(const client::cluster& cluster,
                                                  const wanted_state& wanted) {
    for (;;) {
      auto prepared = prepare(cluster, wanted);
      const bool may_be_starting =
          prepared ? !prepared->planned.mistakes.empty()
                         && std::ranges::all_of(prepared->planned.mistakes, &mistake::waits_for_nodes)
                   : may_pass_soon(prepared.error()) || prepared.error().in_doubt();
      if (!may_be_starting || !wait_for(prepared ? "more nodes to join" : "the cluster to be ready"))
        return prepared;
    }
  }

  int show_and_carry_out(const client::cluster& cluster, prepared_plan& prepared, size_t& done) {
    const auto& changes = prepared.planned.changes;
    for (const auto& note : prepared.planned.notes)
      term_.warn(note);
    for (const auto& next : changes)
      if (!o_.as_json) term_.line(change_as_text(next));
    term_.flush();
    const auto destructive =
        std::ranges::find_if(changes, [](const change& next) { return !next.risks.empty(); });
    if (destructive != changes.end() && !o_.allow_destructive)
      return term_.refuse(program::exit_failed,
                          joined("nothing was changed, because the plan is destructive for ",
                                 destructive->what.text(), ": ", destructive->risks.front()),
                          "correct " + file_name() + ", or accept the whole plan with --allow-destructive");
    const auto made =
        o_.dry_run ? progress{} : carry_out(prepared.planned, cluster, prepared.log, now() + o_.wait);
    done = made.done;
    if (made.failure) {
      const int status = program::fail_at_runtime(term_, *made.failure);
      term_.say(
          joined(done, " of ", changes.size(), " changes are made; run the command again for the rest"));
      return status;
    }
    const auto left = prepared.planned.leftovers.size();
    const auto rest = left == 0 ? ""
                                : joined(", but the cluster differs from ", file_name(), " as the ",
                                         left == 1 ? "warning says" : "warnings say");
    if (changes.empty())
      term_.say("nothing to change" + (left == 0 ? ": the cluster matches " + file_name() : rest));
    else
      term_.say(joined(changes.size(), changes.size() == 1 ? " change is " : " changes are ",
                       o_.dry_run ? "planned; this dry run has changed nothing" : "made", rest));
    return program::exit_ok;
  }

  program::console& term_;
  const apply_options& o_;
  std::chrono::steady_clock::time_point deadline_;
  std::string awaited_;
};

} // namespace

} // namespace pessoa::cli::apply

namespace pessoa::cli {

void add_apply(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("apply",
                                 "Make topics, queues, users, access rules, quotas and schemas match a file");
  auto o = std::make_shared<apply::apply_options>();
  app.add_text("FILE", o->file, "The TOML file; - is stdin").required();
  app.add_flag("--dry-run", o->dry_run, "Check the file and print the plan, but change nothing");
  app.add_flag("--allow-destructive", o->allow_destructive,
               "Allow changes that can delete records or move keys");
  app.add_flag("--prune", o->prune, "Remove what this file has created and no longer lists");
  app.add_parsed("--wait", o->wait, program::parse_duration,
                 "How long to wait for a cluster that is still starting (15s)");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.footer(
      "The file's tables and their keys:\n"
      "  [topics.NAME]      partitions, replicas, config\n"
      "  [queues.NAME]      topics, config\n"
      "  [users.NAME]       password_file, password_env, no_password, admin, produce, consume, groups, "
      "transactional_ids\n"
      "  [[acls]]           user, operations, topics, groups, transactional_ids, cluster, host, deny\n"
      "  [[quotas]]         user, client_id, produce, consume, mutations\n"
      "  [schemas.SUBJECT]  file, text, type, references, compatibility, required\n"
      "It also checks the parts that 'pessoa run' runs, and connects to the file's bootstrap.\n"
      "A listed user loses every right that the file does not give it.\n"
      "Above them, name = \"NAME\" tells the file from others when it prunes; by default its path does.");
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return apply::apply_run{term, *o}.run(); }; });
}

} // namespace pessoa::cli
