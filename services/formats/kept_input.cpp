#include "services/formats/kept_input.hpp"

namespace pessoa::formats {

namespace {

size_t capacity_of(const std::optional<std::string>& text) { return text ? text->capacity() : 0; }

} // namespace

void kept_input::add(record_input& from) {
  const auto& record = entries_.emplace_back(from.take_record(), from.line()).record;
  bytes_ += sizeof(entry) + capacity_of(record.key) + capacity_of(record.value);
  for (const auto& header : record.headers)
    bytes_ += sizeof(header) + header.key.capacity() + capacity_of(header.value);
}

void kept_input::finish(record_input& from) {
  if (from.line() > 0) column_names_ = from.column_names();
  warnings_ = from.take_warnings();
}

std::optional<input_record> kept_input::next() {
  if (entries_.empty()) return std::nullopt;
  current_ = std::move(entries_.front());
  entries_.pop_front();
  ++count_;
  return view_of(current_.record);
}

} // namespace pessoa::formats
