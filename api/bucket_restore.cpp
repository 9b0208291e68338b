#include "api/bucket_restore.hpp"

#include "actors/archive/node_bucket.hpp"
#include "api/bridge.hpp"
#include "api/rights.hpp"
#include "protocol/archive/bucket_listing.hpp"
#include "protocol/archive/catalog_format.hpp"
#include "protocol/archive/chain_check.hpp"
#include "protocol/archive/restore_origin.hpp"
#include "protocol/archive/sign_of_life.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::api {

namespace {

using stored_signs = std::vector<protocol::stored_sign>;

template <class T>
kj::Promise<result<std::vector<T>>> all_or_first_error(kj::Array<kj::Promise<result<T>>> promises) {
  return kj::joinPromises(kj::mv(promises)).then([](kj::Array<result<T>> all) -> result<std::vector<T>> {
    std::vector<T> out;
    for (auto& one : all) {
      PESSOA_CHECK(one);
      out.push_back(std::move(*one));
    }
    return out;
  });
}

archive_catalog contents_of_catalog(const protocol::catalog& catalog) {
  archive_catalog out{catalog.cluster, catalog.written};
  for (const auto& topic : catalog.topics)
    out.topics.push_back({topic.name, topic.id, topic.partitions, topic.wanted_replicas, topic.config,
                          topic.restoring, topic.mirror, topic.columns, topic.ownership});
  return out;
}

// A value, so that each continuation has its own.
class archive_reading {
public:
  static result<archive_reading> begin(front& node, const archive_id& archive = {}) {
    PESSOA_CHECK(permit(node, rights::operate_cluster, resource_kind::cluster));
    auto bucket = node.view().bucket;
    if (bucket == nullptr)
      return error{ec::not_found, joined("node ", node.self(), " runs without --bucket")};
    return archive_reading{node.loop(), std::move(bucket), archive};
  }

  [[nodiscard]] kj::Promise<result<archive_list>> archives(const bucket_chosen& own, int32_t level) const {
    using ids = std::vector<protocol::folder_id>;
    return ask<ids>([&](auto done) { protocol::list_folders(store(), "", std::move(done)); })
        .then([own, level, name = store().name()](const result<ids>& folders) -> result<archive_list> {
          PESSOA_CHECK(folders);
          return archive_list{name, own.archive, std::vector<archive_id>(folders->begin(), folders->end()),
                              own.rehearsal, level};
        });
  }

  [[nodiscard]] kj::Promise<result<archive_catalog>> newest_catalog() const {
    using outcome = result<archive_catalog>;
    return list(protocol::catalog_folder(archive_), "", object_store::listed_max)
        .then([self = *this](result<object_listing> listed) -> kj::Promise<outcome> {
          if (!listed) return outcome{listed.error()};
          std::erase_if(listed->objects, [&](const listed_object& object) {
            return !protocol::position_of_catalog(self.archive_, object.key);
          });
          if (listed->objects.empty())
            return outcome{ec::not_found, joined("archive ", self.archive_, " has no catalog")};
          return self.newest_of(listed->objects);
        });
  }

  [[nodiscard]] kj::Promise<result<archived_partition>> partition(const partition_key& key,
                                                                  bool number_only) const {
    using outcome = result<archived_partition>;
    return (number_only ? newest_number(protocol::partition_folder(archive_, key), "")
                        : verified_newest_number(key))
        .then([self = *this, key,
               number_only](const result<protocol::object_number>& number) -> kj::Promise<outcome> {
          if (!number) return outcome{number.error()};
          if (*number < 0 || number_only) return outcome{archived_partition{{*number}}};
          return self.header(key, *number).then([](const result<protocol::object_header>& newest) -> outcome {
            PESSOA_CHECK(newest);
            return archived_partition{protocol::origin_after(*newest),
                                      newest->total_bytes - newest->removed_bytes};
          });
        });
  }

