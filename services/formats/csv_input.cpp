#include "services/formats/csv_input.hpp"

#include "schema/remedies.hpp"
#include "services/formats/text_encoding.hpp"

#include <algorithm>
#include <chrono>

namespace pessoa::formats {

namespace {

constexpr size_t csv_read_bytes = 64 << 10;
constexpr size_t csv_sample_bytes = 1 << 20;
// A slow pipe may never fill the sample. After this time, the rows that have arrived decide.
constexpr std::chrono::milliseconds csv_sample_timeout{1000};
// All rows tell more about a column than the first ones, but a pipe may never end.
constexpr std::chrono::seconds csv_advice_delay{10};

bool begins_as_json(std::string_view text) {
  auto skip_spaces = [&] { text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size())); };
  for (char expected : {'[', '{', '"'}) {
    skip_spaces();
    if (text.starts_with(expected))
      text.remove_prefix(1);
    else if (expected != '[')
      return false;
  }
  return true;
}

} // namespace

result<void> csv_input::read_more() {
  buffer_.erase(0, std::exchange(consumed_, 0));
  auto size = buffer_.size();
  auto wanted = std::min(csv_read_bytes, csv_sample_bytes - size);
  buffer_.resize(size + wanted);
  auto count = source_.read(buffer_.data() + size, wanted);
  buffer_.resize(size + (count ? *count : 0));
  if (count) {
    ended_ = *count == 0;
    return {};
  }
  if (count.error().code != ec::invalid_argument) return count.error();
  if (table_) return csv_error(table_->next_line(), count.error().message);
  csv_parser line_counter{',', UINT64_MAX};
  std::string_view text = buffer_;
  PESSOA_CHECK(line_counter.parse_row(text, false));
  return csv_error(line_counter.line(), count.error().message);
}

// Detects the layout and converts the whole sample on trial. False if the sample needs more rows.
result<bool> csv_input::try_sample() {
  if (auto binary = describe_binary_file(buffer_, options_.wording); !binary.empty())
    return error{ec::invalid_argument, std::move(binary)};
  if (begins_as_json(buffer_))
    return error{ec::invalid_argument, "the input is JSON, not CSV; give "
                                           + remedy_text(remedy_code::format_jsonl, options_.wording) + " or "
                                           + remedy_text(remedy_code::format_json, options_.wording)};
  if (buffer_.find('\0') < 2)
    return csv_error(1, "it is not UTF-8; " + suggest_encoding(buffer_, options_.wording));
  PESSOA_TRY(auto layout, detect_csv_layout(buffer_, ended_, options_));
  csv_table trial{layout, options_};
  bool has_records = false;
  for (std::string_view text = buffer_;; has_records = true) {
    PESSOA_TRY(auto record, trial.parse_record(text, ended_));
    if (!record) break;
  }
  if (!ended_ && buffer_.size() < csv_sample_bytes && !has_records) return false;
  if (!ended_ && !trial.has_header())
    return csv_error(trial.next_line(),
                     "no header row ends within the first MiB; is a closing quote missing?");
  if (ended_ || !options_.is_checked_whole) PESSOA_CHECK(trial.check_numbers());
  layout.unnamed_columns = trial.unnamed_columns();
  table_.emplace(std::move(layout), options_);
  advice_due_ = std::chrono::steady_clock::now() + csv_advice_delay;
  return true;
}

result<void> csv_input::open_table() {
  using clock = std::chrono::steady_clock;
  PESSOA_CHECK(read_more());
  auto deadline = clock::now() + csv_sample_timeout;
  while (true) {
    auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - clock::now());
    if (ended_ || buffer_.size() == csv_sample_bytes || !source_.ready_within(std::max(left, left.zero()))) {
      PESSOA_TRY(bool opened, try_sample());
      if (opened) return {};
      deadline = clock::now() + csv_sample_timeout;
    }
    PESSOA_CHECK(read_more());
  }
}

result<std::optional<json_record>> csv_input::next() {
  if (!table_) PESSOA_CHECK(open_table());
  while (true) {
    auto text = std::string_view{buffer_}.substr(consumed_);
    auto record = table_->parse_record(text, ended_);
    consumed_ = buffer_.size() - text.size();
    if (record && !*record && ended_) {
      PESSOA_CHECK(table_->check_numbers());
      table_->warn_of_columns();
    }
    if (!record || *record || ended_) return record;
    PESSOA_CHECK(read_more());
    if (advice_due_ && std::chrono::steady_clock::now() >= *advice_due_) {
      advice_due_.reset();
      table_->warn_of_columns();
    }
  }
}

} // namespace pessoa::formats
