#include "tools/console/api/subscriptions.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::console {

namespace {

using node::byte_budget;
using turn_clock = std::chrono::steady_clock;

constexpr std::ptrdiff_t feeds_max = 64, user_feeds_max = 32;
constexpr size_t kept_scans_max = 32; // other subscribers open one for each turn
constexpr size_t piece_budget_bytes = 32U << 20U, unbudgeted_piece_bytes = 8U << 10U;
constexpr size_t escaped_bytes_max = 6; // of one byte in JSON
constexpr std::chrono::milliseconds turn_time_max{100}, first_record_wait_max{2000};

} // namespace

// At most one turn runs or waits at a time, so its state needs no lock.
class subscription_hub::subscriber final : public subscription,
                                           public std::enable_shared_from_this<subscriber> {
public:
  subscriber(subscription_hub& hub, std::shared_ptr<session> caller, std::shared_ptr<topic_feed> feed,
             scan_request wanted, record_scan scan, read_options options, byte_budget::ticket admission)
      : hub_(hub), caller_(std::move(caller)), feed_(std::move(feed)), wanted_(std::move(wanted)),
        options_(std::move(options)), admission_(std::move(admission)), cursor_(scan.cursor()),
        scan_(std::make_unique<record_scan>(std::move(scan))) {
    piece_.bytes = stream_head(options_, cursor_);
    keep_scan();
  }

  void request_piece(std::function<void(piece)> deliver) override {
    deliver_ = std::move(deliver);
    waker()();
  }

private:
  enum class progress : uint8_t { has_more, at_end, stuck };

  std::function<void()> submitter(workers& pool, void (subscriber::*turn)()) {
    return [&pool, turn, weak = weak_from_this()] {
      pool.submit([turn, weak] {
        if (const auto self = weak.lock()) (*self.*turn)();
      });
    };
  }
  std::function<void()> waker() {
    return submitter(options_.decoder.is_on() ? hub_.slow_turns_ : hub_.quick_turns_,
                     &subscriber::take_shared_turn);
  }

  void take_shared_turn() {
    const auto portion = feed_->read(cursor_, place_);
    const bool skips_failure = portion.failure && portion.failure->code == ec::offset_out_of_range
                               && wanted_.deleted == client::on_deleted::skip;
    if (!portion.has_all || skips_failure) {
      place_ = {};
      return submitter(hub_.slow_turns_, &subscriber::take_own_turn)();
    }
    drop_scan();
    end_turn(portion.failure ? client::result<progress>{*portion.failure} : read_portion(portion));
  }

  client::result<progress> read_portion(const topic_feed::portion& portion) {
    for (const auto& each : portion.entries) {
      const auto position = cursor_.position(each->record.partition);
      if (position != topic_cursor::unread && each->record.offset >= position) {
        if (is_full()) return progress::has_more;
        PESSOA_TRY(const bool fits, append(each->record));
        if (!fits) return progress::stuck;
      }
      ++place_.next;
    }
    return progress::at_end;
  }

  void take_own_turn() {
    auto outcome = read_own();
    if (scan_) keep_scan();
    end_turn(outcome);
  }

  client::result<progress> read_own() {
    const auto began = turn_clock::now();
    const auto before = cursor_.positions;
    if (!scan_) {
      wanted_.cursor = cursor_.text();
      PESSOA_TRY(auto opened, record_scan::open(caller_->cluster, wanted_));
      scan_ = std::make_unique<record_scan>(std::move(opened));
      cursor_ = scan_->cursor();
    }
    while (!is_full()) {
      PESSOA_TRY(const auto* record, scan_->next());
      for (const auto& each : scan_->take_deleted())
        piece_.bytes += deleted_line(options_, each);
      if (record != nullptr) {
        PESSOA_TRY(const bool fits, append(*record));
        if (!fits) {
          drop_scan(); // it has passed the record
          return progress::stuck;
        }
      }
      if (scan_->has_buffered()) continue;
      // The feed may have shown the cursor a partition that the scan lacks.
      const bool lacks_partitions = cursor_.positions.size() > scan_->cursor().positions.size();
      std::ranges::copy(scan_->cursor().positions, cursor_.positions.begin());
      if (lacks_partitions) {
        drop_scan();
        break;
      }
      const auto spent = turn_clock::now() - began;
      if (!piece_.bytes.empty()
          || spent > (cursor_.positions != before || scan_slot_ ? turn_time_max : first_record_wait_max))
        break;
    }
    return scan_slot_ || cursor_.positions != before ? progress::has_more : progress::stuck;
  }

  void keep_scan() {
    if (!scan_slot_) scan_slot_ = hub_.scans_->try_acquire(1);
    if (!scan_slot_) scan_.reset();
  }
  void drop_scan() {
    scan_.reset();
    scan_slot_.reset();
  }

  [[nodiscard]] bool has_reached_limit() const { return found_ >= options_.limit.value_or(INT64_MAX); }
  [[nodiscard]] bool is_full() const { return piece_.bytes.size() >= chunk_bytes_max || has_reached_limit(); }

  bool reserve(size_t bytes) {
    if (bytes <= std::max(unbudgeted_piece_bytes, charge_.bytes())) return true;
    auto more = hub_.pieces_->try_acquire(bytes + chunk_bytes_max);
    if (more) charge_ = std::move(*more);
    return more.has_value();
  }

  // False, and nothing has changed, if the budget has no room for it.
  client::result<bool> append(const client::received& record) {
    const auto size = piece_.bytes.size();
    if (size_of(record) > unbudgeted_piece_bytes && !reserve(size + escaped_bytes_max * size_of(record)))
      return false;
    const auto position = cursor_.position(record.partition);
    cursor_.set(record.partition, record.offset + 1);
    PESSOA_TRY(const bool is_returned, append_streamed(piece_.bytes, record, options_, cursor_));
    if (!reserve(piece_.bytes.size())) {
      piece_.bytes.resize(size);
      piece_.bytes.shrink_to_fit();
      cursor_.set(record.partition, position);
      return false;
    }
    found_ += is_returned ? 1 : 0;
    return true;
  }

  void end_turn(const client::result<progress>& outcome) {
    if (!outcome) {
      piece_.bytes += failure_line(options_, outcome.error());
      piece_.then = piece::sequel::incomplete;
    } else if (has_reached_limit()) {
      piece_.then = piece::sequel::complete;
    } else if (piece_.bytes.empty()) {
      piece_.bytes = heartbeat(options_, cursor_, turn_clock::now() - written_at_);
    }
    if (piece_.bytes.size() > unbudgeted_piece_bytes)
      piece_.charge = std::make_shared<byte_budget::ticket>(hub_.pieces_->take(piece_.bytes.size()));
    charge_.release();
    if (!piece_.bytes.empty() || piece_.then != piece::sequel::more) {
      written_at_ = turn_clock::now();
      return std::exchange(deliver_, {})(std::exchange(piece_, {}));
    }
    if (*outcome == progress::has_more) return waker()();
    feed_->notify(waker(), *outcome == progress::at_end ? std::optional{place_} : std::nullopt);
  }

  subscription_hub& hub_;
  const std::shared_ptr<session> caller_;
  const std::shared_ptr<topic_feed> feed_;
  scan_request wanted_;
  read_options options_;
  const byte_budget::ticket admission_;
  topic_cursor cursor_;
  topic_feed::place place_;
  std::unique_ptr<record_scan> scan_; // may be null
  std::optional<byte_budget::ticket> scan_slot_;
  std::function<void(piece)> deliver_;
  piece piece_;
  byte_budget::ticket charge_; // while the piece grows
  int64_t found_ = 0;
  turn_clock::time_point written_at_ = turn_clock::now();
};

