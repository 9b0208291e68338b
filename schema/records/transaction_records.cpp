#include "schema/records/transaction_records.hpp"

#include "schema/records/field_codec.hpp"

namespace pessoa {

namespace {

constexpr uint8_t barrier_key = 0, losses_key = 1, transaction_key = 2;
constexpr uint8_t transaction_value_version = 1;

std::vector<uint8_t> key_of_transaction(const std::string& id) {
  field_writer out{transaction_key};
  out.put(id);
  return out.finish();
}

struct transaction_encoder {
  keyed_record operator()(const transaction_barrier& /*barrier*/) const {
    return {{barrier_key}, std::nullopt};
  }
  keyed_record operator()(const losses_handled& record) const {
    field_writer out{transaction_value_version};
    out.put(record.checksum);
    return {{losses_key}, out.finish()};
  }
  keyed_record operator()(const transaction_removed& record) const {
    return {key_of_transaction(record.id), std::nullopt};
  }
  keyed_record operator()(const transaction_record& record) const {
    field_writer out{transaction_value_version};
    out.put_all(record.current.producer, record.current.epoch, record.previous.producer,
                record.previous.epoch, static_cast<uint8_t>(record.last_result), record.timeout_ms,
                record.started, record.used, record.old_protocol, record.number, record.registered,
                record.known_at, record.owed.size());
    for (const auto& [marker, participants] : record.owed)
      out.put_all(marker.producer, marker.epoch, marker.number, marker.commit, participants);
    return {key_of_transaction(record.id), out.finish()};
  }
};

error unreadable_transaction(const char* part) {
  return {ec::corrupt_data, std::string{"a record of transactions has a "} + part + " that cannot be read"};
}

error newer_transaction_record() {
  return {ec::unsupported_version, "a record of transactions was written by a newer release"};
}

result<transaction_log_record> read_transaction(field_reader in, transaction_record record) {
  uint8_t last_result = 0;
  in.get_all(record.current.producer, record.current.epoch, record.previous.producer, record.previous.epoch,
             last_result, record.timeout_ms, record.started, record.used, record.old_protocol, record.number,
             record.registered, record.known_at);
  for (auto left = in.count(); in.good() && left > 0; --left) {
    auto& owed = record.owed.emplace_back();
    in.get_all(owed.marker.producer, owed.marker.epoch, owed.marker.number, owed.marker.commit,
               owed.participants);
  }
  if (!in.ended() || last_result > static_cast<uint8_t>(transaction_result::fenced))
    return unreadable_transaction("value");
  record.last_result = static_cast<transaction_result>(last_result);
  return transaction_log_record{std::move(record)};
}

} // namespace

keyed_record encode_transaction_record(const transaction_log_record& record) {
  return std::visit(transaction_encoder{}, record);
}

result<transaction_log_record> decode_transaction_record(byte_view key, std::optional<byte_view> value) {
  field_reader from_key{key};
  const auto kind = from_key.byte();
  if (kind > transaction_key) return newer_transaction_record();
  std::string id;
  if (kind == transaction_key) from_key.get(id);
  if (!from_key.ended()) return unreadable_transaction("key");
  if (!value && kind == barrier_key) return transaction_log_record{transaction_barrier{}};
  if (!value && kind == transaction_key) return transaction_log_record{transaction_removed{std::move(id)}};
  if (!value || value->empty() || kind == barrier_key) return unreadable_transaction("value");
  field_reader in{*value};
  if (in.byte() != transaction_value_version) return newer_transaction_record();
  if (kind == transaction_key) return read_transaction(in, {std::move(id)});
  losses_handled losses;
  in.get(losses.checksum);
  if (!in.ended()) return unreadable_transaction("value");
  return transaction_log_record{losses};
}

} // namespace pessoa
