#include "client/rpc/transaction_calls.hpp"

#include "client/rpc/admin_request.hpp"
#include "client/rpc/coordinator_call.hpp"
#include "client/rpc/wire_words.hpp"
#include "schema/topic_config.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

using transaction_list = std::vector<transaction_info>;

producer_identity read_identity(wire::ProducerIdentity::Reader in) {
  return {producer_id{in.getId()}, producer_epoch{in.getEpoch()}};
}

void write_identity(const producer_identity& producer, wire::ProducerIdentity::Builder out) {
  out.setId(producer.producer.value());
  out.setEpoch(static_cast<int16_t>(producer.epoch.value()));
}

void write_partition(const topic_partition& at, wire::TopicPartition::Builder out) {
  out.setTopic(text(at.topic));
  out.setPartition(at.partition);
}

transaction_info read_transaction(wire::TransactionInfo::Reader in) {
  transaction_info out{text(in.getId()),
                       text(in.getState()),
                       in.getProducer().getId(),
                       in.getProducer().getEpoch(),
                       std::chrono::milliseconds{in.getTimeoutMs()},
                       {},
                       {}};
  if (in.getStarted() >= 0) out.started_ms = in.getStarted();
  for (auto at : in.getPartitions())
    out.partitions.push_back({text(at.getTopic()), at.getPartition()});
  return out;
}

// Appends to `listed`, page by page, from this partition on.
kj::Promise<result<transaction_list>> list_pages(engine& core, int32_t partition, int32_t partitions,
                                                 const std::string& after, transaction_list listed) {
  if (partition == partitions) {
    std::ranges::sort(listed, {}, &transaction_info::id);
    return result<transaction_list>{std::move(listed)};
  }
  using page = std::pair<transaction_list, bool>;
  auto ask = [partition, after](link& at, const known_topic&) -> kj::Promise<result<page>> {
    if (at.admin_refused()) return result<page>{*at.admin_refused()};
    auto request = at.admin().listTransactionsRequest();
    request.setPartition(partition);
    request.setAfter(text(after));
    return answer_to<page>(kj::mv(request), [](auto& answer) {
      page out{{}, answer.getMore()};
      for (auto transaction : answer.getTransactions())
        out.first.push_back(read_transaction(transaction));
      return out;
    });
  };
  return core
      .ask_leader<page>("listing transactions", link_role::control,
                        {std::string{transactions_topic}, partition}, ask)
      .then([&core, partition, partitions, after,
             listed = std::move(listed)](result<page> got) mutable -> kj::Promise<result<transaction_list>> {
        if (!got.ok()) return result<transaction_list>{got.error()};
        const bool more = got->second && !got->first.empty() && got->first.back().id > after;
        const auto next = more ? got->first.back().id : std::string{};
        std::ranges::move(got->first, std::back_inserter(listed));
        return list_pages(core, more ? partition : partition + 1, partitions, next, std::move(listed));
      });
}

// For operators, whose questions do not create the topic of transactions.
template <class T>
kj::Promise<result<T>> ask_about(engine& core, const std::string& id, const std::string& what,
                                 const engine::question<T>& ask) {
  return core.topic(std::string{transactions_topic})
      .then([&core, id, what, ask](const result<known_topic>& found) -> kj::Promise<result<T>> {
        if (!found.ok() && found.error().code == ec::unknown_topic)
          return result<T>{ec::not_found, "there is no transactional id " + pessoa::quoted(id)};
        if (!found.ok()) return result<T>{found.error()};
        return ask_coordinator_of<T>(core, transactions_topic, id, what,
                                     [ask](link& at) -> kj::Promise<result<T>> {
                                       if (at.admin_refused()) return result<T>{*at.admin_refused()};
                                       return ask(at);
                                     });
      });
}

} // namespace

// -- producers and consumers ---

kj::Promise<result<producer_identity>> init_transactions(engine& core, const std::string& id,
                                                         duration timeout) {
  return ask_coordinator_of<producer_identity>(
      core, transactions_topic, id, "starting transactional producer " + pessoa::quoted(id),
      [id, timeout](link& at) {
        auto request = at.session().initTransactionsRequest();
        request.setTransactionalId(text(id));
        request.setTimeoutMs(static_cast<int32_t>(timeout / std::chrono::milliseconds{1}));
        return answer_to<producer_identity>(kj::mv(request),
                                            [](auto& answer) { return read_identity(answer.getProducer()); });
      });
}

