#include "schema/remedies.hpp"

#include "schema/base/assert.hpp"

namespace pessoa {

namespace {

// Where a program has no words of its own, it has those of the command.
struct remedy_row {
  remedy_code code;
  const char* command;
  const char *console = nullptr, *connector = nullptr, *library = nullptr, *sql = nullptr;
};

// clang-format off
constexpr remedy_row remedy_rows[] = {
  {.code = remedy_code::delimiter, .command = "--delimiter", .console = "the delimiter"},
  {.code = remedy_code::header_line, .command = "--header-line", .console = "the header line"},
  {.code = remedy_code::key_field, .command = "--key-field", .console = "a key field"},
  {.code = remedy_code::format_csv, .command = "-f csv", .console = "the format csv"},
  {.code = remedy_code::format_json, .command = "-f json", .console = "the format json"},
  {.code = remedy_code::format_jsonl, .command = "-f jsonl", .console = "the format jsonl"},
  {.code = remedy_code::other_registry, .command = "with --registry URL",
   .console = "by starting the console with --registry URL", .connector = "with the setting registry"},
  {.code = remedy_code::decoding_only_values, .command = "--decode=values", .console = "decoding only values"},
  {.code = remedy_code::numbers_need, .command = "--numbers and --number-column need", .console = "storing numbers needs"},
  {.code = remedy_code::for_key_field, .command = "for --key-field", .console = "for the key"},
  {.code = remedy_code::store_objects_as_values,
   .command = "to store each object as a value, give --key-field NAME, or -f jsonl for no key",
   .console = "to store each object as a value, give a key field, or the format jsonl for no key", .connector = ""},
  {.code = remedy_code::store_gaps_as_null, .command = "-Z '' stores them as null", .console = "an empty null text stores them as null"},
  {.code = remedy_code::choose_number_columns,
   .command = "-Z '' makes empty cells null, and --number-column chooses the columns with numbers",
   .console = "an empty null text makes empty cells null, and numberColumn chooses the columns with numbers"},
  {.code = remedy_code::accept_literal_times, .command = "give --literal-times",
   .console = "send literalTimes=true to the API", .connector = "set literal_times = true"},
  {.code = remedy_code::name_no_other_registry, .command = "name no other registry, neither in PESSOA_REGISTRY",
   .connector = "name no other registry"},
  {.code = remedy_code::decode, .command = "give --decode", .console = "choose to decode"},
  {.code = remedy_code::skip_bad_records, .command = "give --on-bad-record skip", .console = "choose to skip bad records"},
  {.code = remedy_code::give_time_zone, .command = "give --time-zone", .console = "choose a time zone for the query"},
  {.code = remedy_code::choose_other_time_zone, .command = "--time-zone chooses another", .console = "you can choose another time zone"},
  {.code = remedy_code::use_timestamptz, .command = "use timestamptz; --time-zone is the zone of times without one",
   .console = "use timestamptz; the time zone that you choose is the zone of times without one"},
  {.code = remedy_code::accept_record, .command = "change the expressions",
   .library = "make the application accept it", .sql = "change the statement"},
  {.code = remedy_code::tolerate_bad_records, .command = "give --on-bad-record skip or dead-letter",
   .library = "set on.bad.record to skip or dead-letter"},
  {.code = remedy_code::set_state_dir, .command = "give --state-dir", .library = "set state.dir"},
  {.code = remedy_code::change_state_dir, .command = "choose another --state-dir", .library = "choose another state.dir"},
  {.code = remedy_code::repartition_one_input, .command = "run an application for each",
   .library = "put key_by() with a new name behind one of them"},
  {.code = remedy_code::repartition_growing_input, .command = "an input may grow before an aggregate or a join",
   .library = "with key_by() right behind read(), an input may grow"},
  {.code = remedy_code::undo_topology_change, .command = "use the former flags, or another application id",
   .library = "undo the change; or give a changed operator a new name and forget() the old one",
   .sql = "use the former statement and flags, or a new --name"},
};
// clang-format on

} // namespace

std::string remedy_text(remedy_code code, remedy_wording wording) {
  for (const auto& row : remedy_rows) {
    if (row.code != code) continue;
    const char* own = wording == remedy_wording::console     ? row.console
                      : wording == remedy_wording::connector ? row.connector
                      : wording == remedy_wording::library   ? row.library
                      : wording == remedy_wording::sql       ? row.sql
                                                             : nullptr;
    return own != nullptr ? own : row.command;
  }
  PESSOA_ASSERT(false, static_cast<int>(code));
}

} // namespace pessoa
