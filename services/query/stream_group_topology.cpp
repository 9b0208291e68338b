// The part of sql_topology that keeps the groups and windows of a stream.
#include "services/query/day_calendar.hpp"
#include "services/query/topology.hpp"
#include "services/sql/values/value_codec.hpp"

// docs/internals/formats/streams.md has the bytes of these two.

template <>
struct pessoa::streams::codec<pessoa::query::sql_topology::item> {
  static const std::string& encode(const pessoa::query::sql_topology::item& of) { return of.value.value(); }
  static pessoa::query::sql_topology::item decode(std::string_view bytes) {
    return {.value = std::string{bytes}};
  }
};

template <>
struct pessoa::streams::codec<pessoa::query::sql_topology::stored_group> {
  static std::string encode(const pessoa::query::sql_topology::stored_group& of) { return of.encode(); }
  static auto decode(std::string_view bytes) {
    return pessoa::query::sql_topology::stored_group::decode(bytes);
  }
};

namespace pessoa::query {

namespace {

std::string_view key_of_item(const sql_topology::item& of) { return of.key.value(); }

} // namespace

std::string sql_topology::stored_group::encode() const {
  std::string out;
  sql::append_integer(out, is_visible ? 1 : 0);
  totals.encode(out);
  return out;
}

sql_topology::stored_group sql_topology::stored_group::decode(std::string_view bytes) {
  const bool is_visible = sql::take_integer(bytes) != 0;
  return {sql::group::decode(bytes), is_visible};
}

void sql_topology::add_to(stored_group& state, const item& input) {
  const auto& grouping = *plan_.grouping;
  try {
    std::string_view bytes = *input.value;
    sql::take_values(bytes, group_input_);
    if (bytes.empty())
      state.totals.add(grouping, group_input_);
    else
      state.totals.merge(grouping, sql::group::decode(bytes));
    if (!grouping.window)
      state.was_visible = std::exchange(state.is_visible, state.totals.satisfies_having(plan_));
  } catch (const sql::data_error& e) {
    throw streams::task_failure{sql::fail_result(state.totals.describe(grouping, {}), e).why};
  }
}

// Only a group with one key, and without a window, can have a key of its own and no result.
std::optional<std::string> sql_topology::key_of(const sql::group& of,
                                                const std::optional<sql::values>& result,
                                                sql::window_bounds window) const {
  if (!plan_.sets_key) return schemas_.encoded_key(of.key_as_json(*plan_.grouping, window));
  return key_of(plan_.writes_table() && !of.keys.empty() ? sql::normalized(of.keys.front())
                                                         : result.value().back());
}

std::vector<sql_topology::item> sql_topology::result_of(const stored_group& state,
                                                        sql::window_bounds window) const {
  try {
    auto result = state.totals.result(plan_, window);
    if (!result && !state.was_visible) return {};
    auto key = key_of(state.totals, result, window);
    return {{std::move(key), result ? std::optional{value_of(std::move(*result))} : std::nullopt}};
  } catch (const sql::data_error& e) {
    throw streams::task_failure{sql::fail_result(state.totals.describe(*plan_.grouping, window), e).why};
  }
}

// One commit's records of a group travel as an empty row and their totals.
sql_topology::items sql_topology::combine_inputs(const items& inputs) {
  struct partial_group {
    std::string key;
    sql::group totals;
  };
  const auto add = [this](partial_group& held, const item& input) {
    if (held.key.empty()) held.key = key_of_item(input);
    std::string_view bytes = *input.value;
    sql::take_values(bytes, group_input_);
    try {
      held.totals.add(*plan_.grouping, group_input_);
    } catch (const sql::data_error& e) {
      throw streams::task_failure{sql::fail_result(held.totals.describe(*plan_.grouping, {}), e).why};
    }
  };
  return inputs.combine<partial_group>(key_of_item, add).map([](const partial_group& held) {
    std::string bytes;
    sql::append_values(bytes, {});
    held.totals.encode(bytes);
    return item{held.key, std::move(bytes)};
  });
}

sql_topology::items sql_topology::aggregate(const items& inputs) {
  using std::chrono::milliseconds;
  tag_totals();
  const auto* window = plan_.window();
  // A query that began without samples may run beside workers of release 0.6, which take only single records.
  const auto keyed =
      (window == nullptr && plan_.samples ? combine_inputs(inputs) : inputs).key_by(groups_name, &item::key);
  auto add = [this](stored_group& state, const item& input) { add_to(state, input); };
  if (window == nullptr)
    return keyed.aggregate(totals_name, stored_group{}, add)
        .updates()
        .flat_map([this](const stored_group& state) { return result_of(state, {}); })
        .combine<item>(key_of_item, [](item& held, const item& latest) { held = latest; })
        .with_key(&item::key);
  auto merge = [this](stored_group& state, const stored_group& later) {
    state.totals.merge(*plan_.grouping, later.totals);
  };
  const milliseconds size{window->size_ms}, advance{window->advance_ms};
  const auto calendar = window->has_local_days ? std::optional{calendar_of(plan_.zone)} : std::nullopt;
  const auto results = [&] {
    if (window->is_session)
      return keyed.window(streams::session{size, grace_})
          .aggregate(totals_name, stored_group{}, add, merge)
          .final();
    const auto windows = keyed.window(streams::hopping{size, advance, grace_}, calendar)
                             .aggregate(totals_name, stored_group{}, add);
    return emits_updates_ ? windows.updates() : windows.final();
  }();
  return results
      .flat_map([this](const streams::windowed<stored_group>& one) {
        return result_of(one.value, {one.start, one.end});
      })
      .with_key(&item::key);
}

} // namespace pessoa::query
