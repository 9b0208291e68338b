#include "simulations/workload/native_transactions.hpp"

#include "client/rpc/place_questions.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

constexpr world_time native_retry_pause = 100 * millisecond;
const std::vector<std::string> transaction_topics{kept_topic, compacted_transactions_topic, trimmed_topic};

} // namespace

void read_stable_counter(client_process& in, const std::string& group,
                         const std::function<void(int64_t)>& take) {
  in.run(client::stable_offsets(*in.core(), group, {{counter_place.topic, counter_place.partition}})
             .then([&in, group, take](const client::result<std::vector<client::group_position>>& got) {
               if (got) return take(std::max<int64_t>(got->at(0).offset, 0));
               in.after(native_retry_pause, [&in, group, take] { read_stable_counter(in, group, take); });
             }));
}

// -- the producer ---

native_transactions::~native_transactions() {
  process_.loop().enter([this] {
    transactions_.reset();
    records_.reset();
  });
}

void native_transactions::start_instance(std::function<void()> started) {
  if (records_) {
    records_->end({ec::shutting_down, "a new instance starts"});
    process_.core()->remove(records_.get());
  }
  records_ = std::make_shared<client::producer_engine>(process_.core(), process_.config());
  transactions_ = std::make_shared<client::transaction_engine>(process_.core(), records_);
  process_.core()->add(records_);
  process_.run(transactions_->start().then([this, started](const client::result<bool>& done) {
    if (done) return started();
    process_.after(native_retry_pause, [this, started] { start_instance(started); });
  }));
}

void native_transactions::read_counter(std::function<void(int64_t)> take) {
  read_stable_counter(process_, process_.config().transactional_id, take);
}

void native_transactions::run(planned_transaction& plan, next_step next) {
  process_.run(transactions_->begin().then([this, &plan, next](const client::result<bool>& begun) {
    if (!begun) return next(begun.error().category != error_category::fatal);
    if (plan.counter) {
      const client::group_position position{
          {counter_place.topic, counter_place.partition}, {}, *plan.counter};
      transactions_->add_offsets({plan.id, {}, {position}}).value();
    }
    append(plan, 0, next);
  }));
}

void native_transactions::append(planned_transaction& plan, size_t index, const next_step& next) {
  for (; index < plan.records.size(); ++index) {
    const auto& planned = plan.records[index];
    client::record_ref record;
    record.key = planned.key;
    record.value = planned.value;
    record.partition = planned.at.partition;
    const auto taken = records_->append(planned.at.topic, record,
                                        [this, &plan, index](const client::result<client::delivery>& done) {
                                          if (done) history_.stored(plan, index, done->offset);
                                        });
    if (taken) continue;
    if (taken.error().code == ec::overloaded)
      return process_.after(native_retry_pause, [this, &plan, index, next] { append(plan, index, next); });
    records_->fail_transaction(taken.error());
  }
  process_.after(plan.pause + millisecond, [this, &plan, next] { finish(plan, next); });
}

void native_transactions::finish(planned_transaction& plan, const next_step& next) {
  if (plan.ends == planned_transaction::ending::commit) return commit(plan, next);
  if (plan.ends == planned_transaction::ending::abandon) return next(false);
  process_.run(transactions_->abort().then([next](const client::result<bool>& done) {
    next(done.ok() || done.error().category != error_category::fatal);
  }));
}

void native_transactions::commit(planned_transaction& plan, const next_step& next) {
  plan.commit_sent = true;
  process_.run(
      transactions_->commit().then([this, &plan, next, repeated = std::exchange(plan.commit_in_doubt, false)](
                                       const client::result<bool>& done) {
        if (!done && done.error().in_doubt()) {
          plan.commit_in_doubt = true;
          return process_.after(native_retry_pause, [this, &plan, next] { commit(plan, next); });
        }
        const bool fenced = !done && done.error().category == error_category::fatal;
        if (done)
          history_.committed(plan, "its commit was acknowledged");
        else if (!(fenced && repeated))
          history_.aborted(plan, "its commit was refused (" + to_string(done.error()) + ")");
        next(!fenced);
      }));
}

