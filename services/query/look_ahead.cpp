#include "services/query/look_ahead.hpp"

#include "services/query/part_decoder.hpp"

namespace pessoa::query {

look_ahead::look_ahead(std::unique_ptr<source_reader> reader, const planned_query& query, size_t source,
                       sql::memory_budget& memory, std::function<void()> check)
    : reader_(std::move(reader)), check_(std::move(check)),
      decoding_(query.decoding, [](const std::string&) {}),
      survey_(*query.plan, source, memory, make_part_decoder(decoding_)) {}

sql::field_sample look_ahead::sample_of(const sql::field& member, uint64_t records_min) {
  read_until([&] {
    return records_ >= records_min || survey_.sample_of(member).content == sql::member_content::other;
  });
  return survey_.sample_of(member);
}

bool look_ahead::has_member(size_t slot) {
  read_until([&] { return survey_.reader().has_found(slot); });
  return survey_.reader().may_have(slot);
}

void look_ahead::read_until(const std::function<bool()>& is_answered) {
  const auto add = [this](const client::received& record) {
    decoding_.await(record, [this] {
      check_();
      return true;
    });
    survey_.add(record);
    ++records_;
  };
  while (!reader_->is_done() && !is_answered()) {
    if (const auto outcome = reader_->read(add); !outcome) throw sql::query_failure{outcome.error()};
    if (reader_->is_done()) survey_.finish();
    check_();
  }
}

} // namespace pessoa::query
