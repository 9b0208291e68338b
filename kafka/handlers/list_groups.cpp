// ListGroups: the groups that this node coordinates. Clients ask every node.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

#include <strings.h>

namespace pessoa::kafka {

namespace {

const char* word_of(protocol::group_type type) {
  if (type == protocol::group_type::share) return "share";
  return type == protocol::group_type::classic ? "classic" : "consumer";
}

bool wanted(const std::vector<std::string>& filter, const std::string& word) {
  return filter.empty() || std::any_of(filter.begin(), filter.end(), [&](auto& each) {
           return strcasecmp(each.c_str(), word.c_str()) == 0;
         });
}

} // namespace

template <>
kj::Promise<answer> list_groups_handler::handle(exchange x, list_groups_request asked) {
  x.frame = {};
  return x.to().list_groups().then([x, asked = std::move(asked)](result<protocol::groups_listed> listed) {
    if (listed) x.to().hide_groups(*listed);
    auto found = std::make_shared<result<protocol::groups_listed>>(std::move(listed));
    return in_room(x, [x, asked, found] {
      list_groups_response out;
      if (!*found) {
        out.error_code = x.number_of(found->error().code);
        return reply(x, out);
      }
      for (auto& group : (*found)->groups)
        if (wanted(asked.types_filter, word_of(group.type)) && wanted(asked.states_filter, group.state))
          out.groups.push_back({group.id, group.protocol_type, group.state, word_of(group.type)});
      return reply(x, out);
    });
  });
}

} // namespace pessoa::kafka
