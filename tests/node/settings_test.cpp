#include "node/settings/settings.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>
#include <fstream>
#include <unistd.h>

using namespace pessoa;
using namespace pessoa::node;
using Catch::Contains;

namespace {

std::string refusal(const settings_sources& sources) {
  auto r = load_settings(sources);
  REQUIRE_FALSE(r.ok());
  CHECK(r.error().code == ec::invalid_argument);
  return r.error().message;
}
std::string flag_refusal(std::string key, std::string value) {
  return refusal({{{"data", "d"}, {std::move(key), std::move(value)}}, {}, {}});
}

// A file with this text, gone with the object.
struct text_file {
  explicit text_file(std::string_view text) {
    auto base = std::getenv("TMPDIR") != nullptr ? std::string{std::getenv("TMPDIR")} : std::string{"/tmp"};
    path = base + "/pessoa-settings-XXXXXX";
    int descriptor = ::mkstemp(path.data());
    REQUIRE(descriptor >= 0);
    ::close(descriptor);
    std::ofstream{path} << text;
  }
  ~text_file() { ::unlink(path.c_str()); }
  std::string path;
};

} // namespace

TEST_CASE("settings: the defaults are those of the contract", "[node][settings]") {
  auto loaded = load_settings({{{"data", "d"}}, {}, {}}).value();
  auto& s = loaded.settings;
  CHECK(s.data == "d");
  CHECK(to_string(s.listen) == "127.0.0.1:18880");
  CHECK(to_string(s.peer_listen) == "127.0.0.1:18881");
  CHECK(to_string(*s.http_listen) == "127.0.0.1:18882");
  CHECK(to_string(*s.kafka_listen) == "127.0.0.1:9092");
  CHECK_FALSE(s.auto_create);
  CHECK_FALSE(s.memory_budget_bytes);
  CHECK(loaded.origin["listen"] == "default");
}

TEST_CASE("settings: every default in the table is what an empty configuration means", "[node][settings]") {
  std::map<std::string, std::string> flags{{"data", "d"}};
  for (auto& info : setting_table())
    if (!info.default_text.empty()) flags[std::string{info.name}] = info.default_text;
  auto spelled = load_settings({flags, {}, {}}).value().settings;
  auto silent = load_settings({{{"data", "d"}}, {}, {}}).value().settings;
  silent.peer_port_may_differ = false; // who names the port means it
  silent.peer_address_chosen = true;
  CHECK(spelled == silent);
}

// A new setting is in the swarm by being declared: one that simulated nodes do not draw is a hole in it.
TEST_CASE("settings: every number has the ends between which simulated nodes draw it", "[node][settings]") {
  for (auto& info : setting_table()) {
    if (info.name == "round-trip") continue;               // it is drawn with the sites, for all nodes
    if (info.name.starts_with("log.retention.")) continue; // other names of default-retention
    if (info.name == "enforce-after") continue;            // simulated nodes have no secret
    bool number = info.type == "bytes" || info.type == "count" || info.type == "duration";
    INFO(info.name);
    CHECK((!number || (!info.tiny.empty() && !info.huge.empty())));
    for (auto end : {info.tiny, info.huge}) {
      if (end.empty()) continue;
      CHECK(load_settings({{{"data", "d"}, {std::string{info.name}, std::string{end}}}, {}, {}}).ok());
    }
  }
}

TEST_CASE("settings: further names for the certificate are hosts, and need no secret", "[node][settings]") {
  auto with = [](const char* text) { return load_settings({{{"data", "d"}, {"tls-names", text}}, {}, {}}); };
  CHECK(with("a.svc,[::1]").value().settings.tls_names == std::vector<std::string>{"a.svc", "::1"});
  CHECK(with("").value().settings.tls_names.empty());
  for (const auto* wrong : {"a:9092", "a,", "a b"})
    CHECK_FALSE(with(wrong).ok());
}

TEST_CASE("settings: a duration has a unit and a range", "[node][settings]") {
  auto with = [](const char* text) {
    return load_settings({{{"data", "d"}, {"upkeep-interval", text}}, {}, {}});
  };
  CHECK(with("250ms")->settings.upkeep_interval == std::chrono::milliseconds{250});
  CHECK(with("5m")->settings.upkeep_interval == std::chrono::minutes{5});
  CHECK(with("1.5s")->settings.upkeep_interval == std::chrono::milliseconds{1500});
  CHECK(with("5 s")->settings.upkeep_interval == std::chrono::seconds{5});
  for (auto bad : {"5", "s", "-5s", "9ms", "2d", "99999999999999999999s", "4294967295d"})
    CHECK(with(bad).error().code == ec::invalid_argument);
}

