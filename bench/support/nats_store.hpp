// Three NATS servers on loopback with a key-value bucket of three replicas that syncs every write, and a minimal client.
#pragma once

#include "bench/support/processes.hpp"

#include <list>

namespace pessoa::bench {

class nats_store {
public:
  enum class operation : uint8_t { update, get, direct_get };

  // All functions throw on failure.
  nats_store(const std::string& server, const std::string& directory, size_t keys, std::string value);
  nats_store(const nats_store&) = delete;
  nats_store& operator=(const nats_store&) = delete;
  ~nats_store();

  // Answers in a second, with so many requests in flight, each slot on its own keys. An update expects the key's last revision.
  double rate(operation what, size_t in_flight, double seconds);

private:
  struct reply {
    size_t key = 0;
    std::string data;
  };

  void connect_to(int port);
  void publish(const std::string& subject, size_t key, const std::string& header, const std::string& body);
  void request(operation what, size_t key);
  // Sends what was published before it waits.
  reply receive();
  void read_more();

  std::list<child> servers_;
  const std::string value_;
  std::vector<int64_t> revisions_;
  int socket_ = -1;
  std::string in_, out_;
};

} // namespace pessoa::bench
