// The callbacks of the client's process(), carried out by Python. A C++ thread never takes the GIL, so the worker offers
// each request here, and waits until the Python thread has dealt with it.
#pragma once

#include "python/native/future.hpp"

#include <condition_variable>
#include <mutex>
#include <variant>

namespace pessoa::python {

class handover {
public:
  // A record to process, or a partition for which begin_at() must name an offset.
  using request = std::variant<client::consumer::task, client::topic_partition>;

  // -- the worker ---
  // Returns after resume(). After close() it discards the request.
  void offer(request offered);

  // -- Python ---
  // Ends when there is a request, at close(), and at the next call.
  future arrival();
  std::optional<request> take();

  // -- either ---
  void resume();
  void close();

private:
  void announce();

  std::mutex mutex_;
  std::condition_variable resumed_;
  // All under mutex_.
  std::optional<request> request_;
  std::shared_ptr<promised<void>> arrival_;
  bool waiting_ = false;
  bool closed_ = false;
};

} // namespace pessoa::python
