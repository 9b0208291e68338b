#include "simulations/workload/log_copy.hpp"

#include "client/backup/batch_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "schema/batch/stored_batches.hpp"

namespace pessoa::sim {

namespace {

using copied_log = client::result<saved_log>;

class log_copier {
public:
  log_copier(client_process& in, client::topic_info topic, int32_t partition, client::cut_partition cut)
      : process_(in), topic_(std::move(topic)), partition_(partition), cut_(std::move(cut)), log_{cut_.start},
        next_(cut_.start) {}

  kj::Promise<copied_log> go_on() {
    if (next_ >= cut_.end) return copied_log{std::move(log_)};
    auto& random = process_.of().random().workload;
    const auto bytes_max = static_cast<uint32_t>(between(random, 4000, 100'000));
    return process_.sleep(around(random, 10 * millisecond))
        .then([this, bytes_max] {
          return client::fetch_batches(*process_.core(), topic_, partition_, next_, bytes_max, cut_.open);
        })
        .then([this](client::result<client::fetched_batches> got) -> kj::Promise<copied_log> {
          if (!got)
            return got.error().code == ec::offset_out_of_range ? skip_removed() : copied_log{got.error()};
          const auto committed = client::committed_part(std::move(*got), next_);
          const auto batches = split_stored_batches(committed.data).value();
          for (const auto& batch : batches)
            take(batch);
          return go_on();
        });
  }

private:
  void take(const stored_batch& batch) {
    next_ = batch.header.next_offset().value();
    if (batch.header.base_offset.value() >= cut_.end) return;
    log_.batches.push_back(bytes::take({batch.data.begin(), batch.data.end()}));
    auto reader = batch_reader::open(batch.data).value();
    while (const auto entry = reader.next().value())
      if (entry->at.value() >= log_.start)
        log_.records[entry->at.value()] = {std::string{as_text(entry->record.key.value_or(byte_view{}))},
                                           std::string{as_text(entry->record.value.value_or(byte_view{}))}};
  }

  kj::Promise<copied_log> skip_removed() {
    return client::find_places(*process_.core(), {{{topic_.name, partition_}, client::at_start{}}})
        .then(
            [this](const client::result<std::vector<client::place_found>>& found) -> kj::Promise<copied_log> {
              if (!found) return copied_log{found.error()};
              const auto start = found->front().offset.value_or(0);
              if (start <= next_) return copied_log{ec::offset_out_of_range, "the log has lost records"};
              log_ = {start};
              next_ = start;
              return go_on();
            });
  }

  client_process& process_;
  const client::topic_info topic_;
  const int32_t partition_;
  const client::cut_partition cut_;
  saved_log log_;
  int64_t next_;
};

} // namespace

kj::Promise<copied_log> copy_log(client_process& in, const client::topic_info& topic, int32_t partition,
                                 const client::cut_partition& cut) {
  auto copier = kj::heap<log_copier>(in, topic, partition, cut);
  auto copied = copier->go_on();
  return copied.attach(kj::mv(copier));
}

} // namespace pessoa::sim
