#include "client/archive_access.hpp"

#include "client/backup/batch_calls.hpp"
#include "client/call_admin.hpp"
#include "schema/wire/archive_codec.hpp"
#include "schema/wire/backup_codec.hpp"
#include "schema/wire/columns_codec.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

archived_topic read_archived_topic(wire::ArchivedTopic::Reader in) {
  archived_topic out{text(in.getName()),
                     wire::read<topic_id>(in.getId()),
                     in.getPartitions(),
                     in.getReplicas(),
                     {},
                     in.getRestoring(),
                     in.getMirror(),
                     {},
                     {text(in.getOwner()), false, in.getCommittedOnly()}};
  for (const auto setting : in.getConfig())
    out.config.emplace(text(setting.getKey()), text(setting.getValue()));
  return out;
}

struct archived_columns_page {
  std::map<topic_id, shared_columns> found;
  bool more = false;
};

result<void> add_archived_columns(const cluster::state& state, const archive_id& archive,
                                  archive_catalog& catalog) {
  archived_columns_page page{{}, true};
  while (page.more) {
    const auto after = page.found.empty() ? topic_id{} : page.found.rbegin()->first;
    PESSOA_TRY(page,
               call_admin<archived_columns_page>(
                   state, "reading the descriptions in archive " + to_string(archive), engine::repeat::always,
                   [archive, after](wire::Admin::Client& to) {
                     auto out = to.readArchivedColumnsRequest();
                     wire::write(archive, out.initArchive());
                     wire::write(after, out.initAfter());
                     return out;
                   },
                   [](engine& /*core*/, auto& answer) {
                     archived_columns_page out{{}, answer.getMore()};
                     for (const auto entry : answer.getFound())
                       out.found.emplace(wire::read<topic_id>(entry.getTopic()),
                                         wire::read_columns(entry.getColumns()));
                     return out;
                   }));
    for (auto& topic : catalog.topics)
      if (const auto found = page.found.find(topic.id); found != page.found.end())
        topic.columns = found->second;
  }
  return {};
}

} // namespace

result<archive_list> archive_access::archives() const {
  return call_admin<archive_list>(
      *cluster_.internals(), "listing the archives in the bucket", engine::repeat::always,
      [](wire::Admin::Client& to) { return to.listArchivesRequest(); },
      [](engine& /*core*/, auto& answer) {
        archive_list out{
            text(answer.getBucket()), wire::read<archive_id>(answer.getOwn()), {}, answer.getRehearsal()};
        for (const auto archive : answer.getArchives())
          out.archives.push_back(wire::read<archive_id>(archive));
        return out;
      });
}

result<archive_catalog> archive_access::catalog(const archive_id& archive) const {
  auto answered = call_admin<std::pair<archive_catalog, bool>>(
      *cluster_.internals(), "reading the catalog of archive " + to_string(archive), engine::repeat::always,
      [archive](wire::Admin::Client& to) {
        auto out = to.readCatalogRequest();
        wire::write(archive, out.initArchive());
        return out;
      },
      [](engine& /*core*/, auto& answer) {
        const auto in = answer.getCatalog();
        archive_catalog out{wire::read<cluster_id>(in.getCluster()), timestamp{in.getWrittenMs()}};
        for (const auto topic : in.getTopics())
          out.topics.push_back(read_archived_topic(topic));
        return std::pair{std::move(out), in.getHasColumns()};
      });
  PESSOA_CHECK(answered);
  auto& [found, has_columns] = *answered;
  if (has_columns) PESSOA_CHECK(add_archived_columns(*cluster_.internals(), archive, found));
  return std::move(found);
}

result<std::vector<archived_partition>> archive_access::partitions(const archive_id& archive,
                                                                   const std::vector<partition_key>& keys,
                                                                   bool numbers_only) const {
  return call_admin<std::vector<archived_partition>>(
      *cluster_.internals(), "reading the newest objects in the bucket", engine::repeat::always,
      [=](wire::Admin::Client& to) {
        auto out = to.readArchivedPartitionsRequest();
        wire::write(archive, out.initArchive());
        out.setNumbersOnly(numbers_only);
        auto list = out.initPartitions(static_cast<capnp::uint>(keys.size()));
        for (capnp::uint i = 0; i < list.size(); ++i) {
          wire::write(keys[i].topic, list[i].initTopic());
          list[i].setPartition(keys[i].index.value());
        }
        return out;
      },
      [count = keys.size()](engine& /*core*/, auto& answer) -> result<std::vector<archived_partition>> {
        if (answer.getFound().size() != count) return error{ec::internal, "the node has left out partitions"};
        std::vector<archived_partition> out;
        for (const auto found : answer.getFound())
          out.push_back({wire::read_partition_origin(found.getOrigin()), found.getBytes()});
        return out;
      });
}