TEST_CASE("settings: the round trip between sites is at most 250 ms", "[node][settings]") {
  auto with = [](const char* text) { return load_settings({{{"data", "d"}, {"round-trip", text}}, {}, {}}); };
  CHECK(with("250ms")->settings.round_trip == std::chrono::milliseconds{250});
  CHECK_THAT(with("251ms").error().message, Contains("0ms to 250ms"));
}

TEST_CASE("settings: a flag wins over the environment, the environment over the file", "[node][settings]") {
  text_file file{"listen = \"10.0.0.1:1\"\nrack = \"file\"\nio-threads = 7\nauto-create = true\n"};
  settings_sources sources{{{"data", "d"}, {"listen", "10.0.0.3:3"}},
                           {{"PESSOA_LISTEN", "10.0.0.2:2"}, {"PESSOA_RACK", "environment"}, {"HOME", "/"}},
                           file.path};
  auto loaded = load_settings(sources).value();
  CHECK(to_string(loaded.settings.listen) == "10.0.0.3:3");
  CHECK(loaded.settings.rack == "environment");
  CHECK(loaded.settings.io_threads == 7U);
  CHECK(loaded.settings.auto_create);
  CHECK(loaded.origin["listen"] == "--listen");
  CHECK(loaded.origin["rack"] == "PESSOA_RACK");
  CHECK_THAT(loaded.origin["io-threads"], Contains(file.path));
}

TEST_CASE("settings: host moves the listeners that say nothing else", "[node][settings]") {
  auto s = load_settings(
               {{{"data", "d"}, {"host", "0.0.0.0"}, {"peer-listen", "10.0.0.1:5"}, {"kafka-listen", "off"}},
                {},
                {}})
               .value()
               .settings;
  CHECK(to_string(s.listen) == "0.0.0.0:18880");
  CHECK(to_string(s.peer_listen) == "10.0.0.1:5");
  CHECK_FALSE(s.kafka_listen.has_value());
  CHECK(to_string(*s.http_listen) == "0.0.0.0:18882");
}

TEST_CASE("settings: what others are told may have a port of its own, for Kafka's clients another one",
          "[node][settings]") {
  auto load = [](const std::string& told, const std::string& kafka) {
    return load_settings({{{"data", "d"}, {"advertise", told}, {"kafka-advertise", kafka}}, {}, {}})
        .value()
        .settings;
  };
  auto s = load("broker.example", "gate.example:19092");
  CHECK(s.advertise == host_port{"broker.example", 0});
  CHECK(s.kafka_advertise == host_port{"gate.example", 19092});
  s = load("[fd00::1]:5", "fd00::2");
  CHECK(s.advertise == host_port{"fd00::1", 5});
  CHECK(s.kafka_advertise == host_port{"fd00::2", 0});
  s = load_settings({{{"data", "d"}, {"peer-advertise", "gate.example:28881"}}, {}, {}}).value().settings;
  CHECK(s.peer_advertise == host_port{"gate.example", 28881});
  s = load_settings({{{"data", "d"}, {"http-advertise", "gate.example:28882"}}, {}, {}}).value().settings;
  CHECK(s.http_advertise == host_port{"gate.example", 28882});
}

