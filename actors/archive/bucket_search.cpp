#include "actors/archive/bucket_search.hpp"

#include "schema/probes.hpp"

namespace pessoa::actors {

bucket_search::bucket_search(const archive_context& context, object_reader& objects, header_ptr head,
                             answer done)
    : context_(context), objects_(objects), head_(std::move(head)), done_(std::move(done)),
      start_(context.log.bounds.log_start) {}

void bucket_search::find_first(timestamp time) {
  pass_ = pass::find;
  time_ = time;
  begin();
}

void bucket_search::find_newest() {
  pass_ = pass::find_largest;
  time_ = std::max(head_->max_time, timestamp{0});
  begin();
}

void bucket_search::begin() {
  PESSOA_PROBE("time_searched_in_bucket");
  objects_.search(
      protocol::object_path{*head_},
      [start = start_, time = time_](const auto& object) {
        return object.end > start && object.max_time >= time;
      },
      [me = shared_from_this()](const result<path_boundary>& found) {
        if (!found) return me->done_(found.error());
        if (found->unreadable) return me->done_(*found->unreadable);
        if (found->reached == nullptr) return me->reached_head();
        // Deleted objects may have had the answer, if this leader does not know the log start yet.
        const bool has_all_before = found->below != nullptr && found->below->end == found->reached->begin();
        if (!has_all_before && found->reached->begin() > me->start_)
          return me->done_(error{ec::offset_out_of_range, "the oldest records are being deleted"});
        me->look_at(found->reached, 0);
      });
}

void bucket_search::look_at(const header_ptr& object, size_t first_block) {
  for (auto index = first_block; index < object->blocks.size(); ++index) {
    const auto& block = object->blocks[index];
    if (block.end <= start_ || block.max_time < time_) continue;
    // The first block of an object may begin inside a batch.
    if (pass_ != pass::measure_largest || object->begin(index) <= start_) return look_into(object, index);
    largest_ = std::max(largest_, block.max_time);
  }
  // As a message, since cached headers would nest the calls as deep as the path is long.
  context_.actor([me = shared_from_this(), number = object->number] { me->look_after(number); });
}

void bucket_search::look_after(protocol::object_number number) {
  constexpr size_t headers_ahead_max = 8;
  if (cancelled_) return;
  const protocol::object_path path{*head_};
  const auto next = path.after(number);
  if (!next) return reached_head();
  auto ahead = path.after(*next);
  for (auto count = std::min(objects_passed_++, headers_ahead_max); ahead && count > 0;
       --count, ahead = path.after(*ahead))
    objects_.read_header(*ahead, [](const result<header_ptr>& /*cached*/) {});
  objects_.read_header(*next, [me = shared_from_this()](const result<header_ptr>& object) {
    object ? me->look_at(*object, 0) : me->done_(object.error());
  });
}

void bucket_search::look_into(const header_ptr& object, size_t index) {
  const auto block = objects_.cached(object->begin(index));
  if (block == nullptr)
    return objects_.download(object, index, 1, nullptr,
                             [me = shared_from_this(), object, index](const result<void>& outcome) {
                               outcome ? me->look_into(object, index) : me->done_(outcome.error());
                             });
  objects_.mark_read(*block);
  if (pass_ == pass::measure_largest) {
    const auto largest = protocol::largest_record_time(block->content, start_);
    if (!largest) return done_(largest.error());
    largest_ = std::max(largest_, *largest);
  } else if (auto found = protocol::first_record_since(block->content, time_, start_);
             !found || found->has_value()) {
    return done_(std::move(found));
  }
  look_at(object, index + 1);
}

void bucket_search::reached_head() {
  if (pass_ == pass::find_largest) {
    pass_ = pass::measure_largest;
    time_ = timestamp{0};
    return begin();
  }
  if (pass_ == pass::measure_largest && largest_ != no_timestamp) return find_first(largest_);
  done_(std::optional<protocol::timed_record>{});
}

} // namespace pessoa::actors