  [[nodiscard]] kj::Promise<result<archived_groups>> groups(const std::string& from) const {
    using outcome = result<archived_groups>;
    return list(protocol::groups_folder(archive_), from, 1)
        .then([self = *this](const result<object_listing>& listed) -> kj::Promise<outcome> {
          if (!listed) return outcome{listed.error()};
          if (listed->objects.empty()) return self.end_of_groups();
          const auto& object = listed->objects.front();
          archived_groups out{.next = object.key};
          if (!protocol::partition_of_groups(self.archive_, object.key)) return outcome{out};
          // The object may have grown since it was listed, if its cluster runs.
          return self.decoded(object.key, 2 * object.size + 1024, protocol::decode_saved_groups)
              .then([out](const result<protocol::saved_groups>& saved) mutable -> outcome {
                PESSOA_CHECK(saved);
                out.written = saved->written;
                for (const auto& [group, partition, next, metadata] : saved->offsets)
                  out.offsets.push_back({group, partition, next, metadata});
                return std::move(out);
              });
        });
  }

  [[nodiscard]] kj::Promise<result<stored_signs>> signs() const {
    using outcome = result<stored_signs>;
    return list_all(protocol::signs_folder(archive_))
        .then([self = *this](const result<std::vector<listed_object>>& listed) -> kj::Promise<outcome> {
          if (!listed) return outcome{listed.error()};
          auto reads = kj::heapArrayBuilder<kj::Promise<result<protocol::stored_sign>>>(listed->size());
          for (const auto& object : *listed)
            reads.add(self.sign(object));
          return all_or_first_error(reads.finish());
        });
  }

  [[nodiscard]] kj::Promise<result<std::vector<chain_check>>>
  chains(const std::vector<chain_check>& checks) const {
    using outcome = result<std::vector<chain_check>>;
    return continued(checks).then([self = *this](const outcome& all) -> kj::Promise<outcome> {
      if (!all || std::ranges::none_of(*all, &chain_check::is_finished)) return outcome{all};
      return self.signs().then([self, all](const result<stored_signs>& found) -> kj::Promise<outcome> {
        if (!found) return outcome{found.error()};
        auto ends = kj::heapArrayBuilder<kj::Promise<result<chain_check>>>(all->size());
        for (const auto& check : *all)
          ends.add(self.with_checked_end(check, protocol::last_signed_upload(*found, check.partition)));
        return all_or_first_error(ends.finish());
      });
    });
  }

private:
  archive_reading(io_loop& loop, std::shared_ptr<actors::node_bucket> bucket, const archive_id& archive)
      : loop_(&loop), bucket_(std::move(bucket)), archive_(archive) {}

  [[nodiscard]] object_store& store() const { return bucket_->store(); }

  template <class T, class Request>
  [[nodiscard]] kj::Promise<result<T>> ask(Request request) const {
    auto made = bridge<T>(*loop_, {ec::shutting_down, "the node is stopping"});
    request([reply = std::move(made.reply)](result<T> outcome) { reply->answer(std::move(outcome)); });
    return kj::mv(made.promise);
  }

  [[nodiscard]] kj::Promise<result<object_listing>> list(const std::string& prefix, const std::string& after,
                                                         size_t keys_max) const {
    return ask<object_listing>([&](auto done) { store().list(prefix, after, keys_max, std::move(done)); });
  }

  [[nodiscard]] kj::Promise<result<std::vector<listed_object>>> list_all(const std::string& folder) const {
    return ask<std::vector<listed_object>>(
        [&](auto done) { protocol::list_all(store(), folder, std::move(done)); });
  }

  [[nodiscard]] error unusable(const std::string& key, const error& why) const {
    return {why.code, joined("object ", key, " in ", store().name(), " cannot be used: ", why.message),
            why.reason};
  }

