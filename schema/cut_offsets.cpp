#include "schema/cut_offsets.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_ownership.hpp"

#include <sstream>

namespace pessoa {

namespace {

constexpr std::string_view cut_word = "pessoa-cut", beyond_word = "beyond", first_word = "first";

} // namespace

std::optional<cut_note> cut_note::decode(std::string_view metadata) {
  if (!metadata.starts_with(cut_word)) return std::nullopt;
  cut_note out;
  if (metadata == cut_word) return out;
  std::istringstream words{std::string{metadata}};
  std::string mark, state;
  words >> mark >> state >> out.written_end >> out.since_ms;
  if (!words || mark != cut_word || (state != beyond_word && state != first_word)) return std::nullopt;
  out.is = state == beyond_word ? standing::beyond_cut : standing::before_first;
  return out;
}

std::string cut_note::encode() const {
  if (is == standing::at_cut) return std::string{cut_word};
  return joined(cut_word, ' ', is == standing::beyond_cut ? beyond_word : first_word, ' ', written_end, ' ',
                since_ms);
}

bool is_cut_note(std::string_view metadata) { return cut_note::decode(metadata).has_value(); }

std::string cut_group_of(std::string_view owner) {
  return joined(owner.starts_with(source_owner_prefix) ? "connect." : "", owner.substr(owner.find(' ') + 1));
}

} // namespace pessoa
