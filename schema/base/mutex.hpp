// Mutexes whose use clang checks at compile time (-Wthread-safety; the presets clang and fuzz). For g++ the
// annotations are empty.
//
//   checked_mutex mutex_;
//   offset end_ PESSOA_GUARDED_BY(mutex_);    // an access without a mutex_lock does not compile
//
// The analysis looks at one function at a time. It does not follow a reference to a guarded field, and it
// takes a lambda to run with no lock held.
#pragma once

#include <mutex>
#include <shared_mutex>

#ifdef __clang__
#  define PESSOA_LOCK_ATTRIBUTE(...) __attribute__((__VA_ARGS__))
#else
#  define PESSOA_LOCK_ATTRIBUTE(...)
#endif

// On a field.
#define PESSOA_GUARDED_BY(mutex) PESSOA_LOCK_ATTRIBUTE(guarded_by(mutex))
// On a mutex: the lock order.
#define PESSOA_ACQUIRED_BEFORE(...) PESSOA_LOCK_ATTRIBUTE(acquired_before(__VA_ARGS__))
// On a function: the caller holds these exclusively, holds them at least shared, or does not hold them.
#define PESSOA_REQUIRES(...) PESSOA_LOCK_ATTRIBUTE(requires_capability(__VA_ARGS__))
#define PESSOA_REQUIRES_SHARED(...) PESSOA_LOCK_ATTRIBUTE(requires_shared_capability(__VA_ARGS__))
#define PESSOA_EXCLUDES(...) PESSOA_LOCK_ATTRIBUTE(locks_excluded(__VA_ARGS__))

namespace pessoa {

class PESSOA_LOCK_ATTRIBUTE(capability("mutex")) checked_mutex {
  friend class mutex_lock;
  std::mutex mutex_;
};

class PESSOA_LOCK_ATTRIBUTE(scoped_lockable) mutex_lock {
public:
  explicit mutex_lock(checked_mutex& mutex) PESSOA_LOCK_ATTRIBUTE(acquire_capability(mutex))
      : lock_(mutex.mutex_) {}
  ~mutex_lock() PESSOA_LOCK_ATTRIBUTE(release_capability()) {}

private:
  std::lock_guard<std::mutex> lock_;
};

class PESSOA_LOCK_ATTRIBUTE(capability("mutex")) checked_shared_mutex {
  friend class exclusive_lock;
  friend class shared_lock;
  std::shared_mutex mutex_;
};

class PESSOA_LOCK_ATTRIBUTE(scoped_lockable) exclusive_lock {
public:
  explicit exclusive_lock(checked_shared_mutex& mutex) PESSOA_LOCK_ATTRIBUTE(acquire_capability(mutex))
      : lock_(mutex.mutex_) {}
  ~exclusive_lock() PESSOA_LOCK_ATTRIBUTE(release_capability()) {}

private:
  std::lock_guard<std::shared_mutex> lock_;
};

class PESSOA_LOCK_ATTRIBUTE(scoped_lockable) shared_lock {
public:
  explicit shared_lock(checked_shared_mutex& mutex) PESSOA_LOCK_ATTRIBUTE(acquire_shared_capability(mutex))
      : lock_(mutex.mutex_) {}
  ~shared_lock() PESSOA_LOCK_ATTRIBUTE(release_capability()) {}

private:
  std::shared_lock<std::shared_mutex> lock_;
};

} // namespace pessoa
