#include "services/program/connection.hpp"
#include "services/program/profile.hpp"
#include "tests/cli/run.hpp"

#include <fstream>

using namespace pessoa::cli;
using namespace pessoa::program;
using Catch::Contains;

TEST_CASE("cli: every usage error ends with 2 and names the way to the help", "[cli]") {
  auto arguments = GENERATE(
      std::vector<std::string>{}, std::vector<std::string>{"tpic"},
      std::vector<std::string>{"version", "--nope"}, std::vector<std::string>{"version", "--output", "yaml"},
      std::vector<std::string>{"version", "extra"}, std::vector<std::string>{"profile"},
      std::vector<std::string>{"profile", "use"}, std::vector<std::string>{"start"},
      std::vector<std::string>{"start", "--data"},
      std::vector<std::string>{"start", "--data", "d", "--listen", "nowhere"},
      std::vector<std::string>{"completion", "powershell"}, std::vector<std::string>{"topic", "create"},
      std::vector<std::string>{"topic", "create", "a b"},
      std::vector<std::string>{"topic", "create", "t", "-p", "many"},
      std::vector<std::string>{"topic", "create", "t", "-c", "retention.msec=1"},
      std::vector<std::string>{"topic", "create", "t", "-c", "retention.ms"},
      std::vector<std::string>{"topic", "alter", "t"},
      std::vector<std::string>{"topic", "delete", "t"}, // without --yes, and nobody can be asked
      std::vector<std::string>{"produce", "t", "-f", "%k%v\\n"},
      std::vector<std::string>{"produce", "t", "--acks", "2"},
      std::vector<std::string>{"produce", "t", "-z", "brotli"},
      std::vector<std::string>{"bench", "produce", "--topic", "t", "-z", "brotli"},
      std::vector<std::string>{"produce", "t", "--rate", "0"},
      std::vector<std::string>{"produce", "t", "--delivery-timeout", "10"},
      std::vector<std::string>{"produce", "t", "-H", "novalue"},
      std::vector<std::string>{"produce", "t", "-k", "a", "-f", "json"},
      std::vector<std::string>{"consume", "t", "-o", "newest"},
      std::vector<std::string>{"consume", "t", "-n", "0"},
      std::vector<std::string>{"consume", "t", "-p", "-1"},
      std::vector<std::string>{"consume", "t", "-f", "%s\\n"},
      std::vector<std::string>{"cluster", "health", "--timeout", "1s"},
      std::vector<std::string>{"bench", "produce"},
      std::vector<std::string>{"bench", "produce", "--topic", "t", "--records", "0"},
      std::vector<std::string>{"bench", "produce", "--topic", "t", "--duration", "0s"},
      std::vector<std::string>{"bench", "produce", "--topic", "t", "--duration", "10"},
      std::vector<std::string>{"bench", "consume", "--topic", "t", "--duration", "10s"},
      std::vector<std::string>{"bench", "end-to-end", "--topic", "t", "--record-size", "8"},
      std::vector<std::string>{"dev", "kill", "one"},
      std::vector<std::string>{"dev", "up", "--name", "../x"});
  auto ended = run(arguments);
  CAPTURE(arguments, ended.err);
  CHECK(ended.status == 2);
  CHECK(ended.out.empty());
  CHECK_THAT(ended.err, Contains("error: ") && Contains("--help"));
}

TEST_CASE("cli: a slip of the fingers is answered with the nearest known word", "[cli]") {
  CHECK_THAT(run({"verson"}).err, Contains("did you mean version?"));
  CHECK_THAT(run({"profile", "lst"}).err, Contains("did you mean list?"));
  CHECK_THAT(run({"start", "--kafka-lissen", "off"}).err,
             Contains("--kafka-lissen") && Contains("did you mean --kafka-listen?"));
  CHECK_THAT(run({"version", "--outptu=json"}).err, Contains("did you mean --output?"));
}

