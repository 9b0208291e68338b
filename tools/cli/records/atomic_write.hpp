// `produce --atomic`: all of the input in one transaction.
#pragma once

#include "pessoa/producer.hpp"
#include "services/program/connection.hpp"

namespace pessoa::cli {

struct atomic_options {
  bool enabled = false;
  std::optional<std::string> id;
  std::optional<std::chrono::milliseconds> timeout;

  // Draws an id if none is given. Error: options that contradict each other.
  result<void> complete(std::string_view acks);
  void apply(client::settings& settings) const;
};

void add_atomic_options(program::command app, atomic_options& target);

// Commits if the input was stored completely; else aborts, which is an error.
client::result<void> end_atomic_write(client::producer& producer, bool complete);

} // namespace pessoa::cli
