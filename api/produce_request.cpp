#include "api/produce_request.hpp"

#include "protocol/partition/append_checks.hpp"
#include "schema/limits.hpp"

namespace pessoa::api {

namespace {

result<void> check_kafka_form(byte_view data, bool zstd_allowed) {
  if (data.empty()) return error{ec::invalid_record, "there is no record batch"};
  auto header = parse_batch_header(data);
  if (!header && header.error().code == ec::unsupported_version)
    return error{ec::invalid_record, "a record batch of version 2 is needed: " + header.error().message};
  if (header && header->size() < data.size())
    return error{ec::invalid_record, "more than one record batch for a partition, or trailing bytes"};
  if (header && header->codec() == compression::zstd && !zstd_allowed)
    return error{ec::unsupported_compression, "zstd needs Produce version 7"};
  return {};
}

result<batch_facts> check_batch(const produce_request& request, const topic_config& config,
                                int32_t& wrong_record) {
  const byte_view data{request.batch.get(), request.size};
  if (request.kafka_checks) PESSOA_CHECK(check_kafka_form(data, request.zstd_allowed));
  batch_limits limits;
  limits.batch_bytes_max = std::min(message_bytes_max, static_cast<size_t>(config.max_message_bytes));
  if (config.key_guard) limits.key_schema_ids = &config.key_guard->ids;
  if (config.value_guard) limits.value_schema_ids = &config.value_guard->ids;
  PESSOA_TRY(auto facts, validate_batch(data, limits, &wrong_record));
  if (config.holds_schemas && facts.header.transactional())
    return error{ec::invalid_record,
                 "the schema store takes no transactions: use `pessoa schema` or a registry"};
  if (request.kafka_checks && facts.header.base_offset != offset{0})
    return error{ec::invalid_record, "a producer's batch begins at offset 0, this one at "
                                         + std::to_string(facts.header.base_offset.value())};
  return facts;
}

} // namespace

result<std::shared_ptr<actors::produce_command>>
make_produce_command(produce_request request, const topic_config& config, int32_t& wrong_record) {
  PESSOA_TRY(auto facts, check_batch(request, config, wrong_record));
  if (request.acks < -1 || request.acks > 1)
    return error{ec::invalid_required_acks,
                 "acks " + std::to_string(request.acks) + " is not one of -1 (all), 1 and 0"};
  if (facts.header.transactional() && request.acks != -1)
    return error{ec::invalid_required_acks, "a transaction needs acks=all"};
  auto command = std::make_shared<actors::produce_command>();
  command->facts = facts;
  command->batch = std::move(request.batch);
  command->charge = std::move(request.charge);
  command->level = protocol::effective_acks(static_cast<protocol::acks>(request.acks), config);
  command->deadline = request.deadline;
  command->known_epoch = request.known_epoch;
  command->adds_partition = request.adds_partition;
  command->follows_unacknowledged = request.follows_unacknowledged;
  command->condition = std::move(request.condition);
  return command;
}

} // namespace pessoa::api
