#include "protocol/queue/dead_letters.hpp"

#include "protocol/partition/producer_rules.hpp"
#include "schema/due_time.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <algorithm>
#include <array>

namespace pessoa::protocol {

namespace {

constexpr size_t intent_bytes = 1U << 20U; // exceeded by the last letter only
// A larger record does not fit into a batch beside the others of its intent.
constexpr size_t copied_bytes_max = message_bytes_max - 2 * intent_bytes;

// Kafka's texts: programs tell the two causes apart by them.
std::string cause_of_death(const open_record& record, std::string_view reason) {
  std::string out = record.status.state == delivery_state::rejected
                        ? "Offset rejected by client."
                        : "Offset delivery count exceeded the threshold.";
  if (!reason.empty()) out.append(" ").append(reason);
  return out;
}

} // namespace

void dead_letters::set_target(const topic_id& target, metadata_index known_at, open_records& records) {
  state_ = {target, known_at};
  drop_batch();
  changed(records);
}

void dead_letters::set_producer(producer_id producer, open_records& records) {
  state_.producer = producer;
  state_.sequence = 0;
  changed(records);
}

void dead_letters::cut(offset end, open_records& records) {
  if (!has_intent() || state_.intent.back() < end) return;
  std::erase_if(state_.intent, [end](offset at) { return at >= end; });
  set_producer(no_producer, records); // a shorter batch would not count as a duplicate
}

result<std::optional<offset>> dead_letters::prepare(open_records& records, batch_cache& cache, bool copies,
                                                    const letter_origin& origin, memory_account& memory) {
  copies = copies && (state_.copies || !has_intent());
  std::vector<const open_record*> dying;
  for (const auto& record : records.all())
    if (record.status.is_dying() && (added_.empty() || record.at > added_.back())
        && (!has_intent() || std::ranges::binary_search(state_.intent, record.at)))
      dying.push_back(&record);
  for (std::span rest{dying}; !rest.empty() && !is_full();) {
    const auto at = rest.front()->at;
    const bool is_copied = copies && at >= origin.log_start;
    auto* range = is_copied ? cache.find(at) : nullptr;
    if (is_copied && range == nullptr) {
      if (has_intent() || added_.empty()) return std::optional{at};
      break;
    }
    const auto before = added_.size();
    if (range == nullptr || range->is_empty())
      add_letter(*rest.front(), {}, records, origin);
    else
      PESSOA_CHECK(add_letters(*range, rest, records, origin));
    rest = rest.subspan(added_.size() - before);
  }
  if (has_intent()) {
    PESSOA_PROBE("dead_letters_repeated");
  } else {
    state_.intent = added_;
    state_.copies = copies;
    changed(records);
  }
  added_.clear();
  batch_ = builder_.finish();
  charge_ = memory.charge(batch_.size());
  return std::optional<offset>{};
}

// For those of `dying` that lie in the range: at least the first.
result<void> dead_letters::add_letters(cached_range& range, std::span<const open_record* const> dying,
                                       const open_records& records, const letter_origin& origin) {
  PESSOA_TRY(auto reader, batch_reader::open(range.stored()));
  PESSOA_TRY(auto entry, reader.next());
  for (const auto* record : dying) {
    if (record->at >= range.end || is_full()) break;
    while (entry && entry->at < record->at) {
      PESSOA_TRY(entry, reader.next());
    }
    add_letter(*record, entry && entry->at == record->at ? entry->record : record_view{}, records, origin);
  }
  return {};
}

void dead_letters::add_letter(const open_record& record, record_view letter, const open_records& records,
                              const letter_origin& origin) {
  const std::array<std::pair<std::string_view, std::string>, 7> facts{{
      {letter_header::topic, origin.topic},
      {letter_header::partition, std::to_string(origin.partition.value())},
      {letter_header::offset, std::to_string(record.at.value())},
      {letter_header::group, origin.group},
      {letter_header::deliveries, std::to_string(record.status.deliveries)},
      {letter_header::message,
       cause_of_death(record, origin.has_reasons ? records.reason_of(record.at) : std::string_view{})},
      {letter_header::series, std::to_string(origin.series)},
  }};
  // The record may be a letter of another queue.
  std::erase_if(letter.headers,
                [](const header_view& header) { return header.key.starts_with(letter_header::prefix); });
  adapt_due_headers(letter.headers, false);
  if (batch_builder::upper_bound(letter) > copied_bytes_max
      || letter.headers.size() + facts.size() > headers_per_record_max)
    letter = {};
  letter.time = origin.now;
  for (const auto& [name, value] : facts)
    letter.headers.push_back({name, as_bytes(value)});
  builder_.add(letter);
  added_.push_back(record.at);
}

bool dead_letters::is_full() const { return !has_intent() && builder_.size() >= intent_bytes; }

bytes dead_letters::batch() const {
  auto out = batch_;
  auto header = parse_batch_header(out).value();
  header.producer = state_.producer;
  header.pepoch = producer_epoch{0};
  header.base_sequence = state_.sequence;
  write_batch_header(out.data(), header);
  seal_batch(out);
  return bytes::take(std::move(out));
}

void dead_letters::written(open_records& records) {
  PESSOA_PROBE("dead_letters_written");
  records.bury(state_.intent);
  for (auto left = std::exchange(state_.intent, {}).size(); left > 0; --left)
    state_.sequence = sequence_after(state_.sequence);
  drop_batch();
}

void dead_letters::drop_batch() {
  builder_ = batch_builder{};
  added_.clear();
  batch_ = std::vector<uint8_t>{};
  charge_ = nullptr;
}

void dead_letters::changed(open_records& records) {
  records.note_change();
  required_version_ = records.version();
}

} // namespace pessoa::protocol
