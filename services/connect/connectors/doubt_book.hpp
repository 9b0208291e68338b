// A source's side of its doubts, with the setting on_doubt. docs/reference/connectors.md
#pragma once

#include "pessoa/connect.hpp"

#include <set>

namespace pessoa::connect {

// A doubt about a *subject* has a mark among the positions, which outlasts its acceptance. So it is raised once for each version.
class doubt_book {
public:
  explicit doubt_book(settings& given);

  // Moves its keys out of `committed`.
  void load(positions& committed);
  // From source::committed(). True: a doubt has been accepted.
  bool note_stored(const position_changes& stored);

  // For a finding that the source makes once, because its positions pass it.
  void report(const error& why);
  // For one that it makes again and again. True until the doubt is accepted.
  bool holds(const std::string& subject, const std::string& version, const error& why);
  [[nodiscard]] bool was_raised(const std::string& subject, const std::string& version) const;
  // The cause has gone.
  void release(const std::string& subject);
  // Those of the raised ones that begin so.
  [[nodiscard]] std::vector<std::string> subjects(const std::string& prefix) const;

  // Adds what has happened since the last call.
  void flush(source_batch& into);

private:
  void raise(const std::string& key, const error& why);

  bool accepts_;
  std::map<std::string, std::string> versions_; // by subject
  std::set<std::string> open_;                  // the keys of the subjects' doubts that are not accepted
  position_changes changes_;
  notes accepted_;
};

// For `check`, from the changes that a run would store.
void add_new_doubts(check_report& report, const std::string& connector, const position_changes& changes);

} // namespace pessoa::connect
