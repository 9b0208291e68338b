#include "client/core/key_mark.hpp"

#include "client/core/offset_notes.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <charconv>
#include <span>

namespace pessoa::client {

namespace {

constexpr std::string_view key_mark_label = " keys=", empty_key_word = "empty";

template <class Number>
bool read_positive_number(std::string_view text, Number& into) {
  const auto read = std::from_chars(text.data(), text.data() + text.size(), into);
  return read.ec == std::errc{} && read.ptr == text.data() + text.size() && into > 0;
}

} // namespace

std::optional<key_mark> key_mark::from_metadata(std::string_view metadata) {
  const auto words = split_at(find_offset_note(metadata, key_mark_label), ',');
  key_mark out;
  if (words.size() < 3 || !read_positive_number(words[0], out.end)
      || !read_positive_number(words[1], out.partitions))
    return std::nullopt;
  for (const auto& word : std::span{words}.subspan(2)) {
    if (const auto named = partitioner_named(word))
      out.fitting.add(*named);
    else if (word == empty_key_word)
      out.has_empty_key = true;
    else
      return std::nullopt;
  }
  return out;
}

void key_mark::append_to(std::string& metadata) const {
  append_offset_note(metadata, key_mark_label, joined(end, ',', partitions));
  for (const auto each : key_partitioners)
    if (fitting.contains(each)) metadata += joined(',', name_of(each));
  if (has_empty_key) metadata += joined(',', empty_key_word);
}

} // namespace pessoa::client
