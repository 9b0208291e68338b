#include "services/mirror/tail_comparison.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/stored_batches.hpp"

namespace pessoa::mirror {

namespace {

struct tail_window {
  int64_t begin = 0, end = 0;
  std::map<int64_t, uint32_t> checksums = {}; // of its records
  int32_t last_epoch = -1;
};

uint32_t record_checksum(const record_view& record) {
  uint32_t sum = crc32c(as_bytes(std::to_string(record.time.value())));
  const auto add = [&sum](const std::optional<byte_view>& part) {
    sum = crc32c(as_bytes(part ? joined(":", part->size(), ":") : "-"), sum);
    if (part) sum = crc32c(*part, sum);
  };
  add(record.key);
  add(record.value);
  for (const auto& header : record.headers) {
    add(as_bytes(header.key));
    add(header.value);
  }
  return sum;
}

result<void> add_checksums(const stored_batch& batch, tail_window& window) {
  if (batch.header.base_offset.value() >= window.end) return {};
  PESSOA_TRY(auto reader, batch_reader::open(batch.data));
  for (;;) {
    PESSOA_TRY(const auto next, reader.next());
    if (!next) return {};
    if (const auto at = next->at.value(); at >= window.begin && at < window.end)
      window.checksums[at] = record_checksum(next->record);
  }
}

client::result<tail_window> read_window(const tail_reader& read, int64_t begin, int64_t end) {
  tail_window out{begin, end};
  for (auto from = begin; from < end;) {
    PESSOA_TRY(const auto got, read(from));
    if (got.end <= from)
      return {ec::leader_not_available,
              joined("offset ", from, " cannot be compared, because no batch is returned for it")};
    for (const auto& request : got.requests) {
      PESSOA_TRY(const auto batches, split_stored_batches(request));
      for (const auto& batch : batches)
        PESSOA_CHECK(add_checksums(batch, out));
    }
    from = got.end;
    if (from == end) out.last_epoch = got.last_epoch;
  }
  return out;
}

std::optional<int64_t> first_unmatched(const tail_window& one, const tail_window& other, bool is_compacted) {
  for (const auto& [at, checksum] : one.checksums) {
    const auto found = other.checksums.find(at);
    if (found == other.checksums.end() ? !is_compacted : found->second != checksum) return at;
  }
  return std::nullopt;
}

} // namespace

client::result<tail_comparison> compare_tails(const tail_reader& copy, const tail_reader& source,
                                              int64_t start, int64_t end, bool is_compacted) {
  constexpr int64_t growth = 16, offsets_max = 65'536;
  tail_comparison out;
  for (int64_t back = first_compared_offsets, window_end = end; back <= offsets_max && window_end > start;
       back *= growth) {
    const auto begin = std::max(start, end - back);
    PESSOA_TRY(const auto ours, read_window(copy, begin, window_end));
    PESSOA_TRY(const auto theirs, read_window(source, begin, window_end));
    if (window_end == end) out.last_epoch = theirs.last_epoch;
    out.differs_at = first_unmatched(ours, theirs, is_compacted);
    if (!out.differs_at) out.differs_at = first_unmatched(theirs, ours, is_compacted);
    const auto is_shared = [&](const auto& each) { return theirs.checksums.contains(each.first); };
    if (out.differs_at || std::ranges::any_of(ours.checksums, is_shared)) break;
    window_end = begin;
  }
  return out;
}

} // namespace pessoa::mirror
