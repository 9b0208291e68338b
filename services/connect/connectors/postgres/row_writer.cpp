#include "services/connect/connectors/postgres/row_writer.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/result.hpp"
#include "services/program/values.hpp"

#include <algorithm>
#include <numeric>

namespace pessoa::connect {

namespace {

constexpr const char* undo_attempt = "ROLLBACK TO attempt; RELEASE attempt";

// For fewer, its further round trip costs more than it saves.
constexpr size_t copied_rows_min = 32;
// Likewise for a temporary table.
constexpr size_t staged_rows_min = 1000;

// None: the fault is not known to lie in a row. Messages are translated, so the server's routine tells cases of one SQLSTATE apart.
std::optional<refusal::cause> cause_of(const std::string& state, const std::string& routine) {
  using cause = refusal::cause;
  if (routine == "exec_stmt_raise" || routine == "ExecWithCheckOptions")
    return cause::record; // a trigger; row security
  if (state == "23514" && routine == "ExecFindPartition") return cause::missing_partition;
  if (state == "23502") return cause::missing_value;
  if (state == "23505" || state == "23P01" || state == "23503" || state == "23001") return cause::other_rows;
  // Values; constraints; two keys that only the server finds equal; check options; limits of size; exceptions in triggers.
  constexpr std::string_view of_rows[] = {"22", "23", "21", "44",    "54000", "54001",
                                          "09", "20", "27", "38000", "P0"};
  if (std::ranges::any_of(of_rows, [&](auto prefix) { return state.starts_with(prefix); }))
    return cause::record;
  return std::nullopt;
}

} // namespace

bool lies_in_rows(const pg_connection& server) {
  return cause_of(server.error_state(), server.error_routine()).has_value();
}

// -- rows that a statement has passed over ---

result<rejections> row_writer::find_rounded(const row_statements& done) {
  std::map<size_t, std::string> reasons;
  for (const auto field : done.rows().doubtful) {
    PESSOA_TRY(const auto rows,
               server_.query(joined("SELECT place, given.t", field, ", given.c", field, " FROM ",
                                    done.given_rows(), " WHERE NOT ", done.is_exact(field)),
                             {done.parameter()}));
    for (int i = 0; i < rows.size(); ++i)
      reasons.emplace(done.rows().records.at(static_cast<size_t>(rows.number(i, 0) - 1)),
                      joined("column ", pessoa::quoted(table_.columns[field].name), " would store ",
                             pessoa::quoted(rows.view(i, 1)), " as ", pessoa::quoted(rows.view(i, 2)),
                             "; give it a type that holds the value, or set allow_rounding = true"));
  }
  rejections out;
  for (auto& [index, reason] : reasons)
    out.push_back({index, std::move(reason)});
  return out;
}

// A row is also passed over if it is there already, or if a trigger has moved it to a child table.
result<rejections> row_writer::find_unwritten(const row_statements& done) {
  if (auto rounded = find_rounded(done); !rounded || !rounded->empty()) return rounded;
  auto reason = "a trigger or a rule of " + table_.name + " has discarded it";
  if (!table_.has_key()) return rejections{{std::nullopt, reason}};
  std::vector<std::string> stored;
  for (const auto field : done.rows().fields) {
    const auto& column = table_.columns[field];
    stored.push_back("target." + quote_identifier(column.name));
    if (column.is_always_identity && std::ranges::count(table_.key, field) == 0)
      reason = joined("it would change the identity column ", pessoa::quoted(column.name), ", or ", reason);
  }
  PESSOA_TRY(
      const auto missing,
      server_.query(joined("SELECT FROM ", done.given_rows(), " WHERE NOT EXISTS (SELECT FROM ", table_.name,
                           " AS target WHERE ", done.same_key(), " AND ROW(", program::join(stored, ", "),
                           ")::text = ROW(", done.given_values(), ")::text) LIMIT 1"),
                    {done.parameter()}));
  return missing.size() == 0 ? rejections{} : rejections{{std::nullopt, reason}};
}

// A tombstone for a row that is not there has done its work, unless the user cannot see all rows.
result<rejections> row_writer::find_undeleted(const row_statements& done) {
  PESSOA_TRY(const auto found, server_.query(joined("SELECT EXISTS (SELECT FROM ", table_.name,
                                                    " AS target, ", done.given_rows(), " WHERE ",
                                                    done.same_key(), "), row_security_active($2::text)"),
                                             {done.parameter(), table_.name}));
  if (found.flag(0, 0))
    return rejections{{std::nullopt, "a trigger, a rule or row security of " + table_.name
                                         + " has kept the row that it deletes"}};
  if (!found.flag(0, 1)) return rejections{};
  PESSOA_TRY(
      const auto sees_all,
      server_.query(
          joined("SELECT (SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true') AND "
                 "bool_and(polpermissive OR pg_get_expr(polqual, polrelid) = 'true') FROM ",
                 own_policies, " AND polcmd IN ('*', 'r')) FROM pg_class c WHERE c.oid = to_regclass($1)"),
          {table_.name}));
  if (sees_all.flag(0, 0)) return rejections{};
  return rejections{{std::nullopt, "it deletes no row, and row security of " + table_.name
                                       + " may hide that row from the user"}};
}

// -- storing ---

// COPY knows no rules, policies or conflicts, so a table with a key gets only its first load that way.
bool row_writer::takes_copy() const {
  return !table_.has_triggers && !table_.has_rules_or_policies
         && (!table_.has_key() || to_.is_loading == true);
}

// False: nothing is stored.
result<bool> row_writer::try_copy(const row_statements& sql, const std::string& data) {
  if (!table_.has_key()) {
    PESSOA_CHECK(server_.copy(sql.copy(), data));
    return true;
  }
  const auto copied = server_.copy("SAVEPOINT load; " + sql.copy(), data);
  if (!copied && copied.error().code == ec::disconnected) return copied.error();
  to_.is_loading = copied.ok();
  PESSOA_CHECK(server_.query(copied ? "RELEASE load" : "ROLLBACK TO load; RELEASE load"));
  return copied.ok();
}

result<pg_rows> row_writer::upsert_staged(const row_statements& sql, const std::vector<size_t>& replaced,
                                          const std::string& data) {
  PESSOA_CHECK(server_.copy(sql.stage(), data));
  PESSOA_TRY(auto done, server_.query(sql.upsert(replaced, true)));
  PESSOA_CHECK(server_.query(sql.unstage()));
  return done;
}

result<rejections> row_writer::execute(const row_group& next) {
  const row_statements sql{table_, parser_, next};
  const bool may_stage = table_.may_stage && next.records.size() >= staged_rows_min;
  const bool wants_copy = may_stage || (takes_copy() && next.records.size() >= copied_rows_min);
  const auto data = wants_copy && !next.deletes && !next.fields.empty() && next.doubtful.empty()
                        ? sql.copy_data()
                        : std::nullopt;
  PESSOA_TRY(const bool is_copied, data&& takes_copy() ? try_copy(sql, *data) : false);
  if (is_copied) return rejections{};
  const auto replaced =
      rules_.updates_partially ? std::vector<size_t>{} : to_.columns.find_replaced(table_, to_);
  PESSOA_TRY(const auto done, data&& may_stage
                                  ? upsert_staged(sql, replaced, *data)
                                  : server_.query(next.deletes ? sql.deletion() : sql.upsert(replaced, false),
                                                  {sql.parameter()}));
  if (done.affected() >= next.records.size()) return rejections{};
  return next.deletes ? find_undeleted(sql) : find_unwritten(sql);
}

// The SQLSTATE with which the columns' types refuse a value; empty if they take all.
result<std::string> row_writer::conversion_failure(const row_group& of) {
  const row_statements sql{table_, parser_, of};
  const auto convert = "SELECT count(*) FROM " + sql.given_rows();
  PESSOA_CHECK(server_.query("SAVEPOINT attempt"));
  const auto converted = server_.query(convert, {sql.parameter()});
  auto state = converted ? std::string{} : server_.error_state();
  if (!converted && converted.error().code == ec::disconnected && state != "XX000") return converted.error();
  PESSOA_CHECK(server_.query(undo_attempt));
  if (!converted) PESSOA_CHECK(server_.query(convert, {"[]"}));
  return state;
}

// Runs `undo`, which must leave a transaction open if there is a statement.
result<refusal> row_writer::judge(const error& failure, const row_group* of, const char* undo) {
  const auto state = server_.error_state();
  auto cause = cause_of(state, server_.error_routine());
  refusal out{{{std::nullopt, failure.message}}, {}, server_.error_column()};
  if (failure.code == ec::disconnected && state != "XX000") return failure;
  PESSOA_CHECK(server_.query(undo));
  // The input functions of some types, such as tsquery and those of extensions, report a wrong value with any SQLSTATE.
  if (!cause && of != nullptr && !state.empty()) {
    PESSOA_TRY(const auto unconverted, conversion_failure(*of));
    if (unconverted == state) cause = refusal::cause::record;
  }
  if (!cause) return failure;
  out.is = *cause;
  return out;
}

result<refusal> row_writer::store(const std::vector<client::received>& records,
                                  const std::set<size_t>& left_out) {
  std::vector<size_t> chosen;
  for (size_t i = 0; i < records.size(); ++i)
    if (!left_out.contains(i)) chosen.push_back(i);
  // Only these features of a table can tell that an earlier version of a row was left out.
  const bool merges_versions = to_.is_table && chosen.size() >= staged_rows_min && !rules_.updates_partially
                               && !table_.has_triggers && !table_.has_rules_or_policies
                               && !table_.constrains_across_rows;
  rejections refused;
  PESSOA_TRY(const auto statements, parser_.group(records, chosen, refused, merges_versions));
  for (size_t field = 0; field < table_.columns.size(); ++field)
    if (parser_.was_given(field)) to_.columns.note_given(table_.columns[field].name);
  if (refused.empty() && !statements.empty()) {
    PESSOA_CHECK(to_.columns.write(server_, connector_, table_, to_));
    if (!to_.is_loading && table_.has_key()) {
      PESSOA_TRY(const auto rows, server_.query("SELECT FROM " + table_.name + " LIMIT 1"));
      to_.is_loading = rows.size() == 0;
    }
  }
  for (auto next = statements.begin(); next != statements.end() && refused.empty(); ++next) {
    auto passed_over = execute(*next);
    if (!passed_over) {
      PESSOA_TRY(auto why, judge(passed_over.error(), &*next, ending_.undo_and_stay));
      PESSOA_CHECK(server_.query(ending_.undo));
      return why;
    }
    refused = std::move(*passed_over);
  }
  // Deferred constraints fail here.
  if (const auto ended = server_.query(refused.empty() ? ending_.keep : ending_.undo); !ended)
    return judge(ended.error(), nullptr, ending_.undo);
  if (refused.empty() && !statements.empty()) to_.columns.confirm();
  return refusal{std::move(refused)};
}

// -- records that a copy can do without ---

// False: one was refused, and none has had an effect.
result<bool> row_writer::try_records(const std::vector<client::received>& records,
                                     std::span<const size_t> chosen) {
  rejections refused;
  PESSOA_TRY(const auto statements, parser_.group(records, chosen, refused));
  if (!refused.empty()) return false;
  PESSOA_CHECK(server_.query("SAVEPOINT attempt"));
  for (const auto& each : statements) {
    const auto passed_over = execute(each);
    if (passed_over && passed_over->empty()) continue;
    if (passed_over) PESSOA_CHECK(server_.query(undo_attempt));
    if (!passed_over) PESSOA_CHECK(judge(passed_over.error(), &each, undo_attempt));
    return false;
  }
  PESSOA_CHECK(server_.query("RELEASE attempt"));
  return true;
}

result<bool> row_writer::has_impossible_key(const std::vector<client::received>& records, size_t index) {
  rejections refused;
  PESSOA_TRY(const auto statements, parser_.group(records, {&index, 1}, refused));
  if (statements.empty() || !statements.front().deletes) return false;
  PESSOA_TRY(const auto state, conversion_failure(statements.front()));
  return !state.empty();
}

// False: it has met a refused record that is needed.
result<bool> row_writer::sift(const std::vector<client::received>& records, std::span<const size_t> chosen,
                              const std::set<size_t>& superseded, std::set<size_t>& dispensable) {
  PESSOA_TRY(const bool is_taken, try_records(records, chosen));
  if (is_taken) return true;
  if (chosen.size() > 1) {
    PESSOA_TRY(const bool goes_on, sift(records, chosen.first(chosen.size() / 2), superseded, dispensable));
    if (!goes_on) return false;
    return sift(records, chosen.subspan(chosen.size() / 2), superseded, dispensable);
  }
  if (!superseded.contains(chosen.front())) {
    PESSOA_TRY(const bool is_impossible, has_impossible_key(records, chosen.front()));
    if (!is_impossible) return false;
  }
  dispensable.insert(chosen.front());
  return true;
}

result<std::set<size_t>> row_writer::find_dispensable(const std::vector<client::received>& records,
                                                      const std::set<size_t>& superseded) {
  std::vector<size_t> all(records.size());
  std::iota(all.begin(), all.end(), size_t{0});
  std::set<size_t> dispensable;
  if (ending_.checks_constraints) PESSOA_CHECK(server_.query("SET CONSTRAINTS ALL IMMEDIATE"));
  PESSOA_CHECK(sift(records, all, superseded, dispensable));
  PESSOA_CHECK(server_.query(ending_.undo));
  return dispensable;
}

} // namespace pessoa::connect
