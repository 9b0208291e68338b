// DeleteGroups: forgets groups without members, and their offsets.
#include "kafka/handlers/group_call.hpp"
#include "kafka/handlers/handlers.hpp"

namespace pessoa::kafka {

template <>
kj::Promise<answer> delete_groups_handler::handle(exchange x, delete_groups_request asked) {
  using entry = delete_groups_response::deleted;
  x.frame = {};
  const size_t count = asked.groups_names.size();
  auto delete_one = [x, groups = std::move(asked.groups_names)](size_t index) {
    auto& group = groups[index];
    return x.to()
        .ask_group(group, protocol::delete_group{group})
        .then([x, group](result<protocol::group_answer> done) {
          auto number =
              done ? +std::get<protocol::group_acknowledged>(*done).error : x.number_of(done.error().code);
          return entry{group, number};
        });
  };
  return reply_in_slices<delete_groups_response, entry>(x, count, std::move(delete_one));
}

} // namespace pessoa::kafka
