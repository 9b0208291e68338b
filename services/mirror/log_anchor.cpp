#include "services/mirror/log_anchor.hpp"

#include "schema/batch/record_batch.hpp"

#include <numeric>
#include <utility>

namespace pessoa::mirror {

std::optional<log_anchor> anchor_in(byte_view batches, int64_t end) {
  std::optional<log_anchor> out;
  for (;;) {
    const auto header = parse_batch_header(batches);
    if (!header || header->size() > batches.size() || (out && header->base_offset.value() >= end)) return out;
    out = log_anchor{header->last_offset().value(), header->crc, static_cast<int32_t>(header->size())};
    batches = batches.subspan(header->size());
  }
}

std::vector<bool> find_anchors(source_cluster& source, const std::vector<anchored_log>& logs) {
  std::vector<bool> found(logs.size());
  std::vector<size_t> open(logs.size());
  std::iota(open.begin(), open.end(), size_t{0});
  // An answer may lack the room for all of them.
  for (size_t before = SIZE_MAX; !open.empty() && open.size() < before;) {
    before = open.size();
    source_fetch request{.broker = logs.front().place.leader, .items = {}};
    for (const auto at : open)
      request.items.push_back(
          {.place = logs[at].place, .from = logs[at].anchor.last_offset, .bytes_max = logs[at].anchor.size});
    const auto answers = source.fetch(request);
    if (!answers) break;
    const auto asked = std::exchange(open, {});
    for (size_t i = 0; i < asked.size(); ++i) {
      const auto& answer = (*answers)[i];
      if (!answer.error && answer.batches.empty()) open.push_back(asked[i]);
      found[asked[i]] = anchor_in(answer.batches, 0) == logs[asked[i]].anchor;
    }
  }
  return found;
}

} // namespace pessoa::mirror