  // Bytes may have been damaged on their way, so it reads a second time. An object that has gone since its listing gives an
  // error after which clients repeat the call.
  template <class T>
  [[nodiscard]] kj::Promise<result<T>> decoded(const std::string& key, uint64_t size,
                                               result<T> (*decode)(byte_view), bool is_last = false) const {
    return ask<bytes>([&](auto done) { store().read(key, 0, size, std::move(done)); })
        .then(
            [self = *this, key, size, decode, is_last](const result<bytes>& data) -> kj::Promise<result<T>> {
              if (!data && data.error().code == ec::not_found)
                return result<T>{self.unusable(key, {ec::overloaded, "it has just been removed"})};
              if (!data) return result<T>{data.error()};
              auto value = decode(*data);
              if (value) return value;
              if (is_last) return result<T>{self.unusable(key, value.error())};
              return self.decoded(key, size, decode, true);
            });
  }

  [[nodiscard]] kj::Promise<result<std::vector<chain_check>>>
  continued(const std::vector<chain_check>& checks) const {
    static_assert(archived_partitions_max <= checked_objects_max);
    auto steps = kj::heapArrayBuilder<kj::Promise<result<chain_check>>>(checks.size());
    for (const auto& check : checks)
      if (check.is_finished())
        steps.add(result<chain_check>{check});
      else
        steps.add(ask<chain_check>([&](auto done) {
          protocol::continue_chain_check(store(), archive_, check, checked_objects_max / checks.size(),
                                         std::move(done));
        }));
    return all_or_first_error(steps.finish());
  }

  [[nodiscard]] kj::Promise<result<chain_check>> with_checked_end(const chain_check& check,
                                                                  const protocol::signed_upload& said) const {
    using outcome = result<chain_check>;
    const bool has_end = check.is_finished() && (check.gaps.empty() || check.gaps.back().end != no_offset);
    if (!has_end || said.end <= check.end) return outcome{check};
    return partition(check.partition, false)
        .then([archive = archive_, out = check,
               said](const result<archived_partition>& newest) mutable -> outcome {
          PESSOA_CHECK(newest);
          protocol::check_chain_end(out, archive, said, newest->origin);
          return std::move(out);
        });
  }

  // Only the signs of the archive's last cluster count: it removes the objects of an earlier one that had more coordinators.
  [[nodiscard]] kj::Promise<result<archived_groups>> end_of_groups() const {
    using outcome = result<archived_groups>;
    return newest_catalog().then(
        [self = *this](const result<archive_catalog>& catalog) -> kj::Promise<outcome> {
          if (!catalog && catalog.error().code == ec::not_found) return outcome{archived_groups{}};
          if (!catalog) return outcome{catalog.error()};
          return self.signs().then(
              [self, cluster = catalog->cluster](const result<stored_signs>& found) -> kj::Promise<outcome> {
                if (!found) return outcome{found.error()};
                std::set<std::string> keys;
                for (const auto& one : *found)
                  for (const auto index : one.groups)
                    if (one.cluster == cluster) keys.insert(protocol::groups_key(self.archive_, index));
                return self.require_groups(std::move(keys));
              });
        });
  }

  [[nodiscard]] kj::Promise<result<archived_groups>> require_groups(std::set<std::string> keys) const {
    return list_all(protocol::groups_folder(archive_))
        .then([absent = std::move(keys)](
                  const result<std::vector<listed_object>>& listed) mutable -> result<archived_groups> {
          PESSOA_CHECK(listed);
          for (const auto& object : *listed)
            absent.erase(object.key);
          if (absent.empty()) return archived_groups{};
          return error{ec::not_found,
                       joined("the offsets of some groups cannot be read: object ", *absent.begin(),
                              " is missing",
                              absent.size() > 1 ? joined(", and ", absent.size() - 1, " more in that folder")
                                                : std::string{})};
        });
  }

  [[nodiscard]] kj::Promise<result<protocol::stored_sign>> sign(const listed_object& object) const {
    // It may have grown since it was listed.
    return ask<bytes>(
               [&](auto done) { store().read(object.key, 0, 2 * object.size + 1024, std::move(done)); })
        .then([self = *this, key = object.key](const result<bytes>& data) -> result<protocol::stored_sign> {
          if (!data && data.error().code == ec::not_found)
            return self.unusable(key, {ec::overloaded, "it has just been removed"});
          PESSOA_CHECK(data);
          if (auto found = protocol::decode_sign(*data)) return found;
          return protocol::stored_sign{{{}, node_id{-1}, crc32c(*data)}};
        });
  }

