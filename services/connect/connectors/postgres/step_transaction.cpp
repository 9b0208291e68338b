#include "services/connect/connectors/postgres/step_transaction.hpp"

#include "schema/base/result.hpp"
#include "services/connect/connectors/postgres/offsets_table.hpp"
#include "services/connect/runtime/stepping_sink.hpp"

#include <utility>

namespace pessoa::connect {

namespace {

constexpr batch_ending deferring{.keep = "RELEASE batch",
                                 .undo = "ROLLBACK TO batch; RELEASE batch",
                                 .undo_and_stay = "ROLLBACK TO batch",
                                 .checks_constraints = false};
constexpr batch_ending checking{
    .keep = "SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED; RELEASE batch",
    .undo = deferring.undo,
    .undo_and_stay = deferring.undo_and_stay};

} // namespace

result<void> step_transaction::check() const {
  return is_lost_ ? starts_again("the step was rolled back") : result<void>{};
}

// The offset moves outside the savepoint: offsets_table::take_over() finds a stalled session by its transaction's own id.
result<void> step_transaction::begin_batch(const std::string& connector, const target_table& table,
                                           const sink_batch& batch) {
  PESSOA_ASSERT(!is_lost_ && server_, table.name);
  if (tables_.empty()) {
    checks_batches_ = std::exchange(has_failed_constraint_, false);
    PESSOA_CHECK(server_->query("BEGIN; SET CONSTRAINTS ALL DEFERRED"));
  }
  tables_.insert(table.name);
  auto& offset = offsets_.try_emplace({batch.of.topic.name, batch.of.index}, batch.from).first->second;
  PESSOA_ASSERT(batch.from <= offset, batch.from, offset);
  PESSOA_CHECK(
      offsets_table(*server_, table.place.schema, connector).advance({batch.of, offset, batch.next}));
  offset = batch.next;
  PESSOA_CHECK(server_->query("SAVEPOINT batch"));
  return {};
}

const batch_ending& step_transaction::ending() const { return checks_batches_ ? checking : deferring; }

result<void> step_transaction::commit() {
  PESSOA_CHECK(check());
  PESSOA_ASSERT(!tables_.empty(), offsets_.size());
  if (const auto done = server_->query("COMMIT"); !done) {
    has_failed_constraint_ = !checks_batches_ && lies_in_rows(*server_);
    return has_failed_constraint_ ? starts_again(done.error().message) : done.error();
  }
  tables_.clear();
  offsets_.clear();
  return {};
}

// The server frees the locks of a closed connection a moment later, and the change waits for that.
void step_transaction::make_way_for(const target_table& table) {
  if (tables_.contains(table.name)) abandon();
}

void step_transaction::abandon() {
  server_.reset();
  tables_.clear();
  offsets_.clear();
  is_lost_ = true;
}

void step_transaction::drop() {
  abandon();
  is_lost_ = false;
}

} // namespace pessoa::connect
