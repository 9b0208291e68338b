#include "tools/cli/topic/copy_writer.hpp"

#include "schema/limits.hpp"

namespace pessoa::cli {

namespace {

// An interruption loses so much work.
constexpr std::chrono::seconds transaction_time{1};
constexpr std::chrono::minutes flush_patience{5}; // each record has its own timeout

// Of the group and of the transactions.
std::string id_for(const std::string& to) { return "pessoa-copy." + to; }

} // namespace

client::result<copy_writer> copy_writer::open(const client::cluster& cluster, const std::string& from,
                                              const std::string& to, std::string_view codec) {
  client::settings own;
  // Only the topic limits the size of a record.
  PESSOA_CHECK(own.set_all({{"transactional.id", id_for(to)},
                            {"acks", "all"},
                            {"compression.type", std::string{codec}},
                            {"enable.idempotence", "true"},
                            {"max.request.size", std::to_string(message_bytes_max)},
                            {"buffer.memory", std::to_string(2 * message_bytes_max)}}));
  PESSOA_TRY(auto producer, client::producer::create(cluster, own));
  return copy_writer{client::admin{cluster}, std::move(producer), from, to};
}

client::result<std::optional<copy_progress>> copy_writer::find_progress() const {
  const auto group = admin_.describe_group(id_for(to_));
  if (!group && group.error().code == ec::not_found) return std::optional<copy_progress>{};
  PESSOA_CHECK(group);
  copy_progress found;
  for (const auto& each : group->offsets) {
    if (each.at.topic == from_) found.read.push_back(each.committed);
    if (each.at.topic == to_) found.written.push_back(each.committed);
  }
  // A deleted topic takes its offsets with it.
  if (found.read.empty() || found.written.empty()) return std::optional<copy_progress>{};
  return std::optional{std::move(found)};
}

client::result<void> copy_writer::begin() {
  if (begun_) return {};
  PESSOA_CHECK(producer_.begin_transaction());
  begun_ = std::chrono::steady_clock::now();
  return {};
}

client::result<void> copy_writer::write(const client::record& record) {
  PESSOA_CHECK(begin());
  return producer_.send(to_, record, [written = written_](const client::result<client::delivery>& stored) {
    if (stored)
      written->at(static_cast<size_t>(stored->partition)) = stored->offset + 1; // a failure aborts the commit
  });
}

bool copy_writer::is_commit_due() const {
  return begun_ && std::chrono::steady_clock::now() - *begun_ >= transaction_time;
}

client::result<void> copy_writer::commit(const std::vector<int64_t>& read) {
  PESSOA_CHECK(begin());
  PESSOA_CHECK(producer_.flush(flush_patience));
  std::map<client::topic_partition, int64_t> offsets;
  for (size_t i = 0; i < read.size(); ++i)
    offsets[{from_, static_cast<int32_t>(i)}] = read[i];
  for (size_t i = 0; i < written_->size(); ++i)
    offsets[{to_, static_cast<int32_t>(i)}] = (*written_)[i];
  PESSOA_CHECK(producer_.send_offsets(id_for(to_), offsets));
  begun_.reset();
  return producer_.commit_transaction();
}

client::result<void> copy_writer::forget_progress() const {
  const auto deleted = admin_.delete_group(id_for(to_));
  return deleted || deleted.error().code == ec::not_found ? client::result<void>{} : deleted;
}

} // namespace pessoa::cli
