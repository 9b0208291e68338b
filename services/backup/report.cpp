#include "services/backup/report.hpp"

#include "schema/base/joined.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"

namespace pessoa::backup {

void add_backup_options(program::command app, backup_options& options, const std::string& about_directory) {
  app.add_text("directory", options.directory, about_directory).required();
  app.add_texts("--topic", options.patterns,
                "Only these topics: a name, or a pattern such as 'orders*'; may be repeated");
  program::add_output(app, options.as_json);
  program::add_connection(app, options.connection);
}

std::string counted(uint64_t count, const char* noun) {
  return joined(count, " ", noun, count == 1 ? "" : "s");
}

void transfer_report::show_progress(const std::string& activity, uint64_t done, uint64_t all,
                                    uint64_t copied) {
  constexpr uint64_t width = 30;
  copied_ += copied;
  const uint64_t percent = done < all ? done * 100 / all : 100;
  auto bar = std::string(percent * width / 100, '#');
  bar.resize(width, '.');
  const auto amount = copied_ == 0 ? "" : ", " + format_bytes(static_cast<double>(copied_)) + " copied";
  term_.progress(joined(activity, " [", bar, "] ", percent, "%", amount));
}

void transfer_report::finished(const saved_topic& topic) {
  ++topics_;
  if (topics_ == 1) cut_ = topic.cut;
  if (cut_ != topic.cut) cut_.clear();
  partitions_ += topic.partitions.size();
  for (const auto& partition : topic.partitions)
    bytes_ += partition.bytes();
  for (const auto& [id, offsets] : topic.groups)
    groups_.insert(id);
}

void transfer_report::finished_topic(uint64_t partitions, uint64_t bytes) {
  ++topics_;
  partitions_ += partitions;
  bytes_ += bytes;
}

void transfer_report::note(const std::string& text) {
  term_.end_progress();
  term_.say(text);
  notes_.push_back(text);
}

void transfer_report::note(const std::vector<std::string>& texts) {
  for (const auto& text : texts)
    note(text);
}

int transfer_report::end(const client::result<void>& outcome, const std::string& verb, bool as_json) {
  term_.end_progress();
  if (!outcome) return program::fail(term_, outcome.error());
  if (as_json)
    term_.data_line(program::print({{"topics", topics_},
                                    {"partitions", partitions_},
                                    {"groups", groups_.size()},
                                    {"queues", queues_},
                                    {"bytes", bytes_},
                                    {"bytesCopied", copied_},
                                    {"cut", cut_.empty() ? program::json{} : program::json(cut_)},
                                    {"notes", notes_}}));
  else
    term_.line(joined(verb, " ", counted(topics_, "topic"), " with ", counted(partitions_, "partition"),
                      " and the offsets of ", counted(groups_.size(), "group"),
                      queues_ > 0 ? ", and " + counted(queues_, "queue") : "", ": ",
                      format_bytes(static_cast<double>(bytes_)), ", ",
                      format_bytes(static_cast<double>(copied_)), " copied now"));
  return program::exit_ok;
}

} // namespace pessoa::backup
