// The frames of a log that the journal has, read from the bytes of a disk. Their segment may not have them yet.
#pragma once

#include "persistence/log/frame.hpp"
#include "schema/ids.hpp"
#include "simulations/disk/sim_disk.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace pessoa::sim {

struct journalled_frame {
  persistence::frame_view view;
  byte_view frame; // until the next change of the disk
};

// Those from `from` on of the log in `directory`, in its present generation, by first offset. `data` is the node's data directory.
std::map<offset, journalled_frame> journalled_frames(const sim_disk& disk, const std::string& data,
                                                     const std::string& directory, const partition_key& key,
                                                     offset from);

} // namespace pessoa::sim
