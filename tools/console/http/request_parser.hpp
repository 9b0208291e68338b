// Reads one HTTP/1.1 request with Boost.Beast, which no other file includes.
//
// The head is complete before any of the body is read, so it can be checked first. Trailers are dropped.
#pragma once

#include "tools/console/http/message.hpp"

namespace pessoa::console {

class request_parser {
public:
  request_parser();
  ~request_parser();

  // Removes from `input` what it has parsed, and stops at the end of the head. Returns the refusal of a bad request.
  std::optional<response> parse(std::string& input);
  [[nodiscard]] bool has_head() const;
  [[nodiscard]] bool is_complete() const;
  request& parsed();

private:
  class beast_parser;
  std::unique_ptr<beast_parser> parser_;
};

} // namespace pessoa::console
