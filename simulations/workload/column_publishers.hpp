// Two publishers of a topic's description. The first publishes once. The second keeps trying to replace that, and reads it.
#pragma once

#include "client/rpc/column_calls.hpp"
#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

// Requires: the process has ended before this is destroyed.
class column_publishers {
public:
  static constexpr const char* check = "descriptions_stay";
  static constexpr const char* about =
      "a topic keeps its acknowledged description, and another publisher is refused";

  column_publishers(client_process& in, std::string topic) : process_(in), topic_(std::move(topic)) {}

  void start(); // inside the loop

private:
  void publish(const client::topic_info& topic);
  void read();
  void fail(const std::string& why);

  client_process& process_;
  std::string topic_;
  bool is_acknowledged_ = false;
};

} // namespace pessoa::sim
