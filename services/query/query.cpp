#include "services/query/query.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/remedies.hpp"
#include "services/query/key_reader.hpp"
#include "services/query/look_ahead.hpp"
#include "services/query/name_check.hpp"
#include "services/query/part_decoder.hpp"
#include "services/query/topic_reader.hpp"
#include "services/schemas/topic_columns.hpp"
#include "services/sql/evaluator/similar_names.hpp"
#include "services/sql/execution/finite_query.hpp"
#include "services/sql/planner/planner.hpp"
#include "services/sql/values/comparison.hpp"

#include <algorithm>

namespace pessoa::query {

namespace {

constexpr uint64_t steps_per_check = 256;
// A query that LIMIT can end early must not read a whole topic for one empty cell.
constexpr uint64_t limited_look_ahead_records = 100'000;

class query_run {
public:
  query_run(const client::cluster& cluster, const planned_query& query, sql::memory_budget& memory,
            bool skips_bad_records, const query_hooks& hooks)
      : cluster_(cluster), planned_(query), memory_(memory), plan_(*query.plan), hooks_(hooks),
        skips_bad_records_(skips_bad_records), decoding_(query.decoding, hooks.warn),
        query_(plan_, memory,
               {hooks.emit,
                [this](const std::string& topic, sql::record_origin at, const std::string& reason) {
                  reject(sql::describe(topic, at), reason);
                },
                [this] { step(); }, make_part_decoder(decoding_),
                [this](const sql::field& member) { return find_content(member); }}) {}

  client::result<query_summary> run() {
    std::ranges::for_each(plan_.warnings, hooks_.warn);
    for (size_t source = 0; source < planned_.topics.size(); ++source) {
      PESSOA_TRY(auto reader, open_reader(source));
      readers_.push_back(std::move(reader));
    }
    PESSOA_CHECK(note_ends());
    for (const auto& linked : planned_.plan->links)
      if (std::ranges::any_of(linked.root->stand_ins,
                              [](const std::string& each) { return sql::normal_number(each) != each; }))
        decide_spellings(linked, nullptr);
    for (; !readers_.empty(); readers_.pop_back()) {
      PESSOA_CHECK(read_source(readers_.size() - 1));
      offsets_done_ += readers_.back().progress().wanted;
    }
    query_.finish();
    if (const auto notice = plan_.zone.take_notice(plan_.wording)) hooks_.say(*notice);
    summary_.tombstones = query_.skipped_tombstones();
    return summary_;
  }

private:
  [[nodiscard]] client::result<topic_reader> open_reader(size_t source) const {
    return topic_reader::open(cluster_, planned_.topics[source], fetch_bytes_beside(memory_), hooks_.say);
  }

  look_ahead& ahead(size_t source) {
    if (ahead_[source]) return *ahead_[source];
    auto reader = open_reader(source);
    if (!reader) throw sql::query_failure{reader.error()};
    auto noted = reader->note_ends();
    if (noted && !plan_.sources[source].is_table && source < readers_.size())
      noted = reader->limit_to(readers_[source]);
    if (!noted) throw sql::query_failure{noted.error()};
    return ahead_[source].emplace(std::move(*reader), planned_, source, memory_, [this] { check(); });
  }

  sql::member_content content_in(size_t source, const sql::field& member) {
    const bool may_end_early = plan_.limit && !plan_.grouping && plan_.order.empty() && source == 0
                               && !plan_.sources.front().is_table;
    return ahead(source).content_of(member, may_end_early ? summary_.records + limited_look_ahead_records
                                                          : UINT64_MAX);
  }

  // Of a member of the source that is being read, and of those with which it is matched.
  sql::member_content find_content(const sql::field& member) {
    const auto source = readers_.size() - 1;
    const std::pair place{source, plan_.sources[source].slot_of(member).value_or(0)};
    for (const auto& linked : planned_.plan->links)
      if (member.use.is_matched && std::ranges::count(linked.places, place) > 0) {
        if (!linked.root->has_numbers) decide_spellings(linked, &member);
        return linked.root->has_numbers == true ? sql::member_content::numbers_or_times
                                                : sql::member_content::other;
      }
    return content_in(source, member);
  }

  // `padded`: the member that has a number with needless zeros; null if a constant has them.
  void decide_spellings(const sql::linked_members& linked, const sql::field* padded) {
    linked.root->has_numbers = true;
    if (std::ranges::all_of(linked.places, [this](const auto& at) {
          return plan_.sources[at.first].fields[at.second].use.is_converted;
        }))
      return;
    std::string numbers, texts; // names
    std::set<size_t> scales;
    bool warns_itself = false;
    for (const auto& [source, slot] : linked.places) {
      const auto& member = plan_.sources[source].fields[slot];
      const bool is_text =
          content_in(source, member) == sql::member_content::other && !member.use.is_converted;
      auto& names = is_text ? texts : numbers;
      names += (names.empty() ? "" : " and ") + member.name;
      const auto& own = ahead(source).scales_of(slot);
      scales.insert(own.begin(), own.end());
      warns_itself = warns_itself || (&member == padded && own.size() > 1 && !member.use.is_converted);
    }
    for (const auto& each : linked.root->stand_ins)
      scales.insert(sql::scale_of(each));
    linked.root->has_numbers = texts.empty();
    if (!texts.empty() && !numbers.empty())
      hooks_.warn(
          joined("the numbers in ", numbers, " are matched as text, like the values of ", texts,
                 ", so their last zeros count; cast them with ::numeric, or with ::text if that is meant"));
    else if (texts.empty() && scales.size() > 1 && !warns_itself)
      hooks_.warn(
          joined("there are only numbers in ", numbers,
                 ", so their last zeros do not count; cast them with ::text if they do, or with ::numeric"));
  }

