#include "services/query/name_check.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "services/query/part_decoder.hpp"
#include "services/reports/partition_choice.hpp"

#include <algorithm>
#include <vector>

namespace pessoa::query {

namespace {

constexpr uint64_t name_sample_records = 100'000;

class name_search {
public:
  name_search(const planned_query& query, size_t source, schemas::record_decoding& decoding,
              const std::function<bool()>& goes_on)
      : topic_(query.topics[source]), fields_(query.plan->sources[source].fields), decoding_(decoding),
        goes_on_(goes_on), reader_(*query.plan, source, make_part_decoder(decoding)) {}

  // Those that all records of the source confirm.
  client::result<std::vector<sql::misspelling>> run(const client::cluster& cluster) {
    if (has_found_all()) return std::vector<sql::misspelling>{};
    client::scan_options options{.deleted = client::on_deleted::skip,
                                 .is_cancelled = [this] { return !goes_on_(); }};
    options.settings["isolation.level"] = "read_committed";
    PESSOA_TRY(auto scan, client::scan::open(cluster, std::move(options)));
    PESSOA_CHECK(scan.add_to_end(reports::partitions_of({topic_}), client::on_open_transaction::stop));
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
  // Older records may lack a column that the description has.
  [[nodiscard]] std::vector<sql::misspelling> misspellings() const {
    auto out = reader_.misspellings();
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
  schemas::record_decoding& decoding_;
  const std::function<bool()>& goes_on_;
  sql::row_reader reader_;
  sql::source_row row_;
  uint64_t records_ = 0;
};

} // namespace

sql::query_failure fail_misspelling(const std::string& topic, const sql::misspelling& of) {
  if (of.found.empty())
    return {ec::invalid_argument, joined("no record of ", topic, " has the member ", of.written, of.others),
            "correct the name; or, if the absent member is meant, also test it with IS NULL"};
  return {ec::invalid_argument,
          joined("no record of ", topic, " has the member ", of.written,
                 of.is_described ? ", but its description has " : ", but some have ", of.found),
          joined("write ", of.found, "; or, if the absent member is meant, also test it with IS NULL")};
}

bool is_in_other_branch(const sql::plan& of, size_t source, size_t slot,
                        const std::function<bool(size_t source, size_t slot)>& has_member) {
  const auto* choice = of.sources[source].fields[slot].use.choice;
  for (size_t other = 0; choice != nullptr && other < of.sources.size(); ++other)
    for (size_t i = 0; i < of.sources[other].fields.size(); ++i)
      if (const auto& each = of.sources[other].fields[i];
          (other != source || i != slot) && each.use.choice == choice
          && (each.described != nullptr || has_member(other, i)))
        return true;
  return false;
}

client::result<void> check_member_names(const client::cluster& cluster, const planned_query& query,
                                        schemas::record_decoding& decoding,
                                        const std::function<bool()>& goes_on) {
  for (size_t source = 0; source < query.topics.size() && goes_on(); ++source)
    if (const auto found = name_search{query, source, decoding, goes_on}.run(cluster);
        found && !found->empty())
      return fail_misspelling(query.topics[source].name, found->front()).why;
  return {};
}

} // namespace pessoa::query
