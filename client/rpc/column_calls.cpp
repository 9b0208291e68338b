#include "client/rpc/column_calls.hpp"

#include "client/rpc/topic_request.hpp"
#include "schema/wire/columns_codec.hpp"
#include "schema/wire/convert.hpp"
#include "schema/wire/ownership_codec.hpp"

namespace pessoa::client {

kj::Promise<result<found_columns>> read_columns(engine& core, const std::string& topic) {
  return core.topic(topic).then(
      [&core](const result<known_topic>& known) -> kj::Promise<result<found_columns>> {
        if (!known) return result<found_columns>{known.error()};
        return read_columns(core, known->info);
      });
}

kj::Promise<result<found_columns>> read_columns(engine& core, const topic_info& topic) {
  if (topic.columns_digest == 0) return result<found_columns>{found_columns{}};
  return ask_about_topic<found_columns>(
      core, "asking for the columns of topic ", topic,
      [](wire::Admin::Client& to) { return to.columnsRequest(); },
      [](auto& answer) -> found_columns {
        auto [publisher, owner, json] = wire::read_columns(answer.getColumns());
        if (json.empty()) return std::nullopt;
        return published_columns{std::move(publisher), std::move(json), std::move(owner)};
      });
}

kj::Promise<result<bool>> publish_columns(engine& core, const topic_info& topic,
                                          const published_columns& columns, bool replace) {
  return ask_about_topic<bool>(
      core, "describing the columns of topic ", topic,
      [columns, replace](wire::Admin::Client& to) {
        auto out = to.publishColumnsRequest();
        wire::write_columns({columns.publisher, columns.owner, columns.json}, out.initColumns());
        out.setReplace(replace);
        return out;
      },
      seeing_change(core));
}

kj::Promise<result<bool>> change_ownership(engine& core, const topic_info& topic, ownership_action what,
                                           const std::string& owner, const std::string& transactional_id) {
  return ask_about_topic<bool>(
      core, "changing the owner or isolation of topic ", topic,
      [what, owner, transactional_id](wire::Admin::Client& to) {
        auto out = to.changeOwnershipRequest();
        out.setAction(wire::write_ownership_action(what));
        out.setOwner(text(owner));
        out.setTransactionalId(text(transactional_id));
        return out;
      },
      seeing_change(core));
}

} // namespace pessoa::client
