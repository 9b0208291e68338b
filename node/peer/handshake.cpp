#include "node/peer/handshake.hpp"

#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"

#include <algorithm>

namespace pessoa::node {

wire::link_hello hello_from(const peer_self& self) {
  wire::link_hello hello;
  hello.version_min = link_version_min;
  hello.version_max = self.version_max;
  hello.cluster = self.cluster;
  hello.node = self.node;
  hello.directory = self.directory;
  hello.process = self.process;
  hello.address = self.address;
  return hello;
}

result<uint16_t> common_version(const wire::link_hello& hello, uint16_t own_max) {
  if (hello.version_max < link_version_min)
    return release_too_old(hello.node == node_id{-1} ? "the joining node" : joined("node ", hello.node));
  auto version = std::min(hello.version_max, own_max);
  if (version >= hello.version_min) return version;
  return {ec::unsupported_version,
          "this node speaks versions " + std::to_string(link_version_min) + " to " + std::to_string(own_max)
              + " of the protocol between nodes, the caller " + std::to_string(hello.version_min) + " to "
              + std::to_string(hello.version_max)};
}

error judge_release(node_id node, uint16_t version, const peer_links_hooks& hooks) {
  return version < peer::version_with_gate && hooks.refuse_older ? hooks.refuse_older(node) : error{};
}

error explain_refusal(const std::string& who, const error& why) {
  return why.code == ec::unsupported_version ? release_too_old(who, "it said: " + why.message) : why;
}

std::string reachable(const std::string& address, const std::string& seen_at) {
  auto told = parse_host_port(address);
  if (!told) return {};
  if (!is_everywhere(address)) return address;
  auto seen = parse_host_port(seen_at);
  return seen ? to_string(host_port{seen->host, told->port}) : std::string{};
}

std::string source_address(const std::string& address, const std::string& seen_at) {
  const auto told = parse_host_port(address), seen = parse_host_port(seen_at);
  if (!told || !seen || told->host.find(':') != std::string::npos
      || told->host.find_first_not_of("0123456789.") == std::string::npos)
    return {};
  return to_string(host_port{seen->host, told->port});
}

error judge(const wire::link_hello& hello, const peer_self& self,
            const std::optional<directory_id>& known_directory) {
  auto name = [](node_id id) { return "node " + std::to_string(id.value()); };
  if (hello.cluster != self.cluster)
    return {ec::wrong_cluster, "this is " + name(self.node) + " of cluster " + to_string(self.cluster)
                                   + ", the caller belongs to cluster " + to_string(hello.cluster)};
  if (hello.to != node_id{-1} && hello.to != self.node)
    return {ec::not_found, "this is " + name(self.node) + ", not " + name(hello.to)};
  if (hello.process == self.process) return {ec::invalid_argument, "the node has connected to itself"};
  if (hello.node == self.node)
    return {ec::directory_in_use, "two processes say that they are " + name(self.node) + ": one at "
                                      + self.address + ", one at " + hello.address
                                      + "; was a data directory copied?"};
  if (hello.node < node_id{1} || hello.process == 0)
    return {ec::malformed_message, "a handshake without a node or a process"};
  if (known_directory && *known_directory != hello.directory)
    return {ec::directory_foreign, name(hello.node) + " is known with data directory "
                                       + to_string(*known_directory) + ", the caller has "
                                       + to_string(hello.directory)
                                       + ": a node whose disk was replaced joins as a new one"};
  return {};
}

} // namespace pessoa::node