  // The positions of two clusters cannot be compared, and a restore that was not claimed leaves the catalogs of both.
  [[nodiscard]] kj::Promise<result<archive_catalog>>
  newest_of(const std::vector<listed_object>& objects) const {
    auto reads = kj::heapArrayBuilder<kj::Promise<result<protocol::catalog>>>(objects.size());
    for (const auto& object : objects)
      reads.add(decoded(object.key, object.size + 1, protocol::decode_catalog));
    return all_or_first_error(reads.finish())
        .then([](const result<std::vector<protocol::catalog>>& all) -> result<archive_catalog> {
          PESSOA_CHECK(all);
          const auto* newest = &all->front();
          for (const auto& other : *all)
            if (other.cluster == newest->cluster ? other.position.index > newest->position.index
                                                 : other.written > newest->written)
              newest = &other;
          return contents_of_catalog(*newest);
        });
  }

  // -1: there is no object.
  [[nodiscard]] kj::Promise<result<protocol::object_number>> newest_number(const std::string& folder,
                                                                           const std::string& after) const {
    using outcome = result<protocol::object_number>;
    return list(folder, after, 1)
        .then([self = *this, folder](const result<object_listing>& listed) -> kj::Promise<outcome> {
          if (!listed) return outcome{listed.error()};
          if (listed->objects.empty()) return outcome{-1};
          const auto& key = listed->objects.front().key;
          if (const auto number = protocol::number_of_key(folder, key)) return outcome{*number};
          return self.newest_number(folder, key);
        });
  }

  // Without a receipt, one that names no object.
  [[nodiscard]] kj::Promise<result<protocol::upload_receipt>> receipt(const partition_key& partition) const {
    using outcome = result<protocol::upload_receipt>;
    const auto key = protocol::receipt_key(archive_, partition);
    return ask<bytes>([&](auto done) { store().read(key, 0, protocol::receipt_bytes_max, std::move(done)); })
        .then([self = *this, key](const result<bytes>& data) -> kj::Promise<outcome> {
          if (!data && data.error().code == ec::not_found) return outcome{protocol::upload_receipt{}};
          if (!data) return outcome{data.error()};
          if (auto value = protocol::decode_receipt(*data)) return value;
          return self.decoded(key, protocol::receipt_bytes_max, protocol::decode_receipt, true);
        });
  }

  // The receipt is read first, because its cluster may still upload. Error also: not_found, if it names a newer object.
  [[nodiscard]] kj::Promise<result<protocol::object_number>>
  verified_newest_number(const partition_key& key) const {
    using outcome = result<protocol::object_number>;
    return receipt(key).then(
        [self = *this, key](const result<protocol::upload_receipt>& found) -> kj::Promise<outcome> {
          if (!found) return outcome{found.error()};
          return self.newest_number(protocol::partition_folder(self.archive_, key), "")
              .then([self, key, uploaded = *found](const outcome& number) -> outcome {
                if (!number || *number >= uploaded.object) return number;
                return error{ec::not_found,
                             joined("object ", protocol::object_key(self.archive_, key, uploaded.object),
                                    " is missing in ", self.store().name(), ": ",
                                    protocol::receipt_key(self.archive_, key),
                                    " says that it was uploaded, and ends at offset ", uploaded.end)};
              });
        });
  }

  [[nodiscard]] kj::Promise<result<protocol::object_header>> header(const partition_key& partition,
                                                                    protocol::object_number number) const {
    const auto key = protocol::object_key(archive_, partition, number);
    return decoded(key, protocol::object_header_bytes_max, protocol::decode_object_header)
        .then([self = *this, key, partition, number](result<protocol::object_header> found) {
          if (found
              && (found->archive != self.archive_ || found->key != partition || found->number != number))
            found = self.unusable(key, {ec::corrupt_data, "its header names another object"});
          return found;
        });
  }

