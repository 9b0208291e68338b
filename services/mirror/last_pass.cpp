#include "services/mirror/last_pass.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/internal_topics.hpp"
#include "services/backup/applications.hpp"
#include "services/backup/backup_directory.hpp"
#include "services/mirror/group_objections.hpp"
#include "services/mirror/partition_check.hpp"
#include "services/mirror/record_copier.hpp"
#include "services/mirror/reporter.hpp"
#include "services/mirror/status_text.hpp"

namespace pessoa::mirror {

namespace {

using partition_ends = std::map<client::topic_partition, int64_t>;
using promotion_clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds stillness{2000}, look_interval{200};
// A running mirror may be about to move a group back, which it does within this time.
constexpr std::chrono::seconds refusal_delay{6};
constexpr const char* force_hint = "'pessoa mirror promote --force' promotes the copies as they are";

// The command ends with status 3 for this code.
client::error not_promoted(const std::string& why, const std::string& hint) {
  return backup::with_hint({ec::timed_out, why}, hint);
}

// None if the second has no partition that the first lacks, or has at another offset.
std::optional<client::topic_partition> first_change(const partition_ends& before,
                                                    const partition_ends& after) {
  for (const auto& [at, end] : after)
    if (const auto found = before.find(at); found == before.end() || found->second != end) return at;
  return std::nullopt;
}

// Applications and connectors know a topic by its former id, and trust that up to these ends.
client::result<void> record_ends(const client::cluster& cluster, const client::topic_info& copy,
                                 const std::optional<std::string>& cut, promotion& out) {
  if (copy.origins.empty()) return {};
  PESSOA_TRY(const auto found, client::admin{cluster}.describe_topic(copy.name));
  std::vector<int64_t> ends;
  for (const auto& one : found.partitions) {
    if (one.high_watermark < 0 && cut)
      return not_promoted(joined("the end of ", copy.name, '-', one.partition.index, " is unknown"), "");
    if (one.high_watermark < 0)
      out.notes.push_back(joined("the end of ", copy.name, '-', one.partition.index,
                                 " is unknown, so a sink that has written its records takes them for lost"));
    ends.push_back(std::max<int64_t>(one.high_watermark, 0));
  }
  return client::end_mirror(cluster, copy, ends, cut);
}

std::string draw_promotion_cut() {
  cut_id::bytes_type raw{};
  std::ranges::copy(secure_random(raw.size()), raw.begin());
  return uuid_text(raw);
}

class last_pass {
public:
  last_pass(mirror_context& mirror, std::chrono::milliseconds timeout, promotion& out)
      : mirror_(mirror), groups_(mirror), deadline_(began_ + timeout), out_(out) {}

  client::result<void> run() {
    if (auto ready = prepare(); !ready) {
      auto why = ready.error();
      why.message += "; nothing was promoted";
      return why;
    }
    PESSOA_CHECK(
        finish_mirrors(mirror_.destination, topics_, mirror_.options.selection, of_one_moment_, out_));
    return confirm();
  }

private:
  client::result<void> prepare() {
    PESSOA_TRY(const auto first, follow_topics());
    for (const auto& name : first.promoted)
      out_.notes.push_back("topic " + name + " was promoted before");
    if (topics_.empty())
      return backup::with_hint(
          {ec::not_found, "no mirror of " + mirror_.options.from + " is still to be promoted"},
          "'pessoa topic list' shows the mirrors; -b names the destination");
    auto done = catch_up();
    // So that `status` shows what this pass has found.
    if (!done) (void)publish_reports(mirror_);
    return done;
  }

  client::result<topic_pass> follow_topics() {
    PESSOA_TRY(auto pass, copy_topics(mirror_, missing_topics::leave));
    {
      const std::lock_guard lock{mirror_.mutex};
      topics_.clear();
      for (const auto& [name, partitions] : mirror_.copies)
        topics_.push_back(partitions.front()->topic->info);
    }
    if (!pass.problems.empty()) {
      const auto& why = pass.problems.front();
      return why.code == ec::topic_exists ? refuse(why.message, why.hint) : why;
    }
    if (pass.missing.empty()) return pass;
    return refuse("the source has topics without a copy: " + summary_of(pass.missing),
                  "let 'pessoa mirror run' copy them, or choose the others with --topic or --no-schemas");
  }

  client::result<void> catch_up() {
    const record_copier records{mirror_};
    for (;; std::this_thread::sleep_for(look_interval)) {
      PESSOA_CHECK(check_states());
      remedy_ = "stop the source's producers and consumers, and run the command again, perhaps with a longer "
                "--timeout";
      is_refused_ = false;
      const auto done = try_to_complete();
      if (done) return check_states();
      const auto now = promotion_clock::now();
      if (!is_refused_) hopeful_at_ = now;
      if (now < std::min(deadline_, hopeful_at_ + refusal_delay)) continue;
      return not_promoted(reason_of(done.error()), joined(remedy_, "; ", force_hint));
    }
  }

