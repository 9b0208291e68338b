// pessoa cluster moves [-w] [--pause|--resume] [--rate 64MiB]
#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "services/program/values.hpp"
#include "services/reports/state_json.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/operations.hpp"

#include <unistd.h>

#include <algorithm>
#include <span>

namespace pessoa::cli {

namespace {

struct moves_options {
  program::connection_options connection;
  std::optional<uint64_t> rate;
  bool as_json = false, watch = false, pause = false, resume = false;
};

std::string progress_bar(const client::move_info& move) {
  constexpr int64_t width = 20;
  if (!move.waits_for.empty()) return "waits for " + move.waits_for;
  const auto all = move.bytes_copied + move.bytes_left;
  const auto percent = all > 0 ? move.bytes_copied * 100 / all : 0;
  auto bar = std::string(static_cast<size_t>(percent * width / 100), '#');
  bar.resize(width, '.');
  return joined("[", bar, "] ", percent, "%");
}

std::string load_moves_text(const std::vector<client::load_move>& moves, size_t rows_max) {
  if (moves.empty() || rows_max == 0) return "";
  program::table rows{{"moved for load", "partition", "what", ">from", ">to", "why"}};
  for (const auto& move : std::span{moves}.first(std::min(moves.size(), rows_max)))
    rows.row({program::format_time(timestamp{move.time_ms}),
              joined(move.at.topic, "[", move.at.partition, "]"), move.copies ? "replica" : "leader",
              joined(move.from), joined(move.to), move.why});
  return rows.text() + "\n";
}

std::string moves_text(const client::move_report& report, size_t rows_max) {
  auto bytes = [](int64_t count) {
    return count < 0 ? std::string{"?"} : format_bytes(static_cast<double>(count));
  };
  program::table rows{{"partition", "from", "to", "reason", ">copied", ">left", "progress"}};
  size_t shown = 0;
  int64_t left = 0;
  for (const auto& move : report.moves) {
    left += std::max<int64_t>(move.bytes_left, 0);
    if (shown == rows_max) continue;
    ++shown;
    rows.row({joined(move.at.topic, "[", move.at.partition, "]"), program::join(move.replicas, ","),
              program::join(move.target, ","), move.reason, bytes(move.bytes_copied), bytes(move.bytes_left),
              progress_bar(move)});
  }
  auto out = load_moves_text(report.load_moves, rows_max - shown) + (shown > 0 ? rows.text() : "");
  if (shown < report.total) out += joined("and ", report.total - shown, " more\n");
  for (const auto& removal : report.removals)
    out += joined("node ", removal.node, " is being removed, and has ", removal.replicas, " replicas",
                  removal.waits_for.empty() ? "" : "; it waits for ", removal.waits_for, "\n");
  if (report.total > 0)
    out += joined(report.total, report.total == 1 ? " move, " : " moves, ",
                  report.total > report.moves.size() ? "more than " : "", bytes(left), " left");
  else
    out += report.balancing ? "no moves yet: the controller is about to balance" : "no moves";
  return joined(out, "; at most ", bytes(static_cast<int64_t>(report.bytes_per_second)), "/s per node",
                report.paused ? "; balancing is paused" : "", "\n");
}

int watch_moves(program::console& term, const client::admin& admin, const moves_options& o) {
  constexpr size_t watched_rows_max = 18; // so that a small terminal shows all
  const bool redraws = o.watch && !o.as_json && ::isatty(term.output()) == 1;
  const program::interrupts signals;
  const auto watch = program::exit_soon_after_signal(signals);
  std::string shown;
  for (;;) {
    auto report = admin.moves();
    if (!report) return program::fail(term, report.error());
    auto text = o.as_json ? program::print(reports::moves_as_json(*report)) + "\n"
                          : moves_text(*report, o.watch ? watched_rows_max : SIZE_MAX);
    if (text != shown) {
      if (redraws)
        term.write("\x1b[H\x1b[2J");
      else if (!shown.empty() && !o.as_json)
        term.line("");
      term.write(shown = text);
      if (!term.flush()) return program::exit_ok;
    }
    if (!o.watch || report->settled() || term.reader_gone()) return program::exit_ok;
    if (!signals.wait_for(std::chrono::milliseconds{500})) return program::exit_unhealthy;
  }
}

int run_moves(program::console& term, const moves_options& o) {
  if (o.pause && o.resume) return term.usage("give --pause or --resume, not both", "pessoa cluster moves");
  auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  const client::admin admin{*cluster};
  if (o.pause || o.resume || o.rate) {
    program::announce(term, *cluster);
    auto paused = o.pause || o.resume ? std::optional{o.pause} : std::nullopt;
    if (auto done = admin.configure_moves({paused, o.rate}); !done) return program::fail(term, done.error());
  }
  return watch_moves(term, admin, o);
}

} // namespace

void add_cluster_moves(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand("moves", "The partitions that move, and what they wait for");
  auto o = std::make_shared<moves_options>();
  app.add_flag("-w,--watch", o->watch, "Show the progress until all moves and removals are over");
  app.add_flag("--pause", o->pause, "Begin no more moves for balance; repairs and removals go on");
  app.add_flag("--resume", o->resume, "Balance again");
  app.add_parsed(
      "--rate", o->rate,
      [](const std::string& text) {
        return program::parse_amount(without_per_second(text), "bytes a second");
      },
      "Bytes a second that moves may copy to each node, and from it (64MiB)");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_moves(term, *o); }; });
}

} // namespace pessoa::cli
