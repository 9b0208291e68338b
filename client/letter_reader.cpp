#include "client/letter_reader.hpp"

#include "client/cluster_state.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::client {

std::string_view found_letter::text_in(std::string_view header) const {
  const auto found = std::find_if(letter.headers.begin(), letter.headers.end(),
                                  [header](const header_ref& each) { return each.key == header; });
  return found != letter.headers.end() ? found->value.value_or("") : "";
}

int64_t found_letter::number_in(std::string_view header) const {
  const auto digits = text_in(header);
  int64_t out = -1;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), out);
  return parsed.ptr == digits.data() + digits.size() ? out : -1;
}

result<scan> open_uncommitted_scan(const cluster& on) {
  scan_options options{on_deleted::skip};
  options.settings["isolation.level"] = "read_uncommitted";
  return scan::open(on, std::move(options));
}

result<letter_reader> letter_reader::open(const cluster& on, const std::string& queue) {
  PESSOA_TRY(const auto before, read_stored_queue(on, queue));
  const auto target = before.described.chosen_config.find(dead_letter_topic_setting);
  if (target == before.described.chosen_config.end()) {
    error why{ec::invalid_config, "queue " + pessoa::quoted(queue) + " has no dead-letter topic"};
    why.hint =
        joined("set ", dead_letter_topic_setting, " for later deaths; a seek delivers earlier records again");
    return why;
  }
  const auto known =
      on.internals()->wait<known_topic>([name = target->second](engine& core) { return core.topic(name); });
  PESSOA_TRY(auto source, open_uncommitted_scan(on));
  letter_reader out{on, std::move(source)};
  out.topic_ = target->second;
  // The topic may be created only with the first letter.
  if (!known && known.error().code == ec::unknown_topic && before.described.counts().dead == 0) {
    out.range_ = {0, 0};
    out.stored_ = before;
    return out;
  }
  PESSOA_CHECK(known);
  out.id_ = known->id;
  PESSOA_TRY(out.range_, out.source_.source().offsets({out.topic_, 0}));
  // The progress is read after the end of the letters, so it has the series of each of them.
  PESSOA_TRY(out.stored_, read_stored_queue(on, queue));
  return out;
}

int64_t letter_reader::first_dead() const {
  if (stored_.described.hidden_topics > 0) return range_.start;
  std::optional<int64_t> lowest_mark;
  for (const auto& [name, each] : stored_.topics)
    for (const auto& [index, progress] : each.progress)
      if (const auto mark = progress.retries.mark_in(id_).value(); progress.retries.series != 0)
        lowest_mark = std::min(lowest_mark.value_or(mark), mark);
  return std::max(range_.start, lowest_mark.value_or(0));
}

result<void> letter_reader::read(offset_range offsets,
                                 const std::function<result<bool>(const found_letter&)>& visit) {
  offsets = {std::max(offsets.start, range_.start), std::min(offsets.end, range_.end)};
  if (offsets.start >= offsets.end) return {};
  PESSOA_CHECK(source_.add({{{topic_, 0}, offsets}}));
  PESSOA_CHECK(source_.visit([&](const topic_partition&, const received& letter) -> result<bool> {
    found_letter found{letter, {}};
    if (found.text_in(letter_header::group) != queue().name) return true;
    const auto index = found.number_in(letter_header::partition);
    found.at = {std::string{found.text_in(letter_header::topic)},
                index == static_cast<int32_t>(index) ? static_cast<int32_t>(index) : -1};
    found.record = found.number_in(letter_header::offset);
    found.series = found.number_in(letter_header::series);
    found.status = status_of(found);
    return visit(found);
  }));
  for (const auto& each : source_.take_omissions())
    deleted_ += each.missing.end - each.missing.start;
  return {};
}

letter_status letter_reader::status_of(const found_letter& found) {
  const auto known = stored_.topics.find(found.at.topic);
  if (known == stored_.topics.end()) {
    if (stored_.described.hidden_topics == 0) return letter_status::foreign;
    const auto [denial, is_new] = denials_.try_emplace(found.at.topic);
    if (is_new)
      if (const auto seen = cluster_.topic(found.at.topic); !seen && seen.error().code == ec::topic_denied)
        denial->second = seen.error();
    return denial->second ? letter_status::hidden : letter_status::foreign;
  }
  const auto progress = known->second.progress.find(found.at.partition);
  if (progress == known->second.progress.end() || found.record < 0
      || found.series != progress->second.retries.series)
    return letter_status::foreign;
  return progress->second.retries.has_retried(id_, offset{found.letter.offset}) ? letter_status::retried
                                                                                : letter_status::dead;
}

} // namespace pessoa::client
