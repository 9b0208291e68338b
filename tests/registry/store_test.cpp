// The store's records, their fold, and the rules of subjects.
#include "services/registry/store/rules.hpp"

#include <catch2/catch.hpp>

namespace pessoa::registry {

namespace {

using Catch::Contains;
using versions = std::vector<int32_t>;

schema_text record_with(const std::string& fields, std::vector<reference> references = {}) {
  return {schema_format::avro, R"({"type":"record","name":"R","fields":[)" + fields + "]}",
          std::move(references)};
}
const std::string field_a = R"({"name":"a","type":"int"})", field_b = R"({"name":"b","type":"int"})",
                  optional_a = R"({"name":"a","type":"int","default":0})";

struct store_fixture {
  store_state state;
  schema_cache cache;
  store_view view{state, cache};

  void store(std::vector<step> steps) {
    const auto stored = decode_change(encode_change({state.revision() + 1, "t", std::move(steps)})).value();
    REQUIRE(state.apply(stored.value()));
  }
  template <class T>
  outcome<T> commit(const outcome<decision<T>>& decided) {
    if (!decided) return decided.error();
    if (!decided->steps.empty()) store(decided->steps);
    return decided->answer;
  }
  outcome<registered> add(const std::string& subject, const schema_text& schema,
                          std::optional<int32_t> id = {}, std::optional<int32_t> version = {}) {
    return commit(decide_registration(view, {subject, schema, id, version}));
  }
  outcome<versions> remove(const std::string& subject, std::optional<int32_t> version = {},
                           bool permanent = false) {
    return commit(decide_deletion(state, subject, version, permanent));
  }
  void set_level(compatibility level) { REQUIRE(commit(decide_compatibility(state, "", level))); }
};

schema_text avro_text(std::string text) { return {schema_format::avro, std::move(text)}; }

} // namespace

TEST_CASE("schema store: a record of format 1 is read, and counts only with the next revision") {
  const auto* record = R"({"format":1,"revision":1,"token":"x","steps":[
      {"step":"schema","id":7,"type":"AVRO","text":"no schema","references":[{"name":"n","subject":"r","version":2,"id":3}]},
      {"step":"version","subject":"s","version":4,"id":7,"deleted":true},{"step":"compatibility","subject":"","level":"FULL"},
      {"step":"mode","subject":"s","mode":"IMPORT"},{"step":"guard","subject":"s","guarded":true}]})";
  auto first = decode_change(record).value().value();
  store_state state;
  first.revision = 2;
  CHECK_FALSE(state.apply(first));
  first.revision = 1;
  CHECK(state.apply(first));
  CHECK_FALSE(state.apply(first));
  CHECK(state.has_counted(first));
  CHECK_FALSE(state.has_counted({1, "y", {}}));
  CHECK(state.schemas().at(7) == schema_text{schema_format::avro, "no schema", {{"n", "r", 2, 3}}});
  CHECK(state.find_version("s", 4, true)->id == 7);
  CHECK(state.find_version("s", 4).error().code == refusal_code::subject_not_found);
  CHECK(state.level_of("s") == compatibility::full);
  CHECK(state.mode_of("s") == write_mode::import);
  CHECK(state.subject("s").guarded);
}