kj::Promise<result<bool>> send_transaction_offsets(engine& core, const producer_identity& producer,
                                                   const transaction_offsets& offsets) {
  return ask_coordinator_of<bool>(
      core, offsets_topic, offsets.group, "sending the offsets of consumer group " + offsets.group,
      [producer, offsets](link& at) {
        auto request = at.session().sendOffsetsRequest();
        write_identity(producer, request.initProducer());
        request.setGroup(text(offsets.group));
        request.setMemberId(text(offsets.member));
        auto list = request.initOffsets(static_cast<unsigned>(offsets.positions.size()));
        for (unsigned i = 0; i < list.size(); ++i) {
          const auto& position = offsets.positions[i];
          write_partition(position.at, list[i].initAt());
          wire::write(position.topic, list[i].initTopicId());
          list[i].setOffset(position.offset);
          list[i].setEpoch(position.epoch);
          if (!position.metadata.empty()) list[i].setMetadata(text(position.metadata));
        }
        return answer_to<bool>(kj::mv(request), [](auto&) { return true; });
      });
}

kj::Promise<result<producer_identity>> end_transaction(engine& core, const std::string& id,
                                                       const producer_identity& producer, bool commit,
                                                       const std::function<void()>& sent) {
  return ask_coordinator_of<producer_identity>(
      core, transactions_topic, id, commit ? "the commit" : "the abort",
      [id, producer, commit, sent](link& at) {
        auto request = at.session().endTransactionRequest();
        request.setTransactionalId(text(id));
        write_identity(producer, request.initProducer());
        request.setCommit(commit);
        sent();
        return answer_to<producer_identity>(kj::mv(request),
                                            [](auto& answer) { return read_identity(answer.getNext()); });
      });
}

kj::Promise<result<std::vector<group_position>>>
stable_offsets(engine& core, const std::string& group, const std::vector<topic_partition>& partitions) {
  using positions = std::vector<group_position>;
  return ask_coordinator_of<positions>(
      core, offsets_topic, group, "reading the offsets of consumer group " + group,
      [group, partitions](link& at) {
        auto request = at.session().stableOffsetsRequest();
        request.setGroup(text(group));
        auto list = request.initPartitions(static_cast<unsigned>(partitions.size()));
        for (unsigned i = 0; i < list.size(); ++i)
          write_partition(partitions[i], list[i]);
        return answer_to<positions>(kj::mv(request), [](auto& answer) {
          positions out;
          for (auto in : answer.getOffsets())
            out.push_back({{text(in.getAt().getTopic()), in.getAt().getPartition()},
                           wire::read<topic_id>(in.getTopicId()),
                           in.getOffset(),
                           false,
                           in.getEpoch(),
                           text(in.getMetadata())});
          return out;
        });
      });
}

// -- operators ---

kj::Promise<result<transaction_list>> list_transactions(engine& core) {
  return core.topic(std::string{transactions_topic})
      .then([&core](const result<known_topic>& found) -> kj::Promise<result<transaction_list>> {
        if (found.ok())
          return list_pages(core, 0, static_cast<int32_t>(found->info.partitions.size()), {}, {});
        if (found.error().code == ec::unknown_topic) return result<transaction_list>{transaction_list{}};
        return result<transaction_list>{found.error()};
      });
}

kj::Promise<result<transaction_info>> describe_transaction(engine& core, const std::string& id) {
  return ask_about<transaction_info>(core, id, "describing transactional id " + pessoa::quoted(id),
                                     [id](link& at) {
                                       auto request = at.admin().describeTransactionRequest();
                                       request.setTransactionalId(text(id));
                                       return answer_to<transaction_info>(kj::mv(request), [](auto& answer) {
                                         return read_transaction(answer.getTransaction());
                                       });
                                     });
}

kj::Promise<result<bool>> may_commit_to(engine& core, const std::string& id,
                                        const topic_partition& partition) {
  const auto is_listed = [partition](auto& answer) {
    for (const auto each : answer.getTransaction().getMayCommitTo())
      if (text(each.getTopic()) == partition.topic && each.getPartition() == partition.partition) return true;
    return false;
  };
  return ask_about<bool>(core, id, "describing transactional id " + pessoa::quoted(id),
                         [id, is_listed](link& at) {
                           auto request = at.admin().describeTransactionRequest();
                           request.setTransactionalId(text(id));
                           return answer_to<bool>(kj::mv(request), is_listed);
                         });
}

kj::Promise<result<bool>> abort_transaction(engine& core, const std::string& id) {
  return ask_about<bool>(core, id, "aborting the transaction of " + pessoa::quoted(id), [id](link& at) {
    auto request = at.admin().abortTransactionRequest();
    request.setTransactionalId(text(id));
    return answer_to<bool>(kj::mv(request), [](auto&) { return true; });
  });
}

} // namespace pessoa::client
