#include "simulations/workload/archive_restorer.hpp"

#include "client/backup/batch_calls.hpp"
#include "client/rpc/admin_request.hpp"
#include "schema/internal_topics.hpp"
#include "schema/wire/archive_codec.hpp"
#include "schema/wire/backup_codec.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::sim {

namespace {

class archive_restorer {
public:
  archive_restorer(client_process& in, const archive_id& archive) : process_(in), archive_(archive) {}

  client::result<void> run(bool rehearsal) {
    PESSOA_TRY(const auto topics, read_catalog());
    std::vector<archive_origin> origins;
    for (const auto& topic : topics) {
      PESSOA_TRY(auto origin, read_origin(topic));
      for (int32_t i = 0; i < topic.partitions; ++i)
        PESSOA_CHECK(check_chain({topic.id, partition_id{i}}, origin.partitions.at(static_cast<size_t>(i))));
      origins.push_back(std::move(origin));
    }
    for (size_t i = 0; i < topics.size(); ++i)
      PESSOA_CHECK(create(topics[i], origins[i]));
    const auto count = static_cast<uint32_t>(topics.size());
    if (rehearsal) return adopt(count, [](wire::Admin::Client& to) { return to.rehearseArchiveRequest(); });
    PESSOA_CHECK(adopt(count, [](wire::Admin::Client& to) { return to.adoptArchiveRequest(); }));
    PESSOA_CHECK(call<bool>(
        [](wire::Admin::Client& to) {
          auto out = to.claimBucketRequest();
          out.setForRestore(true);
          return out;
        },
        [](auto& /*answer*/) { return true; }));
    return {};
  }

private:
  static constexpr world_time call_max = 150 * second;

  template <class T, class Build, class Read>
  client::result<T> call(Build build, Read read) {
    const auto answer = std::make_shared<std::optional<client::result<T>>>();
    process_.loop().enter([&] {
      auto asked = process_.core()->ask<T>(
          "a step of the restore", client::engine::repeat::always,
          [build, read](client::link& at) { return client::request_admin<T>(at, build, read); });
      process_.run(asked.then([answer](client::result<T> got) { answer->emplace(std::move(got)); }));
    });
    auto& world = process_.of();
    world.run_while_not([&answer] { return answer->has_value(); }, world.now() + call_max);
    if (!answer->has_value()) return client::error{ec::timed_out, "a step of the restore has not ended"};
    return std::move(**answer);
  }

  client::result<std::vector<archived_topic>> read_catalog() {
    return call<std::vector<archived_topic>>(
        [archive = archive_](wire::Admin::Client& to) {
          auto out = to.readCatalogRequest();
          wire::write(archive, out.initArchive());
          return out;
        },
        [](auto& answer) {
          std::vector<archived_topic> out;
          for (const auto in : answer.getCatalog().getTopics()) {
            out.push_back({client::text(in.getName()), wire::read<topic_id>(in.getId()), in.getPartitions(),
                           in.getReplicas()});
            for (const auto setting : in.getConfig())
              out.back().config.emplace(client::text(setting.getKey()), client::text(setting.getValue()));
          }
          std::erase_if(out, [](const archived_topic& topic) { return is_internal_topic(topic.name); });
          return out;
        });
  }

  client::result<archive_origin> read_origin(const archived_topic& topic) {
    return call<archive_origin>(
        [archive = archive_, topic](wire::Admin::Client& to) {
          auto out = to.readArchivedPartitionsRequest();
          wire::write(archive, out.initArchive());
          int32_t index = 0;
          for (auto key : out.initPartitions(static_cast<capnp::uint>(topic.partitions))) {
            wire::write(topic.id, key.initTopic());
            key.setPartition(index++);
          }
          return out;
        },
        [archive = archive_](auto& answer) {
          archive_origin out{archive};
          for (const auto found : answer.getFound())
            out.partitions.push_back(wire::read_partition_origin(found.getOrigin()));
          return out;
        });
  }

  client::result<void> check_chain(const partition_key& key, const partition_origin& origin) {
    chain_check check{key, origin.object};
    while (!check.is_finished()) {
      const auto build = [archive = archive_, check](wire::Admin::Client& to) {
        auto out = to.checkArchivedChainsRequest();
        wire::write(archive, out.initArchive());
        wire::write_chain_checks({check}, out.initChains(1));
        return out;
      };
      PESSOA_TRY(check, call<chain_check>(build, [](auto& answer) {
                   return wire::read_chain_checks(answer.getChains()).value().at(0);
                 }));
    }
    // The command does not count objects whose records are all deleted.
    for (const auto& gap : check.gaps)
      if (gap.end == no_offset || gap.end > origin.start) return client::error{ec::corrupt_data, gap.reason};
    return {};
  }

  client::result<bool> create(const archived_topic& topic, const archive_origin& origin) {
    return call<bool>(
        [topic, origin](wire::Admin::Client& to) {
          auto out = to.beginRestoreRequest();
          out.setSource(1);
          wire::write(topic.id, out.initId());
          wire::write_archive_origin(origin, out.initArchived());
          auto request = out.initRequest();
          request.setName(client::text(topic.name));
          request.setPartitions(topic.partitions);
          request.setReplicas(topic.replicas);
          client::write_config(topic.config,
                               request.initConfig(static_cast<capnp::uint>(topic.config.size())));
          return out;
        },
        [](auto& /*answer*/) { return true; });
  }

  template <class Make>
  client::result<void> adopt(uint32_t topics, Make make) {
    const auto build = [archive = archive_, topics, make](wire::Admin::Client& to) {
      auto out = make(to);
      wire::write(archive, out.initArchive());
      out.setTopics(topics);
      return out;
    };
    PESSOA_TRY(const auto index, call<int64_t>(build, [](auto& answer) { return answer.getIndex(); }));
    process_.loop().enter([&] { client::see_change(*process_.core(), index); });
    return {};
  }

  client_process& process_;
  archive_id archive_;
};

} // namespace

client::result<void> restore_archive(client_process& in, const archive_id& archive, bool rehearsal) {
  return archive_restorer{in, archive}.run(rehearsal);
}

} // namespace pessoa::sim
