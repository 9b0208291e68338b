// Holds the offsets of groups back until the copies have all that was written before they were committed. So after a
// disaster no group is past input whose results are missing. Pure.
#pragma once

#include "pessoa/admin.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>

namespace pessoa::mirror {

using offsets_by_partition = std::map<client::topic_partition, int64_t>;

struct source_moment {
  using group_partition = std::pair<std::string, client::topic_partition>;

  std::map<group_partition, client::group_offset> offsets;
  offsets_by_partition ends; // read after the offsets; INT64_MAX: unknown
};

class offset_gate {
public:
  struct blocker {
    client::topic_partition at;
    int64_t position = 0; // of its copy
    int64_t since_ms = 0; // it has had this position
  };

  // `positions`: of the copies. A partition that `now` lacks is no longer waited for.
  void advance(source_moment now, const offsets_by_partition& positions, int64_t now_ms);

  // Of the newest moment whose ends are copied, and never beyond the source's last offset. Null if that moment had none.
  [[nodiscard]] const client::group_offset* passed(const source_moment::group_partition& of) const;
  // Set while offsets of an earlier call still wait.
  [[nodiscard]] const std::optional<blocker>& blocked_by() const { return blocker_; }

private:
  source_moment passed_;
  // It stays until it has passed, because a copy that lags never reaches the newest ends.
  std::optional<source_moment> waiting_;
  std::optional<blocker> blocker_;
};

} // namespace pessoa::mirror
