// Lists the catalogs of one archive for this node. On the controller's node, each listing is followed by its duties.
#pragma once

#include "actors/archive/bucket_context.hpp"
#include "protocol/archive/catalog_duties.hpp"

namespace pessoa::actors {

class catalog_keeper {
public:
  // `founded`: by this process. Requires: registered().
  catalog_keeper(const bucket_context& context, const archive_id& archive, bool founded);

  void advance();
  // Answered after a listing that begins later.
  void list_now(responder_ptr<std::vector<protocol::log_position>> reply);

  [[nodiscard]] const archive_id& archive() const { return archive_; }
  [[nodiscard]] const protocol::catalog_watch& watch() const { return watch_; }
  // The archive is another cluster's, and is only listed.
  // It has the permit, and the archive is not inherited.
  [[nodiscard]] bool may_delete() const;
  [[nodiscard]] bool rehearses() const { return rehearses_; }
  // The newest record as of which this node has written the topics; -1 unless it is the controller and has done so.
  [[nodiscard]] metadata_index saved_index() const;
  // Null unless this node is the controller, and has written a catalog.
  [[nodiscard]] const protocol::catalog_duties* duties() const;
  // Whether the cluster's metadata, or all running nodes, name this node's bucket.
  [[nodiscard]] bool is_agreed() const;
  // Also until the next listing, because the last one has the catalogs that the restore has removed.
  [[nodiscard]] bool is_restoring() const {
    return context_->routes->bucket.restoring || listed_while_restoring_;
  }
  [[nodiscard]] std::optional<error> problem() const { return attempts_.problem(); }

private:
  void follow_routes();
  [[nodiscard]] bool is_due() const;
  void list();
  void on_listed(const result<std::vector<listed_object>>& listing);
  void do_duty();
  void commit();
  void write();
  void remove(const std::vector<protocol::log_position>& catalogs);
  void end(const result<void>& outcome);

  const bucket_context* context_;
  bucket_callbacks callbacks_;
  archive_id archive_;
  bool rehearses_;
  protocol::catalog_watch watch_;
  std::shared_ptr<protocol::catalog_duties>
      duties_; // another object each time this node becomes the controller
  bucket_attempts attempts_;
  metadata_index followed_{-1};
  node_id controller_{-1};
  instant changed_at_{}; // of the metadata or the controller
  bool lists_while_restoring_ = false, listed_while_restoring_ = false;
  std::optional<instant> listed_at_;
  std::vector<responder_ptr<std::vector<protocol::log_position>>> waiting_, answering_;
};

} // namespace pessoa::actors
