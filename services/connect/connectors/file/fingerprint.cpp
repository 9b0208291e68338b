#include "services/connect/connectors/file/fingerprint.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/result.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr int64_t piece_bytes = 64 << 10;

// Removes up to `count` bytes from the front, and adds them to the sample.
void consume(fingerprint::sample& into, std::string_view& bytes, int64_t count) {
  const auto part = bytes.substr(0, static_cast<size_t>(count));
  into.checksum = crc32c(as_bytes(part), into.checksum);
  into.bytes += std::ssize(part);
  bytes.remove_prefix(part.size());
}

bool checkpoints_agree(const fingerprint& a, const fingerprint& b) {
  const auto common = std::min(std::ssize(a.checkpoints), std::ssize(b.checkpoints));
  return std::equal(a.checkpoints.begin(), a.checkpoints.begin() + common, b.checkpoints.begin());
}

// False if there is no more data before `end`.
result<bool> read_more(fingerprint& seen, file_content& content, int64_t end) {
  PESSOA_TRY(const auto data, content.find_data(seen.end));
  if (!data || *data >= end) return false;
  const auto from = std::max(seen.empty() ? *data : seen.start, *data - file_content::look_back_bytes);
  PESSOA_TRY(const auto piece, content.read_at(from, std::min(piece_bytes, end - from)));
  const auto before = seen.end;
  seen.extend(from, piece);
  return seen.end > before;
}

} // namespace

void fingerprint::extend(int64_t at, std::string_view bytes) {
  bytes = bytes.substr(0, bytes.find_last_not_of('\0') + 1);
  if (bytes.empty() || at + std::ssize(bytes) <= end) return;
  if (empty()) start = at + static_cast<int64_t>(bytes.find_first_not_of('\0'));
  if (const auto known = start + head.bytes - at; known >= 0 && known < std::ssize(bytes)) {
    auto more = bytes.substr(static_cast<size_t>(known));
    consume(head, more, sample_bytes_max - head.bytes);
  }
  for (auto rest = bytes.substr(static_cast<size_t>(std::max<int64_t>(0, end - at))); !rest.empty();) {
    rest.remove_prefix(rest.find_first_not_of('\0'));
    const auto checkpoint = int64_t{4} << checkpoints.size();
    const auto run = static_cast<int64_t>(std::min(rest.find('\0'), rest.size()));
    consume(whole, rest, std::min(run, checkpoint - whole.bytes));
    if (whole.bytes == checkpoint) checkpoints.push_back(whole.checksum);
  }
  end = at + std::ssize(bytes);
  bytes.remove_prefix(bytes.size() - std::min<size_t>(bytes.size(), sample_bytes_max));
  tail = {};
  consume(tail, bytes, sample_bytes_max);
}

result<bool> has_sample(file_content& content, int64_t at, const fingerprint::sample& expected) {
  PESSOA_TRY(const auto found, content.read_at(at, expected.bytes));
  return std::ssize(found) == expected.bytes && crc32c(as_bytes(found)) == expected.checksum;
}

// The head comes last, because an overwrite begins there.
result<bool> has_head_and_tail(file_content& content, const fingerprint& known) {
  PESSOA_TRY(const bool has_tail, has_sample(content, known.end - known.tail.bytes, known.tail));
  return has_tail ? has_sample(content, known.start, known.head) : false;
}

result<fingerprint> take_fingerprint(file_content& content, int64_t end) {
  fingerprint seen;
  for (;;) {
    PESSOA_TRY(const bool has_grown, read_more(seen, content, end));
    if (!has_grown) return seen;
  }
}

result<comparison> compare(file_content& content, const fingerprint& known) {
  using outcome = comparison::outcome;
  fingerprint seen;
  while (seen.end < known.end) {
    PESSOA_TRY(const bool has_grown, read_more(seen, content, known.end));
    if (!has_grown) {
      PESSOA_TRY(const auto later, content.find_data(seen.end));
      return comparison{later ? outcome::different : outcome::shorter, seen};
    }
    if (seen.start != known.start || !checkpoints_agree(seen, known)) return comparison{};
  }
  const bool is_equal = seen.whole.bytes == known.whole.bytes && seen.whole.checksum == known.whole.checksum;
  return comparison{is_equal ? outcome::contains : outcome::different, seen};
}

result<bool> is_prefix(file_content& part, file_content& whole, int64_t bytes_max) {
  for (int64_t at = 0, compared = 0; compared < bytes_max;) {
    PESSOA_TRY(const auto data, part.find_data(at));
    if (!data) break;
    PESSOA_TRY(const auto other_data, whole.find_data(at));
    if (data != other_data) return false;
    PESSOA_TRY(auto piece, part.read_at(*data, piece_bytes));
    // A copy may have its full size before it has its content.
    piece.resize(piece.find_last_not_of('\0') + 1);
    PESSOA_TRY(const auto other, whole.read_at(*data, std::ssize(piece)));
    if (piece.empty() || piece != other) return false;
    at = *data + std::ssize(piece);
    compared += std::ssize(piece);
  }
  return true;
}

} // namespace pessoa::connect
