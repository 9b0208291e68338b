#include "services/query/query.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/error_reasons.hpp"
#include "schema/remedies.hpp"
#include "services/query/batch_parser.hpp"
#include "services/query/cluster_supply.hpp"
#include "services/query/look_ahead.hpp"
#include "services/query/name_check.hpp"
#include "services/query/part_decoder.hpp"
#include "services/query/sampling.hpp"
#include "services/schemas/topic_columns.hpp"
#include "services/sql/evaluator/similar_names.hpp"
#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/operators/dataflow.hpp"
#include "services/sql/planner/planner.hpp"
#include "services/sql/planner/settled_types.hpp"
#include "services/sql/values/comparison.hpp"

#include <algorithm>

namespace pessoa::query {

namespace {

constexpr uint64_t steps_per_check = 256;
// A query that LIMIT can end early must not read a whole topic for one empty cell.
constexpr uint64_t limited_look_ahead_records = 100'000;

class query_run {
public:
  query_run(record_supply& supply, const planned_query& query, sql::memory_budget& memory,
            bool skips_bad_records, const query_hooks& hooks)
      : supply_(supply), planned_(query), memory_(memory), plan_(*query.plan), hooks_(hooks),
        skips_bad_records_(skips_bad_records), decoding_(query.decoding, hooks.warn),
        query_(plan_, memory,
               {.on_failure = [this](const sql::row_failure& failure, int64_t) { reject(failure); },
                .on_work = [this] { step(); },
                .decode = make_part_decoder(decoding_),
                .read =
                    [this](size_t source) {
                      if (const auto outcome = read_source(source); !outcome)
                        throw sql::query_failure{outcome.error()};
                    },
                .find_content = [this](size_t source,
                                       const sql::field& member) { return find_content(source, member); }},
               [&hooks](sql::values result, int64_t) { hooks.emit(std::move(result)); }) {}

  client::result<query_summary> run() {
    std::ranges::for_each(plan_.warnings, hooks_.warn);
    PESSOA_TRY(const auto offsets, supply_.note_ends([this] { return hooks_.check(0); }));
    for (const auto each : offsets)
      progress_.push_back({.wanted = each});
    decide_for_unread_values();
    query_.step();
    if (const auto notice = plan_.zone.take_notice(plan_.wording)) hooks_.say(*notice);
    for (size_t source = 0; source < plan_.sources.size(); ++source)
      summary_.tombstones += query_.scan(source).skipped_tombstones();
    return summary_;
  }

private:
  look_ahead& ahead(size_t source) {
    if (const auto found = ahead_.find(source); found != ahead_.end()) return found->second;
    auto reader = supply_.open_ahead(source);
    if (!reader) throw sql::query_failure{reader.error()};
    return ahead_.try_emplace(source, std::move(*reader), planned_, source, memory_, [this] { check(); })
        .first->second;
  }

  sql::field_sample sample_of(size_t source, const sql::field& member) {
    const bool may_end_early = plan_.sources[source].may_end_early;
    return ahead(source).sample_of(member, may_end_early ? summary_.records + limited_look_ahead_records
                                                         : UINT64_MAX);
  }

  // The other decisions wait until a reader meets a value for which they matter.
  void decide_for_unread_values() {
    const auto meets_unread = [this](sql::field_place at) {
      return plan_.sources[at.first].fields[at.second].use.meets_unread_values;
    };
    for (const auto& linked : plan_.links)
      if (std::ranges::any_of(linked.places, meets_unread)
          || std::ranges::any_of(linked.root->stand_ins,
                                 [](const std::string& each) { return sql::normal_number(each) != each; }))
        settle_matching(plan_, linked, samples_);
    for (const auto& linked : plan_.parts)
      if (const auto [source, slot] = linked.places.front();
          plan_.sources[source].fields[slot].empty_is == sql::empty_text::by_other_values
          && std::ranges::any_of(linked.places, meets_unread))
        settle_empty_text(plan_, linked, samples_);
  }

  // Of a member, and of those with which it is matched.
  sql::member_content find_content(size_t source, const sql::field& member) {
    const sql::field_place place{source, plan_.sources[source].slot_of(member).value_or(SIZE_MAX)};
    for (const auto& linked : planned_.plan->links)
      if (member.use.is_matched && std::ranges::count(linked.places, place) > 0) {
        if (!linked.root->has_numbers) settle_matching(plan_, linked, samples_);
        return linked.root->has_numbers == true ? sql::member_content::numbers_or_times
                                                : sql::member_content::other;
      }
    for (const auto& linked : plan_.parts)
      if (std::ranges::contains(linked.places, place)) return settle_empty_text(plan_, linked, samples_);
    return sample_of(source, member).content;
  }

