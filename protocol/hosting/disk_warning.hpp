// The warning about a disk that fills: when, through which topics, and a command that helps.
#pragma once

#include "protocol/hosting/disk_forecast.hpp"

namespace pessoa::protocol {

inline constexpr std::string_view filling_disk_subject = "filling-disk"; // of its notice

struct disk_warning {
  std::string message, remedy;
};

// If the disk will be full within a month, or if tables or topics without a retention have nearly filled it. The second needs no
// forecast, which a node lacks after a restart.
[[nodiscard]] std::optional<disk_warning> warn_of_filling_disk(node_id node, const disk_usage& usage,
                                                               const disk_space& space,
                                                               const std::optional<disk_outlook>& outlook);

} // namespace pessoa::protocol
