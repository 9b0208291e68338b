// Detects that this process is a fork of the one that created an object. Threads do not survive a fork, and
// locks that they held are never released, so such objects must not be used.
#pragma once

#include "pessoa/error.hpp"

#include <atomic>
#include <cstdint>
#include <pthread.h>

namespace pessoa::client {

class home_process {
public:
  home_process() : born_(forks()) {}
  [[nodiscard]] bool left() const { return born_ != forks(); }
  // Error: invalid_argument.
  [[nodiscard]] result<void> check() const {
    if (!left()) return {};
    error why{ec::invalid_argument,
              "this process is a fork of the one that connected, and has none of its threads"};
    why.hint = "connect again in the child, or fork before connecting";
    return why;
  }

private:
  // How many forks lie between this process and the first one. Cheaper than getpid().
  static uint32_t forks() {
    static std::atomic<uint32_t> count{0};
    static const int watched = ::pthread_atfork(nullptr, nullptr, [] { ++count; });
    (void)watched;
    return count.load(std::memory_order_relaxed);
  }
  uint32_t born_;
};

// In a fork nothing that the parent's threads use can be taken apart: the child leaves it as it is.
template <class T>
void leave_behind(T&& what) {
  [[maybe_unused]] static auto* kept = new std::atomic<void*>{nullptr}; // for leak checkers
  struct left {
    std::decay_t<T> value;
    void* next;
  };
  kept->store(new left{std::forward<T>(what), kept->load()});
}

} // namespace pessoa::client