TEST_CASE("settings: a value that is none is an error with source, value and what is expected",
          "[node][settings]") {
  CHECK_THAT(flag_refusal("listen", "18880"),
             Contains("--listen") && Contains("18880") && Contains("host:port"));
  CHECK_THAT(flag_refusal("listen", "off"), Contains("HOST:PORT"));
  CHECK_THAT(flag_refusal("listen", "localhost:70000"), Contains("HOST:PORT"));
  CHECK_THAT(flag_refusal("advertise", "example.org:0"), Contains("port 0"));
  CHECK_THAT(flag_refusal("kafka-advertise", "example.org:x"), Contains("HOST:PORT"));
  CHECK_THAT(flag_refusal("join", "a:1,b"), Contains("'b' is not"));
  CHECK_THAT(flag_refusal("join", "a:0"), Contains("port 0"));
  CHECK_THAT(flag_refusal("new", "maybe"), Contains("on nor off"));
  CHECK_THAT(flag_refusal("memory-budget", "1MiB"), Contains("32MiB to 1TiB"));
  CHECK_THAT(flag_refusal("memory-budget", "1MB"), Contains("out of its range"));
  CHECK_THAT(flag_refusal("memory-budget", "17179869184GiB"), Contains("too large"));
  CHECK_THAT(flag_refusal("io-threads", "0"), Contains("between 1 and 64"));
  CHECK_THAT(flag_refusal("io-threads", "4x"), Contains("whole number"));
  CHECK_THAT(flag_refusal("log-level", "loud"), Contains("debug"));
  CHECK_THAT(flag_refusal("kafka-api-max", "Fetsch=11"), Contains("did you mean Fetch?"));
  CHECK_THAT(flag_refusal("kafka-api-max", "Fetch=99"), Contains("versions 4 to 16"));
  CHECK_THAT(refusal({{{"data", "d"}}, {{"PESSOA_IO_THREADS", "-1"}}, {}}), Contains("PESSOA_IO_THREADS"));
  CHECK_THAT(refusal({}), Contains("--data"));
}

TEST_CASE("settings: the versions that Kafka clients are told can be lowered", "[node][settings]") {
  auto loaded = load_settings({{{"data", "d"}, {"kafka-api-max", "Fetch=11,Produce=7"}}, {}, {}});
  REQUIRE(loaded.ok());
  CHECK(loaded->settings.kafka_api_max == "Fetch=11,Produce=7");
}

TEST_CASE("settings: an unknown key is answered with the nearest known one", "[node][settings]") {
  CHECK_THAT(flag_refusal("kafka-lissen", "off"), Contains("did you mean kafka-listen?"));
  text_file file{"peer_listen = \"a:1\"\n"};
  CHECK_THAT(refusal({{{"data", "d"}}, {}, file.path}), Contains("peer-listen") && Contains(file.path));
  CHECK_THAT(refusal({{{"data", "d"}}, {{"PESSOA_MEMORY_BUDGT", "1GiB"}}, {}}),
             Contains("PESSOA_MEMORY_BUDGET"));
}

TEST_CASE("settings: variables of other programs are left alone", "[node][settings]") {
  auto loaded =
      load_settings(
          {{{"data", "d"}}, {{"PESSOA_BOOTSTRAP", "x"}, {"PESSOA_HTTP", "x"}, {"PESSOA_Q", "1"}}, {}})
          .value();
  REQUIRE(loaded.warnings.size() == 1);
  CHECK_THAT(loaded.warnings[0], Contains("PESSOA_Q"));
}

TEST_CASE("settings: only the default port for other nodes may give way", "[node][settings]") {
  auto may_differ = [](const settings_sources& sources) {
    return load_settings(sources).value().settings.peer_port_may_differ;
  };
  CHECK(may_differ({{{"data", "d"}, {"host", "0.0.0.0"}}, {}, {}}));
  CHECK_FALSE(may_differ({{{"data", "d"}, {"peer-listen", "127.0.0.1:18881"}}, {}, {}}));
  CHECK_FALSE(may_differ({{{"data", "d"}}, {{"PESSOA_PEER_LISTEN", "127.0.0.1:5"}}, {}}));
  text_file file{"peer-listen = \"127.0.0.1:5\"\n"};
  CHECK_FALSE(may_differ({{{"data", "d"}}, {}, file.path}));
}

TEST_CASE("settings: a file that is damaged is told with its line", "[node][settings]") {
  CHECK_THAT(parse_settings_file("rack = \"a\"\nlisten =\n", "n.toml").error().message,
             Contains("n.toml line 2"));
  CHECK_THAT(parse_settings_file("[section]\nrack = \"a\"\n", "n.toml").error().message,
             Contains("n.toml line 1"));
  CHECK_THAT(parse_settings_file("rack = 1.5\n", "n.toml").error().message, Contains("rack"));
  CHECK(parse_settings_file("join = [\"a:1\", \"b:2\"]\n", "n.toml").value().at("join") == "a:1,b:2");
  CHECK_THAT(refusal({{}, {{"PESSOA_CONFIG", "/nowhere/n.toml"}}, {}}), Contains("/nowhere/n.toml"));
}

