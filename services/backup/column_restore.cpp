#include "services/backup/column_restore.hpp"

namespace pessoa::backup {

client::result<void> restore_columns(const client::admin& admin, const client::topic_info& topic,
                                     const client::published_columns& columns, transfer_report& report) {
  if (!topic.restoring) return {};
  auto published = admin.publish_columns(topic.name, columns, true);
  if (published || published.error().code != ec::unsupported_version) return published;
  report.note(
      "topic " + topic.name
      + " is restored without the description of its columns, which nodes of an earlier release cannot keep; "
        "its writer publishes it again after their upgrade");
  return {};
}

} // namespace pessoa::backup
