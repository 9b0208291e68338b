#include "simulations/workload/disturbed_restore.hpp"

#include "actors/routing.hpp"
#include "actors/transaction/delivery.hpp"
#include "client/backup/batch_calls.hpp"
#include "client/rpc/admin_calls.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/batch_filter.hpp"
#include "schema/probes.hpp"
#include "simulations/workload/log_copy.hpp"

namespace pessoa::sim {

namespace {

constexpr size_t restored_batches = 12;

class disturbed_restore {
public:
  disturbed_restore(client_process& in, const history& past, std::string name, saved_log log)
      : process_(in), past_(past), name_(std::move(name)), log_(std::move(log)) {
    log_.batches.resize(std::min(log_.batches.size(), restored_batches));
    end_ = header_of(log_.batches.size() - 1).next_offset().value();
    log_.records.erase(log_.records.lower_bound(end_), log_.records.end());
  }

  kj::Promise<void> run() {
    const client::new_topic wanted{name_, 1, 3, {{"retention.ms", "-1"}}};
    return client::begin_restore(core(), wanted, 1, {})
        .then([this](const client::result<client::topic_info>& made) -> kj::Promise<void> {
          if (!made) return kj::READY_NOW;
          topic_ = *made;
          return send(0);
        })
        .then([this] { return client::delete_topic(core(), name_).ignoreResult(); });
  }

private:
  [[nodiscard]] client::engine& core() const { return *process_.core(); }
  [[nodiscard]] batch_header header_of(size_t index) const {
    return parse_batch_header(log_.batches[index]).value();
  }

  void fail(const std::string& what) const {
    if (!past_.any_damaged()) process_.of().fail(backup_check::exclusive, "topic " + name_ + ": " + what);
  }

  // As from a coordinator of an earlier release, which admits a topic that is being restored.
  void send_marker() const {
    constexpr producer_id intruder{1'000'000'000};
    const partition_key key{topic_id{parse_uuid(topic_.id).value()}, partition_id{0}};
    const peer::write_markers markers{{{intruder, producer_epoch{0}, 1, false}}};
    for (auto& node : process_.of().nodes())
      if (node.ready() && !node.life()->paused())
        actors::deliver_transaction_message(*node.environment(),
                                            {key, intruder, markers, no_epoch, peer::epoch_max});
  }

  kj::Promise<void> send(size_t index) {
    if (index == log_.batches.size()) return send_other_batch();
    if (index == log_.batches.size() / 2) send_marker();
    return client::restore_batches(core(), topic_, 0, log_.batches[index])
        .then([this, index](const client::result<bool>& sent) -> kj::Promise<void> {
          if (sent) return send(index + 1);
          if (sent.error().code == ec::invalid_record)
            fail("a saved batch was refused: " + sent.error().message);
          return kj::READY_NOW;
        });
  }

  // A gap in place of a batch with records.
  kj::Promise<void> send_other_batch() {
    for (size_t i = 0; i < log_.batches.size(); ++i) {
      const auto header = header_of(i);
      if (header.record_count == 0) continue;
      const auto gap = bytes::take(make_gap(header.base_offset, header.next_offset(), no_epoch));
      return client::restore_batches(core(), topic_, 0, gap)
          .then([this, header](const client::result<bool>& sent) {
            if (sent)
              fail(joined("another batch at offset ", header.base_offset, " was taken for a repetition"));
            return finish();
          });
    }
    return finish();
  }

  kj::Promise<void> finish() {
    return client::finish_restore(core(), topic_)
        .then([this](const client::result<bool>& done) -> kj::Promise<void> {
          if (!done) return kj::READY_NOW;
          return copy_log(process_, topic_, 0, {0, end_}).then([this](const client::result<saved_log>& read) {
            if (!read) return;
            PESSOA_PROBE("restore_compared");
            if (read->records != log_.records)
              fail(joined("it has ", read->records.size(), " records for the ", log_.records.size(),
                          " saved ones, or others"));
          });
        });
  }

  client_process& process_;
  const history& past_;
  const std::string name_;
  saved_log log_;
  int64_t end_ = 0;
  client::topic_info topic_;
};

} // namespace

kj::Promise<void> restore_disturbed(client_process& in, const history& past, const std::string& name,
                                    saved_log log) {
  if (log.batches.empty()) return kj::READY_NOW;
  auto restore = kj::heap<disturbed_restore>(in, past, name, std::move(log));
  auto done = restore->run();
  return done.attach(kj::mv(restore));
}

} // namespace pessoa::sim
