#include "simulations/world/bucket.hpp"

#include "simulations/world/streams.hpp"

#include <algorithm>

namespace pessoa::sim {

bool is_key_of_partition(std::string_view key) {
  return key.find("/topics/") != std::string_view::npos && !key.ends_with(".receipt")
         && !key.ends_with(".damage");
}

// The timeline holds no callback of a node, so that all of them end with their store.
class sim_bucket::client final : public object_store {
public:
  client(sim_bucket& of, std::string sender, runner run, std::string name)
      : bucket_(of), sender_(std::move(sender)), name_(std::move(name)),
        open_(std::make_shared<open_requests>()) {
    open_->run = std::move(run);
  }
  ~client() override { open_->drop(); }
  client(const client&) = delete;
  client& operator=(const client&) = delete;

  [[nodiscard]] std::function<void()> dropper() const {
    return [weak = std::weak_ptr{open_}] {
      if (const auto open = weak.lock()) open->drop();
    };
  }

  [[nodiscard]] std::string name() const override { return name_; }

  void create(std::string key, bytes content, answer<bool> done) override {
    change({bucket_change::kind::create, std::move(key), std::move(content), sender_}, std::move(done));
  }
  void overwrite(std::string key, bytes content, answer<void> done) override {
    change({bucket_change::kind::overwrite, std::move(key), std::move(content), sender_},
           without_value(std::move(done)));
  }
  void remove(std::string key, answer<void> done) override {
    change({bucket_change::kind::remove, std::move(key), {}, sender_}, without_value(std::move(done)));
  }
  void read(std::string key, uint64_t position, uint64_t size, answer<bytes> done) override {
    PESSOA_ASSERT(size > 0, key);
    request<bytes>([&bucket = bucket_, &in = objects(), sender = sender_, key, position,
                    size] { return bucket.read(in, sender, key, position, size); },
                   std::move(done));
  }
  void list(std::string prefix, std::string after, size_t keys_max, answer<object_listing> done) override {
    PESSOA_ASSERT(keys_max > 0 && keys_max <= listed_max, keys_max);
    request<object_listing>([&bucket = bucket_, &in = objects(), prefix, after,
                             keys_max] { return bucket.list(in, prefix, after, keys_max); },
                            std::move(done));
  }

private:
  struct open_requests {
    runner run; // null: the process is dead
    std::map<uint64_t, std::function<void()>> answers;
    uint64_t next = 0;

    void drop() {
      run = nullptr;
      const auto dropped = std::exchange(answers, {});
    }
  };

  static answer<bool> without_value(answer<void> done) {
    return [done = std::move(done)](const result<bool>& outcome) {
      done(outcome.ok() ? result<void>{} : result<void>{outcome.error()});
    };
  }

  object_map& objects() { return bucket_.objects_at(bucket_.server_of(sender_), sender_); }

  void change(const bucket_change& what, answer<bool> done) {
    const auto server = bucket_.server_of(sender_);
    if (open_->run && server != bucket_server::empty && bucket_.sent) bucket_.sent(what);
    // The sender's memory is held until the answer, and no longer.
    auto copy = what;
    copy.content = bytes::copy(what.content);
    auto apply = [&bucket = bucket_, copy, server, weak = std::weak_ptr{open_}, id = open_->next]() mutable {
      --bucket.changes_under_way_;
      const auto open = weak.lock();
      copy.is_late = !open || !open->answers.contains(id);
      return bucket.apply(copy, server);
    };
    auto release = [held = what.content, done = std::move(done)](result<bool> got) { done(std::move(got)); };
    if (request<bool>(apply, std::move(release))) ++bucket_.changes_under_way_;
  }

