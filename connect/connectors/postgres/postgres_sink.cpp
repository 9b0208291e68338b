// Upserts and deletions. Each transaction first moves the partition's row of pessoa_offsets, which fences a worker that is late.
#include "connect/connectors/built_in.hpp"
#include "connect/connectors/postgres/target_table.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr const char* offset_row = " WHERE connector = $1 AND topic_id = $2 AND partition = $3";

// Data, constraints, limits of size; two keys that only the server finds equal.
bool blames_rows(const std::string& state) {
  return state.starts_with("22") || state.starts_with("23") || state.starts_with("54") || state == "21000";
}

class postgres_sink final : public sink {
public:
  explicit postgres_sink(settings& given)
      : name_(given.name()), login_(given), table_name_(given.text("table")) {}

  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }

  result<notes> check() override {
    PESSOA_CHECK(connect());
    PESSOA_CHECK(check_offsets_table());
    return table_.has_key()
               ? notes{}
               : notes{"the table has no primary key: records are appended, and tombstones are bad records"};
  }

  result<notes> reset() override {
    PESSOA_CHECK(connect());
    PESSOA_TRY(const bool exists, check_offsets_table());
    if (exists)
      PESSOA_CHECK(server_->query("DELETE FROM " + offsets_table() + " WHERE connector = $1", {name_}));
    return notes{"its rows of " + offsets_table() + " are gone; the table keeps its rows"};
  }

  result<std::optional<int64_t>> open(const sink_partition& partition) override {
    return or_disconnect(read_offset(partition));
  }
  result<rejections> write(const sink_batch& batch) override { return or_disconnect(store(batch)); }