result<archived_groups> archive_access::groups(const archive_id& archive, const std::string& from) const {
  return call_admin<archived_groups>(
      *cluster_.internals(), "reading the offsets of groups in the bucket", engine::repeat::always,
      [=](wire::Admin::Client& to) {
        auto out = to.readArchivedGroupsRequest();
        wire::write(archive, out.initArchive());
        out.setFrom(text(from));
        return out;
      },
      [](engine& /*core*/, auto& answer) {
        archived_groups out{timestamp{answer.getWrittenMs()}, {}, text(answer.getNext())};
        for (const auto one : answer.getOffsets())
          out.offsets.push_back({text(one.getGroup()),
                                 {wire::read<topic_id>(one.getTopic()), partition_id{one.getPartition()}},
                                 offset{one.getCommitted()},
                                 text(one.getMetadata())});
        return out;
      });
}

result<std::vector<sign_of_life>> archive_access::signs(const archive_id& archive) const {
  return call_admin<std::vector<sign_of_life>>(
      *cluster_.internals(), "reading the signs of life in the bucket", engine::repeat::always,
      [archive](wire::Admin::Client& to) {
        auto out = to.readSignsOfLifeRequest();
        wire::write(archive, out.initArchive());
        return out;
      },
      [](engine& /*core*/, auto& answer) { return wire::read_signs(answer.getSigns()); });
}

result<std::vector<chain_check>> archive_access::check_chains(const archive_id& archive,
                                                              const std::vector<chain_check>& checks) const {
  return call_admin<std::vector<chain_check>>(
      *cluster_.internals(), "checking the objects in the bucket", engine::repeat::always,
      [=](wire::Admin::Client& to) {
        auto out = to.checkArchivedChainsRequest();
        wire::write(archive, out.initArchive());
        wire::write_chain_checks(checks, out.initChains(static_cast<capnp::uint>(checks.size())));
        return out;
      },
      [checks](engine& /*core*/, auto& answer) -> result<std::vector<chain_check>> {
        PESSOA_TRY(auto out, wire::read_chain_checks(answer.getChains()));
        if (!std::ranges::equal(out, checks, {}, &chain_check::partition, &chain_check::partition))
          return error{ec::internal, "the node has left out partitions"};
        return out;
      });
}

result<topic_info> archive_access::begin_restore(const archived_topic& topic, uint64_t source,
                                                 const archive_origin& origin) const {
  return call_admin<topic_info>(
      *cluster_.internals(), "creating topic " + topic.name, engine::repeat::always,
      [=](wire::Admin::Client& to) {
        auto out = to.beginRestoreRequest();
        out.setSource(source);
        wire::write(topic.id, out.initId());
        wire::write_archive_origin(origin, out.initArchived());
        auto request = out.initRequest();
        request.setName(text(topic.name));
        request.setPartitions(topic.partitions);
        request.setReplicas(topic.replicas);
        write_config(topic.config, request.initConfig(static_cast<capnp::uint>(topic.config.size())));
        return out;
      },
      [](engine& core, auto& answer) {
        see_change(core, answer.getIndex());
        return read_topic(answer.getTopic()).info;
      });
}

result<void> archive_access::end_restore() const {
  PESSOA_CHECK(call_admin<bool>(
      *cluster_.internals(), "ending the restore", engine::repeat::always,
      [](wire::Admin::Client& to) {
        auto out = to.claimBucketRequest();
        out.setForRestore(true);
        return out;
      },
      [](engine& /*core*/, auto& /*answer*/) { return true; }));
  return {};
}

result<void> archive_access::adopt(const archive_id& archive, uint32_t topics, bool rehearsal) const {
  const auto call = [&](const std::string& what, auto make) {
    return call_admin<bool>(
        *cluster_.internals(), what + to_string(archive), engine::repeat::always,
        [archive, topics, make](wire::Admin::Client& to) {
          auto out = make(to);
          wire::write(archive, out.initArchive());
          out.setTopics(topics);
          return out;
        },
        [](engine& core, auto& answer) {
          see_change(core, answer.getIndex());
          return true;
        });
  };
  if (rehearsal)
    PESSOA_CHECK(call("beginning to read archive ",
                      [](wire::Admin::Client& to) { return to.rehearseArchiveRequest(); }));
  else
    PESSOA_CHECK(
        call("taking over archive ", [](wire::Admin::Client& to) { return to.adoptArchiveRequest(); }));
  return {};
}

} // namespace pessoa::client
