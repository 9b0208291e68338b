// The C++ client's transactions, for transactions_test.py. It has made the topics "t" and "in", with two partitions each.
//
// usage: native_transactions BROKER
#include <pessoa/client.hpp>

#include <algorithm>
#include <iostream>
#include <thread>

using namespace pessoa::client;
using namespace std::chrono_literals;

namespace {

using words = std::vector<std::string>;

void expect(bool holds, const std::string& seen = {}, int line = __builtin_LINE()) {
  if (holds) return;
  std::cerr << "line " << line << " does not hold " << seen << '\n';
  std::_Exit(1);
}

void expect_error(const result<void>& got, ec code, int line = __builtin_LINE()) {
  expect(!got && got.error().code == code, got ? "ok" : explain(got.error()), line);
}

settings with(const std::map<std::string, std::string>& entries) {
  settings out;
  out.set_all(entries).value();
  return out;
}

producer transactional(const cluster& on, const std::string& id, const std::string& timeout_ms = "60000") {
  return producer::create(on, with({{"transactional.id", id}, {"transaction.timeout.ms", timeout_ms}}))
      .value();
}

void begin_with(producer& to, const std::string& value) {
  to.begin_transaction().value();
  to.send("t", {.value = value}).get().value();
}

consumer member(const cluster& on) {
  auto made =
      consumer::create(
          on, with({{"group.id", "g"}, {"enable.auto.commit", "false"}, {"auto.offset.reset", "earliest"}}))
          .value();
  made.subscribe({"in"}).value();
  return made;
}

words take(consumer& from, size_t count) {
  words out;
  for (int round = 0; round < 600 && out.size() < count; ++round)
    for (const auto& record : from.poll(100ms).value())
      out.emplace_back(record.value.value_or(""));
  std::ranges::sort(out);
  return out;
}

void calls_out_of_turn(const cluster& on) {
  expect_error(producer::create(on).value().begin_transaction(), ec::invalid_config);
  expect(!producer::create(on, with({{"transactional.id", "a"}, {"acks", "1"}})));
  auto to = transactional(on, "turns");
  expect_error(to.send("t", record{.value = "outside"}, {}), ec::invalid_transaction_state);
  expect_error(to.commit_transaction(), ec::invalid_transaction_state);
  to.abort_transaction().value();
  to.begin_transaction().value();
  expect_error(to.begin_transaction(), ec::invalid_transaction_state);
  auto automatic = consumer::create(on, with({{"group.id", "g"}})).value();
  expect_error(to.send_offsets(automatic), ec::invalid_config);
  to.commit_transaction().value();
}

void failures_abort(const cluster& on) {
  auto to = transactional(on, "failures", "3000");
  begin_with(to, "beside a refused record");
  to.send("missing", {.value = "refused"});
  expect_error(to.commit_transaction(), ec::transaction_aborted);
  begin_with(to, "too slow");
  for (int round = 0; round < 600 && admin{on}.describe_transaction("failures").value().started_ms; ++round)
    std::this_thread::sleep_for(100ms);
  expect_error(to.commit_transaction(), ec::transaction_aborted);
  begin_with(to, "aborted by an operator");
  to.send_offsets("other", {{{"in", 0}, 1}}).value();
  admin{on}.abort_transaction("failures").value();
  expect_error(to.commit_transaction(), ec::transaction_aborted);
  begin_with(to, "recovered");
  to.commit_transaction().value();

  auto zombie = transactional(on, "twice");
  begin_with(zombie, "fenced");
  auto successor = transactional(on, "twice");
  expect_error(zombie.commit_transaction(), ec::producer_fenced);
  expect_error(zombie.begin_transaction(), ec::producer_fenced);
  begin_with(successor, "closed");
  successor.close();
  expect(!admin{on}.describe_transaction("twice").value().started_ms);
}

void offsets_follow_the_result(const cluster& on) {
  auto input = producer::create(on).value();
  auto feed = [&input](const std::string& value) {
    for (const int32_t partition : {0, 1})
      input.send("in", {.value = value, .partition = partition}).get().value();
  };
  auto to = transactional(on, "copy");
  auto first = member(on);
  for (const std::string value : {"a", "b"}) {
    feed(value);
    for (const bool commits : {false, true}) {
      expect(take(first, 2) == words{value, value});
      begin_with(to, "copied " + value);
      to.send_offsets(first).value();
      (commits ? to.commit_transaction() : to.abort_transaction()).value();
      first.rewind().value();
    }
  }
  // A partition moves while its record is not committed, and the other member reads it again.
  feed("c");
  expect(take(first, 2).size() == 2);
  auto second = member(on);
  for (int round = 0; round < 600 && first.assignment().size() == 2; ++round)
    first.poll(100ms).value();
  expect(take(second, 1) == words{"c"});
  begin_with(to, "copied c");
  to.send_offsets(first).value();
  expect_error(to.commit_transaction(), ec::transaction_aborted);
  first.rewind().value();
  expect(take(first, 1) == words{"c"});
  begin_with(to, "copied one c");
  to.send_offsets(first).value();
  to.commit_transaction().value();
}

} // namespace

int main(int count, char** args) {
  if (count != 2) return 2;
  const auto on = cluster::connect(args[1]).value();
  calls_out_of_turn(on);
  failures_abort(on);
  offsets_follow_the_result(on);
}
