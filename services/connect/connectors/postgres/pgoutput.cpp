#include "services/connect/connectors/postgres/pgoutput.hpp"

#include "schema/base/bytes.hpp"
#include "schema/base/endian.hpp"

#include <fmt/format.h>

#include <array>
#include <charconv>

namespace pessoa::connect::pgoutput {

namespace {

constexpr int64_t epoch_2000_ms = 946'684'800'000;

// After the first read beyond the end, all reads give zeros and `ok` is false.
class cursor {
public:
  explicit cursor(std::string_view data) : rest_(data) {}

  std::string_view bytes(size_t count) {
    ok = ok && count <= rest_.size();
    if (!ok) return {};
    const auto out = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return out;
  }
  template <class T>
  T number() {
    const auto raw = bytes(sizeof(T));
    return ok ? load_be<T>(as_bytes(raw).data()) : T{};
  }
  char tag() { return static_cast<char>(number<uint8_t>()); }
  std::string_view text() {
    const auto out = bytes(rest_.find('\0'));
    bytes(1);
    return out;
  }
  [[nodiscard]] size_t remaining() const { return rest_.size(); }

  bool ok = true;

private:
  std::string_view rest_;
};

row read_row(cursor& in) {
  const auto count = in.number<uint16_t>();
  row out;
  out.reserve(std::min<size_t>(count, in.remaining()));
  while (out.size() < count && in.ok) {
    const char kind = in.tag();
    in.ok = in.ok && (kind == 'n' || kind == 'u' || kind == 't');
    out.push_back(kind == 't' ? cell{cell::kind::text, in.bytes(in.number<uint32_t>())}
                              : cell{kind == 'u' ? cell::kind::unchanged : cell::kind::null, {}});
  }
  return out;
}

change read_change(cursor& in, char operation) {
  change out{.relation = in.number<uint32_t>(), .is_update = operation == 'U'};
  char part = in.tag();
  if (operation != 'I' && (part == 'K' || part == 'O')) {
    out.before = read_row(in);
    if (operation == 'D') return out;
    part = in.tag();
  }
  in.ok = in.ok && part == 'N' && operation != 'D';
  out.after = read_row(in);
  return out;
}

relation read_relation(cursor& in) {
  relation out{in.number<uint32_t>(), in.text(), in.text(), in.tag(), {}};
  for (auto left = in.number<uint16_t>(); left > 0 && in.ok; --left) {
    const bool in_identity = (in.number<uint8_t>() & 1U) != 0;
    out.columns.push_back({in.text(), in.number<uint32_t>(), in_identity});
    in.bytes(4); // the type's modifier
  }
  return out;
}

truncation read_truncation(cursor& in) {
  auto left = in.number<uint32_t>();
  in.bytes(1); // options
  truncation out;
  for (; left > 0 && in.ok; --left)
    out.relations.push_back(in.number<uint32_t>());
  return out;
}

message read_plugin_message(cursor& in) {
  switch (const char kind = in.tag()) {
  case 'B':
    return begin{in.number<lsn>(), in.number<int64_t>() / 1000 + epoch_2000_ms, in.number<uint32_t>()};
  case 'C': {
    in.bytes(9); // flags, and the commit's own position
    const commit out{in.number<lsn>()};
    in.bytes(8); // time
    return out;
  }
  case 'R':
    return read_relation(in);
  case 'Y':
    return type{in.number<uint32_t>(), in.text(), in.text()};
  case 'I':
  case 'U':
  case 'D':
    return read_change(in, kind);
  case 'T':
    return read_truncation(in);
  default:
    in.ok = in.ok && kind == 'O';
    in.bytes(8);
    in.text();
    return origin{};
  }
}

} // namespace

std::string lsn_text(lsn position) {
  return fmt::format("{:X}/{:X}", position >> 32U, static_cast<uint32_t>(position));
}

std::optional<lsn> parse_lsn(std::string_view text) {
  uint32_t high = 0, low = 0;
  const auto* end = text.data() + text.size();
  const auto first = std::from_chars(text.data(), end, high, 16);
  if (first.ec != std::errc{} || first.ptr == end || *first.ptr != '/') return std::nullopt;
  const auto second = std::from_chars(first.ptr + 1, end, low, 16);
  if (second.ec != std::errc{} || second.ptr != end) return std::nullopt;
  return lsn{high} << 32U | low;
}

pessoa::result<message> parse(std::string_view data) {
  cursor in{data};
  message out;
  if (const char kind = in.tag(); kind == 'k') {
    const auto sent = in.number<lsn>();
    in.bytes(8); // time
    out = keepalive{sent, in.tag() != 0};
  } else {
    in.ok = in.ok && kind == 'w';
    in.bytes(24); // two positions, and the time
    out = read_plugin_message(in);
  }
  if (in.ok && in.remaining() == 0) return out;
  return {ec::malformed_message,
          fmt::format("a replication message of {} bytes does not follow pgoutput's version 1", data.size())};
}

std::string status_update(lsn received, lsn confirmed, int64_t now_ms, bool wants_reply) {
  std::array<uint8_t, 34> out{'r'};
  store_be(&out[1], received);
  store_be(&out[9], confirmed);  // flushed
  store_be(&out[17], confirmed); // applied
  store_be(&out[25], (now_ms - epoch_2000_ms) * 1000);
  out[33] = wants_reply ? 1 : 0;
  return {out.begin(), out.end()};
}

} // namespace pessoa::connect::pgoutput
