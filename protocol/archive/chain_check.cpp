#include "protocol/archive/chain_check.hpp"

#include "protocol/archive/object_path.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <memory>
#include <mutex>

namespace pessoa::protocol {

namespace {

struct inspected_object {
  std::optional<object_header> header;
  std::string problem = {}; // empty: it is sound
};

// Of one object. A value, so that each continuation has its own.
struct object_inspection {
  static constexpr uint64_t usual_header_bytes = 1024;

  object_store* store = nullptr;
  archive_id archive;
  partition_key partition;
  object_number number = 0;
  object_store::answer<inspected_object> done;

  [[nodiscard]] std::string key() const { return object_key(archive, partition, number); }

  void refuse(std::optional<object_header> header, const std::string& how) const {
    done(inspected_object{std::move(header), joined("object ", key(), " ", how)});
  }

  // The second read also covers bytes that were damaged on their way.
  void read_header(uint64_t size = usual_header_bytes) const {
    store->read(key(), 0, size, [self = *this, size](const result<bytes>& data) {
      if (!data && data.error().code == ec::not_found) return self.refuse(std::nullopt, "is missing");
      if (!data) return self.done(data.error());
      auto header = decode_object_header(*data);
      if (header) return self.check_length(std::move(*header), data->size());
      if (header.error().code == ec::unsupported_version)
        return self.done(
            error{ec::unsupported_version, joined("object ", self.key(), ": ", header.error().message)});
      if (size < object_header_bytes_max) return self.read_header(object_header_bytes_max);
      self.refuse(std::nullopt, "is damaged: " + header.error().message);
    });
  }

  void check_length(object_header header, uint64_t seen) const {
    if (header.archive != archive || header.key != partition || header.number != number)
      return refuse(std::nullopt, "is damaged: its header names another object");
    const auto length = header.encoded_size() + header.blocks_bytes();
    if (seen >= length) return done(inspected_object{std::move(header)});
    store->read(key(), length - 1, 1,
                [self = *this, header = std::move(header), length](const result<bytes>& last) {
                  if (!last && last.error().code == ec::not_found) return self.refuse(header, "is missing");
                  if (!last) return self.done(last.error());
                  if (last->empty())
                    return self.refuse(header, joined("is cut short: it should have ", length, " bytes"));
                  self.done(inspected_object{header});
                });
  }
};

void add_chain_gap(chain_check& check, chain_gap gap) {
  auto& gaps = check.gaps;
  const bool adjoins = !gaps.empty() && (gaps.back().end == no_offset || gaps.back().end >= gap.from);
  if (!adjoins && gaps.size() < chain_gaps_max) return gaps.push_back(std::move(gap));
  gaps.back().last = gap.last;
  gaps.back().end = gap.end;
}

void note_inspected(chain_check& check, object_number number, const inspected_object& found) {
  check.next = number + 1;
  if (!found.header) return add_chain_gap(check, {number, number, check.end, no_offset, found.problem});
  const auto& header = *found.header;
  const auto begin = std::max(check.end, header.begin());
  if (!check.gaps.empty() && check.gaps.back().end == no_offset)
    check.gaps.back().end = begin;
  else if (begin > check.end)
    add_chain_gap(check, {number, number, check.end, begin,
                          joined("object ", object_key(header.archive, header.key, number),
                                 " does not continue the one before it")});
  check.end = std::max(check.end, header.end);
  if (!found.problem.empty()) return add_chain_gap(check, {number, number, begin, check.end, found.problem});
  ++check.objects;
  check.bytes += header.blocks_bytes();
}

// Collects the inspections of one step.
class chain_step {
public:
  chain_step(chain_check check, std::vector<object_number> numbers, object_store::answer<chain_check> done)
      : check_(std::move(check)), numbers_(std::move(numbers)), done_(std::move(done)) {}

  void take(object_number number, result<inspected_object> found) {
    {
      const std::lock_guard lock{mutex_};
      found_.emplace(number, std::move(found));
      if (found_.size() < numbers_.size()) return;
    }
    for (const auto& [each, outcome] : found_) {
      if (!outcome) return done_(outcome.error());
      note_inspected(check_, each, *outcome);
    }
    done_(std::move(check_));
  }

private:
  chain_check check_;
  std::vector<object_number> numbers_;
  object_store::answer<chain_check> done_;
  std::mutex mutex_;
  std::map<object_number, result<inspected_object>> found_;
};

} // namespace

void continue_chain_check(object_store& store, const archive_id& archive, chain_check check,
                          size_t objects_max, object_store::answer<chain_check> done) {
  const auto partition = check.partition;
  const auto newest = check.newest;
  auto on_newest = [&store, archive, check = std::move(check), objects_max,
                    done = std::move(done)](const result<inspected_object>& found) mutable {
    if (!found) return done(found.error());
    if (!found->header) {
      note_inspected(check, check.newest, *found);
      return done(std::move(check));
    }
    check.end = std::max(check.end, found->header->start);
    const object_path path{*found->header};
    std::vector<object_number> numbers;
    for (auto at = path.after(check.next - 1); at && numbers.size() < objects_max; at = path.after(*at))
      numbers.push_back(*at);
    const auto step = std::make_shared<chain_step>(check, numbers, std::move(done));
    for (const auto number : numbers) {
      auto take = [step, number](result<inspected_object> one) { step->take(number, std::move(one)); };
      if (number == check.newest)
        take(found);
      else
        object_inspection{&store, archive, check.partition, number, std::move(take)}.read_header();
    }
  };
  // The inspection is copied, and this continuation is not.
  const auto once = std::make_shared<decltype(on_newest)>(std::move(on_newest));
  object_inspection{&store, archive, partition, newest,
                    [once](const result<inspected_object>& found) { (*once)(found); }}
      .read_header();
}

void check_chain_end(chain_check& check, const archive_id& archive, const signed_upload& said,
                     const partition_origin& newest) {
  // A later leader may have abandoned the objects of which the sign speaks.
  if (newest.object != check.newest || said.end <= newest.end || said.epoch < newest.writer_epoch) return;
  const auto next = check.newest + 1;
  chain_gap gap{next, next, newest.end, said.end,
                next == 0
                    ? joined("all objects in ", partition_folder(archive, check.partition), " are missing")
                    : joined("the newest objects are missing, from ",
                             object_key(archive, check.partition, next), " on")};
  if (check.gaps.size() < chain_gaps_max) return check.gaps.push_back(std::move(gap));
  add_chain_gap(check, std::move(gap));
}

} // namespace pessoa::protocol