TEST_CASE("cli: a word of another tool is answered with ours", "[cli]") {
  CHECK_THAT(run({"group", "reset", "g"}).err, Contains("did you mean seek?"));
  CHECK_THAT(run({"group", "lag", "g"}).err, Contains("did you mean describe?"));
  CHECK_THAT(run({"topic", "--list"}).err, Contains("did you mean list?"));
  CHECK_THAT(run({"group", "seek", "g", "--to-earliest"}).err, Contains("did you mean --to earliest?"));
  CHECK_THAT(run({"topic", "create"}).err, Contains("TOPIC is required"));
}

TEST_CASE("cli: no hint suggests a word that destroys", "[cli]") {
  using words = std::vector<std::string>;
  auto arguments =
      GENERATE(words{"topic", "delet", "t"}, words{"group", "select", "g"}, words{"topic", "--delete"},
               words{"dev", "dwon"}, words{"dev", "kil", "1"}, words{"dev", "down", "--merge"},
               words{"topic", "delete", "t", "--yet"}, words{"discover"});
  auto ended = run(arguments);
  CAPTURE(arguments);
  CHECK(ended.status == 2);
  CHECK_THAT(ended.err, Contains("unknown") && !Contains("did you mean"));
  for (auto& error : pessoa::all_errors())
    CHECK_THAT(std::string{error.hint}, !Contains("delete ") && !Contains("remove "));
}

TEST_CASE("cli: options of consume that contradict each other are refused", "[cli]") {
  auto refusal = [](std::vector<std::string> flags) {
    flags.insert(flags.begin(), {"consume", "t"});
    auto ended = run(flags);
    CHECK(ended.status == 2);
    return ended.err;
  };
  CHECK_THAT(refusal({"--latest", "-g", "g"}), Contains("--latest cannot be used with -g"));
  CHECK_THAT(refusal({"--from-beginning", "-o", "end"}), Contains("give one of them"));
  CHECK_THAT(refusal({"--output", "json", "-f", "%v"}), Contains("leave -f out"));
  CHECK_THAT(refusal({"--embed-json", "-f", "%v"}), Contains("leave -f out"));
  CHECK_THAT(refusal({"-f", "json", "-Z", "NULL"}), Contains("-Z cannot be used with JSON"));
  CHECK_THAT(refusal({"a b"}), Contains("topic name"));
}

TEST_CASE("cli: help is data, goes to stdout and ends with 0 on every level", "[cli]") {
  for (auto& arguments :
       {std::vector<std::string>{"--help"}, {"start", "--help"}, {"profile", "use", "-h"}}) {
    auto ended = run(arguments);
    CHECK(ended.status == 0);
    CHECK(ended.err.empty());
    CHECK_THAT(ended.out, Contains("Usage: "));
  }
}

TEST_CASE("cli: values that begin with a minus are values", "[cli]") {
  // They get past the parser and fail only where the address is looked at.
  for (auto& arguments : {std::vector<std::string>{"consume", "t", "-o", "-5", "-b", "nowhere:x"},
                          {"consume", "t", "-o", "-5:-1", "-b", "nowhere:x"},
                          {"produce", "t", "-k", "-x", "-Z", "-", "-b", "nowhere:x"}})
    CHECK_THAT(run(arguments).err, Contains("--bootstrap: 'nowhere:x' is not HOST:PORT"));
}

TEST_CASE("cli: where to connect is decided by flag, environment, profile, default", "[cli]") {
  scratch home;
  environment env{{"HOME", home.path}};
  CHECK(run({"profile", "use", "p", "-b", "127.0.0.1:1"}, env).status == 0);
  auto decided = [&](connection_options options, environment with) {
    with["HOME"] = home.path;
    console term{0, 1, 2, std::move(with)};
    auto to = resolve(options, term).value();
    return to.origin + " " + to.bootstrap;
  };
  CHECK(decided({"127.0.0.1:3", "p"}, {{"PESSOA_BOOTSTRAP", "127.0.0.1:2"}}) == "--bootstrap 127.0.0.1:3");
  CHECK(decided({}, {{"PESSOA_BOOTSTRAP", "127.0.0.1:2"}}) == "PESSOA_BOOTSTRAP 127.0.0.1:2");
  CHECK(decided({"a.invalid,[::1],b.invalid:7"}, {})
        == "--bootstrap a.invalid:18880,[::1]:18880,b.invalid:7");
  CHECK(decided({std::nullopt, "p"}, {}) == "profile p 127.0.0.1:1");
  CHECK(decided({}, {}) == "profile p 127.0.0.1:1");
  profile_store{env}.select("").value();
  CHECK(decided({}, {}) == "default 127.0.0.1:18880");
}

