#include "simulations/workload/key_clients.hpp"

#include "client/rpc/admin_calls.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::sim {

namespace {

constexpr size_t account_keys = 6;
constexpr world_time account_pause = 250 * millisecond;

std::string account_key(size_t number) { return joined("account", number); }

} // namespace

key_clients::key_clients(world& of)
    : world_(of), is_compacted_(chance(of.random().knobs, 50)),
      is_indexed_later_(chance(of.random().knobs, 25)) {}

void key_clients::suit_index(std::map<std::string, std::string>& settings, bool is_compacted) {
  std::erase_if(settings, [](const auto& each) {
    return each.first.starts_with("local.retention.") || each.first.starts_with("flush.")
           || each.first.starts_with("retention.");
  });
  for (const auto* key : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"})
    settings[key] = std::to_string(INT64_MAX);
  if (is_compacted) {
    settings["segment.ms"] = "1000";
    settings["min.cleanable.dirty.ratio"] = "0.1";
    settings["delete.retention.ms"] = "3000";
  }
}

void key_clients::adjust_topic(std::map<std::string, std::string>& settings) const {
  suit_index(settings, is_compacted_);
  settings["retention.ms"] = "-1";
  settings["cleanup.policy"] = is_compacted_ ? "compact" : "delete";
  if (is_indexed_later_)
    settings.erase("remote.storage.enable");
  else
    settings["index.keys"] = "true";
}

void key_clients::start(int32_t clients, const process_maker& add_process) {
  for (int32_t i = 1; i <= clients; ++i) {
    auto& who = readers_.emplace_back(reader{&add_process(joined("key client ", i), {})});
    who.in->connect([this, &who] { open_topic(who); });
  }
  const std::map<std::string, std::string> synced{{"acks", "all"}, {"enable.idempotence", "true"}};
  auto in_transactions = synced;
  in_transactions.insert({{"transactional.id", topic}, {"transaction.timeout.ms", "4000"}});
  plain_.in = &add_process("account writer", synced);
  transactional_.in = &add_process("account transactor", in_transactions);
  transactional_.in->connect([this] { start_writer(transactional_); });
  plain_.in->connect([this] {
    start_writer(plain_);
    if (is_indexed_later_) plain_.in->after(3 * second, [this] { turn_index_on(*plain_.in); });
  });
}

std::optional<std::string> key_clients::open() const {
  for (const auto& who : readers_)
    if (who.last_reads <= account_keys && !is_evicted_) return who.in->name() + " has not read all keys";
  if (!plain_.is_done || !transactional_.is_done) return "a writer of the accounts waits";
  return std::nullopt;
}

void key_clients::end() {
  for (auto* who : {&plain_, &transactional_})
    if (who->in != nullptr) who->in->loop().enter([who] { *who = {}; });
  for (auto& [key, operations] : std::exchange(keys_, {}))
    if (const auto broken = operations.judge())
      return world_.fail(broken->check, joined("key ", key, ' ', broken->what));
}

std::string key_clients::draw_key() const { return account_key(random().below(account_keys)); }

std::optional<std::string> key_clients::draw_value() {
  return chance(random(), 8) ? std::nullopt : std::optional{joined("value", ++moment_)};
}

void key_clients::later(client_process& in, std::function<void()> work) const {
  in.after(around(random(), account_pause), std::move(work));
}

// -- lookups and conditional appends ---

void key_clients::turn_index_on(client_process& in) {
  in.run(client::alter_topic(*in.core(), {topic, std::nullopt, {{"index.keys", "true"}}})
             .then([this, &in](const client::result<client::topic_info>& done) {
               if (!done && done.error().message.find("are only in the bucket") != std::string::npos) {
                 is_evicted_ = true;
                 return;
               }
               if (!done) later(in, [this, &in] { turn_index_on(in); });
             }));
}

void key_clients::open_topic(reader& who) {
  who.in->run(client::key_calls::open(*who.in->core(), topic)
                  .then([this, &who](const client::result<std::shared_ptr<client::key_calls>>& opened) {
                    if (!opened)
                      return is_evicted_ ? void() : later(*who.in, [this, &who] { open_topic(who); });
                    who.calls = *opened;
                    go_on(who);
                  }));
}

void key_clients::go_on(reader& who) {
  if (stopped_ && who.last_reads == account_keys) return static_cast<void>(++who.last_reads);
  later(*who.in, [this, &who] {
    if (stopped_) return get(who, account_key(who.last_reads));
    chance(random(), 8) ? read_history(who, draw_key()) : get(who, draw_key());
  });
}

void key_clients::get(reader& who, const std::string& key) {
  who.in->run(who.calls->get(*who.in->core(), {key})
                  .then([this, &who, key, began = ++moment_,
                         is_last = stopped_](const client::result<client::key_calls::entries>& found) {
                    if (!found) return go_on(who);
                    const auto& record = found->front();
                    const auto offset = record ? record->offset : key_operations::absent;
                    keys_[key].add(key_operations::read{began, ++moment_, offset,
                                                        record ? record->value : std::nullopt});
                    if (is_last) ++who.last_reads;
                    if (stopped_ || chance(random(), 20)) return go_on(who);
                    // After a pause, others have often been faster.
                    who.in->after(chance(random(), 50) ? 0 : around(random(), account_pause),
                                  [this, &who, key, offset] { append(who, key, offset); });
                  }));
}

void key_clients::append(reader& who, const std::string& key, int64_t expected) {
  const auto value = draw_value();
  const auto began = ++moment_;
  auto& sent = keys_[key].add(key_operations::write{value, expected, began});
  const auto asked = std::make_shared<const client::conditional_append>(client::conditional_append{
      key, expected == key_operations::absent ? std::nullopt : std::optional{expected}, {{.value = value}}});
  who.in->run(
      who.calls->append_if(*who.in->core(), asked)
          .then([this, &who, key, began, expected, &sent](const client::result<client::delivery>& done) {
            if (done) {
              sent.offset = done->offset;
              sent.shows_from = ++moment_;
              ++acknowledged_;
            } else if (!done.error().in_doubt()) {
              sent.may_show_from = key_operations::never;
            }
            if (!done && done.error().code == ec::condition_failed) {
              const auto present = done.error().present_offset.value_or(key_operations::absent);
              if (present == expected)
                world_.fail(key_operations::linearizable,
                            joined("key ", key, " was refused at the expected offset ", present));
              keys_[key].add(key_operations::read{began, ++moment_, present});
            }
            go_on(who);
          }));
}

void key_clients::read_history(reader& who, const std::string& key) {
  constexpr size_t limit = 1000;
  who.in->run(
      who.calls->history(*who.in->core(), key, 0, limit)
          .then([this, &who, key, began = ++moment_](const client::result<client::history_page>& page) {
            if (!page) return go_on(who);
            key_operations::history seen{began, ++moment_, {}, !page->has_more && !page->may_lack_records};
            for (const auto& record : page->records)
              seen.records[record.offset] = record.value;
            keys_[key].add(std::move(seen));
            go_on(who);
          }));
}

// -- other writers ---

// In place of the producer before it.
void key_clients::start_writer(writer& who) {
  const auto& core = who.in->core();
  if (who.records) {
    who.records->end({ec::shutting_down, "a new instance starts"});
    core->remove(who.records.get());
  }
  who.records = std::make_shared<client::producer_engine>(core, who.in->config());
  core->add(who.records);
  const auto started = [this, &who](bool has_started) {
    later(*who.in, [this, &who, has_started] { has_started ? write(who) : start_writer(who); });
  };
  if (&who == &plain_)
    return who.records->start([started](const client::result<void>& done) { started(done.ok()); });
  who.transactions = std::make_shared<client::transaction_engine>(core, who.records);
  who.in->run(
      who.transactions->start().then([started](const client::result<bool>& done) { started(done.ok()); }));
}

key_operations::write* key_clients::send(writer& who, const std::function<void()>& done) {
  const bool is_plain = &who == &plain_;
  const auto key = draw_key();
  auto& sent = keys_[key].add(
      key_operations::write{draw_value(), std::nullopt, is_plain ? ++moment_ : key_operations::never});
  client::record_ref record;
  record.key = key;
  record.value = sent.value;
  const auto taken = who.records->append(
      topic, record, [this, &sent, is_plain, done](const client::result<client::delivery>& stored) {
        if (stored) sent.offset = stored->offset;
        if (stored) ++acknowledged_;
        if (stored && is_plain) sent.shows_from = ++moment_;
        if (!stored && !stored.error().in_doubt()) sent.may_show_from = key_operations::never;
        done();
      });
  if (taken) return &sent;
  sent.may_show_from = key_operations::never;
  done();
  return nullptr;
}

void key_clients::write(writer& who) {
  who.is_done = stopped_;
  if (stopped_) return;
  if (&who == &plain_)
    return static_cast<void>(send(who, [this, &who] {
      who.in->after(around(random(), 2 * account_pause), [this, &who] { write(who); });
    }));
  who.in->run(who.transactions->begin().then([this, &who](const client::result<bool>& begun) {
    if (!begun) return later(*who.in, [this, &who] { start_writer(who); });
    writes sent{send(who, [] {}), send(who, [] {})};
    std::erase(sent, nullptr);
    later(*who.in, [this, &who, sent] { end_transaction(who, sent); });
  }));
}

void key_clients::end_transaction(writer& who, const writes& sent) {
  const bool commits = chance(random(), 60);
  for (auto* each : commits ? sent : writes{})
    each->may_show_from = ++moment_;
  who.in->run((commits ? who.transactions->commit() : who.transactions->abort())
                  .then([this, &who, sent, commits](const client::result<bool>& done) {
                    for (auto* each : sent) {
                      if (done && commits) each->shows_from = ++moment_;
                      if (!done && done.error().code == ec::transaction_aborted)
                        each->may_show_from = key_operations::never;
                    }
                    who.in->after(around(random(), 3 * account_pause), [this, &who, goes_on = done.ok()] {
                      goes_on ? write(who) : start_writer(who);
                    });
                  }));
}

} // namespace pessoa::sim
