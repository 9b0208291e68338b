#include "services/mirror/copied_batches.hpp"

#include "schema/base/joined.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/limits.hpp"
#include "services/backup/restore_requests.hpp"

#include <set>

namespace pessoa::mirror {

namespace {

// Sees each batch of an answer, in order. A transaction lasts from its first offset to its producer's next marker.
class aborted_producers {
public:
  explicit aborted_producers(std::span<const source_aborted_transaction> all) : later_(all) {}

  bool has_committed_records(const batch_header& batch) {
    for (; !later_.empty() && later_.front().first_offset <= batch.last_offset().value();
         later_ = later_.subspan(1))
      open_.insert(later_.front().producer);
    if (batch.control()) open_.erase(batch.producer.value());
    return !batch.control() && batch.record_count != 0
           && !(batch.transactional() && open_.contains(batch.producer.value()));
  }

private:
  std::span<const source_aborted_transaction> later_;
  std::set<int64_t> open_;
};

result<stored_batch> first_source_batch(byte_view batches, int64_t position) {
  constexpr size_t magic_at = 16;
  if (batches.size() > magic_at && batches[magic_at] != 2)
    return error{ec::unsupported_version, joined("the source has message format ", int{batches[magic_at]},
                                                 " at offset ", position, ", and only 2 can be stored")};
  PESSOA_TRY(const auto claimed, parse_batch_header(batches));
  if (claimed.size() > message_bytes_max)
    return error{ec::message_too_large,
                 joined("the source's batch at offset ", claimed.base_offset, " has ", claimed.size(),
                        " bytes, and at most ", message_bytes_max, " can be stored")};
  const auto data = batches.first(std::min(claimed.size(), batches.size()));
  PESSOA_TRY(const auto header, check_stored_batch(data));
  return stored_batch{header, data};
}

// Pessoa sends a marker without a producer in place of an empty batch.
bool lacks_records(const batch_header& batch) {
  if (batch.control()) return !batch.idempotent();
  return batch.record_count < batch.next_offset().value() - batch.base_offset.value();
}

backup::restore_requests requests_into(copied_batches& out) {
  return {out.end, 0, [&out](bytes request, int64_t /*end*/) {
            out.requests.push_back(std::move(request));
            return client::result<void>{};
          }};
}

client::result<void> add_committed(backup::restore_requests& requests, const stored_batch& batch,
                                   offset from) {
  if (batch.header.base_offset >= from && !batch.header.transactional()) return requests.add(batch);
  std::vector<uint8_t> changed;
  if (batch.header.base_offset < from) {
    PESSOA_TRY(changed, without_front(batch.data, from));
  } else {
    changed.assign(batch.data.begin(), batch.data.end());
  }
  detach_from_transaction(changed);
  PESSOA_TRY(const auto header, parse_batch_header(changed));
  return requests.add({header, changed});
}

client::result<void> add_lossless_gap(backup::restore_requests& requests, const batch_header& batch,
                                      offset from) {
  const auto gap = make_lossless_gap(std::max(batch.base_offset, from), batch.next_offset(), no_epoch);
  return requests.add({parse_batch_header(gap).value(), gap});
}

client::result<void> add_fetched(const source_fetched& fetched, backup::restore_requests& requests,
                                 copied_batches& out) {
  aborted_producers aborted{fetched.aborted};
  for (auto rest = fetched.batches.view(); !rest.empty();) {
    PESSOA_TRY(const auto batch, first_source_batch(rest, out.end));
    rest = rest.subspan(batch.data.size());
    const bool is_committed = aborted.has_committed_records(batch.header);
    const auto next = batch.header.next_offset().value();
    if (next <= out.end) continue;
    if (is_committed) PESSOA_CHECK(add_committed(requests, batch, offset{out.end}));
    if (!is_committed && !lacks_records(batch.header))
      PESSOA_CHECK(add_lossless_gap(requests, batch.header, offset{out.end}));
    out.has_holes |= batch.header.base_offset.value() > out.end || lacks_records(batch.header);
    out.end = next;
    out.last_epoch = batch.header.epoch.value();
  }
  return {};
}

// Most answers are a request as they are, and need no copy.
std::optional<copied_batches> as_one_request(const bytes& batches, int64_t from) {
  const auto all = split_stored_batches(batches, restored_batches_max);
  if (!all || all->empty() || all->front().header.base_offset != offset{from}) return std::nullopt;
  const auto is_plain = [](const stored_batch& batch) {
    return !batch.header.transactional() && !batch.header.control() && batch.header.record_count != 0;
  };
  if (batches.size() > overdraft_bytes_max || !std::ranges::all_of(*all, is_plain)) return std::nullopt;
  const auto& last = all->back().header;
  return copied_batches{{batches},
                        last.next_offset().value(),
                        last.epoch.value(),
                        std::ranges::any_of(*all, lacks_records, &stored_batch::header)};
}

} // namespace

client::result<copied_batches> copy_batches(const source_fetched& fetched, int64_t from) {
  if (auto unchanged = as_one_request(fetched.batches, from)) return std::move(*unchanged);
  copied_batches out{{}, from};
  auto requests = requests_into(out);
  if (const auto added = add_fetched(fetched, requests, out); out.end == from) PESSOA_CHECK(added);
  PESSOA_CHECK(requests.fill_up_to(out.end));
  PESSOA_CHECK(requests.flush());
  return out;
}

copied_batches copy_gap(int64_t from, int64_t end) {
  copied_batches out{{}, from};
  auto requests = requests_into(out);
  requests.fill_up_to(end).value();
  requests.flush().value();
  out.end = end;
  return out;
}

client::result<void> check_storable(const copied_batches& batches) {
  for (const auto& request : batches.requests) {
    PESSOA_TRY(const auto all, split_stored_batches(request));
    for (const auto& batch : all) {
      std::vector<uint8_t> scratch(batch.data.begin(), batch.data.end());
      if (const auto prepared = prepare_for_restore(scratch); !prepared)
        return {prepared.error().code,
                joined("the source's batch at offset ", batch.header.base_offset,
                       " cannot be stored: ", prepared.error().message),
                prepared.error().reason};
    }
  }
  return {};
}

} // namespace pessoa::mirror