  // For a cause that does not end by itself.
  client::error refuse(const std::string& why, const std::string& remedy) {
    is_refused_ = true;
    remedy_ = remedy;
    return not_promoted(why, remedy);
  }

  client::result<void> check_groups(const group_pass& pass, const std::vector<expired_offsets>& expired) {
    std::vector<group_objection> objections;
    for (const auto& group : pass.groups) {
      const bool is_kept = std::ranges::count(mirror_.options.kept_groups, group.name) > 0;
      if (auto found = objection_to(group, expired, is_kept)) objections.push_back(std::move(*found));
    }
    if (objections.empty()) return {};
    std::ranges::stable_sort(objections, {}, &group_objection::may_pass);
    std::vector<std::string> reasons;
    reasons.reserve(objections.size());
    for (const auto& one : objections)
      reasons.push_back(one.reason);
    is_refused_ = !objections.front().may_pass;
    remedy_ = objections.front().remedy;
    return {ec::timed_out, summary_of(reasons)};
  }

  void note_outcome(const group_pass& pass, const std::vector<expired_offsets>& expired) {
    out_.notes.insert(out_.notes.end(), pass.notes.begin(), pass.notes.end());
    for (const auto& group : pass.groups) {
      if (group.problem)
        out_.notes.push_back("not copied: " + group.problem->message);
      else if (!group.runs_here)
        ++out_.groups;
    }
    for (const auto& [at, start, end] : expired)
      out_.notes.push_back(joined("the offsets ", start, " to ", end - 1, " of ", to_string(at),
                                  " have expired, and are removed here but not yet at the source"));
  }

  // The state of a stream application fits only the offsets that its group has at the source.
  void find_one_moment(const group_pass& pass) {
    for (const auto& topic : topics_) {
      const auto application = backup::application_of_topology(topic.name);
      if (!application || std::ranges::any_of(pass.groups, [&](const group_outcome& group) {
            return group.name == *application && !group.problem && !group.runs_here && !group.is_ahead;
          }))
        of_one_moment_.insert(topic.name);
    }
  }

  client::result<void> check_states() {
    // An obstacle in an earlier mirror's report may be gone.
    const bool trusts_obstacles =
        promotion_clock::now() - began_ > std::chrono::milliseconds{mirror_patience_ms};
    const std::lock_guard lock{mirror_.mutex};
    out_.last = own_status(mirror_);
    auto troubled = out_.last.partitions;
    std::erase_if(troubled, [&](const reports::mirrored_partition& one) {
      return !one.report
             || (trusts_obstacles ? one.verdict.state : one.report->state) == mirror_state::copying;
    });
    if (troubled.empty()) return {};
    const bool is_for_good = std::ranges::any_of(troubled, [](const reports::mirrored_partition& one) {
      return one.report && one.report->state != mirror_state::copying;
    });
    const auto* remedy = is_for_good ? "delete that copy, so that 'pessoa mirror run' makes a new one"
                                     : "remove the cause and run the command again";
    return not_promoted(summary_of(state_lines(troubled)),
                        joined(remedy, ", or choose the other topics with --topic; ", force_hint));
  }

  // Its errors say what it waits for.
  client::result<void> try_to_complete() {
    PESSOA_CHECK(check_stillness());
    const auto copied = check_copied();
    PESSOA_TRY(const auto topics, follow_topics());
    PESSOA_CHECK(copied);
    PESSOA_TRY(const auto groups, groups_.copy(true));
    PESSOA_CHECK(check_groups(groups, topics.expired));
    // Groups are copied only in partitions that are not being checked.
    PESSOA_CHECK(check_copied());
    PESSOA_CHECK(check_stillness());
    PESSOA_CHECK(publish_reports(mirror_));
    note_outcome(groups, topics.expired);
    find_one_moment(groups);
    return {};
  }

  client::result<void> check_stillness() {
    PESSOA_TRY(const auto stable, read_ends(source_bound::last_stable));
    PESSOA_TRY(auto ends, read_ends(source_bound::end));
    if (const auto grown = first_change(ends_, ends)) {
      if (!ends_.empty()) last_grown_ = grown;
      still_since_ = promotion_clock::now();
    }
    ends_ = std::move(ends);
    if (promotion_clock::now() - still_since_ < stillness)
      return {ec::timed_out, last_grown_ ? to_string(*last_grown_) + " is still written at the source"
                                         : "the source's ends were not watched for 2 s"};
    if (const auto open = first_change(stable, ends_))
      return {ec::timed_out, to_string(*open) + " has an open transaction at the source"};
    return {};
  }

  // Requires: the ends have stood still.
  client::result<void> check_copied() {
    const std::lock_guard lock{mirror_.mutex};
    partition_ends positions;
    uint64_t checks = 0;
    for (const auto& copy : mirror_.all_partitions()) {
      const client::topic_partition at{copy->topic->info.name, copy->index};
      if (!copy->is_copying()) return {ec::timed_out, to_string(at) + " is not compared with the source yet"};
      positions[at] = copy->progress.position().value_or(0);
      checks += copy->checks;
    }
    if (const auto behind = first_change(positions, ends_))
      return {ec::timed_out, to_string(*behind) + " is not copied to its end yet"};
    if (std::exchange(checks_, checks) != checks)
      return {ec::timed_out, "partitions are compared again and again"};
    return {};
  }