// -- the reader ---

committed_reader::committed_reader(client_process& in, transaction_history& past, int32_t partitions)
    : process_(in), history_(past), partitions_(partitions) {}

committed_reader::~committed_reader() {
  process_.loop().enter([this] { reader_.reset(); });
}

void committed_reader::assign(size_t topic, const std::function<void()>& then) {
  if (topic == transaction_topics.size()) return then();
  const auto& name = transaction_topics[topic];
  process_.run(process_.core()->topic(name).then(
      [this, topic, then, &name](const client::result<client::known_topic>& found) {
        if (!found) return process_.after(native_retry_pause, [this, topic, then] { assign(topic, then); });
        process_.core()->follow(name);
        for (int32_t i = 0; i < partitions_; ++i)
          assigned_.emplace_back(client::topic_partition{name, i}, found->id);
        assign(topic + 1, then);
      }));
}

void committed_reader::follow() {
  assign(0, [this] { poll(); });
}

void committed_reader::read_to_end(world_time deadline, std::function<void()> done) {
  done_ = std::move(done);
  assign(0, [this, deadline] { await_stable(deadline, [this] { poll(); }); });
}

void committed_reader::await_stable(world_time deadline, const std::function<void()>& then) {
  std::vector<client::place_question> asked;
  for (const auto& [at, id] : assigned_) {
    asked.push_back({at, client::at_end{}, false});
    asked.push_back({at, client::at_end{}, true});
  }
  const bool overdue = process_.of().now() > deadline;
  process_.run(client::find_places(*process_.core(), asked)
                   .then([=, this](const client::result<std::vector<client::place_found>>& found) {
                     std::optional<std::string> open;
                     for (size_t i = 0; found && i < assigned_.size(); ++i) {
                       const auto end = found->at(2 * i).offset.value_or(0),
                                  stable = found->at(2 * i + 1).offset.value_or(0);
                       ends_[assigned_[i].first] = stable;
                       if (stable < end)
                         open = joined("a transaction is still open at offset ", stable, " of ",
                                       to_string(assigned_[i].first));
                     }
                     if (found && !open) return then();
                     if (open && overdue) return process_.of().fail(transaction_history::progress, *open);
                     process_.after(second, [=, this] { await_stable(deadline, then); });
                   }));
}

void committed_reader::take() {
  std::map<client::topic_partition, std::vector<read_record>> records;
  if (const auto got = reader_->take())
    for (const auto& record : *got) {
      const place at{std::string{record.topic}, record.partition};
      records[{at.topic, at.partition}].push_back({record.offset, std::string{record.value.value_or("")}});
      newest_[{at, std::string{record.key.value_or("")}}] = record.offset;
    }
  for (const auto& [at, id] : assigned_)
    if (const auto now = reader_->position(at).value(); now && *now != positions_[at])
      history_.read({at.topic, at.partition}, std::exchange(positions_[at], *now), *now, records[at]);
}

void committed_reader::poll() {
  if (process_.core()->stopped()) return; // a paused process runs its overdue timers while it is ended
  if (!reader_) {
    reader_ = std::make_shared<client::consumer_engine>(process_.core(), process_.config());
    process_.core()->add(reader_);
    reader_->assign(assigned_);
  }
  take();
  if (done_
      && std::ranges::all_of(ends_, [this](const auto& end) { return positions_[end.first] >= end.second; }))
    return done_();
  auto& random = process_.of().random().workload;
  if (!done_ && chance(random, 1)) {
    const auto& at = assigned_[random.below(assigned_.size())].first;
    reader_->seek(at, client::at_start{}).value();
    positions_[at] = 0;
  }
  process_.after(20 * millisecond, [this] { poll(); });
}

} // namespace pessoa::sim
