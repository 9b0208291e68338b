#include "services/query/table_topology.hpp"

#include "pessoa/streams/join_changes.hpp"
#include "schema/base/crc32c.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/type_record.hpp"
#include "services/sql/values/value_codec.hpp"
#include "services/streams/core/reread_tag.hpp"

template <>
struct pessoa::streams::codec<pessoa::sql::retractable_group> {
  static std::string encode(const sql::retractable_group& of) {
    std::string out;
    of.encode(out);
    return out;
  }
  static sql::retractable_group decode(std::string_view bytes) {
    return sql::retractable_group::decode(bytes);
  }
};

namespace pessoa::query {

namespace {

using streams::detail::contribution;
using streams::detail::group_entries;
using streams::detail::group_result;
using streams::detail::make_box;
using streams::detail::stored_row;
// None is a tombstone.
using record_value = std::optional<std::string>;

struct row_too_large {};

class stored_entries final : public sql::value_entries {
public:
  explicit stored_entries(group_entries& of) : of_(of) {}

  std::optional<std::string_view> find(std::string_view key) override { return of_.get(key); }
  void put(std::string_view key, std::string_view value) override { of_.put(key, value); }
  void erase(std::string_view key) override { of_.erase(key); }
  std::optional<std::string> first_key(std::string_view prefix, std::string_view from) override {
    const auto found = of_.first(prefix, from);
    return found ? std::optional<std::string>{found->key} : std::nullopt;
  }

private:
  group_entries& of_;
};

sql::retractable_group& group_in(void* state) { return *static_cast<sql::retractable_group*>(state); }

} // namespace

table_topology::table_topology(const sql::plan& of, const std::string& statement,
                               const std::string& application, const std::string& target,
                               followed_tables* tables, stream_schemas& schemas)
    : query_topology(of, application, tables, schemas) {
  const auto types = sql::type_record::of(of).digest_of_results();
  app_.tag(streams::reread_tag, std::to_string(crc32c(as_bytes(sql::join_tokens(statement))))
                                    + (types.empty() ? "" : streams::reread_types_label + types));
  mapper_.report_lookups([this](size_t source, const std::string& key) {
    lookups_.push_back(streams::detail::join_digest(source, key));
  });
  streams::detail::row_node node{
      .name = rows_name,
      .read = [this](const client::received& record,
                     std::string& columns) { return stopping_worker([&] { return read(record, columns); }); },
      .contribute = [this](const stored_row& row,
                           contribution& out) { stopping_worker([&] { contribute(row, out); }); },
      .joins = tables != nullptr ? tables->changes() : nullptr};
  if (of.grouping && of.grouping->keys.empty() && !of.grouping->window) node.only_group.emplace();
  const bool has_only_group = node.only_group.has_value();
  auto results = app_.read_rows(of.sources.front().topic, std::move(node), gate_of(0));
  if (of.grouping) {
    auto groups = make_groups();
    groups.keeps_empty_group = has_only_group;
    results = streams::detail::group_rows(results, groups_name).then(std::move(groups));
    tag_totals();
  }
  streams::stream<streams::unkeyed, record_value>{results}.write(
      target, stale_id_headers(of.grouping.has_value(), true));
}

std::optional<std::string> table_topology::take_notice() {
  if (!plan_.grouping || has_given_notice_) return std::nullopt;
  auto topic = tables_ != nullptr ? tables_->captured_topic() : std::string{};
  if (has_captured_rows_) topic = plan_.sources.front().topic;
  if (topic.empty()) return std::nullopt;
  has_given_notice_ = true;
  return topic
         + " is captured from PostgreSQL, and this query applies a transaction row by row, so its totals can "
           "pass through values that never existed there; they are exact once the tables are quiet; "
           "for totals that are right at every commit, make it a view: INSERT INTO t WITH s AS (SELECT ...) "
           "SELECT * FROM s";
}

// -- rows ---

bool table_topology::read(const client::received& record, std::string& columns) {
  if (!record.key) throw sql::data_error{"it has no key, which a table's row needs"};
  has_captured_rows_ = has_captured_rows_ || (plan_.grouping && is_captured_row(record));
  if (!record.value || !readers_.front().read(record, row_)) return false;
  sql::append_values(columns, row_.columns);
  return true;
}

const sql::source_row& table_topology::decode(const stored_row& row) {
  if (row.was_just_read) return row_;
  auto bytes = row.columns;
  sql::take_values(bytes, stored_row_.columns);
  if (stored_row_.columns.size() != plan_.sources.front().fields.size())
    throw sql::query_failure{ec::invalid_config, "the stored rows have the columns of another statement",
                             "give the query a new --name"};
  stored_row_.origin = {row.partition, row.offset};
  return stored_row_;
}

void table_topology::contribute(const stored_row& row, contribution& out) {
  const auto& columns = decode(row);
  lookups_.clear();
  try {
    const auto held = lock_tables();
    plan_.grouping ? add_group_items(columns, out) : add_result(columns, out);
  } catch (const sql::data_error& e) {
    out.bad = e.what();
  } catch (const row_too_large&) {
    out.is_too_large = true;
  }
  out.lookups = lookups_;
}

void table_topology::add_result(const sql::source_row& row, contribution& out) {
  size_t results = 0;
  const auto add = [&](sql::values result) {
    if (++results == 1) out.items.push_back({.group = {}, .value = value_of(std::move(result))});
  };
  mapper_.map(row, std::cref(add));
  check_one_result(results);
}

void table_topology::add_group_items(const sql::source_row& row, contribution& out) {
  size_t bytes = 0;
  const auto add_item = [&](std::string group, std::string item) {
    check_group_key(group);
    bytes += group.size() + item.size();
    if (bytes > streams::detail::row_bytes_max) throw row_too_large{};
    out.items.push_back({std::move(group), std::move(item)});
  };
  const auto add = [&](const sql::values& input) {
    sql::make_group_items(plan_, input, std::cref(add_item));
  };
  mapper_.map(row, std::cref(add));
}

// -- groups ---

streams::detail::group_node table_topology::make_groups() {
  return {.name = totals_name,
          .type = streams::detail::state_type_of<sql::retractable_group>(),
          .initial = [] { return make_box(sql::retractable_group{}); },
          .add =
              [this](void* state, std::string_view item, group_entries& of_group) {
                stored_entries entries{of_group};
                group_in(state).add(*plan_.grouping, item, entries);
              },
          .subtract =
              [this](void* state, std::string_view item, group_entries& of_group) {
                stored_entries entries{of_group};
                group_in(state).subtract(*plan_.grouping, item, entries);
              },
          .result =
              [this](void* state, group_entries& of_group, group_result& out) {
                stored_entries entries{of_group};
                compute_result(group_in(state), entries, out);
              },
          .tombstone = [] { return make_box(record_value{}); }};
}

void table_topology::compute_result(const sql::retractable_group& group, sql::value_entries& entries,
                                    group_result& out) const {
  try {
    auto result = group.result(plan_, entries);
    if (!result) return;
    out.key = schemas_.encoded_key(group.key_as_json(*plan_.grouping));
    out.value = make_box(record_value{value_of(std::move(*result))});
  } catch (const sql::data_error& e) {
    out.withdrawn = group.describe(*plan_.grouping) + ": " + e.what();
  }
}

} // namespace pessoa::query