  // Of all partitions that the source has now.
  client::result<partition_ends> read_ends(source_bound bound) {
    std::vector<std::string> names;
    for (const auto& topic : topics_)
      names.push_back(topic.name);
    PESSOA_TRY(const auto source, mirror_.source->metadata(names));
    std::vector<source_place> places;
    for (const auto& copy : topics_) {
      const auto* topic = find_source_topic(source, copy.name);
      if (const auto same = check_same_topic(copy, mirror_.source_id, topic); !same)
        return {same.error().code, "topic " + copy.name + ": " + same.error().message, same.error().reason};
      for (int32_t index = 0; index < std::ssize(topic->partitions); ++index)
        places.push_back(place_in(*topic, index));
    }
    const auto found = mirror_.source->offsets(places, bound);
    partition_ends out;
    for (size_t i = 0; i < places.size(); ++i) {
      PESSOA_TRY(const auto end, found[i]);
      out[{places[i].topic, places[i].index}] = end;
    }
    return out;
  }

  client::result<void> confirm() {
    constexpr int attempts_max = 10;
    std::erase_if(topics_,
                  [this](const auto& topic) { return std::ranges::count(out_.topics, topic.name) == 0; });
    if (topics_.empty()) return {};
    auto ends = read_ends(source_bound::end);
    for (int attempt = 1; !ends && is_transient(ends.error()) && attempt < attempts_max; ++attempt) {
      std::this_thread::sleep_for(look_interval);
      ends = read_ends(source_bound::end);
    }
    if (!ends)
      return backup::with_hint(
          {ec::timed_out, "the topics are promoted, but it is unknown whether the source has grown since: "
                              + reason_of(ends.error())},
          "compare the ends of the source's partitions with those above");
    std::vector<std::string> grown;
    for (const auto& [at, end] : *ends)
      if (const auto copied = ends_[at]; end != copied)
        grown.push_back(joined(to_string(at), " from offset ", copied, " to ", end));
    if (grown.empty()) return {};
    return backup::with_hint(
        {ec::timed_out, "the topics are promoted, but the source has grown since: " + summary_of(grown)},
        "a producer still writes there: move it, and send these records again");
  }

  mirror_context& mirror_;
  group_copier groups_;
  const promotion_clock::time_point began_ = promotion_clock::now(), deadline_;
  promotion& out_;
  std::vector<client::topic_info> topics_;
  std::set<std::string> of_one_moment_;
  partition_ends ends_;
  promotion_clock::time_point still_since_ = began_;
  std::optional<client::topic_partition> last_grown_;
  uint64_t checks_ = 0; // of all partitions, at the last look
  std::string remedy_;  // for the last look's error
  bool is_refused_ = false;
  promotion_clock::time_point hopeful_at_ = began_; // the last look that was not refused
};

} // namespace

client::result<void> promote_after_last_pass(mirror_context& mirror, std::chrono::milliseconds timeout,
                                             promotion& out) {
  return last_pass{mirror, timeout, out}.run();
}

client::result<void> finish_mirrors(const client::cluster& cluster, std::vector<client::topic_info> chosen,
                                    const topic_selection& selection,
                                    const std::set<std::string>& of_one_moment, promotion& out) {
  const auto store = std::ranges::find(chosen, schemas_topic, &client::topic_info::name);
  if (store != chosen.end() && !backup::is_selected(selection.patterns, store->name)) {
    PESSOA_TRY(const auto all, cluster.topics());
    if (std::ranges::any_of(all, [&](const client::topic_info& topic) {
          return reports::is_unpromoted_mirror(topic) && have_same_source(topic, *store)
                 && std::ranges::count(chosen, topic.name, &client::topic_info::name) == 0;
        })) {
      out.notes.emplace_back("the schemas stay a mirror until the last topic is promoted");
      chosen.erase(store);
    }
  }
  const std::optional cut = draw_promotion_cut();
  for (const auto& topic : chosen) {
    const auto recorded =
        record_ends(cluster, topic, of_one_moment.contains(topic.name) ? cut : std::nullopt, out);
    if (!recorded) return backup::with_hint(recorded.error(), "nothing was promoted; run the command again");
  }
  for (const auto& topic : chosen) {
    if (const auto done = client::backup_access{cluster}.finish_restore(topic); !done)
      return backup::with_hint(done.error(),
                               "run the command again, for topic " + topic.name + " and those after it");
    out.topics.push_back(topic.name);
  }
  // Tools that watch the lag of all groups would see that of these offsets grow.
  for (const auto& name : out.topics) {
    const auto removed = delete_reports(cluster, name);
    if (removed) continue;
    out.notes.push_back("the mirror's reports stay until they expire: " + removed.error().message);
    break;
  }
  return {};
}

} // namespace pessoa::mirror
