// How long is a partition without a reader when the members of its group change? Three nodes with default settings, a topic of 900
// partitions that is written steadily, and one group of ten processes that read it, the `pessoa consume -g` of the same build. In
// each round a member joins, one leaves, one is killed and one is paused; then the group is made whole again. That takes 16 s. After
// all rounds the same with kcat, which speaks Kafka's classic protocol (range assignment, with the same session), where it is
// installed.
//
// A figure is the time from the blow until every partition that moves was read by its new reader and all members have an even share. A
// partition has a new record every quarter of a second (--rate), so up to that much of a figure may be waiting for it. Beside it stands the
// longest time without a record of a partition that did not move, and the same of quiet times: those in which a member is paused
// and the group has not noticed it yet.
//
// kcat commits the record that it has in hand when it is told to end, and does not print it: such records are counted apart, and
// a native member may have none.
//
// Exit status 1: a record was skipped, or native members miss a bar. Those are, at p99: below 1 s for joining and leaving, below the
// session of 3 s and 1 s more for a kill; and partitions that stay have no gap longer than 100 ms above that of the quiet times.
#include "bench/support/cluster.hpp"
#include "bench/support/command.hpp"
#include "bench/support/group_members.hpp"
#include "bench/support/percentile.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <stdexcept>

namespace {

using namespace pessoa::bench;

constexpr int partitions = 900, group_size = 10, nodes_wanted = 3;
constexpr double patience_seconds = 60; // for anything that a group should do by itself
constexpr double settling_seconds = 0.25;
constexpr double allowed_gap_ms = 100; // above that of the quiet times

struct arguments {
  int rounds = 20;
  int records_per_second = partitions * 4; // each is a request of its own, which keeps two slow cores busy
  std::string only;
  bool json = false;
};

struct blow {
  const char* name;
  double allowed_p99_ms; // 0: no bar
};
enum blow_index : size_t { join, leave, kill, pause };
constexpr std::array<blow, 4> blows = {{{"join", 1000}, {"leave", 1000}, {"kill", 4000}, {"pause", 0}}};

struct series {
  std::vector<double> ms;
  double staying_gap_ms = 0, moving_gap_ms = 0;
  int moved = 0;
};

struct figures {
  std::array<series, blows.size()> by_blow;
  double quiet_seconds = 0, quiet_gap_ms = 0;
  int quiet_moves = 0;
  group_witness::verdict read;

  [[nodiscard]] double staying_gap_ms() const {
    double longest = 0;
    for (auto& s : by_blow)
      longest = std::max(longest, s.staying_gap_ms);
    return longest;
  }
};

void rest(double seconds) { std::this_thread::sleep_for(std::chrono::duration<double>(seconds)); }

class rebalance {
public:
  // `unnoticed_seconds`: so long a member can be paused before others take over.
  rebalance(const char* name, std::vector<std::string> command, double unnoticed_seconds,
            const std::string& log_path)
      : name_(name), unnoticed_seconds_(unnoticed_seconds), witness_(partitions),
        members_(std::move(command), log_path, witness_) {}

  figures run(int rounds) {
    for (int i = 0; i < group_size; ++i)
      members_.start();
    await_settled("after its start");
    for (int round = 1; round <= rounds; ++round) {
      strike(join, round, [&] { members_.start(); });
      strike(leave, round, [&] { members_.leave(members_.oldest()); });
      members_.bury();
      strike(kill, round, [&] { members_.kill(members_.oldest()); });
      members_.bury();
      auto paused = members_.oldest();
      strike(pause, round, [&] {
        members_.pause(paused);
        watch_quiet_time(paused);
      });
      members_.start();
      members_.resume(paused);
      await_settled("after a member was replaced and another one went on");
      rest(settling_seconds);
    }
    while (!members_.present().empty())
      members_.leave(members_.oldest());
    members_.bury();
    out_.read = witness_.judge();
    return out_;
  }

private:
  void strike(blow_index kind, int round, const std::function<void()>& act) {
    (void)witness_.next_span();
    auto begun = now_seconds();
    act();
    await_settled(std::string{"after a "} + blows[kind].name);
    rest(settling_seconds); // what still moves now belongs to it
    auto seen = witness_.next_span();
    auto ms = (seen.last_move - begun) * 1e3;
    auto& s = out_.by_blow[kind];
    s.ms.push_back(ms);
    s.moved += seen.moved;
    s.staying_gap_ms = std::max(s.staying_gap_ms, seen.staying_gap * 1e3);
    s.moving_gap_ms = std::max(s.moving_gap_ms, seen.moving_gap * 1e3);

    std::fprintf(stderr,
                 "%s %d, %s: %.0f ms, %d partitions moved; longest gap of those that stayed %.0f ms\n", name_,
                 round, blows[kind].name, ms, seen.moved, seen.staying_gap * 1e3);
  }

