#include "services/connect/connectors/postgres/capture_inspection.hpp"

#include "schema/base/text.hpp"
#include "services/connect/connectors/names.hpp"
#include "services/connect/connectors/schema_conversion.hpp"
#include "services/connect/select/select_setting.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

std::string read_slot_name(settings& given) {
  auto fallback = "pessoa_" + lower_case(given.name());
  std::ranges::replace(fallback, '-', '_');
  auto name = given.text("slot", fallback);
  if (name.empty() || name.size() > 63
      || name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != name.npos)
    given.refuse("slot", "must have 1 to 63 lower-case letters, digits and '_'");
  return name;
}

truncate_policy read_truncate_policy(settings& given) {
  const auto chosen = given.choice("truncate", {"block", "skip", "snapshot"});
  if (chosen == "snapshot") return truncate_policy::snapshot;
  return chosen == "skip" ? truncate_policy::skip : truncate_policy::block;
}

result<std::optional<capture_position>> stored_position(const positions& committed) {
  const auto stored = committed.find(log_position_key);
  if (stored == committed.end()) return std::optional<capture_position>{};
  const auto position = capture_position::decode(stored->second);
  if (!position)
    return blocked("the connector's position is damaged", "start over with pessoa connect reset");
  return position;
}

// The claim is committed before the slot exists. So a slot without a claim is somebody else's.
result<void> check_position(const capture_settings& of, capture_inspection& at) {
  if (!at.position && at.slot)
    return blocked("slot " + of.scope.name + " exists, but this connector has no position in it",
                   "choose another name as slot; if nobody uses it, drop it with pessoa connect reset");
  if (!at.position) return {};
  auto fits =
      at.replication ? check_log_fits(*at.replication, of.connector, at.log, *at.position) : result<void>{};
  if (fits) fits = check_slot_fits(of.connector, of.scope.name, at.slot, *at.position);
  at.needs_new_slot = !fits && fits.error().code == ec::invalid_config && at.tables.all_requested();
  return at.needs_new_slot ? result<void>{} : fits;
}

result<void> connect_for_replication(const capture_settings& of, capture_inspection& at,
                                     const std::string& user) {
  auto replication = open_for_capture(of.login, true);
  if (replication) {
    PESSOA_TRY(at.log, identify_log(*replication));
    at.replication = std::move(*replication);
    return {};
  }
  PESSOA_TRY(
      const auto may,
      at.observer.query("SELECT rolreplication OR rolsuper FROM pg_roles WHERE rolname = session_user"));
  if (may.flag(0, 0)) return replication.error();
  at.found.add_problem("the user may not replicate", {"ALTER ROLE " + user + " REPLICATION"});
  return {};
}

bool keeps_captured_rows(settings& given) {
  const auto effects = read_select_effects(given);
  return !effects.changes_values && !effects.changes_keys;
}

} // namespace

capture_settings::capture_settings(settings& given)
    : connector(given.name()),
      login(given), scope{given.texts("tables"), read_topic_pattern(given, {"schema", "table"}),
                          read_slot_name(given), keeps_captured_rows(given)},
      on_truncate(read_truncate_policy(given)) {
  const auto encoded = read_encoded_parts(given);
  forms = {encoded.keys, encoded.values};
  keeps_keys = !encoded.keys;
}

result<capture_inspection> inspect_capture(const capture_settings& of,
                                           const std::optional<positions>& committed) {
  PESSOA_TRY(auto observer, open_for_capture(of.login, false));
  capture_inspection out{std::move(observer)};
  const auto stored = committed.value_or(positions{});
  PESSOA_TRY(out.position, stored_position(stored));
  PESSOA_TRY(const auto seen, read_catalogue(out.observer, of.scope));
  const auto slot = find_slot(out.observer, of.scope.name);
  if (slot) out.slot = *slot;
  const bool has_history = out.position && (out.position->in != capture_position::phase::claimed || out.slot);
  PESSOA_TRY(out.tables, captured_tables::load(of.connector, seen, stored, has_history));
  for (auto& table : out.tables.all())
    table.forms = of.forms;
  out.found = examine_catalogue(seen, out.tables.history());

  auto& problems = out.found.problems;
  const auto note = [&problems](const auto& outcome) {
    if (!outcome) problems.push_back(outcome.error());
  };
  note(check_server_settings(out.observer, of.scope.name, out.found));
  note(slot);
  note(connect_for_replication(of, out, seen.user));
  // On the wrong server every other problem is a consequence.
  if (const auto fits = slot && committed ? check_position(of, out) : result<void>{}; !fits)
    problems.insert(out.position ? problems.begin() : problems.end(), fits.error());
  std::ranges::move(out.tables.update(seen), std::back_inserter(problems));
  std::ranges::move(out.tables.lacking_values(out.found), std::back_inserter(problems));
  if (of.on_truncate == truncate_policy::block)
    std::ranges::move(out.tables.removed_rows(), std::back_inserter(problems));
  return out;
}

} // namespace pessoa::connect
