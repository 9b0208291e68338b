// Runs files of statements, inputs and expected results without a node. tests/sql/README.md has their format.
#include "schema/base/units.hpp"
#include "tests/sql/runner/expectation.hpp"

#include <iostream>
#include <span>

namespace pessoa::sql_cases {

namespace {

class file_run {
public:
  explicit file_run(std::string path) : path_(std::move(path)) {}

  // Prints each failure, and returns whether there was none.
  bool run() {
    try {
      for (auto& each : read_blocks(path_))
        perform(each);
      if (queries_ == 0) throw format_error{0, "the file has no query"};
    } catch (const format_error& error) {
      std::cout << path_ << ':' << error.line << ": " << error.what() << '\n';
      return false;
    }
    std::cout << path_ << ": " << failures_ << " of " << queries_ << " queries failed\n";
    return failures_ == 0;
  }

private:
  struct world {
    memory_topics topics;
    settings chosen;
  };

  void perform(block& next) {
    const auto verb = next.head.take_word();
    if (verb == "query") return check(expectation{next});
    if (verb == "stream" || verb == "table") return create(next, verb == "table");
    if (verb == "describe") return take_topic(next.head).describe(next);
    if (verb == "append") {
      take_topic(next.head).append(next.body);
      return next.head.expect_end();
    }
    if (verb == "case")
      begin_case(std::exchange(next.head.text, {}));
    else if (verb == "copy")
      copy(next.head);
    else if (verb == "set")
      set(next.head);
    else
      next.head.fail("unknown word '" + verb + "'");
    next.head.expect_end();
    if (!next.body.empty()) next.body.front().expect_end();
  }

  void begin_case(std::string title) {
    if (!shared_) shared_ = world_;
    world_ = *shared_;
    title_ = std::move(title);
  }

  memory_topic& take_topic(line& from) {
    const auto name = from.take_word();
    if (!world_.topics.contains(name)) from.fail("there is no topic " + name);
    return world_.topics.at(name);
  }

  memory_topic& add_topic(const line& at, const std::string& name, memory_topic topic) {
    const auto [added, is_new] = world_.topics.try_emplace(name, std::move(topic));
    if (!is_new) at.fail("there already is a topic " + name);
    return added->second;
  }

  void create(block& from, bool is_compacted) {
    const auto name = from.head.take_word();
    const auto partitions = from.head.take("partitions=") ? from.head.take_count() : 1;
    from.head.expect_end();
    if (partitions == 0) from.head.fail("a topic needs a partition");
    add_topic(from.head, name, {is_compacted, partitions}).append(from.body);
  }

  void copy(line& from) {
    const auto& original = take_topic(from);
    add_topic(from, from.take_word(), original);
  }

  void set(line& from) {
    const auto name = from.take_word();
    const auto value = from.take_word();
    auto& chosen = world_.chosen;
    if (name == "zone" && (value == "none" || types::time_zone::find(value)))
      chosen.zone = value == "none" ? "" : value;
    else if (const auto time = types::time_zone{}.parse_calendar(value); name == "now" && time)
      chosen.now_micros = *time;
    else if (name == "bad-records" && (value == "skip" || value == "stop"))
      chosen.skips_bad_records = value == "skip";
    else if (const auto bytes = parse_size(value); name == "memory" && bytes)
      chosen.memory_bytes = static_cast<size_t>(*bytes);
    else
      from.fail("cannot set '" + name + "' to '" + value + "'");
  }

  void check(const expectation& expected) {
    ++queries_;
    const auto& statement = expected.statement();
    const auto differences =
        expected.find_differences(run_statement(statement, world_.topics, world_.chosen));
    if (differences.empty()) return;
    ++failures_;
    std::cout << path_ << ':' << statement.number << ": " << title_ << "\n  " << statement.text << '\n';
    for (const auto& each : differences)
      std::cout << "  " << each << '\n';
    std::cout.flush(); // the next query may hit an assertion
  }

  std::string path_, title_;
  world world_;
  std::optional<world> shared_; // as it was before the first case
  size_t queries_ = 0, failures_ = 0;
};

} // namespace

} // namespace pessoa::sql_cases

int main(int argc, char** argv) {
  if (argc < 2) {
    std::cout << "usage: sql_cases FILE...\n";
    return 2;
  }
  bool has_passed = true;
  for (const char* path : std::span{argv, static_cast<size_t>(argc)}.subspan(1))
    has_passed = pessoa::sql_cases::file_run{path}.run() && has_passed;
  return has_passed ? 0 : 1;
}
