// Byte sources and a reading loop for the tests of produce's input formats.
#pragma once

#include "services/formats/record_input.hpp"

#include <algorithm>
#include <cstring>

namespace pessoa::cli::testing {

// Gives its text in pieces of at most `piece` bytes, as a pipe does.
class text_source final : public formats::byte_source {
public:
  text_source(std::string text, size_t piece) : text_(std::move(text)), piece_(piece) {}
  result<size_t> read(char* into, size_t size) override {
    auto count = std::min({size, piece_, text_.size() - at_});
    std::memcpy(into, text_.data() + at_, count);
    at_ += count;
    return count;
  }

private:
  std::string text_;
  size_t piece_;
  size_t at_ = 0;
};

// Gives `head`, `count` times `filler`, and `tail`, without holding them in memory.
class long_source final : public formats::byte_source {
public:
  long_source(std::string head, char filler, size_t count, std::string tail = {})
      : head_(std::move(head), SIZE_MAX), tail_(std::move(tail), SIZE_MAX), filler_(filler), count_(count) {}
  result<size_t> read(char* into, size_t size) override {
    if (auto count = head_.read(into, size).value(); count > 0) return count;
    auto count = std::min(size, count_ - filled_);
    if (count == 0) return tail_.read(into, size);
    std::memset(into, filler_, count);
    filled_ += count;
    return count;
  }
  [[nodiscard]] size_t filled() const { return filled_; }

private:
  text_source head_;
  text_source tail_;
  char filler_;
  size_t count_;
  size_t filled_ = 0;
};

struct input_outcome {
  std::vector<std::optional<std::string>> keys;
  std::vector<std::string> values;
  std::string warnings;
  std::string error; // empty if the input was read to its end
};

inline input_outcome read_input(std::string_view format, formats::byte_source& source,
                                const formats::input_options& options = {}) {
  formats::record_input input{formats::input_format::parse(format).value(), source, options};
  input_outcome outcome;
  while (true) {
    auto next = input.next();
    for (auto& warning : input.take_warnings())
      outcome.warnings += warning + "\n";
    if (!next) outcome.error = next.error().message;
    if (!next || !*next) return outcome;
    auto& record = (*next)->record;
    outcome.keys.push_back(record.key ? std::optional{std::string{as_text(*record.key)}} : std::nullopt);
    outcome.values.emplace_back(as_text(record.value.value()));
  }
}

} // namespace pessoa::cli::testing
