#include "services/query/batch_parser.hpp"

#include "services/sql/evaluator/quick_json.hpp"

#include <atomic>
#include <ranges>
#include <thread>

namespace pessoa::query {

namespace {

constexpr size_t chunk_records = 256;
// A thread costs as much as 100 records, and the caller cannot take the results of more than some.
constexpr size_t chunks_per_thread_min = 4, threads_max = 8;

struct parsed_chunk {
  sql::found_members members;
  std::vector<std::optional<size_t>> ends; // among those, for each record that is parsed
  std::atomic<bool> is_done = false;
};

class shared_batch {
public:
  shared_batch(std::span<const client::received> records, const sql::json_paths::node& paths)
      : records_(records), paths_(paths), chunks_((records.size() + chunk_records - 1) / chunk_records) {}

  // False if none is left.
  bool parse_next(sql::quick_json& parser) {
    const auto index = next_++;
    if (index >= chunks_.size()) return false;
    auto& chunk = chunks_[index];
    chunk.ends.reserve(chunk_records);
    chunk.members.reserve(chunk_records * paths_.children.size());
    for (const auto& record : records_of(index))
      chunk.ends.push_back(record.value && parser.read(paths_, *record.value, chunk.members)
                               ? std::optional{chunk.members.size()}
                               : std::nullopt);
    chunk.is_done = true;
    chunk.is_done.notify_one();
    return true;
  }

  void take_all(const parsed_visitor& visit) {
    sql::quick_json parser;
    for (size_t index = 0; index < chunks_.size(); ++index) {
      auto& chunk = chunks_[index];
      while (!chunk.is_done)
        if (!parse_next(parser)) chunk.is_done.wait(false);
      auto members = std::move(chunk.members);
      size_t begin = 0;
      for (const auto& [record, end] : std::views::zip(records_of(index), chunk.ends)) {
        visit(record,
              end.transform([&](size_t at) { return std::span{members}.subspan(begin, at - begin); }));
        begin = end.value_or(begin);
      }
    }
  }

private:
  [[nodiscard]] std::span<const client::received> records_of(size_t chunk) const {
    return records_.subspan(chunk * chunk_records) | std::views::take(chunk_records);
  }

  std::span<const client::received> records_;
  const sql::json_paths::node& paths_;
  std::vector<parsed_chunk> chunks_;
  std::atomic<size_t> next_ = 0;
};

} // namespace

void parse_batch(std::span<const client::received> records, const sql::json_paths::node* paths,
                 size_t threads, const parsed_visitor& visit) {
  threads = std::min({threads, threads_max, records.size() / (chunk_records * chunks_per_thread_min)});
  if (paths == nullptr || threads < 2) {
    for (const auto& record : records)
      visit(record, std::nullopt);
    return;
  }
  shared_batch batch{records, *paths};
  std::vector<std::jthread> helpers;
  while (helpers.size() + 1 < threads)
    helpers.emplace_back([&batch](const std::stop_token& stop) {
      for (sql::quick_json parser; !stop.stop_requested() && batch.parse_next(parser);) {
      }
    });
  batch.take_all(visit);
}

} // namespace pessoa::query
