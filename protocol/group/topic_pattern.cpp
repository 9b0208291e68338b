#include "protocol/group/topic_pattern.hpp"

#include "schema/topic_config.hpp"

#include <re2/re2.h>

#include <string>

namespace pessoa::protocol {

namespace {

error invalid_pattern(std::string_view text, const std::string& reason) {
  return {ec::invalid_argument, "the topic pattern " + pessoa::quoted(text) + " " + reason};
}

// RE2's message is "REASON: FRAGMENT". The fragment is the client's text, so it is cut and quoted.
std::string syntax_error_of(const RE2& compiled) {
  auto reason = compiled.error().substr(0, compiled.error().find(": "));
  std::string_view fragment = compiled.error_arg();
  if (fragment.empty() || fragment == compiled.pattern()) return reason;
  return reason + " at " + pessoa::quoted(fragment);
}

} // namespace

result<topic_pattern> topic_pattern::parse(std::string_view text) {
  if (text.size() > text_bytes_max)
    return invalid_pattern(text, "is longer than " + std::to_string(text_bytes_max)
                                     + " bytes; shorten it, or subscribe to the topics by name");
  RE2::Options options;
  options.set_encoding(RE2::Options::EncodingLatin1);
  options.set_max_mem(memory_bytes_max);
  options.set_never_capture(true);
  options.set_log_errors(false);
  auto compiled = std::make_shared<const RE2>(re2::StringPiece{text.data(), text.size()}, options);
  if (compiled->error_code() == RE2::ErrorPatternTooLarge)
    return invalid_pattern(text, "needs more than " + std::to_string(memory_bytes_max >> 10)
                                     + " KiB of memory; use * or + instead of large repetition counts");
  if (!compiled->ok())
    return invalid_pattern(text, "is not valid in RE2's syntax: " + syntax_error_of(*compiled));
  return topic_pattern{std::move(compiled)};
}

bool topic_pattern::matches(std::string_view name) const {
  return RE2::FullMatch(re2::StringPiece{name.data(), name.size()}, *compiled_);
}

} // namespace pessoa::protocol