  void check_names(size_t source, bool has_read_all) {
    const auto has_member = [this](size_t other, size_t slot) { return ahead(other).has_member(slot); };
    for (const auto& each : query_.scan(source).reader().misspellings()) {
      // The member of a USING is expected in only one source, so the others are asked first.
      const bool asks_others_first = plan_.sources[source].fields[each.slot].use.is_in_using;
      if ((has_read_all || asks_others_first || !has_member(source, each.slot))
          && !is_in_other_branch(plan_, source, each.slot, has_member)
          && (has_read_all || !has_member(source, each.slot)))
        throw fail_misspelling(plan_.sources[source].topic, each);
    }
  }

  client::result<void> read_source(size_t source) {
    source_ = source;
    PESSOA_TRY(const auto reader, supply_.open(source));
    auto& scan = query_.scan(source);
    const std::function<bool()> goes_on = [this] {
      check();
      return true;
    };
    const parsed_visitor add = [this, &scan, &goes_on](const client::received& record, auto members) {
      if (!scan.wants_records()) return;
      ++summary_.records;
      decoding_.await(record, goes_on);
      scan.reader().take_members(members);
      scan.add(record);
      step();
    };
    const auto add_batch = [&](std::span<const client::received> records) {
      parse_batch(records, scan.reader().paths_for_others(), hooks_.threads, add);
    };
    while (!reader->is_done() && scan.wants_records()) {
      PESSOA_CHECK(reader->read_batches(add_batch));
      if (reader->has_all_keys()) progress_[source] = reader->progress();
      std::ranges::for_each(scan.reader().take_warnings(false), hooks_.warn);
      PESSOA_CHECK(hooks_.check(share_read()));
    }
    progress_[source].read = progress_[source].wanted;
    check_names(source, reader->has_all_keys() && scan.wants_records());
    std::ranges::for_each(scan.reader().take_warnings(true), hooks_.warn);
    source_.reset();
    ahead_.erase(source);
    return {};
  }

  [[nodiscard]] double share_read() const {
    int64_t read = 0, wanted = 0;
    for (const auto& each : progress_) {
      read += each.read;
      wanted += each.wanted;
    }
    return wanted == 0 ? 1 : static_cast<double>(read) / static_cast<double>(wanted);
  }

  void step() {
    if (++steps_ % steps_per_check == 0) check();
  }

  void check() {
    if (const auto checked = hooks_.check(share_read()); !checked) throw sql::query_failure{checked.error()};
  }

  void reject(const sql::row_failure& failure) {
    if (!failure.is_record) throw sql::fail_result(failure.subject, sql::data_error{failure.reason});
    if (!skips_bad_records_) {
      if (source_) check_names(*source_, false); // a misspelt time makes every record bad
      throw fail_record(failure.subject, failure.reason, plan_.wording);
    }
    if (++summary_.bad_records == 1) summary_.first_bad_record = failure.subject + ": " + failure.reason;
  }

