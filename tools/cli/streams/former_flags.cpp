// Refuses `pessoa streams run`, and gives the SQL for each of its flags.
#include "schema/base/joined.hpp"
#include "tools/cli/streams/commands.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

constexpr std::pair<std::string_view, std::string_view> sql_of_flags[] = {
    {"--from", "FROM topic; FROM changes(topic) for each record of a compacted one; UNION ALL for several"},
    {"--to", "INSERT INTO topic"},
    {"-e", "a SELECT without INSERT INTO"},
    {"--where", "WHERE condition"},
    {"--delete-unmatched", "nothing: a copy of a table deletes such rows"},
    {"--key", "x AS _key; with an aggregate also GROUP BY x"},
    {"--value", "x AS _value"},
    {"--select", "x AS name"},
    {"--time", "x AS _time, or the time in tumble, hop or session"},
    {"--time-unit", "to_timestamp(x / 1000.0), or its like"},
    {"--no-repartition", "nothing"},
    {"--count", "count(*) AS name; without --key also _key AS _key, and GROUP BY _key"},
    {"--sum", "sum(x) AS name"},
    {"--min", "min(x) AS name"},
    {"--max", "max(x) AS name"},
    {"--mean", "avg(x) AS name"},
    {"--window", "GROUP BY tumble(_time, '1 minute')"},
    {"--advance", "GROUP BY hop(_time, '5 minutes', every => '1 minute')"},
    {"--session", "GROUP BY session(_time, '30 seconds')"},
    {"--repeated-rows", "WHERE header('again') IS NULL"}};

int refuse_flags(program::console& term, const std::vector<std::string>& words) {
  const int status = term.refuse(
      program::exit_usage, "SQL has replaced the flags of streams run",
      R"(pessoa sql --name APP "INSERT INTO b SELECT * FROM a", which goes on from the application's offsets and state)");
  for (const auto& [flag, sql] : sql_of_flags)
    if (std::ranges::any_of(
            words, [flag](const std::string& word) { return word.substr(0, word.find('=')) == flag; }))
      term.say(joined("    ", flag, ": ", sql));
  term.say("    value->>'a' is a, and key, value and timestamp are _key, _value and _time; CHANGELOG.md has "
           "examples");
  return status;
}

} // namespace

void add_former_flags(program::command root, program::invocation& inv) {
  const auto run = root.add_subcommand("run", "");
  run.prefix_command();
  run.callback([&inv, run] {
    inv.run = [&term = inv.term, words = run.remaining()] { return refuse_flags(term, words); };
  });
}

} // namespace pessoa::cli
