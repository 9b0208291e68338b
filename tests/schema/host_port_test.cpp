#include "schema/host_port.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

TEST_CASE("host_port: addresses are parsed strictly", "[host_port]") {
  auto good = [](const char* text, const char* host, uint16_t port) {
    CAPTURE(text);
    auto got = parse_host_port(text);
    REQUIRE(got.ok());
    CHECK(*got == host_port{host, port});
    CHECK(to_string(*got) == text);
  };
  good("127.0.0.1:18880", "127.0.0.1", 18880);
  good("localhost:0", "localhost", 0);
  good("[::1]:0", "::1", 0);
  good("[fe80::1%eth0]:80", "fe80::1%eth0", 80);
  good("node-1.example.org:65535", "node-1.example.org", 65535);
  for (auto text : {"",           ":",       "host",   "host:",    ":1",
                    "host:65536", "host:-1", "host:x", "host:1x",  "host: 1",
                    "::1:80",     "[::1]",   "[::1",   "[::1]80",  "[]:80",
                    "ho st:1",    "a/b:1",   "*:1",    "unix:a:1", "host:99999999999999999999"}) {
    CAPTURE(text);
    auto got = parse_host_port(text);
    REQUIRE_FALSE(got.ok());
    CHECK(got.error().code == ec::invalid_argument);
    CHECK_THAT(got.error().message, Catch::Contains(std::string{"'"} + text + "' is not HOST:PORT"));
  }
}

TEST_CASE("host_port: only hosts that no resolver can lead elsewhere are loopback", "[host_port]") {
  for (const auto* host :
       {"localhost", "LocalHost", "127.0.0.1", "127.255.0.9", "::1", "[::1]", "::ffff:127.0.0.1"})
    CHECK(is_loopback_host(host));
  for (const auto* host : {"", "0.0.0.0", "::", "::1:2", "128.0.0.1", "127.0.0.256", "127.0.0.08", "127.0.0.",
                           "127.0.0.1.example", "127.a.b.example", "localhost.example", "::ffff:192.0.2.1"})
    CHECK_FALSE(is_loopback_host(host));
}
