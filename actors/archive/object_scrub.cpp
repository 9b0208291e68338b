#include "actors/archive/object_scrub.hpp"

#include "schema/base/crc32c.hpp"

namespace pessoa::actors {

namespace {

constexpr duration scrub_pause_max = std::chrono::minutes{10};

duration scrub_pause(const archive_context& context) {
  return std::min(scrub_pause_max, context.env->scrub_interval);
}

} // namespace

object_scrub::object_scrub(const archive_context& context, object_reader& objects, const object_chain& chain)
    : context_(context), objects_(objects), chain_(chain),
      schedule_(intervals_per_pass * (context.env->scrub_interval / std::chrono::milliseconds{1}),
                crc32c(as_bytes(to_string(context.key)))),
      due_(context.now() + scrub_pause(context)) {}

void object_scrub::advance() {
  if (is_reading_ || (due_ && context_.now() < *due_)) return;
  due_.reset();
  const auto head = chain_.head();
  if (head == nullptr || !context_.access().may_upload) return;
  const auto wall = context_.env->time->wall();
  const auto turn = schedule_.next(protocol::object_path{*head}, wall);
  if (!turn.object) {
    due_ = context_.now()
           + std::clamp<duration>(std::chrono::milliseconds{turn.ask_again - wall},
                                  std::chrono::milliseconds{1}, context_.env->scrub_interval);
    return;
  }
  is_reading_ = true;
  objects_.read_header(*turn.object, [this, number = *turn.object](const result<header_ptr>& object) {
    if (!object) return finish(number, object.error());
    // That header may be from the cache.
    objects_.check(*object, [this, object = *object](const result<void>& checked) {
      checked ? read_block(object, 0) : finish(object->number, checked);
    });
  });
}

void object_scrub::read_block(const header_ptr& object, size_t block) {
  if (block == object->blocks.size()) return finish(object->number, {});
  objects_.download(object, block, 1, nullptr, [this, object, block](const result<void>& outcome) {
    if (!outcome) return finish(object->number, outcome);
    context_.env->counters->verified_bytes.fetch_add(object->blocks[block].size, std::memory_order_relaxed);
    // Otherwise the cache would keep it for a consumer.
    if (const auto cached = objects_.cached(object->begin(block))) objects_.mark_read(*cached);
    read_block(object, block + 1);
  });
}

void object_scrub::finish(protocol::object_number object, const result<void>& outcome) {
  is_reading_ = false;
  const bool is_settled =
      outcome || is_damage(outcome.error()) || outcome.error().code == ec::offset_out_of_range;
  if (is_settled) schedule_.was_read(object);
  due_ = context_.now() + (is_settled ? duration{std::chrono::milliseconds{1}} : scrub_pause(context_));
  context_.actor([] {}); // the timer is set after that message
}

} // namespace pessoa::actors
