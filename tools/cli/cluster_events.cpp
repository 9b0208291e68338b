// pessoa cluster events [-w] [--node ID]
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "services/program/connection.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "services/reports/event_order.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/node_argument.hpp"

#include <future>
#include <map>

namespace pessoa::cli {

namespace {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

// Below the second after which the client suspects a silent node.
constexpr auto poll_wait = 800ms;
// Events that arrive within this time are put in order together.
constexpr auto print_interval = 100ms;

struct events_options {
  program::connection_options connection;
  std::optional<node_argument> node;
  bool watch = false;
  bool as_json = false;
};

// Reads the events of one node, with one request under way at a time.
class node_reader {
public:
  node_reader(client::admin admin, int32_t node) : admin_(std::move(admin)), node_(node) {}

  void request(std::chrono::milliseconds wait) {
    if (answer_.valid() || clock::now() < retry_at_) return;
    answer_ = std::async(std::launch::async, [admin = admin_, node = node_, at = at_, wait] {
      return admin.events(node, at, wait);
    });
  }
  [[nodiscard]] bool answered() const {
    return answer_.valid() && answer_.wait_for(0s) == std::future_status::ready;
  }
  [[nodiscard]] bool failed() const { return failed_; }

  // Waits for the answer, adds its events and reports gaps. Returns whether the node has more. Requires: request().
  bool collect(program::console& term, std::vector<client::node_event>& events) {
    auto page = answer_.get();
    if (!page || page->error) {
      if (!std::exchange(failed_, true))
        term.warn(joined("the events of node ", node_,
                         " are missing: ", (page ? *page->error : page.error()).message));
      retry_at_ = clock::now() + poll_wait;
      return false;
    }
    failed_ = false;
    if (at_.process != 0 && at_.process != page->next.process)
      term.warn(
          joined("node ", node_, " has restarted: the last events of its previous process may be missing"));
    if (page->missed > 0) term.warn(joined("node ", node_, " has discarded ", page->missed, " older events"));
    at_ = page->next;
    events.insert(events.end(), page->events.begin(), page->events.end());
    return page->more;
  }

private:
  client::admin admin_;
  int32_t node_;
  client::event_position at_;
  std::future<client::result<client::event_page>> answer_;
  clock::time_point retry_at_;
  bool failed_ = false;
};

using node_readers = std::map<int32_t, node_reader>;

void add_readers(node_readers& readers, const client::admin& admin, const client::cluster_info& info,
                 int32_t only) {
  for (auto& node : info.nodes)
    if (only < 0 || only == node.id) readers.try_emplace(node.id, admin, node.id);
}

void print_events(program::console& term, const std::vector<client::node_event>& events, bool as_json) {
  for (auto& e : events)
    term.data_line(!as_json ? program::format_time(timestamp{e.time_ms}) + "  " + printable(e.text)
                            : program::print(reports::event_as_json(e)));
}

void watch(program::console& term, client::cluster& cluster, node_readers& readers,
           reports::event_order& order, const events_options& o) {
  program::interrupts signals;
  {
    // Closing the connection ends every call that waits.
    program::end_watch end{signals, term.output(), [&cluster] { cluster.close(); }};
    while (term.flush() && signals.wait_for(print_interval) && !term.reader_gone()) {
      std::vector<client::node_event> events;
      for (auto& [id, reader] : readers) {
        if (reader.answered() && !signals.raised()) reader.collect(term, events);
        reader.request(poll_wait);
      }
      for (auto& event : events) // a node may have joined
        if (!o.node && event.kind == "registered")
          readers.try_emplace(event.node, client::admin{cluster}, event.node);
      print_events(term, order.merge(std::move(events)), o.as_json);
    }
  }
  cluster.close();
}

int show_events(program::console& term, const events_options& o) {
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  auto info = cluster->info();
  if (!info) return program::fail(term, info.error());
  node_readers readers;
  const auto only = resolve_node(*cluster, o.node.value_or(node_argument{}));
  if (!only) return program::fail(term, only.error());
  add_readers(readers, client::admin{*cluster}, *info, *only);
  if (readers.empty())
    return term.refuse(program::exit_failed, joined("there is no node ", *only), "pessoa cluster info");
  std::vector<client::node_event> events;
  for (auto& [id, reader] : readers)
    reader.request(0ms);
  bool any_answered = false;
  for (auto& [id, reader] : readers) {
    while (reader.collect(term, events))
      reader.request(0ms);
    any_answered = any_answered || !reader.failed();
  }
  reports::event_order order;
  print_events(term, order.merge(std::move(events)), o.as_json);
  if (o.watch) watch(term, *cluster, readers, order, o);
  return o.watch || any_answered ? program::exit_ok : program::exit_failed;
}

} // namespace

void add_cluster_events(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand("events",
                                   "Recent failovers: lost links, fenced nodes, elections, in-sync changes");
  auto o = std::make_shared<events_options>();
  app.add_flag("-w,--watch", o->watch, "Go on, and print new events as they happen");
  app.add_parsed("--node", o->node, parse_node_argument, "Only the events that this node has recorded");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return show_events(term, *o); }; });
}

} // namespace pessoa::cli
