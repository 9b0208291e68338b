#include "actors/archive/object_reader.hpp"

#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

namespace pessoa::actors {

using protocol::object_number;

namespace {

constexpr duration memory_poll_interval = std::chrono::milliseconds{250};
constexpr size_t damages_logged_max = 5;

result<std::vector<cached_block>> decode_blocks(const protocol::object_header& object, size_t first,
                                                size_t count, const bytes& data) {
  std::vector<cached_block> out;
  for (auto index = first; index < first + count; ++index) {
    const auto& entry = object.blocks[index];
    const auto position = std::min<size_t>(entry.position - object.blocks[first].position, data.size());
    const auto part = data.slice(position, std::min<size_t>(entry.size, data.size() - position));
    // A copy, so that each block frees its own memory.
    PESSOA_TRY(auto content, protocol::decode_block(count > 1 ? bytes::copy(part) : part, entry));
    out.push_back({object.number, object.begin(index), entry.end, std::move(content)});
  }
  return out;
}

uint64_t size_of_blocks(const protocol::object_header& object, size_t first, size_t count) {
  const auto& last = object.blocks[first + count - 1];
  return uint64_t{last.position} + last.size - object.blocks[first].position;
}

} // namespace

struct object_reader::running_search {
  protocol::path_search rules;
  bound reaches;
  answer<path_boundary> done;
  path_boundary found = {};
  std::map<object_number, error> unreadable = {};
};

object_reader::object_reader(const archive_context& context)
    : context_(context), cache_(context.bucket().blocks()), owner_(cache_.new_owner()),
      recheck_pause_(context.bucket().settings().interval) {}

object_reader::~object_reader() { cache_.forget(owner_); }

std::string object_reader::key_of(object_number number) const {
  return protocol::object_key(context_.archive, context_.key, number);
}

error object_reader::described(object_number number, offset begin, offset end, const error& why) const {
  const auto part = begin < end ? joined(" (offsets ", begin, " to ", end - 1, ")") : "";
  return {why.code,
          joined("the object ", key_of(number), " in ", context_.bucket().store().name(), part,
                 why.code == ec::not_found ? " is missing" : " is damaged: " + why.message),
          why.reason};
}

// -- damage ---

bool object_reader::is_wanted(const object_part& part) const {
  const bool on_path =
      newest_ == nullptr
      || (part.number >= newest_->first && !protocol::is_abandoned(newest_->abandoned, part.number));
  return on_path && (part.end == offset{0} || part.end > context_.log.bounds.log_start);
}

const object_reader::damaged_part* object_reader::first_wanted_damage() const {
  for (const auto& [place, damaged] : damaged_)
    if (is_wanted(damaged.part)) return &damaged;
  return nullptr;
}

protocol::damage_note object_reader::wanted_damage() const {
  protocol::damage_note out;
  for (const auto& [place, damaged] : damaged_)
    if (is_wanted(damaged.part)) out.push_back(damaged);
  return out;
}

bool object_reader::remember(const damaged_part& damaged) {
  if (damaged_.empty()) recheck_pause_.begin(context_.now());
  if (!damaged_.try_emplace({damaged.part.number, damaged.part.end}, damaged).second) return false;
  if (damaged_.size() <= protocol::damaged_parts_max) return true;
  // The first damage among the records on the disks stays, because eviction has to stop there.
  const auto& first = damaged_.begin()->second.part;
  const bool stops_eviction = is_wanted(first) && first.end > context_.log.bounds.local_start;
  damaged_.erase(stops_eviction ? std::prev(damaged_.end()) : damaged_.begin());
  return true;
}

bool object_reader::is_break_wanted() const {
  return break_ && break_->end > context_.log.bounds.log_start
         && (newest_ == nullptr || protocol::object_path{*newest_}.contains(break_->after));
}

std::optional<error> object_reader::damage() const {
  if (gap_ && damaged_.contains({gap_->first, offset{0}})
      && (newest_ == nullptr || gap_->first >= newest_->first))
    return gap_->second;
  if (const auto* damaged = first_wanted_damage()) return error{ec::corrupt_data, damaged->why};
  if (is_break_wanted()) return break_->why;
  return std::nullopt;
}

bool object_reader::has_damage_to_recheck() const {
  return !is_rechecking_ && (first_wanted_damage() != nullptr || is_break_wanted());
}

// Readers and the evictor may never return to the object.
void object_reader::recheck_damage() {
  const auto* damaged = first_wanted_damage();
  const auto part =
      damaged != nullptr ? damaged->part : object_part{break_->before < 0 ? break_->after : break_->before};
  is_rechecking_ = true;
  read_again(part, [this, part](const result<void>& outcome) {
    is_rechecking_ = false;
    if (outcome && damaged_.erase({part.number, part.end}) > 0) return recheck_pause_.reset();
    recheck_pause_.begin(context_.now());
  });
}

// With the header that the bucket has now: another object may have taken the number.
void object_reader::read_again(const object_part& part, answer<void> done) {
  get_header(part.number, [this, part, done = std::move(done)](const result<header_ptr>& header) {
    if (!header) return done(header.error());
    if (part.what == object_part::kind::header) return done({});
    const auto& blocks = (*header)->blocks;
    size_t first = 0, count = 0;
    while (first < blocks.size() && blocks[first].end <= part.begin)
      ++first;
    while (first + count < blocks.size() && (*header)->begin(first + count) < part.end)
      ++count;
    if (part.what == object_part::kind::length || count == 0) return check_once(*header, done);
    read_blocks(*header, first, count, nullptr, done);
  });
}

void object_reader::check_damaged_blocks(object_number number, answer<void> done) {
  const auto found = std::ranges::find_if(damaged_, [this, number](const auto& each) {
    const auto& part = each.second.part;
    return part.number == number && part.what == object_part::kind::blocks && is_wanted(part);
  });
  if (found == damaged_.end()) return done({});
  read_again(found->second.part,
             [this, place = found->first, done = std::move(done)](const result<void>& outcome) {
               if (!outcome) return done(outcome);
               damaged_.erase(place);
               check_damaged_blocks(place.first, done);
             });
}

bool object_reader::damage_is_near(object_number number) const {
  constexpr object_number distance_max = 12;
  const auto found = damaged_.lower_bound({number, offset{0}});
  return found != damaged_.end() && found->first.first <= number + distance_max;
}

// -- the newest object ---

void object_reader::read_newest(answer<header_ptr> done) { list_newest(true, std::move(done)); }

void object_reader::list_newest(bool again, answer<header_ptr> done) {
  const auto folder = protocol::partition_folder(context_.archive, context_.key);
  const auto known = newest_; // a listing that began earlier may end later
  auto listed = [this, again, folder, known, done = std::move(done)](result<object_listing> listing) {
    if (!listing) return done(listing.error());
    std::optional<object_number> number;
    if (!listing->objects.empty()) {
      const auto& key = listing->objects.front().key;
      number = protocol::number_of_key(folder, key);
      if (!number)
        return done(error{ec::invalid_config,
                          joined(pessoa::quoted(key, 200), " in ", context_.bucket().store().name(),
                                 " is no object of Pessoa: remove it")});
    }
    if (known != nullptr && number == known->number) return done(known);
    if (known != nullptr && number < known->number) {
      // Objects were taken from the bucket, so their numbers will be used again.
      cache_.forget(std::exchange(owner_, cache_.new_owner()));
      newest_ = nullptr;
      damaged_.clear();
      break_.reset();
    }
    if (!number) return done(header_ptr{});
    get_header(*number, [this, again, number = *number, done](result<header_ptr> header) {
      if (!header && is_damage(header.error()))
        return again
                   ? list_newest(false, done)
                   : done(error{
                       ec::corrupt_data,
                       described(number, offset{0}, offset{0}, header.error()).message
                           + "; it is the partition's newest, so put a sound copy back, or else remove it"});
      if (header && (newest_ == nullptr || newest_->number < number)) newest_ = *header;
      done(std::move(header));
    });
  };
  context_.bucket().store().list(folder, "", 1, context_.then<object_listing>(std::move(listed)));
}

void object_reader::read_newest_intact(answer<header_ptr> done) { list_candidates({}, std::move(done)); }

// A page may have fewer keys than were asked for.
void object_reader::list_candidates(std::vector<listed_object> found, answer<header_ptr> done) {
  constexpr size_t candidates = 10;
  const auto after = found.empty() ? "" : found.back().key;
  const auto missing = candidates - found.size();
  auto listed = [this, found = std::move(found), done = std::move(done)](const result<object_listing>& page) {
    if (!page) return done(page.error());
    auto all = found;
    all.insert(all.end(), page->objects.begin(), page->objects.end());
    if (page->more && !page->objects.empty() && all.size() < candidates)
      return list_candidates(std::move(all), done);
    first_intact(std::move(all), done);
  };
  context_.bucket().store().list(protocol::partition_folder(context_.archive, context_.key), after, missing,
                                 context_.then<object_listing>(std::move(listed)));
}

void object_reader::first_intact(std::vector<listed_object> objects, answer<header_ptr> done) {
  const auto folder = protocol::partition_folder(context_.archive, context_.key);
  const auto number = objects.empty() ? std::nullopt : protocol::number_of_key(folder, objects.front().key);
  if (!number) return done(header_ptr{});
  objects.erase(objects.begin());
  get_header(*number,
             [this, objects = std::move(objects), done = std::move(done)](const result<header_ptr>& header) {
               !header&& is_damage(header.error()) ? first_intact(objects, done) : done(header);
             });
}

// -- one object ---

void object_reader::note_outcome(const object_part& part, const result<void>& outcome) {
  if (outcome) {
    damaged_.erase({part.number, offset{0}});
    // The right length says nothing about the blocks.
    std::erase_if(damaged_, [&part](const auto& each) {
      const auto& known = each.second.part;
      return known.number == part.number && known.end > part.begin && known.end <= part.end
             && (part.what == object_part::kind::blocks || known.what != object_part::kind::blocks);
    });
  } else if (is_damage(outcome.error()) && remember({part, outcome.error().message})
             && damaged_.size() <= damages_logged_max) {
    context_.env->log->fail("bucket", outcome.error().message);
  }
}

void object_reader::try_twice(const object_part& part, const attempt& read, answer<void> done) {
  const answer<void> finish = [this, part, done = std::move(done)](result<void> outcome) {
    if (!outcome && is_damage(outcome.error()))
      outcome = described(part.number, part.begin, part.end, outcome.error());
    note_outcome(part, outcome);
    done(std::move(outcome));
  };
  read([this, number = part.number, read, finish](result<void> first) {
    if (first || !is_damage(first.error())) return finish(std::move(first));
    PESSOA_PROBE("object_read_again");
    if (first.error().code == ec::corrupt_data) return read(finish);
    // This leader, or its successor, may have deleted it meanwhile.
    read_newest([number, read, finish](result<header_ptr> newest) {
      if (!newest && !is_damage(newest.error())) return finish(newest.error());
      if (newest && *newest != nullptr && number < (*newest)->first)
        return finish(error{ec::offset_out_of_range,
                            joined("the records below offset ", (*newest)->start, " have been deleted")});
      read(finish);
    });
  });
}

result<header_ptr> object_reader::take_header(object_number number, block_cache::owner owner,
                                              const result<bytes>& data) {
  if (!data) return data.error();
  PESSOA_TRY(auto header, protocol::decode_object_header(*data));
  if (header.archive != context_.archive || header.key != context_.key || header.number != number)
    return error{ec::corrupt_data, "it was written under another key"};
  if (break_
      && ((number == break_->before && header.end >= break_->end)
          || (number == break_->after && header.begin() < break_->end)))
    break_.reset();
  auto shared = std::make_shared<const protocol::object_header>(std::move(header));
  if (owner == owner_) cache_.add_header(owner_, shared);
  return shared;
}

void object_reader::get_header(object_number number, answer<header_ptr> done) {
  auto got = [this, number, owner = owner_, done = std::move(done)](const result<bytes>& data) {
    done(take_header(number, owner, data));
  };
  context_.bucket().store().read(key_of(number), 0, protocol::object_header_bytes_max,
                                 context_.then<bytes>(std::move(got)));
}

void object_reader::forget_replaced(object_number number) {
  cache_.forget(std::exchange(owner_, cache_.new_owner()));
  if (newest_ != nullptr && newest_->number == number) newest_ = nullptr;
}

void object_reader::read_header(object_number number, answer<header_ptr> done) {
  if (newest_ != nullptr && newest_->number == number) return done(newest_);
  if (auto known = cache_.find_header(owner_, number)) return done(std::move(known));
  auto& waiting = reading_[number];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  const auto header = std::make_shared<header_ptr>();
  const auto read = [this, number, header](answer<void> tried) {
    get_header(number, [header, tried = std::move(tried)](result<header_ptr> got) {
      if (!got) return tried(got.error());
      *header = *got;
      tried({});
    });
  };
  try_twice({number}, read, [this, number, header](const result<void>& outcome) {
    const auto answers = std::move(reading_.extract(number).mapped());
    for (const auto& each : answers)
      each(outcome ? result<header_ptr>{*header} : outcome.error());
  });
}

void object_reader::check(const header_ptr& object, answer<void> done) {
  try_twice(
      {object->number, object_part::kind::length, object->begin(), object->end},
      [this, object](answer<void> tried) { check_once(object, std::move(tried)); },
      [this, number = object->number, done = std::move(done)](const result<void>& outcome) {
        outcome ? check_damaged_blocks(number, done) : done(outcome);
      });
}

void object_reader::check_once(const header_ptr& object, answer<void> done) {
  const auto size = object->encoded_size() + object->blocks_bytes();
  const error cut_short{ec::corrupt_data, joined("it is cut short, and should have ", size, " bytes")};
  auto got = [this, object, size, cut_short, owner = owner_,
              done = std::move(done)](const result<bytes>& data) {
    const auto header = take_header(object->number, owner, data);
    if (!header) return done(header.error());
    if (**header != *object) {
      forget_replaced(object->number);
      return done(error{ec::corrupt_data,
                        joined("another one has replaced it, which ends at offset ", (*header)->end)});
    }
    if (data->size() >= size) return done({});
    context_.bucket().store().read(key_of(object->number), size - 1, 1,
                                   context_.then<bytes>([cut_short, done](const result<bytes>& last) {
                                     if (!last) return done(last.error());
                                     done(last->empty() ? cut_short : result<void>{});
                                   }));
  };
  context_.bucket().store().read(key_of(object->number), 0, protocol::object_header_bytes_max,
                                 context_.then<bytes>(std::move(got)));
}

// Checksums are computed on the store's thread.
void object_reader::get_blocks(const header_ptr& object, size_t first, size_t count,
                               const block_cache::reservation& reserved, answer<void> done) {
  auto decoded = context_.then<std::vector<cached_block>>(
      [this, owner = owner_, reserved, done = std::move(done)](auto blocks) {
        if (!blocks) return done(blocks.error());
        if (owner == owner_ && reserved != nullptr) cache_.add(owner_, std::move(*blocks), reserved);
        done({});
      });
  context_.bucket().store().read(
      key_of(object->number), object->encoded_size() + object->blocks[first].position,
      size_of_blocks(*object, first, count),
      [object, first, count, decoded = std::move(decoded)](const result<bytes>& data) {
        decoded(data ? decode_blocks(*object, first, count, *data) : data.error());
      });
}

void object_reader::read_blocks(const header_ptr& object, size_t first, size_t count,
                                block_cache::reservation reserved, answer<void> done) {
  try_twice(
      {object->number, object_part::kind::blocks, object->begin(first),
       object->blocks[first + count - 1].end},
      [this, object, first, count, reserved = std::move(reserved)](answer<void> tried) {
        get_blocks(object, first, count, reserved, std::move(tried));
      },
      std::move(done));
}

void object_reader::download(const header_ptr& object, size_t first, size_t count,
                             block_cache::reservation reserved, answer<void> done) {
  if (reserved != nullptr) return read_blocks(object, first, count, std::move(reserved), std::move(done));
  reserve(0, size_of_blocks(*object, first, count),
          [this, object, first, count, done = std::move(done)](block_cache::reservation granted) {
            download(object, first, count, std::move(granted), done);
          });
}

block_cache::claim object_reader::reserve(block_cache::reader who, uint64_t size,
                                          std::function<void(block_cache::reservation)> granted) {
  if (awaiting_memory_++ == 0) next_expiry_ = context_.now() + memory_poll_interval;
  return cache_.reserve(
      who, size, context_.then<block_cache::reservation>([this, granted = std::move(granted)](auto reserved) {
        --awaiting_memory_;
        granted(std::move(*reserved));
      }));
}

std::optional<instant> object_reader::next_deadline() const {
  const auto recheck = has_damage_to_recheck()
                           ? std::optional{recheck_pause_.end(context_.now()).value_or(context_.now())}
                           : std::nullopt;
  return earlier_of(awaiting_memory_ > 0 ? std::optional{next_expiry_} : std::nullopt, recheck);
}

void object_reader::tick() {
  if (has_damage_to_recheck() && recheck_pause_.is_over(context_.now())) recheck_damage();
  if (awaiting_memory_ == 0 || context_.now() < next_expiry_) return;
  next_expiry_ = context_.now() + memory_poll_interval;
  cache_.expire();
}

// -- a path ---

void object_reader::search(protocol::object_path path, bound reaches, answer<path_boundary> done) {
  go_on(std::make_shared<running_search>(
      running_search{protocol::path_search{std::move(path)}, std::move(reaches), std::move(done)}));
}

void object_reader::find(const header_ptr& head, offset at, const header_ptr& before,
                         answer<header_ptr> done) {
  if (head->begin() <= at) return done(head);
  const protocol::object_path path{*head};
  if (const auto next = before != nullptr && before->end == at ? path.after(before->number) : std::nullopt)
    return read_header(*next, [this, head, at, done = std::move(done)](const result<header_ptr>& object) {
      const bool settled =
          object ? (*object)->begin() <= at && at < (*object)->end : !is_damage(object.error());
      settled ? done(object) : find(head, at, nullptr, done);
    });
  search(
      path, [at](const auto& object) { return object.end > at; },
      [at, done = std::move(done)](const result<path_boundary>& found) {
        if (!found) return done(found.error());
        if (found->reached != nullptr && found->reached->begin() <= at) return done(found->reached);
        done(found->unreadable.value_or(error{ec::offset_out_of_range, "the records have been deleted"}));
      });
}

// Objects that were deleted meanwhile look like a break, and so does a cached header whose object was put back.
void object_reader::confirm_break(const std::shared_ptr<running_search>& search) {
  read_newest([this, search](const result<header_ptr>& newest) {
    if (!newest) return search->done(newest.error());
    const auto below = search->found.below;
    const auto& reached = *search->found.reached;
    if (*newest == nullptr) return search->done(std::move(search->found));
    const protocol::object_path path{**newest};
    const auto from = std::max(below != nullptr ? below->end : offset{0}, (*newest)->start);
    const bool follows = below != nullptr
                             ? path.contains(below->number) && path.after(below->number) == reached.number
                             : (*newest)->first == reached.number;
    if (!follows || reached.begin() <= from) return search->done(std::move(search->found));
    const auto known = below != nullptr ? below : search->found.reached;
    get_header(known->number, [this, search, known, from](const result<header_ptr>& header) {
      if (!header && !is_damage(header.error())) return search->done(header.error());
      if (header && **header != *known) {
        forget_replaced(known->number);
        return search->done(error{ec::leader_not_available, "an object has been replaced: try again"});
      }
      name_break(*search, from);
      search->done(std::move(search->found));
    });
  });
}

void object_reader::name_break(running_search& search, offset from) {
  auto& [below, reached, unreadable] = search.found;
  const auto short_one = below != nullptr ? below->number : reached->number;
  unreadable =
      error{ec::corrupt_data, joined("the chain in ", context_.bucket().store().name(),
                                     " has a gap: no object has offsets ", from, " to ", reached->begin() - 1,
                                     ", so another object has replaced ", key_of(short_one))};
  if (!break_ || break_->after != reached->number) context_.env->log->fail("bucket", unreadable->message);
  break_ = chain_break{short_one == reached->number ? -1 : short_one, reached->number, reached->begin(),
                       *unreadable};
}

// The headers that are lost had the offsets, so their neighbours have to tell them.
void object_reader::name_gap(running_search& search) {
  auto& found = search.found;
  const auto& [number, why] =
      *search.unreadable.upper_bound(found.below != nullptr ? found.below->number : -1);
  auto message = why.message;
  if (found.reached != nullptr)
    message += joined("; offsets ", found.below != nullptr ? found.below->end : context_.log.bounds.log_start,
                      " to ", found.reached->begin() - 1, " cannot be read from the bucket");
  found.unreadable = error{ec::corrupt_data, message};
  gap_ = {number, *found.unreadable};
}

void object_reader::go_on(const std::shared_ptr<running_search>& search) {
  const auto number = search->rules.next();
  if (!number) {
    const auto& [below, reached, unreadable] = search->found;
    const auto expected = std::max(below != nullptr ? below->end : offset{0}, context_.log.bounds.log_start);
    if (!search->rules.is_exact())
      name_gap(*search);
    else if (reached != nullptr && reached->begin() > expected)
      return confirm_break(search);
    return search->done(std::move(search->found));
  }
  read_header(*number, [this, search, number = *number](const result<header_ptr>& header) {
    if (header) {
      const bool reached = search->reaches(**header);
      (reached ? search->found.reached : search->found.below) = *header;
      search->rules.saw(reached);
    } else if (header.error().code == ec::offset_out_of_range) {
      search->rules.saw(false);
    } else if (is_damage(header.error())) {
      search->unreadable.emplace(number, header.error());
      search->rules.could_not_read();
    } else {
      return search->done(header.error());
    }
    go_on(search);
  });
}

} // namespace pessoa::actors
