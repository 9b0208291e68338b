#include "services/program/files.hpp"
#include "services/program/profile.hpp"
#include "tests/cli/run.hpp"

#include <cerrno>
#include <functional>
#include <sys/syscall.h>

using namespace pessoa::cli;
using namespace pessoa::program;
using Catch::Contains;

namespace {
std::function<int()> at_sync; // what happens instead; empty: what always does
} // namespace

// In the place of the C library's, for all of this program.
extern "C" int fsync(int descriptor) {
  return at_sync ? at_sync() : static_cast<int>(::syscall(SYS_fsync, descriptor));
}

TEST_CASE("profile: one is made, selected, listed and printed", "[cli][profile]") {
  scratch home;
  environment env{{"HOME", home.path}};
  CHECK(run({"profile", "use", "prod", "-b", "10.0.0.1:18880,10.0.0.2:18880"}, env).status == 0);
  CHECK(run({"profile", "use", "test", "-b", "127.0.0.1:1"}, env).status == 0);
  CHECK(run({"profile", "use", "prod"}, env).status == 0);
  CHECK(run({"profile", "list", "--output", "json"}, env).out
        == "[{\"name\":\"prod\",\"selected\":true,\"bootstrap\":[\"10.0.0.1:18880\",\"10.0.0.2:18880\"]},"
           "{\"name\":\"test\",\"selected\":false,\"bootstrap\":[\"127.0.0.1:1\"]}]\n");
  CHECK_THAT(run({"profile", "print"}, env).out, Contains("10.0.0.1:18880,10.0.0.2:18880"));
}

TEST_CASE("profile: an unknown one is not found, with 4 and the nearest name", "[cli][profile]") {
  scratch home;
  environment env{{"HOME", home.path}};
  CHECK(run({"profile", "use", "staging", "-b", "127.0.0.1:1"}, env).status == 0);
  auto ended = run({"profile", "use", "stagin"}, env);
  CHECK(ended.status == 4);
  CHECK_THAT(ended.err, Contains("did you mean staging?"));
  CHECK(run({"profile", "print", "nothing-like-it"}, env).status == 4);
}

TEST_CASE("profile: a name cannot leave its directory", "[cli][profile]") {
  scratch home;
  environment env{{"XDG_CONFIG_HOME", home.path}};
  CHECK(run({"profile", "use", "../../x", "-b", "127.0.0.1:1"}, env).status == 2);
  CHECK_FALSE(std::filesystem::exists(home.path + "/pessoa"));
}

TEST_CASE("profile: a damaged file is an error that names it", "[cli][profile]") {
  scratch home;
  environment env{{"XDG_CONFIG_HOME", home.path}};
  auto text = GENERATE("", "{", "[]", "{\"bootstrap\":3}", "{\"bootstrap\":[3]}");
  write_file(home.path + "/pessoa/profiles/bad.json", text).value();
  auto ended = run({"profile", "print", "bad"}, env);
  CHECK(ended.status == 2);
  CHECK_THAT(ended.err, Contains("bad.json"));
}

TEST_CASE("profile: a relative XDG_CONFIG_HOME does not count, as the specification says", "[cli][profile]") {
  scratch home;
  CHECK(profile_store{{{"HOME", home.path}, {"XDG_CONFIG_HOME", "here"}}}.path("x")
        == home.path + "/.config/pessoa/profiles/x.json");
  CHECK(profile_store{{{"HOME", home.path}, {"XDG_CONFIG_HOME", "/there"}}}.path("x")
        == "/there/pessoa/profiles/x.json");
}

TEST_CASE("profile: a file is on the disk before it takes the place of the old one", "[cli][profile]") {
  scratch home;
  auto path = home.path + "/file";
  write_file(path, "old").value();
  std::string there;
  at_sync = [&] {
    there = read_file(path).value();
    errno = EIO;
    return -1;
  };
  auto written = write_file(path, "new");
  at_sync = nullptr;
  CHECK(there == "old");
  CHECK_FALSE(written.ok());
  CHECK(read_file(path).value() == "old");
  CHECK(std::distance(std::filesystem::directory_iterator{home.path}, {}) == 1);
}

TEST_CASE("profile: only the owner reads what the command writes", "[cli][profile]") {
  namespace fs = std::filesystem;
  scratch home;
  auto path = home.path + "/a/b/file";
  write_file(path, "secret").value();
  CHECK(fs::status(path).permissions() == (fs::perms::owner_read | fs::perms::owner_write));
  for (auto* made : {"/a", "/a/b"})
    CHECK(fs::status(home.path + made).permissions() == fs::perms::owner_all);
  CHECK(read_file(path).value() == "secret");
  CHECK(std::distance(fs::directory_iterator{home.path + "/a/b"}, {}) == 1); // the neighbour is gone
}
