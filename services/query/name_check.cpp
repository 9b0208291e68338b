#include "services/query/name_check.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "services/common/reports/partition_choice.hpp"
#include "services/query/part_decoder.hpp"

#include <algorithm>
#include <vector>

namespace pessoa::cli {

namespace {

constexpr uint64_t name_sample_records = 100'000;

// An object that has each column, and the fields of nested records.
std::string sample_of(const std::vector<sql::described_column>& columns) {
  sql::named_values members;
  for (const auto& each : columns)
    members.emplace_back(each.name, each.type.kind == sql::data_kind::record
                                        ? sql::value{sql::json_tree{sample_of(each.type.parts)}}
                                        : sql::value{});
  return sql::object_of(members);
}

// The names that a closed description lacks, while it has a similar one.
std::vector<sql::misspelling> undescribed_names(const sql::plan& of, size_t source) {
  const auto& description = of.sources[source].description;
  if (!description || description->is_open) return {};
  const auto sample = sample_of(description->columns);
  client::received record;
  record.value = sample;
  sql::row_reader reader{of, source};
  try {
    sql::source_row row;
    reader.read_unchanged(record, row);
  } catch (const sql::data_error&) {
    return {};
  }
  auto out = reader.misspellings();
  for (auto& each : out)
    each.is_described = true;
  return out;
}

class name_search {
public:
  name_search(const planned_query& query, size_t source, record_decoding& decoding,
              const std::function<bool()>& goes_on)
      : topic_(query.topics[source]), fields_(query.plan->sources[source].fields), decoding_(decoding),
        goes_on_(goes_on), reader_(*query.plan, source, make_part_decoder(decoding)),
        undescribed_(undescribed_names(*query.plan, source)) {}

  // Those that all records of the source confirm.
  client::result<std::vector<sql::misspelling>> run(const client::cluster& cluster) {
    if (has_found_all()) return std::vector<sql::misspelling>{};
    client::scan_options options{.deleted = client::on_deleted::skip,
                                 .is_cancelled = [this] { return !goes_on_(); }};
    options.settings["isolation.level"] = "read_committed";
    PESSOA_TRY(auto scan, client::scan::open(cluster, std::move(options)));
    PESSOA_CHECK(scan.add_to_end(partitions_of({topic_}), client::on_open_transaction::stop));
    while (!scan.is_done() && (records_ < name_sample_records || !misspellings().empty())) {
      PESSOA_TRY(const auto records, scan.next());
      for (const auto& record : records) {
        PESSOA_CHECK(add(record));
        if (has_found_all()) return std::vector<sql::misspelling>{};
      }
    }
    return misspellings();
  }

private:
  // Older records may have a name that the description lacks, and lack one that it has.
  [[nodiscard]] std::vector<sql::misspelling> misspellings() const {
    auto out = reader_.misspellings();
    out.insert(out.end(), undescribed_.begin(), undescribed_.end());
    std::erase_if(out, [this](const sql::misspelling& each) { return is_known(each.slot); });
    return out;
  }

  [[nodiscard]] bool is_known(size_t slot) const {
    return reader_.has_found(slot) || fields_[slot].described != nullptr;
  }

  [[nodiscard]] bool has_found_all() const {
    for (size_t slot = 0; slot < fields_.size(); ++slot)
      if (!fields_[slot].is_guess && !is_known(slot)) return false;
    return true;
  }

  client::result<void> add(const client::received& record) {
    ++records_;
    if (!record.value) return {};
    if (!goes_on_() || !decoding_.await(record, goes_on_))
      return {ec::shutting_down, "the check was stopped"};
    try {
      reader_.read_unchanged(record, row_);
    } catch (const sql::data_error&) {
      return {};
    } catch (const sql::query_failure& failure) {
      return failure.why;
    }
    return {};
  }

  const client::topic_info& topic_;
  const std::vector<sql::field>& fields_;
  record_decoding& decoding_;
  const std::function<bool()>& goes_on_;
  sql::row_reader reader_;
  std::vector<sql::misspelling> undescribed_;
  sql::source_row row_;
  uint64_t records_ = 0;
};

} // namespace

sql::query_failure fail_misspelling(const std::string& topic, const sql::misspelling& of) {
  return {ec::invalid_argument,
          joined("no record of ", topic, " has the member ", of.written,
                 of.is_described ? ", but its description has " : ", but some have ", of.found),
          joined("write ", of.found, "; or, if the absent member is meant, also test it with IS NULL")};
}

client::result<void> check_member_names(const client::cluster& cluster, const planned_query& query,
                                        record_decoding& decoding, const std::function<bool()>& goes_on) {
  for (size_t source = 0; source < query.topics.size() && goes_on(); ++source)
    if (const auto found = name_search{query, source, decoding, goes_on}.run(cluster);
        found && !found->empty())
      return fail_misspelling(query.topics[source].name, found->front()).why;
  return {};
}

} // namespace pessoa::cli
