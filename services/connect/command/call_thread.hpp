// The thread on which a connector's calls block.
#pragma once

#include "services/connect/runtime/context.hpp"

#include <thread>

namespace pessoa::connect {

class call_thread final : public call_queue {
public:
  call_thread();
  call_thread(const call_thread&) = delete;
  call_thread& operator=(const call_thread&) = delete;
  // Waits two seconds for the remaining calls. After that the thread is left to them, so that a silent server cannot hold up the exit.
  ~call_thread() override;

  void post(std::function<void()> call) override;

private:
  struct queue;
  std::shared_ptr<queue> queue_;
  std::thread thread_;
};

} // namespace pessoa::connect