  // Whether `effect` will run.
  template <class T>
  bool request(std::function<result<T>()> effect, answer<T> done) {
    const auto id = open_->next++;
    const auto outcome = std::make_shared<std::optional<result<T>>>();
    open_->answers[id] = [outcome, done = std::move(done)] { done(std::move(**outcome)); };
    if (!open_->run) return false; // the callback goes with the next drop: the caller may hold a lock
    const auto drawn = bucket_.draw_fate(sender_);
    if (drawn.failure) outcome->emplace(error{*drawn.failure, "a simulated fault of the bucket"});
    if (drawn.effect_after)
      bucket_.time_.after(*drawn.effect_after, [outcome, effect = std::move(effect)] {
        auto got = effect();
        if (!*outcome) outcome->emplace(std::move(got));
      });
    bucket_.time_.after(drawn.answer_after, [weak = std::weak_ptr{open_}, id] {
      if (const auto open = weak.lock(); open && open->run) open->run([weak, id] { give_answer(weak, id); });
    });
    return drawn.effect_after.has_value();
  }

  static void give_answer(const std::weak_ptr<open_requests>& weak, uint64_t id) {
    const auto open = weak.lock();
    if (!open || !open->run) return;
    open->answers.extract(id).mapped()();
  }

  sim_bucket& bucket_;
  std::string sender_, name_;
  std::shared_ptr<open_requests> open_;
};

sim_bucket::sim_bucket(timeline& time, trace& tracing, uint64_t seed)
    : time_(time), trace_(tracing), random_(seed ^ 0x6275636b6574),
      page_keys_max_(chance(random_, 50) ? 1 + random_.below(8) : object_store::listed_max),
      lists_folders_first_(chance(random_, 50)) {}

sim_bucket::connection sim_bucket::connect(std::string sender, runner run, std::string name) {
  if (const auto found = redirections_.find(sender); found != redirections_.end())
    found->second.is_taken = true;
  auto made = std::make_unique<client>(*this, std::move(sender), std::move(run), std::move(name));
  auto drop = made->dropper();
  return {std::move(made), std::move(drop)};
}

// -- faults ---

void sim_bucket::cut_off(const std::string& sender, world_time until) {
  auto& its = outages_[sender];
  its = {std::max(its.until, until), chance(random_, 50)};
}

void sim_bucket::redirect(const std::string& sender, bucket_server to, world_time until) {
  redirections_[sender] = {to, until};
}

bucket_server sim_bucket::server_of(const std::string& sender) const {
  const auto found = redirections_.find(sender);
  const bool applies =
      found != redirections_.end() && found->second.is_taken && time_.now() < found->second.until;
  return applies ? found->second.to : bucket_server::sound;
}

void sim_bucket::harm(const std::string& key, std::optional<uint64_t> size_left) {
  PESSOA_ASSERT(size_left.value_or(0) < objects_.at(key).size() && !harmed_.contains(key), key);
  harmed_[key] = {size_left};
}

void sim_bucket::cut_new_object(const std::string& key) {
  note_fault("bucket_cuts");
  harmed_[key] = {random_.below(objects_.at(key).size()), false};
  time_.after(between(random_, 0, harm_max), [this, key] { put_back(key); });
}

void sim_bucket::calm() {
  faults_ = {};
  harmed_.clear();
  redirections_.clear();
  outages_.clear();
}

void sim_bucket::note_fault(const char* fault) const {
  if (struck) struck(fault);
}

sim_bucket::fate sim_bucket::draw_fate(const std::string& sender) {
  const auto there = around(random_, faults_.latency_mean);
  const auto back = there + around(random_, faults_.latency_mean);
  if (const auto down = outages_.find(sender); down != outages_.end() && down->second.until > time_.now()) {
    if (!down->second.hangs) return {std::nullopt, there, ec::disconnected};
    // It may be on its way all the time.
    const auto arrives = std::min(down->second.until - time_.now(), late_max);
    return {chance(random_, 25) ? std::optional{arrives} : std::nullopt, deadline, ec::timed_out};
  }
  if (chance(random_, faults_.error_percent)) {
    note_fault("bucket_errors");
    return {chance(random_, 50) ? std::optional{there} : std::nullopt, std::min(back, deadline),
            ec::disconnected};
  }
  if (chance(random_, faults_.late_percent)) return draw_late_fate();
  if (back > deadline) return {there, deadline, ec::timed_out};
  return {there, back};
}

sim_bucket::fate sim_bucket::draw_late_fate() {
  note_fault("bucket_late");
  const auto slow = between(random_, 0, deadline);
  const auto late = between(random_, 0, late_max >> random_.below(6));
  switch (random_.below(4)) {
  case 0:
    return {slow, slow};
  case 1: // the answer is outdated when it arrives
    return {0, slow};
  case 2:
    return {late, deadline, ec::timed_out};
  default:
    return {late, slow / 16, ec::disconnected};
  }
}

// -- effects ---

sim_bucket::object_map& sim_bucket::objects_at(bucket_server server, const std::string& sender) {
  return server == bucket_server::empty ? own_objects_[sender] : objects_;
}

std::optional<bytes> sim_bucket::visible(const object_map& in, const std::string& key) const {
  const auto found = in.find(key);
  if (found == in.end()) return std::nullopt;
  const auto harmed = harmed_.find(key);
  if (&in != &objects_ || harmed == harmed_.end()) return found->second;
  const auto size = harmed->second.size;
  return size ? std::optional{found->second.slice(0, *size)} : std::nullopt;
}

bool sim_bucket::apply(const bucket_change& change, bucket_server at) {
  trace_.mix(change.key);
  trace_.mix(change.content.view());
  auto& objects = objects_at(at, change.sender);
  const bool existed = objects.contains(change.key), creates = change.is == bucket_change::kind::create;
  if (creates && existed && at != bucket_server::careless) return false;
  const bool is_exposed = creates && at != bucket_server::empty && is_key_of_partition(change.key);
  if (is_exposed && chance(random_, faults_.drop_percent)) {
    note_fault("bucket_drops");
    return true;
  }
  if (change.is != bucket_change::kind::remove)
    objects[change.key] = change.content;
  else if (objects.erase(change.key) == 0)
    return true;
  if (at == bucket_server::empty) return true;
  harmed_.erase(change.key);
  if (is_exposed && chance(random_, faults_.cut_percent)) cut_new_object(change.key);
  if (applied) applied(change, existed);
  return true;
}

result<bytes> sim_bucket::read(const object_map& in, const std::string& sender, const std::string& key,
                               uint64_t position, uint64_t size) {
  const auto content = visible(in, key);
  if (!content) return error{ec::not_found, "the bucket has no object " + key};
  if (read_intact && &in == &objects_ && !harmed_.contains(key)) read_intact(sender, key);
  const auto begin = std::min<uint64_t>(position, content->size());
  const auto part = content->slice(begin, std::min<uint64_t>(size, content->size() - begin));
  if (part.empty() || !chance(random_, faults_.damage_percent) || !damaged_.insert(key).second) return part;
  note_fault("bucket_damage");
  std::vector<uint8_t> wrong{part.view().begin(), part.view().end()};
  const auto bit = random_.below(wrong.size() * 8);
  wrong[bit / 8] ^= static_cast<uint8_t>(1U << (bit % 8));
  return bytes::take(std::move(wrong));
}

object_listing sim_bucket::list(const object_map& in, const std::string& prefix, const std::string& after,
                                size_t keys_max) const {
  const auto rank = [this](char letter) {
    return lists_folders_first_ && letter == '/' ? 0 : static_cast<uint8_t>(letter);
  };
  const auto precedes = [&rank](const std::string& one, const std::string& other) {
    return std::ranges::lexicographical_compare(one, other, {}, rank, rank);
  };
  std::vector<listed_object> found;
  for (auto next = in.lower_bound(prefix); next != in.end() && next->first.starts_with(prefix); ++next)
    if (const auto content = visible(in, next->first); content && precedes(after, next->first))
      found.push_back({next->first, content->size()});
  const auto count = std::min({found.size(), keys_max, page_keys_max_});
  const bool more = count < found.size();
  std::ranges::partial_sort(found, found.begin() + static_cast<ptrdiff_t>(count), precedes,
                            &listed_object::key);
  found.resize(count);
  return {std::move(found), more};
}

} // namespace pessoa::sim
