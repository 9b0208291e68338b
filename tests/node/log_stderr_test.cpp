#include "node/log_stderr.hpp"

#include <catch2/catch.hpp>

#include <string>
#include <thread>
#include <unistd.h>

using namespace pessoa;

TEST_CASE("log: lines that nobody reads in time are dropped and counted, errors never", "[node][log]") {
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  int before = ::dup(STDERR_FILENO);
  REQUIRE(::dup2(ends[1], STDERR_FILENO) >= 0);
  ::close(ends[1]);
  auto log = node::make_stderr_log("info", false);
  constexpr int lines = 30'000, errors = 3;
  for (int i = 0; i < lines; ++i) {
    if (i % (lines / errors) == lines / errors / 2) log->fail("disk", "has lost data");
    log->info("rpc", "a stranger was turned away");
  }
  std::string seen;
  std::thread reader{[&] {
    char part[4096];
    for (ssize_t got; (got = ::read(ends[0], part, sizeof part)) > 0;)
      seen.append(part, static_cast<size_t>(got));
  }};
  log.reset(); // prints what waits
  ::dup2(before, STDERR_FILENO);
  ::close(before);
  reader.join();
  ::close(ends[0]);
  auto count = [&](const std::string& what) {
    int times = 0;
    for (size_t at = 0; (at = seen.find(what, at)) != std::string::npos; at += what.size())
      ++times;
    return times;
  };
  CHECK(count("error disk: has lost data\n") == errors);
  long dropped = 0;
  const std::string told = " warning log: ";
  for (size_t at = 0; (at = seen.find(told, at)) != std::string::npos; at += told.size())
    dropped += std::stol(seen.substr(at + told.size()));
  CHECK(dropped > 0);
  CHECK(dropped + count("info rpc: a stranger") == lines);
}
