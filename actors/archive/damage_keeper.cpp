#include "actors/archive/damage_keeper.hpp"

#include "schema/base/joined.hpp"

namespace pessoa::actors {

using protocol::damage_note;

void read_damage_note(const archive_context& context, object_reader::answer<damage_note> done) {
  const auto key = protocol::damage_note_key(context.archive, context.key);
  auto decode = [key, store = context.bucket().store().name(),
                 done = std::move(done)](const result<bytes>& data) {
    if (!data && data.error().code == ec::not_found) return done(damage_note{});
    if (!data) return done(data.error());
    auto note = protocol::decode_damage_note(*data);
    if (note) return done(std::move(note));
    done(error{ec::invalid_config,
               joined(key, " in ", store, " cannot be used, so nothing is evicted: ", note.error().message,
                      "; it names damaged objects, so check them before you remove it")});
  };
  context.bucket().store().read(key, 0, protocol::damage_note_bytes_max,
                                context.then<bytes>(std::move(decode)));
}

damage_keeper::damage_keeper(const archive_context& context, object_reader& objects)
    : context_(context), objects_(objects), pause_(context.bucket().settings().interval / 120) {}

void damage_keeper::advance() {
  if (running_ || objects_.newest() == nullptr || !pause_.is_over(context_.now())) return;
  if (!saved_) return take_over();
  auto known = objects_.wanted_damage();
  // A write that has failed may have been applied.
  if ((known != *saved_ || failure_) && context_.access().may_upload) save(std::move(known));
}

void damage_keeper::take_over() {
  running_ = true;
  read_damage_note(context_, [this, newest = objects_.newest()->number](const result<damage_note>& note) {
    if (!note) return finish(note.error());
    // The numbers above the newest are used again.
    for (const auto& damaged : *note)
      if (damaged.part.number <= newest) objects_.remember(damaged);
    saved_ = *note;
    finish({});
  });
}

void damage_keeper::save(damage_note note) {
  running_ = true;
  saved_ = std::move(note);
  context_.bucket().store().overwrite(
      protocol::damage_note_key(context_.archive, context_.key),
      bytes::take(protocol::encode_damage_note(*saved_)),
      context_.then<void>([this](const result<void>& outcome) { finish(outcome); }));
}

void damage_keeper::finish(const result<void>& outcome) {
  running_ = false;
  failure_ = outcome ? std::nullopt : std::optional{outcome.error()};
  outcome ? pause_.reset() : pause_.begin(context_.now());
}

} // namespace pessoa::actors
