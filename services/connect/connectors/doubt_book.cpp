#include "services/connect/connectors/doubt_book.hpp"

#include "schema/base/joined.hpp"
#include "services/connect/runtime/doubts.hpp"

namespace pessoa::connect {

namespace {

constexpr std::string_view raised_prefix = "pessoa/raised/";

} // namespace

doubt_book::doubt_book(settings& given)
    : accepts_(given.choice("on_doubt", {"block", "accept"}) == "accept") {}

void doubt_book::load(positions& committed) {
  for (const auto& [key, text] : take_doubts(committed))
    if (accepts_)
      changes_[key] = std::nullopt;
    else
      open_.insert(key);
  std::erase_if(committed, [this](const auto& entry) {
    if (!entry.first.starts_with(raised_prefix)) return false;
    versions_[entry.first.substr(raised_prefix.size())] = entry.second;
    return true;
  });
}

bool doubt_book::note_stored(const position_changes& stored) {
  bool has_accepted = false;
  for (const auto& [key, value] : stored)
    if (!value)
      has_accepted = open_.erase(key) > 0 || has_accepted;
    else if (key.starts_with(doubt_prefix))
      open_.insert(key);
  return has_accepted;
}

void doubt_book::raise(const std::string& key, const error& why) {
  if (accepts_)
    accepted_.push_back(why.message);
  else
    changes_[key] = encode_doubt(why);
}

void doubt_book::report(const error& why) { raise(doubt_key(why.message), why); }

bool doubt_book::holds(const std::string& subject, const std::string& version, const error& why) {
  const auto key = doubt_key(subject);
  if (was_raised(subject, version)) return open_.contains(key);
  changes_[joined(raised_prefix, subject)] = versions_[subject] = version;
  raise(key, why);
  if (!accepts_) open_.insert(key);
  return !accepts_;
}

bool doubt_book::was_raised(const std::string& subject, const std::string& version) const {
  const auto found = versions_.find(subject);
  return found != versions_.end() && found->second == version;
}

void doubt_book::release(const std::string& subject) {
  if (versions_.erase(subject) == 0) return;
  changes_[joined(raised_prefix, subject)] = std::nullopt;
  if (const auto key = doubt_key(subject); open_.erase(key) > 0) changes_[key] = std::nullopt;
}

std::vector<std::string> doubt_book::subjects(const std::string& prefix) const {
  std::vector<std::string> out;
  for (auto at = versions_.lower_bound(prefix); at != versions_.end() && at->first.starts_with(prefix); ++at)
    out.push_back(at->first);
  return out;
}

void doubt_book::flush(source_batch& into) {
  for (auto& [key, value] : std::exchange(changes_, {}))
    into.positions.insert_or_assign(key, std::move(value));
  into.warnings.append_range(std::exchange(accepted_, {}));
}

void add_new_doubts(check_report& report, const std::string& connector, const position_changes& changes) {
  for (const auto& [key, value] : changes)
    if (value && key.starts_with(doubt_prefix)) {
      auto why = decode_doubt(connector, *value);
      why.message = "the next run will be in doubt: " + why.message;
      report.problems.push_back(std::move(why));
    }
}

} // namespace pessoa::connect
