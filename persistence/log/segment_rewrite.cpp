// Compaction: closed segments are written anew, beside the log, and then take the place of the old ones.
//
// Removed records leave a gap (schema/batch/batch_filter.hpp), so frames still follow each other without a hole.
// Wherever an old segment ended, a frame of the new one ends: after a crash that leaves the new segment and
// some old ones behind it, recovery cuts the new one there, as it does with a copied tail.
#include "persistence/log/segment_rewrite.hpp"

#include "persistence/log/segment_tail.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

constexpr size_t write_bytes = 256u << 10;
// Syncs in steps, so that the kernel does not write back a whole segment while appends wait for their sync.
constexpr uint64_t sync_bytes = 8u << 20;
// Each replaced segment costs a sync of the directory, for which appends wait.
constexpr size_t replaced_max = 16;

class segment_rewrite final : public log_rewrite {
public:
  segment_rewrite(shared_log& log, log_reader& reader, std::vector<segment_entry> sources)
      : log_(log), reader_(reader), env_(log.directory.env()), generation_(log.current_state().generation),
        sources_(std::move(sources)), folder_(log.directory.path_of(rewrite_folder)) {}
  // Frees the space at once. If that fails, the next start or round removes the file.
  ~segment_rewrite() override {
    if (file_ || closed_) (void)env_.remove_file(path_);
  }

  result<next> step(uint64_t bytes_max, const batch_filter& filter) override {
    shared_lock files{log_.files_mutex};
    if (was_truncated()) return next::overtaken; // a segment may hold other records now
    settings_ = log_.current_settings();
    uint64_t read = 0;
    while (read < bytes_max) {
      if (source_ == sources_.size()) return first_ == source_ ? result<next>{next::done} : close();
      if (position_ == 0) {
        const bool full =
            size_ + sources_[source_].facts.size > static_cast<uint64_t>(settings_.segment_bytes);
        if (file_ && (full || source_ - first_ == replaced_max)) return close();
        if (!file_) PESSOA_CHECK(begin());
      }
      PESSOA_TRY(auto passed, pass_frames(bytes_max - read, filter));
      read += passed;
      bytes_read_ += passed;
    }
    PESSOA_CHECK(write_out());
    return next::step;
  }

  result<next> install() override {
    PESSOA_ASSERT(closed_);
    if (was_truncated()) return next::overtaken;
    std::span<const segment_entry> old{sources_.data() + first_, source_ - first_};
    PESSOA_TRY(auto replaced, replace_segments(old));
    closed_ = false;
    first_ = source_;
    if (!replaced) return next::overtaken;
    return source_ == sources_.size() ? next::done : next::step;
  }

  [[nodiscard]] uint64_t bytes_read() const override { return bytes_read_; }

private:
  struct gap {
    frame_header first; // of the frames that it stands for
    offset end;
    bool was_there; // it is one that an earlier round left
  };

  [[nodiscard]] bool was_truncated() const { return log_.current_state().generation != generation_; }

  // Begins a new file for the records that stay of the segments from source_ on.
  result<void> begin() {
    PESSOA_CHECK(env_.create_directories(folder_));
    auto base = sources_[source_].file->base();
    path_ = folder_ + "/" + file_name(base, segment_suffix);
    PESSOA_CHECK(env_.remove_file(path_));
    PESSOA_TRY(file_, env_.open_file(path_, open_mode::create_new));
    first_ = source_;
    facts_ = {.end = base};
    index_.clear();
    size_ = written_ = synced_ = last_indexed_ = 0;
    last_crc_.reset();
    changed_ = false;
    return {};
  }

