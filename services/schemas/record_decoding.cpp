#include "services/schemas/record_decoding.hpp"

#include "schema/base/joined.hpp"
#include "schema/remedies.hpp"
#include "services/formats/json_members.hpp"

#include <algorithm>
#include <future>
#include <thread>

namespace pessoa::schemas {

// The source's latest answer for each id. The decoder reads them in place of the source.
class record_decoding::answers final : public registry::schema_source {
public:
  answers(std::shared_ptr<schema_source> source, std::function<void(const std::string&)> warn)
      : source_(std::move(source)), warn_(std::move(warn)) {}

  client::result<registry::found_schema> find(const registry::schema_name& id) override {
    const auto known = entries_.find(id);
    return known != entries_.end() && known->second.answer ? *known->second.answer : source_->find(id);
  }
  client::result<registry::identified_schema> latest(const std::string& subject) override {
    return source_->latest(subject);
  }

  bool are_ready(const registry::schema_name* first, const registry::schema_name* second) {
    if (!first && !second) return true;
    if (entries_.size() > entries_max) entries_.clear();
    const auto now = clock::now();
    auto& one = entries_[first ? *first : *second];
    auto& other = first && second ? entries_[*second] : one;
    if (!is_ready(first ? *first : *second, one, now) || (first && second && !is_ready(*second, other, now)))
      return false;
    one.is_used = other.is_used = true;
    return true;
  }

private:
  using clock = std::chrono::steady_clock;
  using outcome = client::result<registry::found_schema>;

  static constexpr size_t entries_max = 2000;
  // A missing id may be registered at any moment, and a store may be deleted and filled again.
  static constexpr std::chrono::milliseconds refusal_lifetime{100}, schema_lifetime{1000};
  static constexpr std::chrono::milliseconds retry_interval{1000}, renewal_wait{300}, silent_wait{3000};

  struct entry {
    std::optional<outcome> answer;
    std::future<outcome> pending;
    std::string outage; // of the last attempt
    clock::time_point asked_at, answered_at, retry_at;
    bool is_used = false; // an answer lasts at least for the record that has waited for it
    bool told_of_wait = false, told_of_outage = false;
  };

  bool is_ready(const registry::schema_name& id, entry& at, clock::time_point now) {
    collect(at, now);
    const bool has_schema = at.answer && at.answer->ok();
    if (at.answer
        && (!at.is_used || now - at.answered_at < (has_schema ? schema_lifetime : refusal_lifetime)))
      return true;
    if (!at.pending.valid() && now >= at.retry_at) ask(id, at, now);
    if (has_schema) return !at.outage.empty() || now - at.asked_at > renewal_wait;
    if (!at.outage.empty() && !std::exchange(at.told_of_outage, true))
      warn_(joined("waiting for schema ", id.text(), ": ", at.outage));
    if (at.outage.empty() && now - at.asked_at > silent_wait && !std::exchange(at.told_of_wait, true))
      warn_(joined("waiting for schema ", id.text(), ": the registry has not answered yet"));
    return false;
  }

  // Nothing can break a request off, so its thread is left behind if the reader ends first.
  void ask(const registry::schema_name& id, entry& at, clock::time_point now) {
    std::packaged_task<outcome()> request{[source = source_, id] { return source->find(id); }};
    at.pending = request.get_future();
    at.asked_at = now;
    std::thread{std::move(request)}.detach();
  }

  static void collect(entry& at, clock::time_point now) {
    if (!at.pending.valid() || at.pending.wait_for(clock::duration::zero()) != std::future_status::ready)
      return;
    auto answer = at.pending.get();
    if (answer || !registry::is_outage(answer.error())) {
      at = entry{};
      at.answer = std::move(answer);
      at.answered_at = now;
    } else {
      at.outage = client::to_string(answer.error());
      at.retry_at = now + retry_interval;
    }
  }

  std::shared_ptr<schema_source> source_;
  std::function<void(const std::string&)> warn_;
  std::map<registry::schema_name, entry> entries_;
};

record_decoding::record_decoding(const decoding_setup& setup, std::function<void(const std::string&)> warn)
    : parts_(setup.parts), wording_(setup.wording),
      answers_(std::make_shared<answers>(setup.source, std::move(warn))), decoder_(answers_) {}

bool record_decoding::is_ready(const client::received& record) {
  if (!parts_.any()) return true;
  last_parts_ = {registry::record_part::of(record, false), registry::record_part::of(record, true)};
  return answers_->are_ready(
      parts_.keys && read_schema_name(last_part(true), key_name_) ? &key_name_ : nullptr,
      parts_.values && read_schema_name(last_part(false), value_name_) ? &value_name_ : nullptr);
}

bool record_decoding::await(const client::received& record, const std::function<bool()>& goes_on) {
  constexpr std::chrono::microseconds pause_max{20'000};
  for (std::chrono::microseconds pause{100}; !is_ready(record); pause = std::min(pause * 3 / 2, pause_max)) {
    if (!goes_on()) return false;
    std::this_thread::sleep_for(pause);
  }
  return true;
}

client::result<std::optional<std::string_view>> record_decoding::to_json(const registry::record_part& part) {
  const bool is_key = part.is_key;
  if (!(is_key ? parts_.keys : parts_.values)) return std::optional<std::string_view>{};
  auto& text = is_key ? key_ : value_;
  const auto decoded = decoder_.decode(part, text);
  if (decoded) return *decoded ? std::optional<std::string_view>{text} : std::nullopt;
  auto why = decoded.error();
  if (registry::is_bad_record(why))
    why.message = is_key
                      ? "in its key, " + why.message
                            + (parts_.values ? "; " + remedy_text(remedy_code::decoding_only_values, wording_)
                                                   + " leaves keys alone"
                                             : "")
                      : "in its value, " + why.message;
  return why;
}

client::result<std::string_view> record_decoding::to_text(const registry::record_part& part) {
  PESSOA_TRY(const auto decoded, to_json(part));
  if (decoded && part.is_key && decoded->starts_with('"'))
    return std::string_view{key_ = formats::json_text(key_)};
  return decoded.value_or(part.bytes);
}

client::result<client::received> record_decoding::to_text(const client::received& record) {
  auto out = record;
  if (record.key) {
    PESSOA_TRY(out.key, to_text(registry::record_part::of(record, true)));
  }
  if (record.value) {
    PESSOA_TRY(out.value, to_text(registry::record_part::of(record, false)));
  }
  return out;
}

} // namespace pessoa::schemas
