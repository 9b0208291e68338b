// `produce --if-offset` and `--if-absent`: all of the input in one conditional append.
#pragma once

#include "pessoa/keyed_topic.hpp"
#include "pessoa/producer.hpp"
#include "services/program/command.hpp"

namespace pessoa::cli {

struct condition_options {
  std::optional<int64_t> offset;
  bool absent = false;

  [[nodiscard]] bool is_given() const { return offset || absent; }
};

void add_condition_options(program::command app, condition_options& target);

class conditional_write {
public:
  conditional_write(client::keyed_topic topic, std::optional<int64_t> expected)
      : topic_(std::move(topic)), expected_(expected) {}

  // Errors: invalid_argument (it has no key, or another than the first), message_too_large.
  client::result<void> add(const client::record_ref& record, client::delivery_callback done);
  // Calls each record's callback if they are stored. Returns the offset of the last.
  client::result<int64_t> append();

private:
  client::keyed_topic topic_;
  std::optional<int64_t> expected_;
  std::vector<client::record> records_;
  std::vector<client::delivery_callback> callbacks_;
  size_t bytes_ = 0;
};

} // namespace pessoa::cli
