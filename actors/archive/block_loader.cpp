#include "actors/archive/block_loader.hpp"

#include "protocol/archive/block_reads.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

namespace pessoa::actors {

namespace {

constexpr size_t loads_max = 1000;
constexpr size_t positions_max = 1000;
constexpr duration damage_memory = std::chrono::seconds{2};

} // namespace

block_loader::block_loader(const archive_context& context, object_reader& objects, object_chain& chain)
    : context_(context), objects_(objects), chain_(chain) {}

const block_loader::open_download* block_loader::download_of(offset at) const {
  const auto found = downloading_.upper_bound(at);
  return found != downloading_.end() && found->second.begin <= at ? &found->second : nullptr;
}

std::optional<error> block_loader::damage_at(offset at) const {
  if (const auto found = damaged_.upper_bound(at);
      found != damaged_.end() && found->second.begin <= at && context_.now() < found->second.until)
    return found->second.why;
  const auto readable_end =
      chain_.readable() != nullptr ? chain_.readable()->end : context_.log.bounds.log_start;
  if (chain_.head() != nullptr || at < readable_end) return std::nullopt;
  if (chain_.failure() && chain_.failure()->code == ec::corrupt_data) return chain_.failure();
  // Another bucket than the cluster's proves nothing.
  if (!chain_.is_known() || !context_.access().is_confirmed()
      || !protocol::is_stuck(chain_.tip(), context_.log.bounds))
    return std::nullopt;
  return error{ec::corrupt_data, joined("the records of ", to_string(context_.key), " at offsets ",
                                        readable_end, " to ", context_.log.bounds.local_start - 1,
                                        " are missing from ", context_.bucket().store().name())};
}

void block_loader::failed(offset begin, offset end, const error& why) {
  if (!is_damage(why)) return pause_.begin(context_.now());
  std::erase_if(damaged_, [now = context_.now()](const auto& each) { return each.second.until <= now; });
  damaged_.insert_or_assign(
      end, known_damage{begin, {ec::corrupt_data, why.message}, context_.now() + damage_memory});
}

void block_loader::locate(offset at, std::optional<protocol::object_number> near, located done,
                          int steps_left) {
  const auto head = chain_.readable();
  const error removed{ec::offset_out_of_range, "the records have been deleted"};
  if (head == nullptr || at >= head->end || at < head->start) return done(removed);
  if (at >= head->begin()) return done(head);
  const protocol::object_path path{*head};
  if (near && steps_left > 0 && path.contains(*near))
    return objects_.read_header(
        *near, [this, at, next = path.after(*near), done, steps_left](const result<header_ptr>& header) {
          if (!header && !is_damage(header.error())) return done(header.error());
          if (header && (*header)->begin() <= at && at < (*header)->end) return done(header);
          locate(at, header && at >= (*header)->end ? next : std::nullopt, done, steps_left - 1);
        });
  objects_.search(
      path, [at](const auto& object) { return object.end > at; },
      [at, removed, done = std::move(done)](const result<path_boundary>& found) {
        if (!found) return done(found.error());
        if (found->reached != nullptr && found->reached->begin() <= at) return done(found->reached);
        done(found->unreadable.value_or(removed));
      });
}

void block_loader::load(offset at, block_cache::reader who) {
  if (const auto* open = download_of(at)) {
    // It may wait behind the other downloads of a slow reader.
    if (open->claim != 0) context_.bucket().blocks().join(open->claim, who);
    return;
  }
  if (chain_.readable() == nullptr || at >= chain_.readable()->end || !pause_.is_over(context_.now())) return;
  if (locating_.size() + downloading_.size() >= loads_max || !locating_.insert(at).second) return;
  const auto position = positions_.find(at);
  locate(at, position != positions_.end() ? std::optional{position->second.object} : std::nullopt,
         [this, at, who](const result<header_ptr>& object) {
           locating_.erase(at);
           if (!object) return failed(at, at + 1, object.error());
           if (download_of(at) == nullptr && !objects_.is_cached(at))
             download_in_turn(*object, protocol::block_with(**object, at), who);
         });
}

void block_loader::download_in_turn(const header_ptr& object, size_t index, block_cache::reader who) {
  const auto& block = object->blocks[index];
  const auto claim =
      objects_.reserve(who, block.size, [this, object, index](block_cache::reservation granted) {
        download(object, index, 1, std::move(granted));
      });
  downloading_.emplace(block.end, open_download{object->begin(index), claim});
}

void block_loader::download(const header_ptr& object, size_t first, size_t count,
                            block_cache::reservation reserved) {
  const auto begin = object->begin(first);
  const auto end = object->blocks[first + count - 1].end;
  downloading_.insert_or_assign(end, open_download{begin});
  objects_.download(object, first, count, std::move(reserved),
                    [this, begin, end, count](const result<void>& outcome) {
                      downloading_.erase(end);
                      if (outcome) return pause_.reset();
                      // Of several blocks, the consumer still gets those that are whole.
                      if (count == 1 || !is_damage(outcome.error())) failed(begin, end, outcome.error());
                    });
}

// The more blocks a consumer has read in a row, the more are loaded ahead, so that a single look costs a single block.
void block_loader::read_on(const cached_block& block, block_cache::reader who) {
  objects_.mark_read(block);
  const auto before = positions_.extract(block.begin);
  const auto blocks_read = 1 + (before.empty() ? 0 : before.mapped().blocks_read);
  if (positions_.size() >= positions_max) positions_.erase(positions_.begin());
  auto& position = positions_[block.end];
  position = {block.number, std::max(position.blocks_read, blocks_read)};
  if (blocks_read < 2 || !pause_.is_over(context_.now()) || objects_.damage_is_near(block.number)) return;
  load_ahead(block.end, block.number, std::min(blocks_read, blocks_ahead_max),
             blocks_read >= blocks_ahead_max, who);
}

void block_loader::load_ahead(offset from, protocol::object_number near, size_t blocks, bool full_requests,
                              block_cache::reader who) {
  if (from >= context_.log.bounds.local_start) return;
  locate(from, near, [this, from, blocks, full_requests, who](const result<header_ptr>& found) {
    if (!found) return;
    const auto& object = *found;
    const auto begin = protocol::block_with(*object, from);
    const auto end = std::min(object->blocks.size(), begin + blocks);
    const auto is_wanted = [&](size_t index) {
      return download_of(object->begin(index)) == nullptr && !objects_.is_cached(object->begin(index));
    };
    for (auto first = begin; first < end;) {
      size_t count = 0;
      uint64_t size = 0;
      for (; count < blocks_per_request && first + count < end && is_wanted(first + count); ++count)
        size += object->blocks[first + count].size;
      const bool may_grow = count < blocks_per_request && first + count == end && end < object->blocks.size();
      if (count > 0 && full_requests && may_grow) return;
      if (count > 0) {
        auto reserved = context_.bucket().blocks().reserve_spare(who, size);
        if (reserved == nullptr) return;
        PESSOA_PROBE("blocks_read_ahead");
        download(object, first, count, std::move(reserved));
      }
      first += std::max<size_t>(count, 1);
    }
    const auto left = blocks - (end - begin);
    if (left == 0 || object->end >= context_.log.bounds.local_start || chain_.readable() == nullptr) return;
    // Small objects would otherwise come at the rate of one header per round trip.
    const protocol::object_path path{*chain_.readable()};
    auto next = path.after(object->number);
    for (size_t covered = 0; next && covered < left;
         covered += object->blocks.size(), next = path.after(*next))
      objects_.read_header(*next, [](const result<header_ptr>& /*cached*/) {});
    load_ahead(object->end, object->number, left, full_requests, who);
  });
}

} // namespace pessoa::actors