  record_supply& supply_;
  const planned_query& planned_;
  sql::memory_budget& memory_;
  const sql::plan& plan_;
  const query_hooks& hooks_;
  bool skips_bad_records_;
  uint64_t steps_ = 0;
  std::optional<size_t> source_;                // that is being read
  std::vector<client::scan_progress> progress_; // by source
  std::map<size_t, look_ahead> ahead_;          // by source
  sql::sample_finder samples_ = std::bind_front(&query_run::sample_of, this);
  query_summary summary_;
  schemas::record_decoding decoding_;
  sql::dataflow query_;
};

client::result<client::topic_info> find_source_topic(const client::cluster& cluster,
                                                     const std::string& name) {
  auto found = cluster.topic(name);
  if (found || found.error().code != ec::unknown_topic) return found;
  const auto all = client::admin{cluster}.list_topics();
  if (!all) return found;
  std::string similar;
  for (const auto& each : *all)
    if (lower_case(each.name) == lower_case(name) || (similar.empty() && sql::are_similar(each.name, name)))
      similar = each.name;
  if (similar.empty()) return found;
  return sql::query_failure{ec::unknown_topic,
                            joined("there is no topic '", name, "'; did you mean ", similar, "?"),
                            joined("write \"", similar, '"')}
      .why;
}

client::result<void> add_description(const client::cluster& cluster, const std::string& topic,
                                     const query_setup& setup, sql::plan_options& options) {
  auto* const schemas = setup.decoding.parts.values ? setup.decoding.source.get() : nullptr;
  PESSOA_TRY(auto found, schemas::find_topic_columns(cluster, topic, schemas, setup.on_registry_outage));
  if (found)
    options.descriptions[topic] =
        std::make_shared<const types::record_description>(std::move(found->description));
  return {};
}

} // namespace

client::result<planned_query> plan_query(const client::cluster& cluster, sql::statement parsed,
                                         const query_setup& setup) {
  planned_query out{{}, {}, setup.decoding};
  sql::plan_options options{.zone = setup.zone,
                            .wording = setup.wording,
                            .rows_max = setup.rows_max,
                            .samples = setup.samples,
                            .is_view = setup.is_view,
                            .copies_stored_keys = setup.copies_stored_keys};
  std::map<std::string, client::topic_info> topics;
  for (const auto& name : sql::topics_of(parsed)) {
    PESSOA_TRY(auto topic, find_source_topic(cluster, name));
    if (is_compacted(topic)) options.compacted.insert(topic.name);
    PESSOA_CHECK(add_description(cluster, topic.name, setup, options));
    topics[name] = std::move(topic);
  }
  if (!setup.is_continuous)
    options.now_micros = std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1};
  const auto make_plan = [&] {
    return setup.earlier ? sql::make_plan_after(*setup.earlier, parsed, options)
                         : sql::make_plan(parsed, options);
  };
  PESSOA_TRY(out.plan, make_plan());
  for (const auto& source : out.plan->sources)
    out.topics.push_back(topics.at(source.topic));
  if (!options.samples && setup.checks_names) {
    options.samples.emplace();
    if (const auto strict = sql::make_plan(parsed, options);
        strict && (*strict)->sources.size() == out.topics.size())
      PESSOA_CHECK(check_member_names(cluster, {*strict, out.topics, out.decoding}));
    return out;
  }
  if (!options.samples) return out;
  if (setup.on_valid_text) setup.on_valid_text();
  auto taken = take_samples(cluster, out, setup.has_changed);
  while (!taken && taken.error().code == ec::timed_out && out.decoding.parts.any() && setup.on_registry_outage
         && setup.on_registry_outage(taken.error()))
    taken = take_samples(cluster, out, setup.has_changed);
  PESSOA_TRY(auto added, std::move(taken));
  if (added.empty()) return out;
  options.samples->merge(added);
  PESSOA_TRY(out.plan, make_plan());
  return out;
}

client::result<query_summary> run_query(record_supply& supply, const planned_query& query,
                                        sql::memory_budget& memory, bool skips_bad_records,
                                        const query_hooks& hooks) {
  try {
    return query_run{supply, query, memory, skips_bad_records, hooks}.run();
  } catch (const sql::query_failure& failure) {
    return failure.why;
  }
}

client::result<query_summary> run_query(const client::cluster& cluster, const planned_query& query,
                                        sql::memory_budget& memory, bool skips_bad_records,
                                        const query_hooks& hooks) {
  for (size_t source = 0; source < query.topics.size(); ++source)
    if (auto checked = check_columns(query.plan->sources[source], query.topics[source]); !checked)
      return client::with_remedy(ec::invalid_argument, checked.error().message, checked.error().hint);
  constexpr int attempts_max = 20;
  bool has_emitted = false;
  auto watched = hooks;
  watched.emit = [&](sql::values result) {
    has_emitted = true;
    hooks.emit(std::move(result));
  };
  // Compaction destroys old cuts, so a query that it has overtaken begins again at a later one.
  for (int attempt = 1;; ++attempt) {
    cluster_supply supply{cluster, query, fetch_bytes_beside(memory), hooks.say};
    auto ended = run_query(supply, query, memory, skips_bad_records, watched);
    if (ended || ended.error().reason != error_reason::overtaken_by_compaction || has_emitted
        || attempt == attempts_max)
      return ended;
  }
}

size_t fetch_bytes_beside(const sql::memory_budget& memory) {
  return std::clamp<size_t>(memory.bytes_max() / 64, 1 << 20, 8 << 20);
}

sql::query_failure fail_record(const std::string& place, const std::string& reason, remedy_wording wording) {
  return {ec::invalid_record, place + ": " + reason,
          "change the statement; or, if only a few records are bad, "
              + remedy_text(remedy_code::skip_bad_records, wording)};
}

} // namespace pessoa::query