  // Takes up to about `bytes_max` of the segment at source_. Returns how many.
  result<uint64_t> pass_frames(uint64_t bytes_max, const batch_filter& filter) {
    auto& from = sources_[source_];
    const auto begin = position_;
    std::optional<error> refused;
    auto pass = [&](const frame_view& view, uint64_t position, byte_view frame) {
      if (position - begin >= bytes_max) return false;
      auto batch = frame.subspan(frame_header_size, view.header.batch_length);
      auto rest = filter(view.batch, batch);
      auto taken = rest.ok() ? take(view, batch, *rest) : result<void>{rest.error()};
      if (!taken.ok()) refused = taken.error();
      return taken.ok();
    };
    {
      PESSOA_TRY(auto file, from.file->file());
      walk_start at{position_, expected_ ? expected_ : from.file->base(), previous_crc_};
      PESSOA_TRY(auto walked,
                 walk_frames(*file, log_.directory.key(), at, from.facts.size, walk_depth::whole, pass));
      if (refused) return *refused;
      if (walked.defect != frame_defect::none)
        return error{ec::corrupt_data, describe_damage(*from.file, walked.position, walked.defect)};
      position_ = walked.position;
      expected_ = walked.next;
      previous_crc_ = walked.last_crc;
    }
    auto passed = position_ - begin;
    if (position_ < from.facts.size) return passed;
    // A frame ends where an old segment does.
    PESSOA_CHECK(end_gap());
    from.file->release();
    ++source_;
    position_ = 0;
    expected_.reset();
    previous_crc_.reset();
    return std::max<uint64_t>(passed, 1);
  }

  result<void> take(const frame_view& view, byte_view batch, const batch_rest& rest) {
    if (rest.what == batch_rest::part::nothing) return widen_gap(view);
    PESSOA_CHECK(end_gap());
    if (rest.what == batch_rest::part::whole) return add(view.header, view.batch, batch);
    changed_ = true;
    PESSOA_TRY(auto left, parse_batch_header(rest.data));
    PESSOA_ASSERT(left.base_offset == view.batch.base_offset && left.next_offset() == view.next_offset()
                      && left.epoch == view.batch.epoch,
                  left.base_offset, view.batch.base_offset, left.next_offset(), view.next_offset());
    return add(view.header, left, rest.data);
  }

  // Merges gaps of one epoch, so that every epoch keeps its first offset.
  result<void> widen_gap(const frame_view& view) {
    const bool joins = gap_ && gap_->first.epoch == view.header.epoch
                       && view.next_offset() - gap_->first.base <= gap_offsets_max;
    if (!joins) {
      PESSOA_CHECK(end_gap());
      gap_ = gap{view.header, view.next_offset(), is_gap(view.batch)};
      return {};
    }
    gap_->end = view.next_offset();
    gap_->was_there = false;
    gap_->first.append_time = std::max(gap_->first.append_time, view.header.append_time);
    return {};
  }

  result<void> end_gap() {
    if (!gap_) return {};
    auto ended = *std::exchange(gap_, std::nullopt);
    changed_ = changed_ || !ended.was_there;
    auto batch = make_gap(ended.first.base, ended.end, ended.first.epoch);
    PESSOA_TRY(auto header, parse_batch_header(batch));
    return add(ended.first, header, batch);
  }

  // Writes a frame with the old one's facts, for the changed batch and its new predecessor.
  result<void> add(frame_header h, const batch_header& batch, byte_view data) {
    frame_view view{h, batch};
    h.batch_length = static_cast<uint32_t>(data.size());
    h.frame_length = static_cast<uint32_t>(frame_length_of(data.size()));
    h.batch_crc = batch.crc;
    if (last_crc_) h.previous_crc = *last_crc_;
    auto at = buffer_.size();
    buffer_.resize(at + frame_header_size);
    encode_frame_header(h, buffer_.data() + at);
    buffer_.insert(buffer_.end(), data.begin(), data.end());
    buffer_.resize(at + h.frame_length);
    view.header = h;
    last_crc_ = h.header_crc;
    if (size_ == 0 || size_ - last_indexed_ >= static_cast<uint64_t>(settings_.index_interval_bytes)) {
      index_.push_back({h.base, size_, facts_.max_time, facts_.last_append, index_kind::frame});
      last_indexed_ = size_;
    }
    extend(facts_, view, size_);
    size_ += h.frame_length;
    return buffer_.size() < write_bytes ? result<void>{} : write_out();
  }

  result<void> write_out() {
    if (buffer_.empty()) return {};
    PESSOA_CHECK(file_->write_at(written_, byte_view{buffer_}));
    written_ += buffer_.size();
    buffer_.clear();
    if (written_ - synced_ < sync_bytes) return {};
    synced_ = written_;
    return file_->sync();
  }

