// A consumer that lives through a loss of records, and must not skip those that take their offsets (checker
// "readers_notice_truncation"). It is paused from the loss on, so that the new records can pass its position.
#pragma once

#include "client/rpc/consumer_engine.hpp"
#include "simulations/world/client_process.hpp"

namespace pessoa::sim {

class surviving_reader {
public:
  surviving_reader(std::unique_ptr<client_process> in, client::topic_partition at, topic_id topic);
  ~surviving_reader();
  surviving_reader(const surviving_reader&) = delete;
  surviving_reader& operator=(const surviving_reader&) = delete;

  void pause();
  // Reads on, while a new consumer reads from the start.
  void resume();
  // An offset whose record only the new consumer has read.
  [[nodiscard]] std::optional<int64_t> first_missed() const;

private:
  struct reading {
    std::shared_ptr<client::consumer_engine> consumer;
    std::map<int64_t, std::string> values; // the last that was read at each offset
  };
  void begin(reading& by);
  void look(reading& by);

  std::unique_ptr<client_process> process_;
  client::topic_partition at_;
  topic_id topic_;
  reading survivor_, newcomer_;
};

} // namespace pessoa::sim