TEST_CASE("cli: a cluster that nobody serves is an error with address and remedy", "[cli]") {
  auto ended = run({"topic", "list", "-b", "127.0.0.1:1"});
  CHECK(ended.status == 1);
  CHECK_THAT(ended.err, Contains("127.0.0.1:1") && Contains("try: "));
  auto unhealthy = run({"cluster", "health", "-b", "127.0.0.1:1", "--output", "json"});
  CHECK(unhealthy.status == 3);
  CHECK_THAT(unhealthy.out, Contains("\"healthy\":false"));
}

TEST_CASE("cli: the version is a line, or JSON on request", "[cli]") {
  CHECK(run({"version"}).out == "pessoa " PESSOA_VERSION "\n");
  CHECK(run({"--version"}).out == "pessoa " PESSOA_VERSION "\n");
  CHECK(run({"version", "--output", "json"}).out == "{\"version\":\"" PESSOA_VERSION "\"}\n");
}

TEST_CASE("cli: nothing is coloured where no terminal is", "[cli]") {
  CHECK(run({"nope"}).err.find('\x1b') == std::string::npos);
}

TEST_CASE("cli: start refuses an unknown key of the environment by naming the nearest", "[cli]") {
  auto ended = run({"start", "--data", "d"}, {{"PESSOA_PEER_LISTN", "127.0.0.1:1"}});
  CHECK(ended.status == 2);
  CHECK_THAT(ended.err, Contains("PESSOA_PEER_LISTEN"));
}

TEST_CASE("cli: start prints its settings as a file that it takes, and refuses those that are wrong",
          "[cli]") {
  scratch at;
  auto printed = run({"start", "--new", "--print-config"}, {{"PESSOA_RACK", "b4"}});
  CHECK(printed.status == 0);
  CHECK_THAT(printed.out,
             Contains("\nnew = true\n") && Contains("\nrack = \"b4\"\n") && Contains("\n#workers = 0\n"));
  auto file = at.path + "/pessoa.toml";
  std::ofstream{file} << printed.out;
  auto incomplete = run({"start", "--config", file, "--print-config"});
  CHECK(incomplete.status == 2);
  CHECK_THAT(incomplete.err, Contains("no data directory"));
  std::ofstream{file} << run({"start", "--data", "/srv/p", "--new", "--print-config"}).out;
  CHECK_THAT(run({"start", "--config", file, "--print-config"}).out, Contains("\ndata = \"/srv/p\"\n"));
  std::ofstream{file} << "kafka-lissen = \"off\"\n";
  auto refused = run({"start", "--config", file, "--print-config"});
  CHECK(refused.status == 2);
  CHECK_THAT(refused.err, Contains(file) && Contains("did you mean kafka-listen?"));
}

TEST_CASE("cli: completion scripts know commands and flags of the tree", "[cli]") {
  for (auto& shell : {"bash", "zsh", "fish"}) {
    auto ended = run({"completion", shell});
    CHECK(ended.status == 0);
    CHECK_THAT(ended.out, Contains("kafka-listen") && Contains("profile"));
  }
}

TEST_CASE("cli: a group is deleted only when that is said", "[cli]") {
  auto ended = run({"group", "delete", "readers"});
  CHECK(ended.status == 2);
  CHECK_THAT(ended.err, Contains("--yes"));
}
