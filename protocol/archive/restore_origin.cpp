#include "protocol/archive/restore_origin.hpp"

#include <algorithm>

namespace pessoa::protocol {

partition_origin origin_after(const object_header& newest) {
  partition_origin out{newest.number, newest.start, std::max(newest.start, newest.end), no_epoch,
                       newest.writer_epoch};
  if (out.start == out.end) return out;
  out.last_epoch = newest.last.epoch != no_epoch ? newest.last.epoch : newest.writer_epoch;
  out.max_time = newest.max_time;
  return out;
}

epoch_end with_restored_epochs(epoch_end found, leader_epoch asked, const partition_origin& origin) {
  if (found.epoch == leader_epoch{0} && asked < origin.last_epoch && found.end == origin.end - 1)
    found.epoch = asked;
  return found;
}

} // namespace pessoa::protocol
