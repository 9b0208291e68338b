#include "simulations/workload/writer.hpp"

#include "client/rpc/wire_words.hpp"

namespace pessoa::sim {

writer::writer(client_process& in, history& past, std::string name, writer_options options)
    : process_(in), history_(past), name_(std::move(name)), options_(std::move(options)) {}

writer::~writer() {
  process_.loop().enter([this] { end_producer(); });
}

void writer::end_producer() {
  if (!producer_) return;
  producer_->end({ec::shutting_down, "the workload is over"});
  process_.core()->remove(producer_.get());
  producer_.reset();
}

void writer::start() {
  start_producer();
  begin();
}

void writer::start_producer() {
  auto made = std::make_shared<client::producer_engine>(process_.core(), process_.config());
  process_.core()->add(made);
  made->start([this, made](client::result<void> started) {
    if (started.ok()) {
      producer_ = made;
      return;
    }
    made->end(started.error());
    process_.core()->remove(made.get());
    if (!stopped_) process_.after(200 * millisecond, [this] { start_producer(); });
  });
}

void writer::begin() {
  if (stopped_) return;
  const auto pause =
      options_.is_steady ? options_.pause_mean : around(process_.of().random().workload, options_.pause_mean);
  process_.after(pause, [this] {
    renew();
    if (producer_ && !(options_.pauses && options_.pauses())) burst();
    begin();
  });
}

void writer::burst() {
  auto count = between(process_.of().random().workload, 1, options_.burst_max);
  for (int64_t i = 0; i < count && !stopped_; ++i)
    send_one();
  if (process_.of().random().workload.below(1000) < options_.id_per_mille) ask_for_id();
}

void writer::renew() {
  if (!producer_ || open_ > 0 || stopped_
      || process_.of().random().workload.below(1000) >= options_.renew_per_mille)
    return;
  end_producer();
  start_producer();
}

void writer::ask_for_id() {
  auto asking = process_.core()->ask<int64_t>(
      "getting a producer id", client::engine::repeat::always, [](client::link& at) {
        auto call = at.session().producerRequest();
        call.setIdempotent(true);
        return call.send().then(
            [](capnp::Response<wire::Session::ProducerResults>&& answer) -> client::result<int64_t> {
              if (answer.hasError()) return client::error_of(answer.getError());
              return answer.getProducerId();
            });
      });
  process_.run(asking.then([this](client::result<int64_t> id) {
    if (id.ok()) history_.id_given(*id);
  }));
}

void writer::send_one() {
  auto& random = process_.of().random().workload;
  auto& topic = options_.topics[random.below(options_.topics.size())];
  auto name = name_ + "-" + std::to_string(next_++) + "-";
  name.append(static_cast<size_t>(options_.is_steady ? options_.padding_max / 2
                                                     : between(random, 0, options_.padding_max)),
              static_cast<char>('a' + next_ % 26));
  client::record_ref record;
  record.value = name;
  // Known to the history first: with a fast answer the callback may come before append() returns.
  place to{topic, -1};
  auto accepted = std::make_shared<bool>(false);
  bool patient = process_.config().delivery_timeout >= std::chrono::minutes{1};
  history_.sent(name, to, options_.idempotent, patient);
  ++open_;
  auto done =
      producer_->append(topic, record, [this, name, topic](const client::result<client::delivery>& outcome) {
        --open_;
        if (outcome.ok())
          history_.acknowledged(name, {topic, outcome->partition}, outcome->offset);
        else
          history_.failed(name, outcome.error());
      });
  if (done.ok()) return history_.taken(name);
  --open_;
  history_.turned_away(name, done.error());
}

} // namespace pessoa::sim