TEST_CASE("schema store: malformed records are skipped, and a later format stops the fold") {
  const std::string head = R"({"format":1,"revision":1,"token":"x","steps":)";
  for (const auto& record :
       {std::string{}, std::string{"7"}, std::string(100'000, '['), std::string{R"({"format":"1"})"},
        head + "{}}", head + "[7]}", head + R"([{"step":"new"}]})",
        head + R"([{"step":"remove","subject":"s","version":4294967297}]})",
        head + R"([{"step":"remove","subject":"","version":1}]})",
        head + R"([{"step":"mode","subject":"s"}]})"}) {
    INFO(record.substr(0, 200));
    CHECK_FALSE(decode_change(record).value().has_value());
  }
  CHECK_THAT(decode_change(R"({"format":2,"revision":1})").error().message, Contains("upgrade"));
}

TEST_CASE_METHOD(store_fixture,
                 "schema store: equal schemas have one id, and registering again changes nothing") {
  CHECK(add("a", avro_text(R"("string")"))->id == 1);
  CHECK_FALSE(add("a", avro_text(R"({ "type": "string" })"))->is_new);
  CHECK(state.revision() == 1);
  CHECK(add("b", avro_text(R"({"type":"string"})"))->id == 1);
  CHECK(state.schemas().at(1).text == R"("string")");
  CHECK(add("c", {schema_format::json, R"({"type":"string"})"})->id == 2);
  CHECK(look_up(view, "b", avro_text(R"("string")"), false)->version == 1);
  CHECK(look_up(view, "b", avro_text(R"("int")"), false).error().code == refusal_code::schema_not_found);
}

TEST_CASE_METHOD(store_fixture, "schema store: no deletion frees an id") {
  REQUIRE(add("a", record_with(field_a)));
  CHECK(remove("a", {}, true).error().code == refusal_code::subject_not_soft_deleted);
  CHECK(remove("a", 1, true).error().code == refusal_code::version_not_soft_deleted);
  CHECK(*remove("a") == versions{1});
  CHECK(remove("a").error().code == refusal_code::subject_soft_deleted);
  CHECK(remove("a", 1).error().code == refusal_code::version_soft_deleted);
  CHECK(*remove("a", {}, true) == versions{1});
  CHECK_FALSE(state.is_in_use(1));
  const auto other = add("a", record_with(field_b));
  CHECK((other->id == 2 && other->version == 1));
  CHECK(add("b", record_with(field_a))->id == 1);
}

TEST_CASE_METHOD(store_fixture, "schema store: each level compares with the versions that it names") {
  using c = compatibility;
  set_level(c::none);
  // The new schema requires a, which version 1 lacks; version 2 requires b, which the new one lacks.
  const auto [first, second, passing] = GENERATE(table<std::string, std::string, std::vector<c>>(
      {{"", optional_a, {c::none, c::backward, c::forward, c::forward_transitive, c::full}},
       {optional_a, field_a + ',' + field_b, {c::none, c::backward, c::backward_transitive}},
       {field_a + ',' + field_b,
        optional_a,
        {c::none, c::backward, c::backward_transitive, c::forward, c::full}}}));
  REQUIRE(add("s", record_with(first)));
  REQUIRE(add("s", record_with(second)));
  for (const auto level : {c::none, c::backward, c::backward_transitive, c::forward, c::forward_transitive,
                           c::full, c::full_transitive}) {
    INFO(to_string(level));
    set_level(level);
    const bool passes = std::ranges::count(passing, level) > 0;
    CHECK(incompatibilities(view, "s", record_with(field_a), {})->empty() == passes);
    CHECK(decide_registration(view, {"s", record_with(field_a)}).ok() == passes);
  }
  REQUIRE(remove("s"));
  CHECK(add("s", record_with(field_a))->version == 3);
}

TEST_CASE_METHOD(store_fixture, "schema store: a refusal has the version, the path and the reason") {
  REQUIRE(add("s", record_with(field_a)));
  CHECK_THAT(add("s", record_with(field_b)).error().message,
             Contains("BACKWARD") && Contains("version 1") && Contains("default"));
  CHECK_THAT(add("s", {schema_format::json, "{}"}).error().message, Contains("NONE"));
  CHECK(add("s", avro_text("{")).error().code == refusal_code::invalid_schema);
  CHECK(add("s", avro_text(std::string(schema_bytes_max + 1, ' '))).error().code
        == refusal_code::schema_too_large);
  for (const auto* name : {"", "a\nb", "\xff", ":.context:s"})
    CHECK(add(name, record_with("")).error().code == refusal_code::invalid_subject);
}

TEST_CASE_METHOD(store_fixture,
                 "schema store: a reference keeps its meaning when its version's number is used again") {
  const auto size = [](const char* bytes) {
    return avro_text(std::string{R"({"type":"fixed","name":"F","size":)"} + bytes + "}");
  };
  const auto user = record_with(R"({"name":"f","type":"F"})", {{"F", "f", latest_version}});
  CHECK_THAT(add("user", user).error().message, Contains("register that first"));
  REQUIRE(add("f", size("1")));
  REQUIRE(add("user", user)->id == 2);
  CHECK(remove("f").error().code == refusal_code::reference_exists);
  REQUIRE(remove("user"));
  REQUIRE(remove("f"));
  CHECK(remove("f", {}, true).error().code == refusal_code::reference_exists);
  REQUIRE(remove("user", {}, true));
  REQUIRE(remove("f", {}, true));
  REQUIRE(add("f", size("2")));
  CHECK(add("user", user)->id == 4);
  std::string json;
  CHECK((*schema_cache{}.parsed(state, 2))->decode("x", json).ok());
}

TEST_CASE_METHOD(store_fixture, "schema store: a chain of references ends at the limit") {
  for (size_t i = 0; i <= references_max + 1; ++i) {
    auto schema = avro_text(R"({"type":"fixed","size":1,"name":"F)" + std::to_string(i) + "\"}");
    if (i > 0) schema.references = {{"F" + std::to_string(i - 1), std::to_string(i - 1), 1}};
    REQUIRE(add(std::to_string(i), schema).ok() == (i <= references_max));
  }
}

TEST_CASE_METHOD(store_fixture, "schema store: modes decide who may change a subject") {
  REQUIRE(add("s", record_with(field_a)));
  CHECK(add("s", record_with(""), 9).error().code == refusal_code::not_permitted);
  REQUIRE(commit(decide_mode(state, "", write_mode::read_only, false)));
  CHECK(add("s", record_with(field_a))->id == 1);
  CHECK(add("s", record_with("")).error().code == refusal_code::not_permitted);
  CHECK(remove("s").error().code == refusal_code::not_permitted);
  CHECK(decide_mode(state, "s", write_mode::import, false).error().code == refusal_code::not_permitted);
  REQUIRE(commit(decide_mode(state, "s", write_mode::import, true)));
  CHECK(add("s", record_with("")).error().code == refusal_code::not_permitted);
  CHECK(add("s", record_with(field_b), 1).error().code == refusal_code::not_permitted);
  CHECK(add("s", record_with(field_b), 9, 1).error().code == refusal_code::id_mismatch);
  CHECK(add("s", record_with(field_b), 9, 5)->version == 5);
  CHECK(add("s", record_with(field_a), INT32_MAX, 6)->is_new);
  CHECK(look_up(view, "s", record_with(field_a), false)->id == INT32_MAX);
  REQUIRE(commit(decide_mode(state, "t", write_mode::read_write, false)));
  CHECK_THAT(add("t", record_with("")).error().message, Contains("highest id"));
}

TEST_CASE_METHOD(store_fixture,
                 "schema store: an imported text that is no schema is found, and blocks no other subject") {
  const auto broken = avro_text(R"({"type":"record"})");
  store({put_schema{5, broken}, put_version{"s", 1, 5}});
  CHECK(look_up(view, "s", broken, false)->id == 5);
  CHECK(add("s", broken)->id == 5);
  CHECK_THAT(add("s", record_with("")).error().message, Contains("version 1 cannot be compared"));
  CHECK(add("t", record_with(""))->id == 6);
}

} // namespace pessoa::registry
