#include "connect/connectors/postgres/replication_slot.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr std::string_view phase_names[] = {"claimed", "snapshot", "streaming"};

constexpr const char* slot_query = R"(
  SELECT confirmed_flush_lsn, wal_status = 'lost', pg_wal_lsn_diff(pg_current_wal_flush_lsn(), restart_lsn), pg_current_wal_flush_lsn(),
         plugin = 'pgoutput' AND database = current_database()
  FROM pg_replication_slots WHERE slot_name = $1)";

constexpr const char* server_query = R"(
  SELECT current_setting('wal_level') = 'logical', current_setting('max_slot_wal_keep_size') = '-1', pg_is_in_recovery(),
         current_setting('max_replication_slots')::int > (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> $1))";

} // namespace

std::string capture_position::encode() const {
  return joined(phase_names[static_cast<size_t>(in)], ' ', system, ' ', pgoutput::lsn_text(at.lsn), ' ',
                at.changes);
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

result<void> check_slot_fits(const std::string& name, const std::optional<slot_state>& slot,
                             const capture_position& position) {
  const bool has_rows = position.in != capture_position::phase::claimed;
  const auto lost = [&](const std::string& how) {
    return blocked("slot " + name + ' ' + how + ", so changes are lost",
                   "take a new snapshot with pessoa connect reset; it misses deletions, so use new topics "
                   "and empty their copies");
  };
  if (!slot) return has_rows ? lost("was dropped") : result<void>{};
  if (slot->is_lost) return lost("has fallen behind by more than max_slot_wal_keep_size");
  if (!slot->confirmed) return unavailable("slot " + name + " is being created");
  if (has_rows && *slot->confirmed > position.at.lsn)
    return lost("is at " + pgoutput::lsn_text(*slot->confirmed) + ", ahead of the connector's "
                + pgoutput::lsn_text(position.at.lsn) + " (as after the restore of an older backup)");
  return {};
}

result<notes> check_server_settings(pg_connection& server, const std::string& slot) {
  PESSOA_TRY(const auto found, server.query(server_query, {slot}));
  if (!found.flag(0, 0))
    return blocked("the server's wal_level is not logical",
                   "run ALTER SYSTEM SET wal_level = logical, and restart the server");
  if (found.flag(0, 2)) return blocked("the server is a standby", "connect to the primary");
  if (!found.flag(0, 3))
    return blocked("all of the server's replication slots are taken",
                   "drop one, or raise max_replication_slots");
  if (found.flag(0, 1))
    return notes{"max_slot_wal_keep_size is unlimited: while the connector is down, its slot can fill the "
                 "server's disk"};
  return notes{};
}

} // namespace pessoa::connect
