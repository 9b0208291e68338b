#include "schema/batch/record_page.hpp"

#include "schema/base/joined.hpp"

namespace pessoa {

namespace {

size_t size_of(const std::optional<byte_view>& field) { return field ? field->size() : 0; }

std::optional<std::string> copy_of(const std::optional<byte_view>& field) {
  if (!field) return std::nullopt;
  return std::string{as_text(*field)};
}

decoded_record decode(const batch_reader::entry& entry, leader_epoch epoch) {
  auto& record = entry.record;
  decoded_record out{entry.at, epoch, record.time, copy_of(record.key), copy_of(record.value), {}};
  for (auto& header : record.headers)
    out.headers.push_back({std::string{header.key}, copy_of(header.value)});
  return out;
}

bool has_room(const record_page& page, size_t bytes, const page_limits& limits) {
  return page.records.empty()
         || (page.records.size() < limits.records_max && page.bytes + bytes <= limits.bytes_max);
}

// Returns false if the page is full before the end of the batch.
result<bool> add_batch(byte_view batch, const page_limits& limits, record_page& page) {
  PESSOA_TRY(auto reader, batch_reader::open(batch));
  auto epoch = reader.header().epoch;
  while (!reader.header().control()) {
    PESSOA_TRY(auto entry, reader.next());
    if (!entry) break;
    if (entry->at < page.next) continue;
    auto bytes = page_bytes(entry->record);
    if (!has_room(page, bytes, limits)) return false;
    if (bytes > limits.record_bytes_max) {
      if (!page.records.empty()) return false;
      return error{ec::message_too_large,
                   joined("the record at offset ", entry->at, " takes ", bytes, " bytes, and a reply holds ",
                          limits.record_bytes_max, ": fetch its batch in parts, or continue at offset ",
                          entry->at + 1)};
    }
    page.records.push_back(decode(*entry, epoch));
    page.bytes += bytes;
    page.next = entry->at + 1;
    page.last_epoch = epoch;
  }
  page.next = std::max(page.next, reader.header().next_offset());
  page.last_epoch = epoch;
  return true;
}

} // namespace

constexpr size_t record_framing = 80, header_framing = 48;

size_t page_bytes(const decoded_record& record) {
  const auto size = [](const std::optional<std::string>& data) { return data ? data->size() : 0; };
  size_t bytes = record_framing + size(record.key) + size(record.value);
  for (const auto& header : record.headers)
    bytes += header_framing + header.key.size() + size(header.value);
  return bytes;
}

size_t page_bytes(const record_view& record) {
  size_t bytes = record_framing + size_of(record.key) + size_of(record.value);
  for (auto& header : record.headers)
    bytes += header_framing + header.key.size() + size_of(header.value);
  return bytes;
}

result<record_page> read_record_page(byte_view batches, offset from, const page_limits& limits) {
  record_page page;
  page.next = from;
  while (!batches.empty() && has_room(page, 1, limits)) {
    PESSOA_TRY(auto header, parse_batch_header(batches));
    auto batch = batches.first(std::min(header.size(), batches.size()));
    PESSOA_TRY(bool complete, add_batch(batch, limits, page));
    if (!complete) break;
    batches = batches.subspan(batch.size());
  }
  return page;
}

} // namespace pessoa
