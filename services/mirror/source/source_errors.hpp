// Errors of the source, with remedies that speak of it and not of the destination.
#pragma once

#include "pessoa/error.hpp"

#include <string>

namespace pessoa::mirror {

[[nodiscard]] client::error source_error(ec code, std::string message);
[[nodiscard]] client::error source_error(ec code, std::string message, std::string hint);

// For one of Kafka's error numbers other than 0. `subject` is "topic 'orders'", for example.
[[nodiscard]] client::error source_refusal(int16_t number, const std::string& subject);

} // namespace pessoa::mirror
