// Stores that are written side by side, against a cluster with faults, in virtual time.
#include "schema/internal_topics.hpp"
#include "services/registry/record_codec.hpp"
#include "services/registry/store/store.hpp"
#include "simulations/plants/plants.hpp"
#include "tests/testkit/programs.hpp"

namespace pessoa::testkit::programs {

namespace {

using registry::outcome;
using registry::refusal_code;
using registry::store_view;

const std::string store_topic{schemas_topic};

registry::registration numbered(const std::string& subject, int number) {
  return {subject,
          {registry::schema_format::avro,
           R"({"type":"fixed","name":"F","size":)" + std::to_string(number) + "}"}};
}

client::cluster connect_briefly(const world& w) {
  return connect_to(w, {{"default.api.timeout.ms", "5000"}});
}

// The answers that writers have got, and the promises that were broken.
struct history {
  struct answer {
    registry::registration request;
    registry::registered got;
  };
  std::vector<answer> answers;
  std::set<std::string> broken;

  // A state that was asked for after the first `count` answers must show them.
  void check(const registry::store_state& state, size_t count) {
    for (size_t i = 0; i < count; ++i) {
      const auto& [request, got] = answers[i];
      const auto version = state.find_version(request.subject, got.version);
      if (!version)
        broken.insert("an answered version is missing");
      else if (version->id != got.id || state.schemas().at(got.id).text != request.schema.text)
        broken.insert("an answered id has another schema");
    }
  }
  void read_and_check(registry::store& store) {
    const auto count = answers.size();
    (void)store.read([&](const store_view& view) -> outcome<> {
      check(view.state, count);
      return {};
    });
  }
};

// Three programs with two writers each, and a reader. Some schemas are registered by several of them.
history run_writers(const seed& number) {
  history seen;
  int next = 0;
  world w{{.seed = number}};
  registry::store own{connect_briefly(w)};
  REQUIRE(own.write([](const store_view& view) {
    return registry::decide_compatibility(view.state, "", registry::compatibility::none);
  }));
  const auto program = [&](const std::stop_token& stop) {
    registry::store store{connect_briefly(w)};
    const auto write = [&] {
      for (; !stop.stop_requested(); sleep_for(1s - w.now() % 1s)) {
        const auto count = ++next;
        const auto request = numbered("s" + std::to_string(count % 4), count * 2 / 3 + 1);
        const auto got = store.add(request);
        if (got) seen.answers.push_back({request, *got});
        if (!got && got.error().http_status() != 500) seen.broken.insert(got.error().message);
        if (!got && got.error().cause && got.error().cause->code == ec::shutting_down) return;
        seen.read_and_check(store);
      }
    };
    thread second{write};
    write();
  };
  std::vector<task> programs;
  for (const auto* name : {"a", "b", "c"})
    programs.push_back(w.spawn(name, program, {.restart = 200ms}));
  const auto read = [&](const std::stop_token& stop) {
    registry::store store{connect_briefly(w)};
    for (; !stop.stop_requested(); sleep_for(700ms))
      seen.read_and_check(store);
  };
  programs.push_back(w.spawn("reader", read));
  w.at(2s, cut_off(leader(store_topic, 0)), 4s);
  w.run_for(7s);
  w.chaos(20s);
  w.run_for(25s);
  for (const auto& each : programs)
    each.request_stop();
  REQUIRE(w.run_until([&] { return std::ranges::all_of(programs, &task::ended); }, 2min));
  registry::store fresh{connect_to(w)};
  REQUIRE(fresh.read([&](const store_view& view) -> outcome<> {
    seen.check(view.state, seen.answers.size());
    std::set<std::string> texts;
    for (const auto& each : view.state.schemas())
      if (!texts.insert(each.second.text).second) seen.broken.insert("a schema has two ids");
    return {};
  }));
  return seen;
}

std::string framed(int32_t id, std::string_view data) {
  std::string out(1, '\0');
  for (const unsigned shift : {24U, 16U, 8U, 0U})
    out += static_cast<char>(static_cast<uint32_t>(id) >> shift);
  return out.append(data);
}

result<void> send_with_id(client::producer& to, int32_t id, int32_t partition) {
  const auto value = framed(id, "x");
  PESSOA_CHECK(to.send("orders", record{.value = value, .partition = partition}, {}));
  return to.flush(2min);
}

} // namespace

TEST_CASE("schema store: under faults no id has two schemas, and every read has every answered change") {
  const auto seen = run_writers(GENERATE(from_range(seeds(4))));
  CHECK(seen.broken == std::set<std::string>{});
  CHECK(seen.answers.size() > 30);
}

TEST_CASE("schema store: the checker finds each planted bug") {
  plants::active() = GENERATE("any_revision_counts", "any_token_counts", "read_without_catching_up");
  INFO(plants::active());
  const auto seen = run_writers(1);
  plants::active().clear();
  CHECK_FALSE(seen.broken.empty());
}

TEST_CASE("schema store: a node that is cut off never says that there is no store") {
  world w;
  w.run_for(1s);
  const auto first = connect_briefly(w);
  registry::store behind{first};
  w.strike(cut_off(node(first.node())), 60s);
  w.run_for(5s);
  const auto other = first.info().value().nodes.at(first.node() == 1 ? 1 : 0).rpc;
  registry::store writer{connect_to(w, {{"bootstrap.servers", other}})};
  const auto found = behind.find(writer.add(numbered("s", 1)).value().id);
  CHECK((found || found.error().code == refusal_code::store_failed));
}

TEST_CASE("schema store: only known ids are answered while the cluster is down") {
  world w;
  registry::store store{connect_briefly(w)};
  const auto id = store.add(numbered("s", 1)).value().id;
  w.strike(power(all_nodes()), 60s);
  w.run_for(10s);
  const auto began = w.now();
  for (int i = 0; i < 10; ++i)
    CHECK(store.find(id)->source.text == numbered("s", 1).schema.text);
  CHECK(w.now() - began < 1s);
  CHECK(store.find(id + 1).error().code == refusal_code::store_failed);
  CHECK(store.add(numbered("t", 2)).error().code == refusal_code::store_failed);
  w.run_for(60s);
  CHECK(store.add(numbered("t", 2))->id == id + 1);
}

TEST_CASE("schema store: a decoder follows a store that is deleted and filled again") {
  world w;
  registry::store store{connect_briefly(w)};
  registry::record_decoder decoder{registry::make_store_source(connect_briefly(w))};
  std::string json;
  const auto former =
      framed(store.add({"s", {registry::schema_format::avro, R"("string")"}}).value().id, "\2a");
  REQUIRE(decoder.decode({former}, json).value());
  CHECK(json == R"("a")");
  client::admin{w.cluster()}.delete_topic(store_topic).value();
  const auto bytes = framed(store.add(numbered("s", 2)).value().id, "\2a");
  w.run_for(7s);
  CHECK(decoder.decode({former}, json).error().code == ec::invalid_record);
  REQUIRE(decoder.decode({bytes}, json).value());
  CHECK(json == R"("AmE=")");
}

TEST_CASE("schema store: a guarded topic takes each id as soon as its registration is answered") {
  int registered = 0;
  std::set<std::string> broken;
  world w{{.seed = GENERATE(from_range(seeds(3)))}};
  w.create_topic("orders", 3);
  registry::store own{connect_briefly(w)};
  REQUIRE(own.write([](const store_view& view) {
    return registry::decide_compatibility(view.state, "", registry::compatibility::none);
  }));
  REQUIRE(own.add(numbered("orders-value", 1)));
  REQUIRE(own.require("orders", false));
  w.strike(slow_link(controller(), node(3), 150ms), 30s);
  std::vector<task> programs;
  for (int first : {10, 20})
    programs.push_back(w.spawn("writer" + std::to_string(first), [&, first] {
      const auto cluster = connect_to(w);
      registry::store store{cluster};
      auto producer = client::producer::create(cluster).value();
      for (int number = first; number < first + 5; ++number) {
        const auto got = store.add(numbered("orders-value", number));
        if (!got) continue;
        ++registered;
        for (int32_t partition = 0; partition < 3; ++partition)
          if (const auto sent = send_with_id(producer, got->id, partition); !sent)
            broken.insert(sent.error().message);
      }
      if (send_with_id(producer, 99, 0)) broken.insert("an unknown id was accepted");
    }));
  REQUIRE(w.run_until([&] { return std::ranges::all_of(programs, &task::ended); }, 5min));
  CHECK(broken == std::set<std::string>{});
  CHECK(registered >= 8);
}

} // namespace pessoa::testkit::programs
