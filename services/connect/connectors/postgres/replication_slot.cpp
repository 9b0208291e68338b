#include "services/connect/connectors/postgres/replication_slot.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <thread>

namespace pessoa::connect {

namespace {

constexpr std::string_view phase_names[] = {"claimed", "snapshot", "streaming"};

constexpr const char* slot_query = R"(
  SELECT confirmed_flush_lsn, wal_status = 'lost', pg_wal_lsn_diff(pg_current_wal_flush_lsn(), restart_lsn), pg_current_wal_flush_lsn(),
         plugin = 'pgoutput' AND database = current_database()
  FROM pg_replication_slots WHERE slot_name = $1)";

constexpr const char* server_query = R"(
  SELECT current_setting('wal_level') = 'logical', current_setting('max_slot_wal_keep_size') = '-1', pg_is_in_recovery(),
         current_setting('max_replication_slots')::int > (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> $1),
         strpos(current_setting('synchronous_standby_names'), '*') > 0)";

// A history has a line for each earlier timeline: its number, where the next one left it, and a reason.
std::optional<pgoutput::lsn> find_fork(const std::string& history, uint32_t timeline) {
  std::istringstream lines{history};
  for (std::string line; std::getline(lines, line);) {
    uint32_t number = 0;
    std::string end;
    if (std::istringstream words{line}; words >> number >> end && number == timeline)
      return pgoutput::parse_lsn(end);
  }
  return std::nullopt;
}

} // namespace

std::string capture_position::encode() const {
  return joined(phase_names[static_cast<size_t>(in)], ' ', system, ' ', pgoutput::lsn_text(at.lsn), ' ',
                at.changes, ' ', timeline, ' ', pgoutput::lsn_text(at.last_commit), ' ', at.last_commit_ms);
}

std::optional<capture_position> capture_position::decode(const std::string& text) {
  capture_position out;
  std::string name, lsn_text;
  std::istringstream words{text};
  words >> name >> out.system >> lsn_text >> out.at.changes;
  const auto* found = std::ranges::find(phase_names, name);
  const auto lsn = pgoutput::parse_lsn(lsn_text);
  if (!words || found == std::end(phase_names) || !lsn) return std::nullopt;
  out.in = static_cast<phase>(found - std::begin(phase_names));
  out.at.lsn = *lsn;
  words >> out.timeline >> lsn_text >> out.at.last_commit_ms;
  out.at.last_commit = pgoutput::parse_lsn(lsn_text).value_or(*lsn);
  return out;
}

result<std::optional<slot_state>> find_slot(pg_connection& server, const std::string& name) {
  PESSOA_TRY(const auto found, server.query(slot_query, {name}));
  if (found.size() == 0) return std::optional<slot_state>{};
  if (!found.flag(0, 4))
    return blocked("slot " + name + " belongs to another database or program", "choose another name as slot");
  return std::optional{slot_state{pgoutput::parse_lsn(found.view(0, 0)), found.flag(0, 1), found.number(0, 2),
                                  pgoutput::parse_lsn(found.view(0, 3)).value_or(0)}};
}

result<log_identity> identify_log(pg_connection& replication) {
  PESSOA_TRY(const auto found, replication.query("IDENTIFY_SYSTEM"));
  return log_identity{found.text(0, 0), static_cast<uint32_t>(found.number(0, 1)),
                      pgoutput::parse_lsn(found.view(0, 2)).value_or(0)};
}

error lost_changes(const std::string& connector, const std::string& how) {
  return blocked(how, "make the topics equal to the tables again with "
                          + command_for("connect snapshot FILE", connector)
                          + ", or start over with pessoa connect reset");
}

result<void> check_log_fits(pg_connection& replication, const std::string& connector, const log_identity& log,
                            const capture_position& position) {
  if (position.system != log.system) {
    auto other = lost_changes(connector, "this is another PostgreSQL cluster than the connector has read: "
                                             + log.system + " instead of " + position.system);
    other.hint.insert(0, "correct the url; or ");
    return other;
  }
  const auto reached = pgoutput::lsn_text(position.at.lsn);
  if (position.at.lsn > log.end)
    return lost_changes(connector, "the database went back in time: its log ends at "
                                       + pgoutput::lsn_text(log.end) + ", before the connector's " + reached);
  if (position.timeline == 0 || position.timeline == log.timeline) return {};
  std::optional<pgoutput::lsn> fork;
  if (log.timeline > position.timeline) {
    PESSOA_TRY(const auto history, replication.query(joined("TIMELINE_HISTORY ", log.timeline)));
    fork = find_fork(history.text(0, 1), position.timeline);
  }
  if (fork && *fork >= position.at.lsn) return {};
  return lost_changes(connector, joined("the database went back in time: its timeline ", log.timeline,
                                        " does not continue timeline ", position.timeline,
                                        " at the connector's ", reached));
}

result<void> check_slot_fits(const std::string& connector, const std::string& name,
                             const std::optional<slot_state>& slot, const capture_position& position) {
  const bool has_rows = position.in != capture_position::phase::claimed;
  const auto lost = [&](const std::string& how) {
    return lost_changes(connector, "slot " + name + ' ' + how + ", so changes are lost");
  };
  if (!slot) return has_rows ? lost("was dropped") : result<void>{};
  if (slot->is_lost) return lost("has fallen behind by more than max_slot_wal_keep_size");
  if (!slot->confirmed) return unavailable("slot " + name + " is being created");
  if (has_rows && *slot->confirmed > position.at.lsn)
    return lost("is at " + pgoutput::lsn_text(*slot->confirmed) + ", ahead of the connector's "
                + pgoutput::lsn_text(position.at.lsn) + " (as after the restore of an older backup)");
  return {};
}

result<void> check_server_settings(pg_connection& server, const std::string& slot, capture_findings& found) {
  PESSOA_TRY(const auto is, server.query(server_query, {slot}));
  if (!is.flag(0, 0)) {
    found.problems.push_back(blocked("the server's wal_level is not logical",
                                     "run ALTER SYSTEM SET wal_level = logical, and restart the server"));
    found.statements.emplace_back("ALTER SYSTEM SET wal_level = logical");
  }
  if (is.flag(0, 2)) found.problems.push_back(blocked("the server is a standby", "connect to the primary"));
  if (!is.flag(0, 3))
    found.problems.push_back(blocked("all of the server's replication slots are taken",
                                     "drop one, or raise max_replication_slots"));
  if (is.flag(0, 4))
    found.notes.emplace_back(
        "synchronous_standby_names has *, so the server can take the connector for a synchronous standby "
        "and make commits wait for it: name the standbys instead");
  if (is.flag(0, 1))
    found.notes.emplace_back(
        "max_slot_wal_keep_size is unlimited: while the connector is down, its slot can fill the "
        "server's disk");
  return {};
}

result<pg_rows> query_free_slot(pg_connection& server, const std::string& sql) {
  constexpr int attempts_max = 40;
  for (int attempt = 1;; ++attempt) {
    auto answer = server.query(sql);
    if (answer || server.error_state() != "55006" || attempt == attempts_max) return answer;
    std::this_thread::sleep_for(std::chrono::milliseconds{25});
  }
}

} // namespace pessoa::connect