private:
  template <class T>
  result<T> or_disconnect(result<T> outcome) {
    if (!outcome) server_.reset();
    return outcome;
  }

  [[nodiscard]] std::string offsets_table() const { return table_.schema() + ".pessoa_offsets"; }
  [[nodiscard]] std::string create_offsets_table() const {
    return "CREATE TABLE IF NOT EXISTS " + offsets_table()
           + " (connector text, topic_id text, partition int, next_offset bigint NOT NULL, PRIMARY KEY "
             "(connector, topic_id, partition))";
  }

  // A paused worker must not keep its successor waiting for its locks.
  result<void> connect() {
    if (server_) return {};
    PESSOA_TRY(auto server, pg_connection::open(login_, false));
    PESSOA_CHECK(server.query("SET idle_in_transaction_session_timeout = '10s'; SET "
                              "default_transaction_isolation = 'read committed'"));
    PESSOA_TRY(table_, target_table::find(server, table_name_));
    server_ = std::make_unique<pg_connection>(std::move(server));
    return {};
  }

  // False if it has to be created.
  result<bool> check_offsets_table() {
    PESSOA_TRY(const auto found, server_->query(R"(
      SELECT t IS NOT NULL, coalesce(has_table_privilege(t, 'SELECT') AND has_table_privilege(t, 'INSERT') AND has_table_privilege(t, 'UPDATE'),
                                     has_schema_privilege(to_regnamespace($2), 'CREATE')), current_user
      FROM to_regclass($1) AS t)",
                                                {offsets_table(), table_.schema()}));
    if (found.flag(0, 1)) return found.flag(0, 0);
    return blocked("the user may not " + std::string{found.flag(0, 0) ? "use " : "create "} + offsets_table(),
                   joined("run: ", create_offsets_table(), "; GRANT SELECT, INSERT, UPDATE, DELETE ON ",
                          offsets_table(), " TO ", quote_identifier(found.view(0, 2))));
  }

  result<std::optional<int64_t>> read_offset(const sink_partition& partition) {
    PESSOA_CHECK(connect());
    PESSOA_TRY(const bool exists, check_offsets_table());
    if (const auto made = exists ? pg_rows{} : server_->query(create_offsets_table()); !made) {
      const auto& state = server_->error_state(); // another worker creates it too
      return state == "23505" || state == "42P07" || state == "42710" ? unavailable(made.error().message)
                                                                      : made.error();
    }
    PESSOA_TRY(const auto former, read_former_offset(partition));
    PESSOA_TRY(
        const auto stored,
        server_->query("INSERT INTO " + offsets_table()
                           + " AS stored VALUES ($1, $2, $3, $4) ON CONFLICT (connector, topic_id, partition)"
                             " DO UPDATE SET next_offset = stored.next_offset RETURNING next_offset",
                       {name_, partition.topic.id, std::to_string(partition.index),
                        std::to_string(former.value_or(partition.group_offset))}));
    return std::optional{stored.number(0, 0)};
  }

  result<std::optional<int64_t>> read_former_offset(const sink_partition& partition) {
    if (partition.topic.origins.empty()) return std::optional<int64_t>{};
    const auto stored_for = [&](const std::string& id) -> result<std::optional<int64_t>> {
      PESSOA_TRY(const auto rows, server_->query("SELECT next_offset FROM " + offsets_table() + offset_row,
                                                 {name_, id, std::to_string(partition.index)}));
      return rows.size() == 0 ? std::nullopt : std::optional{rows.number(0, 0)};
    };
    if (auto stored = stored_for(partition.topic.id); !stored || *stored) return stored;
    for (const auto& origin : partition.topic.origins)
      PESSOA_CHECK(check_later_rows(partition, origin.id));
    auto former = find_former_offset(partition, stored_for, [&](const std::string& id, int64_t offset) {
      return joined("undo the later changes of the table, or accept them; then set next_offset to ", offset,
                    " in the row of ", offsets_table(), " for connector ", name_, ", topic_id ", id,
                    " and partition ", partition.index);
    });
    PESSOA_CHECK(former);
    // A row FORMER>NEW keeps the offset at which the new id began.
    for (const auto& origin : partition.topic.origins)
      PESSOA_CHECK(
          server_->query("INSERT INTO " + offsets_table() + " VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
                         {name_, origin.id + '>' + partition.topic.id, std::to_string(partition.index),
                          std::to_string(former->value_or(partition.group_offset))}));
    return former;
  }

  // Rows that another restore of the topic has moved, and those of partitions that were added after the backup.
  result<void> check_later_rows(const sink_partition& partition, const std::string& former_id) {
    const auto& topic = partition.topic;
    PESSOA_TRY(const auto rows, server_->query("SELECT topic_id, partition FROM " + offsets_table()
                                                   + " AS stored WHERE connector = $1 AND ("
                                                     "(topic_id = $2 AND partition >= $4 AND next_offset > "
                                                     "0) OR (partition = $3 AND next_offset > ("
                                                     "SELECT next_offset FROM "
                                                   + offsets_table()
                                                   + " WHERE connector = $1 AND partition = $3"
                                                     " AND topic_id = $2 || '>' || stored.topic_id)))",
                                               {name_, former_id, std::to_string(partition.index),
                                                std::to_string(topic.partitions.size())}));
    for (int i = 0; i < rows.size(); ++i) {
      const auto id = rows.view(i, 0);
      if (id == topic.id
          || (id != former_id && std::ranges::count(topic.origins, id, &client::topic_origin::id) > 0))
        continue;
      return blocked("the destination is ahead of the restored cluster: it has records of topic " + topic.name
                         + (id == former_id ? " from a partition that was added after the backup"
                                            : " from another restore"),
                     joined("undo those changes of the table, or accept them; then delete the row of ",
                            offsets_table(), " for connector ", name_, ", topic_id ", id, " and partition ",
                            rows.view(i, 1)));
    }
    return {};
  }

  result<rejections> store(const sink_batch& batch) {
    PESSOA_CHECK(connect());
    rejections refused;
    auto statements = table_.statements_for(batch.records, refused);
    if (!refused.empty()) { // the table may have got the missing columns
      PESSOA_TRY(table_, target_table::find(*server_, table_name_));
      refused.clear();
      statements = table_.statements_for(batch.records, refused);
    }
    if (!refused.empty()) return refused;
    const auto done = transact(batch, statements);
    if (done) return refused;
    if (!blames_rows(server_->error_state())) return done.error();
    PESSOA_CHECK(server_->query("ROLLBACK"));
    return rejections{{std::nullopt, done.error().message}};
  }

  result<void> transact(const sink_batch& batch, const std::vector<row_statement>& statements) {
    PESSOA_CHECK(server_->query("BEGIN"));
    PESSOA_TRY(const auto moved, server_->query("UPDATE " + offsets_table() + " SET next_offset = $5"
                                                    + offset_row + " AND next_offset = $4 RETURNING 1",
                                                {name_, batch.of.topic.id, std::to_string(batch.of.index),
                                                 std::to_string(batch.from), std::to_string(batch.next)}));
    if (moved.size() == 0)
      return unavailable(joined("another worker has moved the partition's row of ", offsets_table(),
                                " from offset ", batch.from));
    for (const auto& statement : statements)
      PESSOA_CHECK(server_->query(statement.sql, {statement.rows}));
    PESSOA_CHECK(server_->query("COMMIT"));
    return {};
  }

  std::string name_;
  pg_login login_;
  std::string table_name_;
  std::unique_ptr<pg_connection> server_;
  target_table table_;
};

} // namespace

std::unique_ptr<sink> make_postgres_sink(settings& given) { return std::make_unique<postgres_sink>(given); }

} // namespace pessoa::connect
