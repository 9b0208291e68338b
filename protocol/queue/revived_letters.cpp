#include "protocol/queue/revived_letters.hpp"

#include "schema/batch/record_batch.hpp"
#include "schema/limits.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::protocol {

namespace {

std::string_view letter_text(const record_view& letter, std::string_view header) {
  const auto found = std::ranges::find(letter.headers, header, &header_view::key);
  return found != letter.headers.end() && found->value ? as_text(*found->value) : std::string_view{};
}

// -1: it is missing, or no such number.
template <class Number>
Number letter_number(const record_view& letter, std::string_view header) {
  const auto digits = letter_text(letter, header);
  Number out = -1;
  const auto* end = digits.data() + digits.size();
  return std::from_chars(digits.data(), end, out).ptr == end ? out : -1;
}

result<void> add_letters_of_batch(byte_view batch, offset from, std::string_view queue,
                                  peer::letters_listed& out) {
  PESSOA_TRY(auto reader, batch_reader::open(batch));
  while (out.letters.size() < peer::letters_listed::letters_max) {
    PESSOA_TRY(const auto entry, reader.next());
    if (!entry) break;
    const auto& letter = entry->record;
    const auto topic = letter_text(letter, letter_header::topic);
    if (entry->at < from || letter_text(letter, letter_header::group) != queue
        || topic.size() > topic_name_bytes_max)
      continue;
    out.letters.push_back({entry->at, std::string{topic},
                           partition_id{letter_number<int32_t>(letter, letter_header::partition)},
                           offset{letter_number<int64_t>(letter, letter_header::offset)},
                           letter_number<int64_t>(letter, letter_header::series)});
  }
  return {};
}

// The ranges of letters that the seek delivers again. Each begins behind the last letter that stays dead.
std::vector<letter_range> revived_ranges(const std::vector<unretried_letters::letter>& dead,
                                         offset position) {
  std::vector<letter_range> out;
  offset begin{0};
  for (const auto& [at, record] : dead)
    if (record < position)
      begin = at + 1;
    else if (!out.empty() && out.back().begin == begin)
      out.back().end = at + 1;
    else
      out.push_back({begin, at + 1});
  return out;
}

} // namespace

result<void> revive_letters(queue_progress& progress, offset position, const unretried_letters& letters) {
  for (const auto& [topic, read] : letters.by_topic) {
    auto dead = read;
    std::erase_if(
        dead, [&, id = topic](const auto& letter) { return progress.retries.has_retried(id, letter.at); });
    for (const auto range : revived_ranges(dead, position)) {
      if (!progress.retries.has_room(topic, range))
        return {ec::invalid_argument,
                "the seek would deliver dead jobs again whose letters lie between too many that stay dead: "
                "first retry or discard the dead jobs"};
      progress.retries.add(topic, range);
    }
    // The records of the intent are not counted yet.
    const auto revived = std::ranges::count_if(dead, [&](const auto& letter) {
      return letter.record >= position && !std::ranges::binary_search(progress.letters.intent, letter.record);
    });
    progress.dead = std::max<int64_t>(progress.dead - revived, 0);
  }
  return {};
}

result<peer::letters_listed> list_letters_in(byte_view batches, letter_range read, std::string_view queue) {
  peer::letters_listed out{{}, read.end};
  while (!batches.empty()) {
    PESSOA_TRY(const auto header, parse_batch_header(batches));
    if (header.size() > batches.size())
      return error{ec::corrupt_message, "a batch of dead letters is cut off"};
    if (!header.control() && header.record_count > 0)
      PESSOA_CHECK(add_letters_of_batch(batches.first(header.size()), read.begin, queue, out));
    if (out.letters.size() == peer::letters_listed::letters_max) {
      out.next = out.letters.back().at + 1;
      break;
    }
    batches = batches.subspan(header.size());
  }
  return out;
}

} // namespace pessoa::protocol
