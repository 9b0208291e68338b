// The lifecycle rule that a server has announced in its header x-amz-expiration. Thread-safe.
//
// A rule may hold for some objects only, so an answer without the header proves nothing about others. The announcement stands until
// the object that it was about, the witness, is answered without one. Some servers announce nothing to readers; there it stands
// until an upload to one of the folders concerned gets none.
#pragma once

#include "schema/seams/clock.hpp"

#include <mutex>
#include <optional>
#include <set>
#include <string>

namespace pessoa::persistence {

class expiry_watch {
public:
  // Of requests that have succeeded. `header` may be empty.
  void on_written(const std::string& key, const std::string& header);
  void on_read(const std::string& key, const std::string& header);
  // After the witness has gone, the next answer about any object decides.
  void on_gone(const std::string& key);

  [[nodiscard]] std::optional<std::string> announced() const;
  // The key to read in order to see whether the announcement still stands: the witness, or else `other`. Empty if there is no
  // need, and if it has given one within the last second.
  std::string take_key_to_check(instant now, const std::string& other);

private:
  // False: the header announces nothing.
  bool take_announcement(const std::string& key, const std::string& header);
  void clear_if_witness(const std::string& key);

  mutable std::mutex mutex_;
  std::optional<std::string> announced_;
  std::string witness_;           // empty: it has gone
  std::set<std::string> folders_; // of uploads with an announcement
  bool tells_readers_ = false;
  instant check_at_{};
};

} // namespace pessoa::persistence
