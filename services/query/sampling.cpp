#include "services/query/sampling.hpp"

#include "client/scan.hpp"
#include "services/query/name_check.hpp"
#include "services/query/part_decoder.hpp"
#include "services/reports/partition_choice.hpp"
#include "services/sql/execution/member_survey.hpp"
#include "services/sql/planner/settled_types.hpp"

#include <algorithm>
#include <map>

namespace pessoa::query {

namespace {

constexpr uint64_t sample_records = 10'000;
constexpr size_t sample_memory_bytes = 256 << 20;

// Functions throw sql::query_failure.
class source_sample {
public:
  source_sample(const planned_query& query, size_t source)
      : topic_(query.topics[source]), plan_(*query.plan), source_(plan_.sources[source]),
        decoding_(query.decoding, [this](const std::string& text) { warning_ = text; }),
        survey_(plan_, source, memory_, make_part_decoder(decoding_)),
        reader_(plan_, source, make_part_decoder(decoding_), {}, true) {}

  client::result<void> read(const client::cluster& cluster) {
    client::scan_options options{.deleted = client::on_deleted::skip};
    options.settings["isolation.level"] = "read_committed";
    PESSOA_TRY(auto scan, client::scan::open(cluster, std::move(options)));
    PESSOA_CHECK(scan.add_to_end(reports::partitions_of({topic_}), client::on_open_transaction::stop));
    while (!scan.is_done() && (records_ < sample_records || lacks_member())) {
      PESSOA_TRY(const auto records, scan.next());
      for (const auto& record : records)
        add(record);
    }
    survey_.finish();
    return {};
  }

  [[nodiscard]] const sql::row_reader& reader() const { return reader_; }

  // A view checks them in all that it has read. The records may lack a column that the description has, or that an earlier sample had.
  [[nodiscard]] std::vector<sql::misspelling> find_misspellings() const {
    auto out = plan_.is_view() ? std::vector<sql::misspelling>{} : reader_.misspellings();
    std::erase_if(out, [this](const auto& each) {
      const auto& field = source_.fields[each.slot];
      return field.described != nullptr || field.sample;
    });
    return out;
  }

  [[nodiscard]] bool is_empty() const { return records_ == 0; }

  void add_to(sql::field_samples& samples) const {
    if (is_empty()) return;
    for (const auto& each : source_.fields)
      if (needs_sample(source_, each))
        samples.emplace(sample_name(topic_.name, each), survey_.sample_of(each));
    for (auto& name : survey_.star_members()) {
      const auto member = sql::star_member(std::move(name));
      samples.emplace(sample_name(topic_.name, member), survey_.sample_of(member));
    }
  }

private:
  // That of a USING is likely to be in another source.
  [[nodiscard]] bool lacks_member() const {
    return std::ranges::any_of(
        find_misspellings(), [this](const auto& each) { return !source_.fields[each.slot].use.is_in_using; });
  }

  void add(const client::received& record) {
    warning_.clear();
    if (!decoding_.await(record, [this] { return warning_.empty(); }))
      throw sql::query_failure{client::error{ec::timed_out, warning_}};
    const bool is_sampled = records_ < sample_records;
    if (is_sampled) survey_.add(record);
    if (!record.value) return record.key && is_sampled ? reader_.note_deleted_row(*record.key) : void();
    ++records_;
    try {
      if (is_sampled)
        reader_.read(record, row_);
      else
        reader_.read_unchanged(record, row_);
    } catch (const sql::data_error&) {
      return; // the query reports it
    }
  }

  const client::topic_info& topic_;
  const sql::plan& plan_;
  const sql::source_plan& source_;
  std::string warning_; // of the decoding
  schemas::record_decoding decoding_;
  sql::memory_budget memory_{sample_memory_bytes, ""};
  sql::member_survey survey_;
  sql::row_reader reader_;
  sql::source_row row_;
  uint64_t records_ = 0;
};

using source_samples = std::map<size_t, source_sample>; // by source

// Also checks the names.
client::result<void> read_samples(const client::cluster& cluster, const planned_query& query, bool checks_all,
                                  source_samples& samples) {
  for (size_t index = 0; index < query.topics.size(); ++index) {
    const auto& source = query.plan->sources[index];
    if (std::ranges::none_of(source.fields, [&](const auto& each) {
          return needs_sample(source, each) && (checks_all || !each.sample);
        }))
      continue;
    PESSOA_CHECK(samples.try_emplace(index, query, index).first->second.read(cluster));
  }
  const auto has_member = [&samples](size_t source, size_t slot) {
    return !samples.contains(source) || samples.at(source).is_empty()
           || samples.at(source).reader().has_found(slot);
  };
  for (const auto& [source, sample] : samples)
    for (const auto& each : sample.find_misspellings())
      if (!is_in_other_branch(*query.plan, source, each.slot, has_member))
        return fail_misspelling(query.topics[source].name, each).why;
  return {};
}

} // namespace

client::result<void> check_member_names(const client::cluster& cluster, const planned_query& query) try {
  source_samples samples;
  return read_samples(cluster, query, true, samples);
} catch (const sql::query_failure& failure) {
  return failure.why;
}

client::result<sql::field_samples> take_samples(const client::cluster& cluster, const planned_query& query,
                                                bool checks_all) try {
  source_samples samples;
  PESSOA_CHECK(read_samples(cluster, query, checks_all, samples));
  sql::field_samples out;
  std::vector<const sql::order_watch*> orders;
  for (const auto& [source, sample] : samples) {
    sample.add_to(out);
    sample.reader().check_forms();
    orders.push_back(&sample.reader().order());
  }
  sql::order_watch::check(orders);
  return out;
} catch (const sql::query_failure& failure) {
  return failure.why;
}

} // namespace pessoa::query
