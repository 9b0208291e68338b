#include "tools/console/api/bounded_query.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_string.hpp"
#include "schema/base/shell_word.hpp"
#include "services/sql/execution/result_grid.hpp"
#include "services/sql/parser/parser.hpp"

#include <condition_variable>
#include <set>

namespace pessoa::console {

namespace {

constexpr size_t queries_max = 2, memory_bytes_max = 64U << 20U;
constexpr uint64_t rows_max = 1000;
// A query whose caller has just gone gives up its turn within this time.
constexpr std::chrono::milliseconds turn_wait_max{500};

constexpr const char* fewer_cells = "select fewer columns, add LIMIT";
// The one notice that ceases to be true begins with this word.
constexpr std::string_view waiting = "waiting ";

client::error refuse_insert(const std::string& statement) {
  return client::with_remedy(ec::invalid_argument,
                             "an INSERT runs until it is stopped, and the console runs only queries that end",
                             "run it in a terminal: " + command_for("sql", statement));
}

client::error timeout_error(std::chrono::seconds time_max, double share,
                            const std::vector<std::string>& notices) {
  auto message = joined("the query has not ended within ", time_max.count(), " s, and has read ",
                        static_cast<int>(100 * share), " % of its input");
  const auto wait = std::find_if(notices.rbegin(), notices.rend(),
                                 [](const std::string& each) { return each.starts_with(waiting); });
  if (wait == notices.rend())
    return client::with_remedy(ec::timed_out, message, "run it with 'pessoa sql', which has no time limit");
  return client::with_remedy(
      ec::timed_out, message + "; it was " + *wait,
      "run it again when the transaction has ended, or abort that on the Transactions page");
}

// Written as text, because the JSON library would round the numbers. Throws sql::query_failure.
void append_rows(std::string& out, const sql::result_grid& grid, bool has_text_cells,
                 sql::memory_budget::account& memory) {
  for (size_t row = 0; row < grid.size(); ++row) {
    out += row == 0 ? "[" : ",[";
    for (const auto& cell : grid.row_at(row)) {
      const auto size_before = out.size();
      if (out.back() != '[') out += ',';
      if (has_text_cells && !sql::is_null(cell))
        append_json_string(out, sql::to_text(cell));
      else
        sql::append_json(out, cell);
      memory.grow(2 * (out.size() - size_before)); // it is copied once, as it grows or is sent
    }
    out += ']';
  }
}

} // namespace

class bounded_query::turn {
public:
  // Error: overloaded.
  static client::result<std::shared_ptr<turn>> take(const std::string& user) {
    std::unique_lock lock{mutex_};
    const auto has_one = [&] { return !user.empty() && holders_.contains(user); };
    if (released_.wait_for(lock, turn_wait_max, [&] { return holders_.size() < queries_max && !has_one(); }))
      return std::make_shared<turn>(user);
    return client::with_remedy(
        ec::overloaded,
        has_one() ? "you are running a query already, and the console runs one for each user"
                  : joined("the console is running ", queries_max, " queries already"),
        joined("try again within ", query_time_max.count(), " s, or use 'pessoa sql'"));
  }

  // Requires: the mutex is held.
  explicit turn(const std::string& user) : holder_(holders_.insert(user)) {}
  turn(const turn&) = delete;
  turn& operator=(const turn&) = delete;
  ~turn() {
    const std::lock_guard lock{mutex_};
    holders_.erase(holder_);
    released_.notify_all();
  }

private:
  static inline std::mutex mutex_;
  static inline std::condition_variable released_;
  static inline std::multiset<std::string> holders_;
  std::multiset<std::string>::iterator holder_;
};

client::result<bounded_query> bounded_query::prepare(const client::cluster& cluster, const std::string& user,
                                                     query_request wanted) {
  PESSOA_TRY(auto parsed, sql::parse_statement(wanted.statement, wanted.zone));
  if (parsed.target) return refuse_insert(wanted.statement);
  // One row beyond the limit tells that the result is cut. As a LIMIT it also bounds the memory of a sort.
  PESSOA_TRY(auto planned, query::plan_query(cluster, std::move(parsed),
                                             {.zone = wanted.zone,
                                              .wording = remedy_wording::console,
                                              .decoding = wanted.decoding,
                                              .rows_max = rows_max + 1}));
  PESSOA_TRY(auto held, turn::take(user));
  return bounded_query{cluster, std::move(wanted), std::move(planned), std::move(held)};
}

client::result<std::string> bounded_query::run(const observer& observe) {
  const auto held = std::move(turn_);
  const auto deadline = std::chrono::steady_clock::now() + wanted_.time_max;
  sql::memory_budget memory{memory_bytes_max, "or run it with 'pessoa sql', which can use more"};
  sql::result_grid grid{*planned_.plan, memory, fewer_cells};
  std::vector<std::string> notices, warnings;
  bool is_cut = false;
  const query::query_hooks hooks{[&](sql::values row) {
                                   is_cut = grid.size() == rows_max;
                                   if (!is_cut) grid.add(std::move(row));
                                 },
                                 [&](const std::string& text) { notices.push_back(text); },
                                 [&](const std::string& text) { warnings.push_back(text); },
                                 [&](double share) -> client::result<void> {
                                   if (!observe(share, notices))
                                     return {ec::shutting_down, "the caller has gone"};
                                   if (std::chrono::steady_clock::now() < deadline) return {};
                                   return timeout_error(wanted_.time_max, share, notices);
                                 }};
  const auto summary = query::run_query(cluster_, planned_, memory, wanted_.skips_bad_records, hooks);
  if (!summary) return summary.error();
  for (auto& each : notices)
    if (each.starts_with(waiting)) each.replace(0, waiting.size(), "waited ");
  auto line =
      program::print({{"columns", grid.columns()},
                      {"truncated", is_cut},
                      {"scannedRecords", summary->records},
                      {"skippedTombstones", summary->tombstones},
                      {"badRecords", summary->bad_records},
                      {"firstBadRecord",
                       summary->bad_records > 0 ? program::json(summary->first_bad_record) : program::json{}},
                      {"warnings", warnings},
                      {"notices", notices}});
  line.back() = ',';
  try {
    append_rows(line += "\"rows\":[", grid, wanted_.has_text_cells, memory.open("the answer", fewer_cells));
  } catch (const sql::query_failure& failure) {
    return failure.why;
  }
  return std::move(line += "]}\n");
}

} // namespace pessoa::console