  void check_names(bool has_read_all) {
    const auto source = readers_.size() - 1;
    for (const auto& each : query_.misspellings(source))
      if (has_read_all || !ahead(source).has_member(each.slot))
        throw fail_misspelling(plan_.sources[source].topic, each);
  }

  // Streams come first, so that their records find the rows that were written before them.
  client::result<void> note_ends() {
    topic_reader* previous = nullptr;
    for (const bool is_table : {false, true})
      for (size_t source = 0; source < readers_.size(); ++source) {
        if (plan_.sources[source].is_table != is_table) continue;
        if (previous != nullptr) PESSOA_CHECK(await_transactions(*previous));
        previous = &readers_[source];
        PESSOA_CHECK(previous->note_ends());
      }
    return {};
  }

  // An open transaction may still write the rows that its records refer to.
  client::result<void> await_transactions(topic_reader& reader) const {
    for (;;) {
      PESSOA_TRY(const bool is_stable, reader.are_ends_stable());
      if (is_stable) return {};
      PESSOA_CHECK(hooks_.check(0));
    }
  }

  [[nodiscard]] std::optional<key_reader> open_key_reader(size_t source) const {
    const auto& planned = plan_.sources[source];
    if (!planned.only_key || planned_.decoding.parts.keys) return std::nullopt;
    // Compaction may replace a table's row with one beyond the ends.
    return key_reader::open(cluster_, planned_.topics[source], *planned.only_key,
                            planned.is_table ? std::nullopt : std::optional{readers_[source].ranges()});
  }

  client::result<void> read_source(size_t source) {
    auto& reader = readers_[source];
    auto add = [this, source](const client::received& record) {
      if (query_.is_satisfied()) return;
      ++summary_.records;
      decoding_.await(record, [this] {
        check();
        return true;
      });
      query_.add(source, record);
      step();
    };
    auto by_key = open_key_reader(source);
    while (!(by_key ? by_key->is_done() : reader.is_at_ends()) && !query_.is_satisfied()) {
      PESSOA_CHECK(by_key ? by_key->read(add) : reader.read(add));
      std::ranges::for_each(query_.take_warnings(source, false), hooks_.warn);
      PESSOA_CHECK(hooks_.check(share_read()));
    }
    check_names(!by_key && !query_.is_satisfied());
    std::ranges::for_each(query_.take_warnings(source, true), hooks_.warn);
    query_.end_source(source);
    std::ranges::for_each(query_.take_warnings(source, true), hooks_.warn);
    for (auto at = source; at < ahead_.size(); ++at)
      ahead_[at].reset();
    return {};
  }

  [[nodiscard]] double share_read() const {
    auto read = offsets_done_, wanted = offsets_done_;
    for (const auto& each : readers_) {
      const auto progress = each.progress();
      read += progress.read;
      wanted += progress.wanted;
    }
    return wanted == 0 ? 1 : static_cast<double>(read) / static_cast<double>(wanted);
  }

  void step() {
    if (++steps_ % steps_per_check == 0) check();
  }

  void check() {
    if (const auto checked = hooks_.check(share_read()); !checked) throw sql::query_failure{checked.error()};
  }

  void reject(const std::string& place, const std::string& reason) {
    if (!skips_bad_records_) {
      check_names(false); // a misspelt time makes every record bad
      throw fail_record(place, reason, plan_.wording);
    }
    if (++summary_.bad_records == 1) summary_.first_bad_record = place + ": " + reason;
  }

  const client::cluster& cluster_;
  const planned_query& planned_;
  sql::memory_budget& memory_;
  const sql::plan& plan_;
  const query_hooks& hooks_;
  bool skips_bad_records_;
  uint64_t steps_ = 0;
  int64_t offsets_done_ = 0; // of the sources that are finished
  std::deque<topic_reader> readers_;
  std::array<std::optional<look_ahead>, sql::sources_max> ahead_; // by source
  query_summary summary_;
  schemas::record_decoding decoding_;
  sql::finite_query query_;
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
  const auto warn = [&options](const std::string& text) { options.warnings.push_back(text); };
  PESSOA_TRY(auto found,
             schemas::find_topic_columns(cluster, topic, schemas, warn, setup.on_registry_outage));
  if (found)
    options.descriptions[topic] =
        std::make_shared<const types::record_description>(std::move(found->description));
  return {};
}

} // namespace

client::result<planned_query> plan_query(const client::cluster& cluster, sql::statement parsed,
                                         const query_setup& setup) {
  planned_query out{{}, {}, setup.decoding};
  sql::plan_options options{.zone = setup.zone, .rules = setup.rules, .wording = setup.wording};
  std::map<std::string, client::topic_info> topics;
  for (const auto& source : parsed.sources) {
    if (topics.contains(source.topic)) continue;
    PESSOA_TRY(auto topic, find_source_topic(cluster, source.topic));
    if (is_compacted(topic)) options.compacted.insert(topic.name);
    PESSOA_CHECK(add_description(cluster, topic.name, setup, options));
    topics[source.topic] = std::move(topic);
  }
  if (!setup.is_continuous)
    options.now_micros = std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1};
  PESSOA_TRY(out.plan, setup.earlier ? sql::make_plan_after(*setup.earlier, parsed, options)
                                     : sql::make_plan(std::move(parsed), options));
  for (const auto& source : out.plan->sources)
    out.topics.push_back(topics.at(source.topic));
  return out;
}

client::result<query_summary> run_query(const client::cluster& cluster, const planned_query& query,
                                        sql::memory_budget& memory, bool skips_bad_records,
                                        const query_hooks& hooks) {
  try {
    return query_run{cluster, query, memory, skips_bad_records, hooks}.run();
  } catch (const sql::query_failure& failure) {
    return failure.why;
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
