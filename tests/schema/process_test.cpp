#include "schema/seams/process_posix.hpp"
#include "tests/support/temporary_directory.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <sstream>

using namespace pessoa;

TEST_CASE("process: the memory limit is the lowest of a cgroup and its parents", "[schema][seams]") {
  const tests::temporary_directory root;
  const auto write = [&](const std::string& name, const char* text) {
    const std::filesystem::path path = root.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream{path} << text << '\n';
  };
  const auto limit = [&](const char* groups) {
    std::istringstream text{groups};
    return cgroup_memory_limit(text, root.path());
  };
  write("/system.slice/pessoa.service/memory.max", "max");
  CHECK(limit("0::/system.slice/pessoa.service\n") == UINT64_MAX);
  write("/system.slice/memory.max", "4096");
  CHECK(limit("0::/system.slice/pessoa.service\n") == 4096);
  write("/memory.max", "8192");
  CHECK(limit("0::/\n") == 8192);
  // Version 1 in a container, which sees its own group as the root.
  write("/memory/memory.limit_in_bytes", "1024");
  CHECK(limit("5:cpu,cpuacct:/docker/a\n4:memory:/docker/a\n") == 1024);
  CHECK(limit("") == UINT64_MAX);
}
