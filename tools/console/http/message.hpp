// HTTP requests and responses as values, and the JSON form of errors.
#pragma once

#include "pessoa/error.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace pessoa::console {

inline constexpr size_t body_bytes_max = 16U << 20U;

struct request {
  std::string method;
  std::string path;                              // still percent-encoded
  std::multimap<std::string, std::string> query; // decoded
  std::map<std::string, std::string> headers;    // names in lower case
  std::string body;
  std::optional<size_t> body_bytes; // as announced; none if the body is chunked
  bool keep_alive = false;
  std::string local_address; // that the caller has reached
  bool encrypted = false;
  // Set when the caller has gone, so that long work can stop.
  std::shared_ptr<std::atomic<bool>> cancelled = std::make_shared<std::atomic<bool>>(false);

  [[nodiscard]] std::string header(const std::string& name) const; // empty if there is none
  [[nodiscard]] std::string media_type() const;                    // of the body, without parameters
};

// Blocks until the piece is written. False: the caller has gone.
using body_writer = std::function<bool(std::string piece)>;

// A body that has no end of its own, and needs no thread while it waits.
class subscription {
public:
  struct piece {
    enum class sequel : uint8_t { more, complete, incomplete };
    std::string bytes;
    sequel then = sequel::more;
    std::shared_ptr<void> charge = {}; // is held until the bytes are written
  };

  virtual ~subscription() = default;
  // Does not block. Calls `deliver` once, on another thread, unless the subscription is destroyed first.
  virtual void request_piece(std::function<void(piece)> deliver) = 0;
};
inline constexpr size_t subscriptions_max = 10'000;

struct error_text {
  std::string message, hint;
};

struct response {
  int status = 200;
  std::string body = {};
  std::string content_type = "application/json";
  std::map<std::string, std::string> headers = {};
  // Instead of `body`; runs on a thread of its own. If it returns false, the caller sees an incomplete body.
  std::function<bool(const body_writer&)> stream = {};
  std::optional<error_text> failure = {};  // of an error_response()
  std::shared_ptr<subscription> feed = {}; // instead of `body` and `stream`
};

// With the headers that every response has. A streamed body follows in chunks.
std::string response_head(const response& of, bool keep_alive);

int http_status_of(ec code);
// {"error":{"name","message","hint","reason"}}
response error_response(const client::error& why);
response error_response(int status, ec code, std::string message, std::string hint, error_reason reason = {});

} // namespace pessoa::console
