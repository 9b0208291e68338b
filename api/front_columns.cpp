// The description of a topic's columns, on its way to the controller.
#include "api/front.hpp"

#include "api/rights.hpp"

namespace pessoa::api {

namespace {

result<void> permit_publication(const front& to, const publish_columns_request& request) {
  return request.replaces ? permit_or_restore(to, rights::replace_columns, request.topic)
                          : permit(to, rights::publish_columns, request.topic);
}

} // namespace

kj::Promise<result<controller_outcome>> front::publish_columns(publish_columns_request request) {
  using outcome = result<controller_outcome>;
  const auto snapshot = routes();
  const auto* topic = snapshot->find(request.topic);
  if (auto allowed = permit_publication(*this, request); !allowed) return outcome{allowed.error()};
  if (topic == nullptr) return outcome{no_topic_with_id(request.topic)};
  if (!request.replaces) {
    if (topic->restore.running) return outcome{still_restoring(*topic)};
    request.columns.owner = who_.is_unrestricted() ? "" : who_.principal;
  }
  if (auto checked = check_stored_columns(request.columns); !checked) return outcome{checked.error()};
  if (request.columns.json == topic->columns.get().json) return send_to_controller(std::move(request));
  if (auto charged = charge_mutations(1); !charged) return outcome{charged.error()};
  const auto action =
      (request.columns.json.empty() ? "removed the description of topic " : "described the columns of topic ")
      + pessoa::quoted(topic->name);
  return logged(action, send_to_controller(std::move(request)));
}

} // namespace pessoa::api