  // All records that stay are in the new file. If nothing was removed, the old segments stay.
  result<next> close() {
    PESSOA_CHECK(end_gap());
    PESSOA_CHECK(write_out());
    if (changed_ || source_ - first_ > 1) {
      PESSOA_CHECK(file_->sync());
      index_.push_back(end_entry_of(facts_));
      file_.reset();
      closed_ = true;
      return next::install;
    }
    file_.reset();
    PESSOA_CHECK(env_.remove_file(path_));
    first_ = source_;
    return source_ == sources_.size() ? next::done : next::step;
  }

  // False if the old segments have changed meanwhile.
  result<bool> replace_segments(std::span<const segment_entry> old) {
    PESSOA_CHECK(log_.check_writable());
    auto first = log_.current_segments().find_sealed(old);
    if (!first) {
      PESSOA_CHECK(env_.remove_file(path_));
      return false;
    }
    if (auto replaced = replace_files(*first, old); !replaced.ok()) return log_.fail(replaced.error());
    PESSOA_PROBE("segments_compacted");
    return true;
  }

  result<void> replace_files(size_t first, std::span<const segment_entry> old) {
    auto placed = log_.directory.segment_at(old.front().base());
    {
      exclusive_lock files{log_.files_mutex};
      old.front().file->release();
      // The old index must not outlive its segment. Without an index a start reads the frames.
      PESSOA_CHECK(env_.remove_file(placed->index_path()));
      if (log_.current_state().has_transactions())
        for (auto& replaced : old)
          PESSOA_CHECK(log_.transactions.remove(replaced.base()));
      PESSOA_CHECK(log_.directory.sync());
      PESSOA_CHECK(env_.rename(path_, placed->path()));
      reader_.forget_positions();
      mutex_lock lock{log_.mutex};
      log_.segments.replace(first, old.size(), {placed, facts_});
    }
    PESSOA_CHECK(log_.directory.sync());
    for (auto& entry : index_)
      placed->index().add(entry);
    placed->index().sync();
    placed->release();
    // One by one: after a crash the remaining segments must join without a hole.
    for (auto& gone : old.subspan(1)) {
      PESSOA_CHECK(gone.file->remove());
      PESSOA_CHECK(log_.directory.sync());
    }
    return {};
  }

  shared_log& log_; // the destructor touches neither this nor the reader
  log_reader& reader_;
  storage_env& env_;
  const uint64_t generation_;
  log_settings settings_; // as of this step
  std::vector<segment_entry> sources_;
  const std::string folder_;

  // -- reading: a place in sources_[source_] ---
  size_t source_ = 0;
  uint64_t position_ = 0;
  uint64_t bytes_read_ = 0;
  std::optional<offset> expected_;
  std::optional<uint32_t> previous_crc_;

  // -- writing: what is left of the segments from sources_[first_] on ---
  size_t first_ = 0;
  std::string path_;
  std::unique_ptr<random_file> file_;
  segment_facts facts_;
  std::vector<index_entry> index_;
  std::vector<uint8_t> buffer_;
  uint64_t size_ = 0;    // with what is in the buffer
  uint64_t written_ = 0; // to the file
  uint64_t synced_ = 0;
  uint64_t last_indexed_ = 0;
  std::optional<uint32_t> last_crc_;
  std::optional<gap> gap_;
  bool changed_ = false;
  bool closed_ = false;
};

} // namespace

result<std::unique_ptr<log_rewrite>> begin_rewrite(shared_log& log, log_reader& reader, offset end) {
  PESSOA_CHECK(log.check_writable());
  auto sources = log.current_segments().sealed_below(end);
  PESSOA_CHECK(log.directory.env().remove_tree(log.directory.path_of(rewrite_folder)));
  // Recorded first: a start must expect that the first segment was replaced.
  auto state = log.current_state();
  state.compacted = true;
  if (!sources.empty()) state.rewritten_to = std::max(state.rewritten_to, sources.back().facts.end);
  PESSOA_CHECK(log.commit_state(state));
  return std::unique_ptr<log_rewrite>{std::make_unique<segment_rewrite>(log, reader, std::move(sources))};
}

} // namespace pessoa::persistence
