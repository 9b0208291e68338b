#include "services/streams/core/provenance.hpp"

namespace pessoa::streams {

namespace {

// Four for the place, the key, and one of these two.
constexpr size_t carried_headers = 6;
constexpr std::string_view value_header = "pessoa.value", omission_header = "pessoa.omitted";

} // namespace

provenance provenance::of(const client::received& record) {
  return {std::string{record.topic},
          std::to_string(record.partition),
          std::to_string(record.offset),
          std::to_string(record.timestamp_ms),
          record.key,
          record.value,
          record.headers};
}

provenance provenance::carried_by(const client::received& record) {
  const auto own = without_provenance(record.headers),
             carried = std::span{record.headers}.subspan(own.size());
  if (carried.empty()) return of(record);
  const auto text = [&carried](size_t index) { return std::string{carried[index].value.value_or("")}; };
  return {text(0),          text(1),          text(2), text(3),
          carried[4].value, carried[5].value, own,     carried[5].key == value_header};
}

void provenance::append_place(std::vector<client::header_ref>& out) const {
  out.insert(out.end(), {{"pessoa.topic", topic},
                         {"pessoa.partition", partition},
                         {"pessoa.offset", offset},
                         {"pessoa.timestamp", timestamp}});
}

void provenance::append_for_repartition(std::vector<client::header_ref>& out) const {
  append_place(out);
  out.push_back({"pessoa.key", has_content ? key : std::nullopt});
  out.push_back({has_content ? value_header : omission_header, has_content ? value : std::nullopt});
}

std::span<const client::header_ref> without_provenance(std::span<const client::header_ref> headers) {
  const bool carries = headers.size() >= carried_headers
                       && (headers.back().key == value_header || headers.back().key == omission_header);
  return headers.first(headers.size() - (carries ? carried_headers : 0));
}

} // namespace pessoa::streams
