// Shared by AlterConfigs and IncrementalAlterConfigs: both change the settings of topics and queues, each by
// itself, and answer in the same form. A node's settings are given when it starts, and are refused.
#pragma once

#include "kafka/handlers/handler.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::kafka {

enum class config_operation : int8_t { set = 0, remove = 1, append = 2, subtract = 3 }; // Kafka's numbers

struct config_change {
  std::string name;
  config_operation operation = config_operation::set;
  std::optional<std::string> value;
};

struct resource_change {
  int8_t type = 0;
  std::string name;
  std::vector<config_change> configs;
};

struct config_changes {
  std::vector<resource_change> resources;
  bool replace = false; // what is not named goes back to its default
  bool validate_only = false;
};

// One after the other, in their order; what is wrong with one does not keep the next from being changed.
kj::Promise<std::vector<result<void>>> change_configs(exchange x,
                                                      std::shared_ptr<const config_changes> asked);

// `operation_of` says what a setting in the request does.
template <class Request, class OperationOf>
config_changes read_changes(Request asked, OperationOf operation_of) {
  config_changes out;
  out.validate_only = asked.validate_only;
  for (auto& in : asked.resources) {
    auto& resource = out.resources.emplace_back();
    resource.type = in.resource_type;
    resource.name = std::move(in.resource_name);
    for (auto& config : in.configs)
      resource.configs.push_back({std::move(config.name), operation_of(config), std::move(config.value)});
  }
  return out;
}

template <class Response>
kj::Promise<answer> answer_changes(exchange x, config_changes changes) {
  auto asked = std::make_shared<const config_changes>(std::move(changes));
  return change_configs(x, asked).then([x, asked](std::vector<result<void>> outcomes) {
    Response out;
    for (size_t i = 0; i < outcomes.size(); ++i) {
      auto& entry = out.responses.emplace_back();
      entry.resource_type = asked->resources[i].type;
      entry.resource_name = asked->resources[i].name;
      if (outcomes[i]) continue;
      entry.error_code = x.number_of(outcomes[i].error().code);
      entry.error_message = client_text(outcomes[i].error());
    }
    return in_room(x, [x, out = std::move(out)] { return reply(x, out); });
  });
}

} // namespace pessoa::kafka