  void watch_quiet_time(int paused) {
    (void)witness_.next_span();
    rest(unnoticed_seconds_);
    auto quiet = witness_.next_span(paused);
    out_.quiet_seconds += unnoticed_seconds_;
    out_.quiet_gap_ms = std::max(out_.quiet_gap_ms, std::max(quiet.staying_gap, quiet.moving_gap) * 1e3);
    out_.quiet_moves += quiet.moved;
  }

  void await_settled(const std::string& when) {
    for (auto end = now_seconds() + patience_seconds; !witness_.settled(members_.present()); rest(0.005))
      if (now_seconds() > end)
        throw std::runtime_error("cannot go on: the group has not settled "
                                 + std::to_string(static_cast<int>(patience_seconds)) + " s " + when + "; "
                                 + witness_.explain(members_.present()));
  }

  const char* name_;
  double unnoticed_seconds_;
  group_witness witness_;
  group_members members_;
  figures out_;
};

void print_table(const char* name, const figures& f) {
  for (size_t i = 0; i < blows.size(); ++i) {
    auto& s = f.by_blow[i];
    std::printf("%-8s %-6s %3zu rounds  p50 %6.0f ms  p99 %6.0f ms  max %6.0f ms  moved %4.0f  longest gap: "
                "staying %5.0f ms, moving %6.0f ms\n",
                name, blows[i].name, s.ms.size(), percentile(s.ms, 0.5), percentile(s.ms, 0.99),
                percentile(s.ms, 1), static_cast<double>(s.moved) / static_cast<double>(s.ms.size()),
                s.staying_gap_ms, s.moving_gap_ms);
  }
  std::printf("%-8s undisturbed for %.0f s: longest gap %.0f ms, %d partitions moved\n", name,
              f.quiet_seconds, f.quiet_gap_ms, f.quiet_moves);
  std::printf("%-8s read %lu, twice %lu, skipped %lu, dropped by members that ended %lu\n", name, f.read.read,
              f.read.repeated, f.read.skipped, f.read.dropped);
  std::fflush(stdout); // removing the data of so many partitions may take minutes
}

std::string to_json(const figures& f) {
  std::string out = "{";
  char text[256];
  for (size_t i = 0; i < blows.size(); ++i) {
    auto& s = f.by_blow[i];
    std::snprintf(text, sizeof text,
                  "\"%s\":{\"rounds\":%zu,\"p50Ms\":%.1f,\"p99Ms\":%.1f,\"maxMs\":%.1f,\"moved\":%d,"
                  "\"stayingGapMs\":%.1f,\"movingGapMs\":%.1f},",
                  blows[i].name, s.ms.size(), percentile(s.ms, 0.5), percentile(s.ms, 0.99),
                  percentile(s.ms, 1), s.moved, s.staying_gap_ms, s.moving_gap_ms);
    out += text;
  }
  std::snprintf(text, sizeof text,
                "\"undisturbedSeconds\":%.1f,\"undisturbedGapMs\":%.1f,\"undisturbedMoves\":%d,\"read\":%lu,"
                "\"repeated\":%lu,\"skipped\":%lu,\"dropped\":%lu}",
                f.quiet_seconds, f.quiet_gap_ms, f.quiet_moves, f.read.read, f.read.repeated, f.read.skipped,
                f.read.dropped);
  return out + text;
}

// Says which bars are missed.
bool meets_bars(const figures& f) {
  bool good = true;
  for (size_t i = 0; i < blows.size(); ++i) {
    auto allowed = blows[i].allowed_p99_ms;
    if (allowed == 0 || percentile(f.by_blow[i].ms, 0.99) < allowed) continue;
    std::fprintf(stderr, "rebalance: p99 of %s is not below %.0f ms\n", blows[i].name, allowed);
    good = false;
  }
  if (f.staying_gap_ms() > f.quiet_gap_ms + allowed_gap_ms) {
    std::fprintf(stderr, "rebalance: a partition that did not move had a gap of %.0f ms, allowed are %.0f\n",
                 f.staying_gap_ms(), f.quiet_gap_ms + allowed_gap_ms);
    good = false;
  }
  return good;
}

bool is_installed(const std::string& program) {
  auto* path = std::getenv("PATH");
  std::string places = path != nullptr ? path : "";
  for (size_t begin = 0; begin < places.size();) {
    auto end = std::min(places.find(':', begin), places.size());
    if (std::filesystem::exists(places.substr(begin, end - begin) + "/" + program)) return true;
    begin = end + 1;
  }
  return false;
}

std::vector<std::string> native_member(const node_group& nodes) {
  return {pessoa_binary(), "consume", "parts",    "-g", "native",         "-o",
          "end",           "-f",      "%p %o\\n", "-b", nodes.bootstrap()};
}

std::vector<std::string> classic_member(node_group& nodes) {
  std::string addresses;
  for (auto id : nodes.ids())
    addresses += (addresses.empty() ? "" : ",") + nodes.at(id).kafka;
  std::vector<std::string> command = {"kcat", "-b", addresses, "-G", "classic",
                                      "-q",   "-u", "-E",      "-f", "%p %o\\n"};
  for (auto* setting : {"auto.offset.reset=latest", "session.timeout.ms=3000", "heartbeat.interval.ms=1000"})
    command.insert(command.end(), {"-X", setting});
  command.emplace_back("parts");
  return command;
}

int measure(const arguments& o) {
  scratch_directory home;
  node_group nodes{home.path(), nodes_wanted};
  auto log = home.path() + "/clients.log";
  run({pessoa_binary(), "topic", "create", "parts", "-p", std::to_string(partitions), "-b",
       nodes.bootstrap()},
      log);
  child writer{{pessoa_binary(), "bench", "produce", "--topic", "parts", "--record-size", "100", "--rate",
                std::to_string(o.records_per_second), "--partitions-touched", std::to_string(partitions),
                "--duration", "24h", "-b", nodes.bootstrap()},
               log};
  std::string json;
  bool good = true;
  for (std::string name : {"native", "classic"}) {
    if (!o.only.empty() && o.only != name) continue;
    bool native = name == "native";
    if (!native && !is_installed("kcat")) {
      std::fprintf(stderr, "rebalance: kcat is not installed, so nothing stands beside the figures\n");
      if (!o.only.empty()) good = false;
      continue;
    }
    constexpr double native_unnoticed = 8,
                     classic_unnoticed = 2.5; // of sessions of 3 s: a native member has three
    auto f = rebalance{name.c_str(), native ? native_member(nodes) : classic_member(nodes),
                       native ? native_unnoticed : classic_unnoticed, log}
                 .run(o.rounds);
    if (!o.json) print_table(name.c_str(), f);
    json += (json.empty() ? "{\"" : ",\"") + name + "\":" + to_json(f);
    if (native) good = meets_bars(f) && good;
    auto skipped = f.read.skipped + (native ? f.read.dropped : 0);
    if (skipped != 0) {
      std::fprintf(stderr, "rebalance: %lu records were skipped (%s)\n", skipped, name.c_str());
      good = false;
    }
  }
  if (o.json && !json.empty()) std::printf("%s}\n", json.c_str());
  return good ? 0 : 1;
}

} // namespace

int main(int argc, char** argv) {
  arguments o;
  return run(
      argc, argv,
      {{"--rounds", "N", &o.rounds},
       {"--rate", "R", &o.records_per_second},
       {"--only", "native|classic", &o.only},
       {"--output", "json", &o.json}},
      [&] {
        return o.rounds >= 1 && o.records_per_second >= 1
               && (o.only.empty() || o.only == "native" || o.only == "classic");
      },
      [&] { return measure(o); });
}
