#include "simulations/workload/trimmed_log.hpp"

#include "client/rpc/admin_calls.hpp"

namespace pessoa::sim {

trimmed_log::~trimmed_log() {
  process_.loop().enter([this] { producer_.reset(); });
}

void trimmed_log::start() {
  producer_ = std::make_shared<client::producer_engine>(process_.core(), process_.config());
  process_.core()->add(producer_);
  producer_->start([this](const client::result<void>& started) {
    if (stopped_) return;
    if (started) {
      write();
      return trim();
    }
    process_.after(200 * millisecond, [this, why = started.error()] {
      producer_->end(why);
      process_.core()->remove(producer_.get());
      start();
    });
  });
}

void trimmed_log::write() {
  if (stopped_) return;
  const auto value = "entry" + std::to_string(++sent_);
  client::record_ref record;
  record.value = value;
  record.partition = 0;
  // A record that is refused is not missed.
  static_cast<void>(
      producer_->append(topic, record, [this, value](const client::result<client::delivery>& done) {
        if (done && done->offset >= 0) acknowledged_[done->offset] = value;
      }));
  process_.after(around(process_.of().random().workload, 100 * millisecond), [this] { write(); });
}

void trimmed_log::trim() {
  constexpr int64_t kept_records = 3;
  if (stopped_) return;
  if (!acknowledged_.empty())
    deletions_asked_ = std::max(deletions_asked_, acknowledged_.rbegin()->first - kept_records);
  process_.run(client::delete_records(*process_.core(), {topic, 0}, deletions_asked_)
                   .then([this](const client::result<int64_t>& /*start*/) {
                     process_.after(around(process_.of().random().workload, 700 * millisecond),
                                    [this] { trim(); });
                   }));
}

} // namespace pessoa::sim
