// Lists a prefix again and again, since new keys may sort anywhere, and reads the lines that are new.
#include "connect/connectors/built_in.hpp"
#include "connect/connectors/chain_sink.hpp"
#include "connect/connectors/names.hpp"
#include "connect/connectors/s3/object_reader.hpp"
#include "connect/connectors/s3/reading_plan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"

#include <deque>

namespace pessoa::connect {

namespace {

// An object's position is "TAKEN ETAG", or "done ETAG". It is forgotten with the object.
class plain_plan final : public reading_plan {
public:
  plain_plan(std::string topic, bool has_records) : topic_(std::move(topic)), has_records_(has_records) {}

  bool has_unread(const s3_object& object) override {
    if (object.size == 0 || object.key.ends_with(joined('/', topic_description_name))) return false;
    const auto position = stored.find(key_of(object));
    if (position == stored.end()) return true;
    listed_.insert(position->first);
    return position->second != "done " + object.etag;
  }

  void listing_ended(source_batch& batch) override {
    batch.topics.push_back({topic_});
    std::erase_if(stored, [&](const auto& entry) {
      if (listed_.contains(entry.first)) return false;
      if (!entry.second.starts_with("done "))
        batch.warnings.push_back(entry.first + " was deleted before its end was read");
      batch.positions[entry.first] = std::nullopt;
      return true;
    });
    listed_.clear();
  }

  result<int64_t> begin(const s3_object& object, source_batch& batch) override {
    const auto position = stored.find(key_of(object));
    if (position == stored.end()) return 0;
    const auto space = position->second.find(' ');
    if (position->second.substr(space + 1) == object.etag)
      return parse_offset(position->second.substr(0, space)).value_or(0);
    batch.warnings.push_back(position->first + " was replaced, and is read from its start");
    return 0;
  }

  void convert(source_record& line) override {
    line.topic = topic_;
    if (has_records_) decode_json_line(line, false);
  }

  void advance(const s3_object& object, int64_t taken, bool finished, source_batch& batch) override {
    store(key_of(object), (finished ? "done" : std::to_string(taken)) + ' ' + object.etag, batch);
  }

private:
  static std::string key_of(const s3_object& object) { return "object/" + object.key; }

  std::string topic_;
  bool has_records_;
  std::set<std::string_view> listed_; // keys of `stored`
};

class s3_source final : public source {
public:
  explicit s3_source(settings& given)
      : client_(given), prefix_(given.text("prefix", "")),
        tasks_(static_cast<int32_t>(given.number("tasks", 1, 1, 64))),
        interval_(given.duration("interval", std::chrono::seconds{60})) {
    const bool has_records = given.choice("format", {"values", "json"}) == "json";
    if (given.flag("restore")) {
      if (given.has("format")) given.refuse("format", "cannot stand beside restore");
      plan_ = make_restore_plan(client_, read_topic_pattern(given, {"topic"}));
    } else {
      plan_ = std::make_unique<plain_plan>(read_topic_pattern(given), has_records);
    }
  }

  [[nodiscard]] std::string guarantee() const override {
    return "exactly once for each version of an object";
  }
  [[nodiscard]] int32_t tasks() const override { return tasks_; }

  result<notes> check() override {
    PESSOA_TRY(const auto page, client_.list_page(prefix_, token_));
    if (page.empty()) return notes{"there is no object below " + client_.name_of(prefix_) + " yet"};
    PESSOA_CHECK(client_.next_offset(page.front().key));
    return notes{};
  }

  result<void> open(const source_task& task, const positions& committed) override {
    task_ = task;
    plan_->stored = committed;
    return {};
  }

  result<source_batch> read(size_t bytes, std::chrono::milliseconds /*wait*/) override {
    source_batch batch;
    const bool was_idle = !reader_ && queue_.empty() && token_.empty();
    // The other objects do not wait for one that cannot be read.
    if (was_idle && obstacle_) return *obstacle_;
    if (!token_.empty() || (was_idle && std::chrono::steady_clock::now() >= list_at_)) {
      PESSOA_CHECK(list_page(batch));
    } else if (const auto done = was_idle ? result<void>{} : read_object(batch, bytes); !done) {
      const bool may_pass = done.error().code != ec::invalid_config;
      if (may_pass) queue_.clear();
      if (may_pass || !obstacle_) obstacle_ = done.error();
      reader_.reset();
    }
    batch.caught_up = !reader_ && queue_.empty() && token_.empty() && !obstacle_ && !missed_an_object_;
    batch.gauges["lag_bytes"] = queued_bytes_ + (reader_ ? reader_->unfetched_bytes() : 0);
    return batch;
  }

private:
  result<void> list_page(source_batch& batch) {
    missed_an_object_ = false;
    PESSOA_TRY(auto page, client_.list_page(prefix_, token_));
    for (auto& object : page) {
      const auto directory = std::string_view{object.key}.substr(0, object.key.rfind('/') + 1);
      const bool is_ours = partition_of_key(as_bytes(directory), task_.count).value() == task_.number;
      if (object.key.ends_with(joined('/', topic_description_name))) plan_->saw_description(object.key);
      if (!is_ours || !plan_->has_unread(object)) continue;
      queued_bytes_ += object.size;
      queue_.push_back(std::move(object));
    }
    if (!token_.empty()) return {};
    plan_->listing_ended(batch);
    list_at_ = std::chrono::steady_clock::now() + interval_;
    return {};
  }

  // The position always fits the records of the batch, also after an error.
  result<void> read_object(source_batch& batch, size_t bytes) {
    if (!reader_) {
      auto object = std::move(queue_.front());
      queue_.pop_front();
      queued_bytes_ -= object.size;
      PESSOA_TRY(const auto taken, plan_->begin(object, batch));
      reader_.emplace(client_, std::move(object), taken, plan_->line_bytes_max());
    }
    auto& reader = *reader_;
    batch.origin = client_.name_of(reader.object().key) + ", byte";
    const line_splitter::emit add = [&](source_record line) {
      plan_->convert(line);
      batch.add(std::move(line));
    };
    using enum object_reader::progress;
    result<object_reader::progress> got = more;
    for (size_t pieces = 0; got && *got == more && batch.bytes < bytes && pieces < pieces_per_read_max;
         ++pieces)
      got = reader.read(add);
    const bool is_finished = got && *got == finished;
    if (is_finished || !batch.records.empty())
      plan_->advance(reader.object(), reader.taken(), is_finished, batch);
    if (!got) return got.error();
    if (*got == gone) {
      batch.warnings.push_back(client_.name_of(reader.object().key)
                               + " was deleted or replaced while it was read");
      missed_an_object_ = true;
      list_at_ = {};
    }
    if (*got != more) reader_.reset();
    return {};
  }

  static constexpr size_t pieces_per_read_max = 256;

  s3_client client_;
  std::string prefix_;
  int32_t tasks_;
  std::chrono::milliseconds interval_;
  std::unique_ptr<reading_plan> plan_;
  source_task task_;
  std::string token_; // of the listing under way
  std::chrono::steady_clock::time_point list_at_;
  std::deque<s3_object> queue_;
  int64_t queued_bytes_ = 0;
  std::optional<object_reader> reader_;
  bool missed_an_object_ = false;
  std::optional<error> obstacle_;
};

} // namespace

std::unique_ptr<source> make_s3_source(settings& given) { return std::make_unique<s3_source>(given); }

} // namespace pessoa::connect
