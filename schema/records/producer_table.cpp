#include "schema/records/producer_table.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"
#include "schema/batch/timestamps_checksum.hpp"

#include <algorithm>

namespace pessoa {

namespace {

// The snapshot, little-endian (docs/internals/formats/producer-snapshot.md): a head, the entries in order of id, a CRC
// of all that.
constexpr uint32_t snapshot_magic = 0x44525050; // "PPRD"
constexpr uint16_t snapshot_version = 3, version_without_fingerprints = 2, version_without_transactions = 1;
constexpr size_t head_bytes = 4 + 2 + 2 + 4;      // magic, version, zero, number of producers
constexpr size_t entry_bytes = 8 + 2 + 1 + 1 + 8; // id, epoch, number of batches, zero, last used
constexpr size_t batch_bytes = 4 + 4 + 8 + 8 + 8; // sequences, offsets, time
constexpr size_t crc_bytes = 4;

template <class T>
void put(std::vector<uint8_t>& out, T x) {
  uint8_t raw[sizeof(T)];
  store_le(raw, x);
  out.insert(out.end(), raw, raw + sizeof(T));
}

template <class T>
T take(byte_view& from) {
  T x = load_le<T>(from.data());
  from = from.subspan(sizeof(T));
  return x;
}

error damaged(std::string_view what) { return {ec::corrupt_data, "producer snapshot: " + std::string{what}}; }

// The records a batch covers, by its sequences; they wrap after 2^31-1.
int64_t sequences(const producer_batch& b) {
  return (static_cast<int64_t>(b.last_sequence) - b.first_sequence + (int64_t{1} << 31)) % (int64_t{1} << 31)
         + 1;
}

bool has_fingerprints(const std::map<producer_id, producer_entry>& entries) {
  return std::ranges::any_of(entries, [](const auto& each) {
    return std::ranges::any_of(each.second.batches, [](const auto& batch) { return batch.fingerprint != 0; });
  });
}

result<producer_entry> take_entry(byte_view& from, producer_id& id, bool with_fingerprints) {
  producer_entry entry;
  id = producer_id{take<int64_t>(from)};
  entry.epoch = producer_epoch{take<int16_t>(from)};
  entry.count = take<uint8_t>(from);
  auto zero = take<uint8_t>(from);
  entry.last_used = timestamp{take<int64_t>(from)};
  if (id < producer_id{0} || entry.epoch < producer_epoch{0} || zero != 0)
    return damaged("an entry is out of its range");
  if (entry.count == 0 || entry.count > producer_entry::batches_max)
    return damaged("an entry has " + std::to_string(entry.count) + " batches");
  if (from.size() < entry.count * (batch_bytes + (with_fingerprints ? sizeof(uint32_t) : 0)))
    return damaged("cut off in an entry");
  offset previous{-1};
  for (size_t i = 0; i < entry.count; ++i) {
    auto& b = entry.batches[i];
    b.first_sequence = take<int32_t>(from);
    b.last_sequence = take<int32_t>(from);
    b.first_offset = offset{take<int64_t>(from)};
    b.last_offset = offset{take<int64_t>(from)};
    b.time = timestamp{take<int64_t>(from)};
    if (with_fingerprints) b.fingerprint = take<uint32_t>(from);
    if (b.first_sequence < 0 || b.last_sequence < 0 || b.first_offset <= previous
        || b.last_offset < b.first_offset || b.last_offset - b.first_offset != sequences(b) - 1
        || b.time < no_timestamp)
      return damaged("a batch contradicts itself or its neighbour");
    previous = b.last_offset;
  }
  return entry;
}

// Of uses, the newest first: how many are within the age.
size_t count_young(const std::vector<std::pair<timestamp, producer_id>>& uses, timestamp now,
                   producer_expiry limits) {
  size_t count = 0;
  auto age = static_cast<uint64_t>(limits.unused_ms);
  auto later = now - limits.unused_ms;
  for (const auto& [used, id] : uses) {
    // Unsigned: a snapshot may hold any two times.
    if (used < later)
      age += std::min(static_cast<uint64_t>(later.value()) - static_cast<uint64_t>(used.value()),
                      static_cast<uint64_t>(limits.gap_max_ms));
    later = std::min(later, used);
    if (age > static_cast<uint64_t>(limits.age_ms)) break;
    ++count;
  }
  return count;
}

} // namespace

uint32_t batch_fingerprint(const batch_header& header) {
  return header.crc ^ timestamps_checksum(header, header.log_append_time());
}

const producer_batch& producer_entry::newest() const {
  PESSOA_ASSERT(count > 0 && count <= batches_max, +count);
  return batches[count - 1u];
}

void producer_table::apply(const batch_header& header, timestamp now,
                           const std::optional<transaction_marker>& marker) {
  if (marker) transactions_.add_marker(*marker, header.base_offset, now);
  if (const auto ended = marker ? entries_.find(marker->producer) : entries_.end(); ended != entries_.end())
    for (auto& batch : ended->second.batches)
      if (batch.last_offset < header.base_offset) batch.fingerprint = 0;
  if (!header.idempotent() || header.control()) return;
  auto& entry = entries_[header.producer];
  if (entry.count > 0 && header.base_offset <= entry.newest().last_offset) return;
  if (header.transactional())
    transactions_.add_batch(header.producer, header.pepoch, header.base_offset, now);
  if (entry.epoch != header.pepoch) {
    entry.epoch = header.pepoch;
    entry.count = 0;
    entry.batches = {};
  }
  if (entry.count == producer_entry::batches_max) {
    std::move(entry.batches.begin() + 1, entry.batches.end(), entry.batches.begin());
    --entry.count;
  }
  entry.batches[entry.count++] = {header.base_sequence,
                                  header.last_sequence(),
                                  header.base_offset,
                                  header.last_offset(),
                                  header.log_append_time() ? header.max_timestamp : no_timestamp,
                                  header.transactional() ? batch_fingerprint(header) : 0};
  entry.last_used = now;
}

const producer_entry* producer_table::find(producer_id id) const {
  auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

std::vector<std::pair<timestamp, producer_id>> producer_table::uses() const {
  std::vector<std::pair<timestamp, producer_id>> out;
  out.reserve(entries_.size());
  for (auto& [id, entry] : entries_)
    out.emplace_back(entry.last_used, id);
  return out;
}

size_t producer_table::expire(timestamp now, producer_expiry limits, size_t producers_max) {
  transactions_.expire(transactions_.expiry_cutoff(now, limits.age_ms, producers_max));
  auto by_use = uses();
  std::sort(by_use.rbegin(), by_use.rend());
  const auto recent = count_young(by_use, now, producer_expiry::after(recent_ms, limits.unused_ms));
  const auto kept = std::min(count_young(by_use, now, limits), std::max(producers_max, recent));
  for (size_t i = kept; i < by_use.size(); ++i)
    entries_.erase(by_use[i].second);
  return by_use.size() - kept;
}

size_t producer_table::crop(size_t producers_max) {
  if (entries_.size() <= producers_max) return 0;
  auto by_use = uses();
  auto excess = entries_.size() - producers_max;
  std::nth_element(by_use.begin(), by_use.begin() + static_cast<std::ptrdiff_t>(excess) - 1, by_use.end());
  for (size_t i = 0; i < excess; ++i)
    entries_.erase(by_use[i].second);
  return excess;
}

bool producer_table::truncate(offset end) {
  bool whole = transactions_.is_blank();
  for (auto item = entries_.begin(); item != entries_.end();) {
    auto& entry = item->second;
    bool was_full = entry.count == producer_entry::batches_max;
    bool cut = false;
    while (entry.count > 0 && entry.newest().last_offset >= end) {
      entry.batches[--entry.count] = {};
      cut = true;
    }
    // A full entry may have pushed out older batches; an empty one may have forgotten an older epoch.
    if (cut && (was_full || entry.count == 0)) whole = false;
    item = entry.count == 0 ? entries_.erase(item) : std::next(item);
  }
  return whole;
}

producer_table producer_table::below(offset start) const {
  producer_table out;
  for (auto [id, entry] : entries_) {
    // A log needs the rest of a transactional batch that it begins in, for the aborted range.
    const bool is_transactional = transactions_.find(id) != nullptr;
    while (entry.count > 0
           && (is_transactional ? entry.newest().last_offset : entry.newest().first_offset) >= start)
      entry.batches[--entry.count] = {};
    if (entry.count > 0) out.entries_.emplace_hint(out.entries_.end(), id, entry);
  }
  return out;
}

std::vector<uint8_t> producer_table::encode() const {
  const bool with_fingerprints = has_fingerprints(entries_);
  const auto version = with_fingerprints          ? snapshot_version
                       : transactions_.is_blank() ? version_without_transactions
                                                  : version_without_fingerprints;
  std::vector<uint8_t> out;
  out.reserve(head_bytes + entries_.size() * (entry_bytes + producer_entry::batches_max * batch_bytes)
              + crc_bytes);
  put(out, snapshot_magic);
  put(out, version);
  put(out, uint16_t{0});
  put(out, static_cast<uint32_t>(entries_.size()));
  for (auto& [id, entry] : entries_) {
    put(out, id.value());
    put(out, entry.epoch.value());
    put(out, entry.count);
    put(out, uint8_t{0});
    put(out, entry.last_used.value());
    for (size_t i = 0; i < entry.count; ++i) {
      auto& b = entry.batches[i];
      put(out, b.first_sequence);
      put(out, b.last_sequence);
      put(out, b.first_offset.value());
      put(out, b.last_offset.value());
      put(out, b.time.value());
      if (with_fingerprints) put(out, b.fingerprint);
    }
  }
  if (version != version_without_transactions) {
    const auto table = transactions_.encode();
    out.insert(out.end(), table.begin(), table.end());
  }
  put(out, crc32c(out));
  return out;
}

result<producer_table> producer_table::decode(byte_view data) {
  if (data.size() < head_bytes + crc_bytes) return damaged("only " + std::to_string(data.size()) + " bytes");
  if (load_le<uint32_t>(data.data()) != snapshot_magic) return damaged("not one");
  auto version = load_le<uint16_t>(data.data() + 4);
  if (version > snapshot_version)
    return error{ec::unsupported_version, "producer snapshot: version " + std::to_string(version)
                                              + " is newer than " + std::to_string(snapshot_version)};
  auto body = data.first(data.size() - crc_bytes);
  if (load_le<uint32_t>(data.data() + body.size()) != crc32c(body)) return damaged("its CRC does not match");
  if (version < version_without_transactions || load_le<uint16_t>(data.data() + 6) != 0)
    return damaged("its header is wrong");

  auto count = load_le<uint32_t>(data.data() + 8);
  auto rest = body.subspan(head_bytes);
  producer_table table;
  for (uint32_t i = 0; i < count; ++i) {
    if (rest.size() < entry_bytes) return damaged("cut off in an entry");
    producer_id id;
    PESSOA_TRY(auto entry, take_entry(rest, id, version == snapshot_version));
    if (!table.entries_.empty() && id <= table.entries_.rbegin()->first)
      return damaged("producers out of order");
    table.entries_.emplace_hint(table.entries_.end(), id, entry);
  }
  if (version == snapshot_version && !has_fingerprints(table.entries_))
    return damaged("it lacks fingerprints");
  if (version != version_without_transactions) {
    PESSOA_TRY(table.transactions_, transaction_table::decode(rest));
    if ((version == version_without_fingerprints && table.transactions_.is_blank())
        || !same_bytes(table.transactions_.encode(), rest))
      return damaged("its transaction table has another encoding");
    rest = {};
  }
  if (!rest.empty()) return damaged(std::to_string(rest.size()) + " bytes are left over");
  return table;
}

} // namespace pessoa