TEST_CASE("settings: a written file says what was given, and explains the rest", "[node][settings]") {
  std::map<std::string, std::string> given{{"data", "/srv/a \"b\"\\c\t"},
                                           {"join", "a:1,[::1]:2"},
                                           {"new", "on"},
                                           {"io-threads", "007"},
                                           {"rack", ""},
                                           {"disk-reserve", "1GiB"}};
  auto text = write_settings_file(given);
  given["new"] = "true";
  given["io-threads"] = "7";
  CHECK(parse_settings_file(text, "written").value() == given);
  for (auto& info : setting_table())
    CHECK_THAT(text, Contains(std::string{info.about}));

  // Every line that is a comment for its default holds when the mark before it goes.
  auto defaults = write_settings_file({{"data", "d"}});
  for (auto& info : setting_table()) {
    auto line = "#" + std::string{info.name} + " = ";
    if (auto at = defaults.find(line); at != std::string::npos && !info.default_text.empty())
      defaults.erase(at, 1);
  }
  text_file file{defaults};
  auto all = load_settings({{}, {}, file.path}).value().settings;
  all.peer_port_may_differ = true;
  all.peer_address_chosen = false;
  CHECK(all == load_settings({{{"data", "d"}}, {}, {}}).value().settings);
}

TEST_CASE("settings: no variable that Kubernetes sets for a service stops a node", "[node][settings]") {
  const std::string service =
      GENERATE("PESSOA", "PESSOA_LISTEN", "PESSOA_KAFKA", "PESSOA_PEER_LISTEN", "PESSOA_DATA");
  const auto loaded = load_settings({{{"data", "d"}},
                                     {{service + "_SERVICE_HOST", "192.0.2.1"},
                                      {service + "_SERVICE_PORT", "80"},
                                      {service + "_SERVICE_PORT_HTTP", "80"},
                                      {service + "_PORT", "tcp://192.0.2.1:80"},
                                      {service + "_PORT_80_TCP", "tcp://192.0.2.1:80"},
                                      {service + "_PORT_80_TCP_PROTO", "tcp"},
                                      {service + "_PORT_80_TCP_PORT", "80"},
                                      {service + "_PORT_80_TCP_ADDR", "192.0.2.1"}},
                                     {}});
  REQUIRE(loaded.ok());
  CHECK(loaded->origin.at("listen") == "default");
}

TEST_CASE("settings: a rate may end in /s, and a size may not", "[node][settings]") {
  const auto loaded = load_settings({{{"data", "d"}, {"scrub-rate", "32MB/s"}}, {}, {}});
  REQUIRE(loaded.ok());
  CHECK(loaded->settings.scrub_bytes_per_second == 32'000'000);
  CHECK_THAT(flag_refusal("memory-budget", "512MB/s"), Contains("not a size"));
}

TEST_CASE("settings: the default retention has Kafka's names too, of which the finest wins",
          "[node][settings]") {
  const auto kept_ms = [](settings_sources sources) {
    sources.flags["data"] = "d";
    return load_settings(sources).value().settings.default_retention_ms;
  };
  CHECK(kept_ms({}) == -1);
  CHECK(kept_ms({{{"default-retention", "2s"}}, {}, {}}) == 2000);
  CHECK(kept_ms({{}, {{"PESSOA_LOG_RETENTION_HOURS", "2"}}, {}}) == 7'200'000);
  const text_file file{"log.retention.hours = 168\nlog.retention.minutes = 2\n"};
  CHECK(kept_ms({{}, {}, file.path}) == 120'000);
  CHECK(kept_ms({{{"log.retention.ms", "-1"}}, {}, file.path}) == -1);
  CHECK_THAT(refusal({{{"data", "d"}, {"default-retention", "1d"}}, {}, file.path}),
             Contains("give one of them"));
  CHECK_THAT(flag_refusal("log.retention.hours", "9223372036854775807"), Contains("--log.retention.hours"));
  const text_file unknown{"log.retention.bytes = 1\n"};
  CHECK_THAT(refusal({{}, {}, unknown.path}), Contains("unknown setting 'log.retention.bytes'"));
}
