#include "tools/cli/top.hpp"

#include "schema/base/joined.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/operations.hpp"

#include <unistd.h>

#include <algorithm>
#include <span>

namespace pessoa::cli {

namespace {

struct top_options {
  program::connection_options connection;
  bool as_json = false, watch = false, all = false, by_size = false;
};

using row_cells = std::vector<std::string>;

uint64_t total_traffic(const client::load_info& load) {
  return load.produced + load.consumed + load.replicated;
}

std::string size_cell(uint64_t bytes) { return format_bytes(static_cast<double>(bytes)); }

std::string rate_cell(uint64_t rate) { return size_cell(rate) + "/s"; }

std::string nodes_text(const std::vector<client::node_load>& nodes) {
  program::table rows{{"node", ">produced", ">consumed", ">replicated", ">total", ">stored", ">free"}};
  for (const auto& [node, load, free_bytes] : nodes)
    rows.row(load ? row_cells{joined(node), rate_cell(load->produced), rate_cell(load->consumed),
                              rate_cell(load->replicated), rate_cell(total_traffic(*load)),
                              size_cell(load->stored_bytes), size_cell(free_bytes)}
                  : row_cells{joined(node), "?", "?", "?", "?", "?", "?"});
  return rows.text();
}

// `name_cells` gives the cells under `columns`.
template <class Entry, class NameCells>
std::string heaviest_text(std::vector<Entry> entries, row_cells columns, NameCells name_cells,
                          const top_options& o) {
  constexpr size_t rows_max = 8;
  if (entries.empty()) return "";
  std::ranges::stable_sort(entries, std::greater{}, [&o](const Entry& each) {
    return std::pair{o.by_size ? 0 : total_traffic(each.load), each.load.stored_bytes};
  });
  columns.insert(columns.end(), {">produced", ">consumed", ">stored"});
  program::table rows{std::move(columns)};
  const auto shown = o.all ? entries.size() : std::min(entries.size(), rows_max);
  for (const auto& each : std::span{entries}.first(shown)) {
    auto cells = name_cells(each);
    cells.insert(cells.end(), {rate_cell(each.load.produced), rate_cell(each.load.consumed),
                               size_cell(each.load.stored_bytes)});
    rows.row(std::move(cells));
  }
  return "\n" + rows.text() + (shown < entries.size() ? "--all shows more\n" : "");
}

std::string top_text(const client::cluster_load& load, const top_options& o) {
  const auto topic_cells = [](const client::topic_load& each) { return row_cells{each.topic}; };
  const auto partition_cells = [](const client::partition_load& each) {
    return row_cells{
        joined(each.at.topic, "[", each.at.partition, "]", each.is_too_heavy ? " (too heavy)" : ""),
        each.leader < 0 ? "none" : joined(each.leader)};
  };
  return nodes_text(load.nodes) + heaviest_text(load.topics, {"topic"}, topic_cells, o)
         + heaviest_text(load.partitions, {"partition", ">leader"}, partition_cells, o);
}

std::vector<int32_t> unreported_nodes(const client::cluster_load& load) {
  std::vector<int32_t> out;
  for (const auto& each : load.nodes)
    if (!each.load) out.push_back(each.node);
  return out;
}

// A node's first report comes a second after its start.
client::result<client::cluster_load> read_load(const client::admin& admin,
                                               const program::interrupts& signals) {
  for (int tries = 8;; --tries) {
    auto load = admin.load();
    if (!load || tries == 0 || unreported_nodes(*load).empty()
        || !signals.wait_for(std::chrono::milliseconds{250}))
      return load;
  }
}

int run_top(program::console& term, const top_options& o) {
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const client::admin admin{*cluster};
  const bool redraws = o.watch && !o.as_json && ::isatty(term.output()) == 1;
  const program::interrupts signals;
  const auto watch = program::exit_soon_after_signal(signals);
  for (std::string shown;;) {
    const auto load = read_load(admin, signals);
    if (!load) return program::fail(term, load.error());
    const auto missing = unreported_nodes(*load);
    if (const auto text =
            o.as_json ? program::print(reports::load_as_json(*load)) + "\n" : top_text(*load, o);
        text != shown) {
      if (redraws)
        term.write("\x1b[H\x1b[2J");
      else if (!shown.empty() && !o.as_json)
        term.line("");
      term.write(shown = text);
      if (!term.flush()) return program::exit_ok;
      if (!missing.empty())
        term.warn(joined("the sums lack ", missing.size() == 1 ? "node " : "nodes ",
                         program::join(missing, ", "),
                         ", without a recent report; 'pessoa cluster info' shows which nodes are up"));
    }
    if (!o.watch) return missing.empty() ? program::exit_ok : program::exit_unhealthy;
    if (term.reader_gone() || !signals.wait_for(std::chrono::seconds{1})) return program::exit_ok;
  }
}

} // namespace

void add_top(program::command root, program::invocation& inv) {
  const auto app = root.add_subcommand(
      "top", "The traffic and sizes of the nodes, and of the heaviest topics and partitions");
  app.footer("The figures are those of the nodes' last reports, which usually cover 10 s.\n"
             "Exit 3 when a node has no recent report.");
  const auto o = std::make_shared<top_options>();
  app.add_flag("-w,--watch", o->watch, "Show each new report, until interrupted");
  app.add_flag("--by-size", o->by_size, "Show the largest topics and partitions, not the busiest");
  app.add_flag("--all", o->all, "Show up to 400 topics and 200 partitions, not eight of each");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_top(term, *o); }; });
}

} // namespace pessoa::cli
