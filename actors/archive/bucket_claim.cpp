// `pessoa bucket claim`: this cluster, and no other history, is to own the archive.
#include "actors/archive/bucket_commands.hpp"

#include "protocol/archive/object_path.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::actors {

namespace {

// `numbers` descend.
bool lists_whole_path(const protocol::object_path& path,
                      const std::vector<protocol::object_number>& numbers) {
  for (int64_t index = 0; index < path.size(); ++index)
    if (!std::ranges::binary_search(numbers, path.at(index), std::greater{})) return false;
  return true;
}

} // namespace

void bucket_commands::claim() {
  auto on_listed = [this](const positions& listed) {
    const auto others = context().other_buckets();
    if (!others.empty() && (listed.empty() || !parts_->archive->catalogs.is_agreed()))
      return end(error{ec::invalid_argument, joined("node ", context().env->self, " has --bucket ",
                                                    quoted_bucket(context().store().name()), ", but ", others,
                                                    ": start all nodes with the same --bucket")});
    if (!listed.empty()) return take_archive(listed);
    auto search = std::make_shared<gap_search>();
    for (const auto& [id, topic] : context().routes->topics)
      search->topics.push_back(id);
    search_gaps(search);
  };
  parts_->archive->catalogs.list_now(
      make_responder<positions>(then<positions>(on_listed), archive_changed()));
}

// The listing is older than the record, so none of its keys is the cluster's own and ahead of this node.
void bucket_commands::take_archive(const positions& listed) {
  auto remove_foreign = [this, listed] {
    std::vector<std::string> keys;
    for (const auto& position :
         protocol::sort_catalogs(listed, *context().routes->history, context().routes->index).others())
      keys.push_back(protocol::catalog_key(running_->archive, position));
    running_->outcome.removed = keys.size();
    protocol::remove_keys(context().store(), std::move(keys), then([this] { end_claim(); }));
  };
  const auto& archive = running_->archive;
  ask_controller(choose_bucket_request{archive, context().store().name(), archive}, [this, remove_foreign] {
    context().write_catalog(context().make_catalog(running_->archive), then(remove_foreign));
  });
}

void bucket_commands::end_claim() {
  const bool owns = !running_->is_for_restore;
  if (const auto& chosen = context().routes->bucket; chosen.restoring || (chosen.inherited && owns))
    return ask_controller(choose_bucket_request{chosen.archive, chosen.bucket, chosen.archive, true, owns},
                          [this] { end_claim(); });
  auto on_listed = [this](const positions& /*listed*/) {
    const auto& routes = *context().routes;
    const auto& [own, foreign, ahead] = parts_->archive->catalogs.watch().catalogs();
    const auto term = routes.history->position_of(routes.index).nonce;
    if (!foreign.empty()
        || std::ranges::count(ahead, term, &protocol::log_position::nonce) < std::ssize(ahead))
      return end(
          error{ec::directory_in_use, joined("another cluster still writes catalogs to archive ",
                                             running_->archive, ": stop it for good, and claim again")});
    context().env->log->info("bucket", joined("archive ", running_->archive, " is claimed"));
    end({});
  };
  parts_->archive->catalogs.list_now(
      make_responder<positions>(then<positions>(on_listed), archive_changed()));
}

// -- a bucket without catalogs ---

// Leaders trust the path of the newest object. With a gap in it they would evict records that the bucket lacks.
void bucket_commands::search_gaps(const std::shared_ptr<gap_search>& search) {
  if (search->partitions.empty()) {
    if (!search->topics.empty()) return list_topic(search);
    if (!search->found_objects) return begin_anew();
    running_->outcome.notes.emplace_back(
        "the bucket had objects, but no catalog: the archive goes on with a new one");
    return take_archive({});
  }
  auto on_header = [this, search](const bytes& data) {
    const auto partition = std::move(search->partitions.front());
    search->partitions.pop_front();
    const auto header = protocol::decode_object_header(data);
    if (header && lists_whole_path(protocol::object_path{*header}, partition.numbers))
      return search_gaps(search);
    end(error{ec::invalid_argument,
              joined("the bucket has no catalog, and objects of ", partition.name,
                     " are missing or damaged: put them back, or move folder ", running_->archive,
                     " out of the bucket to begin anew, and claim again")});
  };
  context().store().read(search->partitions.front().newest_key, 0, protocol::object_header_bytes_max,
                         then<bytes>(std::move(on_header)));
}

void bucket_commands::list_topic(const std::shared_ptr<gap_search>& search) {
  const auto id = search->topics.front();
  search->topics.pop_front();
  auto on_listed = [this, search, id](const std::vector<listed_object>& objects) {
    const auto* topic = context().routes->find(id);
    for (int32_t index = 0; topic != nullptr && index < std::ssize(topic->partitions); ++index) {
      const partition_key key{id, partition_id{index}};
      const auto folder = protocol::partition_folder(running_->archive, key);
      std::vector<protocol::object_number> numbers;
      for (auto at = std::ranges::lower_bound(objects, folder, {}, &listed_object::key);
           at != objects.end() && at->key.starts_with(folder); ++at)
        if (const auto number = protocol::number_of_key(folder, at->key)) numbers.push_back(*number);
      if (numbers.empty()) continue;
      search->found_objects = true;
      auto newest = protocol::object_key(running_->archive, key, numbers.front());
      search->partitions.push_back({joined(topic->name, "/", index), std::move(newest), std::move(numbers)});
    }
    search_gaps(search);
  };
  protocol::list_all(context().store(), protocol::topic_folder(running_->archive, id),
                     then<std::vector<listed_object>>(std::move(on_listed)));
}

// With another id, no header in any node's memory and no late request refers to the objects that are gone.
void bucket_commands::begin_anew() {
  if (parts_->founder.is_running()) return end(archive_changed());
  parts_->founder.begin([this](const result<metadata_index>& committed) {
    if (!committed) return end(committed.error());
    running_->archive = parts_->founder.chosen();
    running_->outcome.notes.push_back(
        joined("the bucket had no records of this cluster: it begins anew as archive ", running_->archive));
    running_->outcome.notes.emplace_back("records that had left the disks are lost: health names their "
                                         "partitions, for 'pessoa bucket give-up'");
    when_applied(*committed, [this] { end_claim(); });
  });
}

} // namespace pessoa::actors