subscription_hub::subscription_hub()
    : subscribers_(byte_budget::make(subscriptions_max)), scans_(byte_budget::make(kept_scans_max)),
      pieces_(byte_budget::make(piece_budget_bytes)) {}

// A turn in one pool may start one in the other.
subscription_hub::~subscription_hub() {
  stop_.request_stop();
  feed_threads_.clear();
  quick_turns_.stop();
  slow_turns_.stop();
}

client::result<std::shared_ptr<subscription>>
subscription_hub::subscribe(const std::shared_ptr<session>& caller, scan_request wanted, record_scan scan,
                            read_options options) {
  auto admission = subscribers_->try_acquire(1);
  if (!admission)
    return client::with_remedy(ec::overloaded, joined(subscriptions_max, " callers follow records already"),
                               "close one of them, or use a further console");
  PESSOA_TRY(auto feed, find_feed(caller, wanted.topic, scan.cursor().topic_id));
  return std::shared_ptr<subscription>{
      std::make_shared<subscriber>(*this, caller, std::move(feed), std::move(wanted), std::move(scan),
                                   std::move(options), std::move(*admission))};
}

// A feed ends when only the map has it. Its thread keeps the session alive, whose address is in its name.
client::result<std::shared_ptr<topic_feed>>
subscription_hub::find_feed(const std::shared_ptr<session>& caller, const std::string& topic,
                            const std::string& topic_id) {
  const std::lock_guard lock{mutex_};
  const feed_name name{caller.get(), topic_id};
  if (const auto found = feeds_.find(name); found != feeds_.end()) return found->second;
  const auto is_own = [&caller](const auto& each) { return each.first.first->user == caller->user; };
  if (!caller->user.empty() && std::ranges::count_if(feeds_, is_own) >= user_feeds_max)
    return client::with_remedy(ec::overloaded,
                               joined("this user follows ", user_feeds_max, " topics already"),
                               "close the streams of one, or use a further console");
  if (std::ssize(feeds_) >= feeds_max)
    return client::with_remedy(ec::overloaded,
                               joined("the callers of this console follow ", feeds_max, " topics already"),
                               "close the streams of one, or use a further console");
  std::erase_if(feed_threads_, [](const auto& each) {
    return each.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
  });
  auto feed = feeds_[name] = std::make_shared<topic_feed>(caller->cluster, topic, topic_id);
  feed_threads_.push_back(
      std::async(std::launch::async, [this, name, own = feed.get(), kept = caller]() mutable {
        const auto session = std::move(kept);
        std::shared_ptr<topic_feed> ended;
        own->run(stop_.get_token(), [&] {
          const std::lock_guard held{mutex_};
          if (feeds_.at(name).use_count() == 1) ended = std::move(feeds_.extract(name).mapped());
          return !ended;
        });
      }));
  return feed;
}

} // namespace pessoa::console
