#include "actors/archive/evicted_fetches.hpp"

#include "protocol/archive/block_reads.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

namespace pessoa::actors {

namespace {

fetched with_offsets_only(const evicted_fetch& fetch) {
  const auto& offsets = fetch.offsets;
  fetched out{{}, fetch.command->from, offsets.high_watermark, offsets.log_start, {},
              {}, offsets.last_stable};
  out.purged = fetch.purged;
  return out;
}

result<fetched> read_from_block(const evicted_fetch& fetch, const cached_block& block) {
  const auto& command = *fetch.command;
  auto slice = protocol::slice_block(block.content, command.from, command.bytes_max, command.whole_batch);
  auto out = with_offsets_only(fetch);
  out.there = {slice.first_bytes, slice.bytes_left, std::nullopt, slice.first_time};
  if (slice.batches.empty()) return out;
  if (command.reserve && !(out.charge = command.reserve(slice.batches.size())))
    return error{ec::overloaded, "unsent responses have used up the memory for requests"};
  out.batches = std::move(slice.batches);
  out.next = slice.next;
  if (command.lists_aborted()) out.aborted = std::move(slice.aborted);
  return out;
}

std::optional<result<fetched>> try_to_read(const evicted_fetch& fetch, const archive_context& context,
                                           object_reader& objects, block_loader& loader) {
  const auto from = fetch.command->from;
  if (const auto start = context.log.bounds.log_start; from < start)
    return error{ec::offset_out_of_range,
                 joined("offset ", from, " is outside the log, which begins at ", start)};
  if (const auto block = objects.cached(from)) {
    PESSOA_PROBE("fetch_served_from_bucket");
    auto out = read_from_block(fetch, *block);
    // Before the last part, another download or reading ahead would take the block's memory.
    if (out && out->next == block->end && out->batches.size() <= fetch.command->part_end)
      loader.read_on(*block, fetch.command->reader);
    return out;
  }
  if (auto damage = loader.damage_at(from)) return *damage;
  loader.load(from, fetch.command->reader);
  return std::nullopt;
}

} // namespace

void evicted_fetches::add(ptr<evicted_fetch> fetch) {
  const bool waits = fetch->command->bytes_min > 0 && parked_.size() < env_.parked_fetches_max;
  fetch->deadline = waits ? fetch->command->deadline : instant{};
  parked_.emplace(fetch->offsets.id, std::move(fetch));
}

void evicted_fetches::abandon(const ptr<fetch_command>& command) {
  std::erase_if(parked_, [&command](const auto& each) { return each.second->command == command; });
}

void evicted_fetches::serve(const archive_context& context, object_reader& objects, block_loader& loader) {
  std::erase_if(parked_, [&](const auto& each) {
    auto outcome = try_to_read(*each.second, context, objects, loader);
    if (!outcome) return false;
    if (*outcome) {
      env_.counters->bytes_out.fetch_add((*outcome)->batches.size(), std::memory_order_relaxed);
      context.env->meters.add_consumed(context.key, (*outcome)->batches.size());
    } else {
      env_.counters->fetch_errors.fetch_add(1, std::memory_order_relaxed);
    }
    each.second->command->reply->answer(std::move(*outcome));
    return true;
  });
}

void evicted_fetches::expire() {
  std::erase_if(parked_, [now = env_.time->now()](const auto& each) {
    if (each.second->deadline > now) return false;
    auto empty = with_offsets_only(*each.second);
    empty.downloading = true;
    each.second->command->reply->answer(std::move(empty));
    return true;
  });
}

std::optional<instant> evicted_fetches::next_deadline() const {
  std::optional<instant> first;
  for (const auto& [id, fetch] : parked_)
    first = earlier_of(first, fetch->deadline);
  return first;
}

} // namespace pessoa::actors