  io_loop* loop_;
  std::shared_ptr<actors::node_bucket> bucket_;
  archive_id archive_;
};

} // namespace

kj::Promise<result<archive_list>> list_archives(front& node) {
  const auto reading = archive_reading::begin(node);
  if (!reading) return result<archive_list>{reading.error()};
  const auto routes = node.routes();
  return reading->archives(routes->bucket, routes->feature_level);
}

kj::Promise<result<archive_catalog>> read_newest_catalog(front& node, const archive_id& archive) {
  const auto reading = archive_reading::begin(node, archive);
  if (!reading) return result<archive_catalog>{reading.error()};
  return reading->newest_catalog();
}

kj::Promise<result<std::vector<archived_partition>>>
read_archived_partitions(front& node, const archive_id& archive, const std::vector<partition_key>& keys,
                         bool numbers_only) {
  using outcome = result<std::vector<archived_partition>>;
  const auto reading = archive_reading::begin(node, archive);
  if (!reading) return outcome{reading.error()};
  if (keys.size() > archived_partitions_max)
    return outcome{ec::invalid_argument,
                   joined("one call takes at most ", archived_partitions_max, " partitions")};
  auto reads = kj::heapArrayBuilder<kj::Promise<result<archived_partition>>>(keys.size());
  for (const auto& key : keys)
    reads.add(reading->partition(key, numbers_only));
  return all_or_first_error(reads.finish());
}

kj::Promise<result<archived_groups>> read_archived_groups(front& node, const archive_id& archive,
                                                          const std::string& from) {
  const auto reading = archive_reading::begin(node, archive);
  if (!reading) return result<archived_groups>{reading.error()};
  return reading->groups(from);
}

kj::Promise<result<std::vector<sign_of_life>>> read_signs_of_life(front& node, const archive_id& archive) {
  const auto reading = archive_reading::begin(node, archive);
  if (!reading) return result<std::vector<sign_of_life>>{reading.error()};
  return reading->signs().then([](const result<stored_signs>& found) -> result<std::vector<sign_of_life>> {
    PESSOA_CHECK(found);
    return std::vector<sign_of_life>(found->begin(), found->end());
  });
}

kj::Promise<result<std::vector<chain_check>>> check_archived_chains(front& node, const archive_id& archive,
                                                                    const std::vector<chain_check>& checks) {
  const auto reading = archive_reading::begin(node, archive);
  if (!reading) return result<std::vector<chain_check>>{reading.error()};
  return reading->chains(checks);
}

kj::Promise<result<controller_outcome>> elect_from_bucket(front& node, elect_leader_request request) {
  using outcome = result<controller_outcome>;
  const auto routes = node.routes();
  const auto reading = archive_reading::begin(node, routes->archive);
  if (!reading) return outcome{reading.error()};
  const auto topic = routes->topic_named(request.topic);
  if (!topic) return outcome{topic.error()};
  const auto name = joined(request.topic, "[", request.partition, "]");
  if ((*topic)->find(request.partition) == nullptr)
    return outcome{ec::unknown_partition, "there is no partition " + name};
  return reading->partition({(*topic)->id, request.partition}, false)
      .then([&node, request, name](const result<archived_partition>& found) mutable -> kj::Promise<outcome> {
        if (!found) return outcome{found.error()};
        if (found->origin.object < 0) return outcome{ec::not_found, "the bucket has no object of " + name};
        request.origin = found->origin;
        return node.operate(std::move(request));
      });
}

kj::Promise<result<partition_origin>> read_own_objects(front& node, const partition_key& key) {
  const auto reading = archive_reading::begin(node, node.routes()->archive);
  if (!reading) return result<partition_origin>{reading.error()};
  return reading->partition({key.topic, key.index}, false)
      .then([](const result<archived_partition>& found) -> result<partition_origin> {
        PESSOA_CHECK(found);
        return found->origin;
      });
}

} // namespace pessoa::api
